/**
 * The loss of a whole disk, as abstract actions. It can hit any number of servers at any time.
 *
 * Unlike a server with damaged files (repair.ts), an emptied server does not know what has happened
 * to it. It promises and acknowledges like a new one. The leader makes up for that: besides its
 * quorum, `win` in zab.ts needs witnesses, which are servers that still have a history.
 *
 * An emptied server has also forgotten its acceptedEpoch, and no rule makes up for that. So the
 * proof makes an ASSUMPTION: the server does not go back behind an epoch that it has joined, or
 * that it has promised to a leader who wins it, and does not promise such an epoch again.
 *
 * To express this, the variable `acceptedEpoch` does not fall to 0 as the file does, but only as
 * far as the guards of `loseDisk` allow. A message that the server could not have sent with that
 * value must be one that no leader counts, so that it is as good as lost.
 */
import { atMost, d, e, empty, epoch0, l, PHASES, s } from "./axioms.ts";
import { type Actions, FALSE, forAll, given, not, set, TRUE } from "./logic.ts";
import {
  acceptedEpoch,
  alarmed,
  currentEpoch,
  damaged,
  emptied,
  history,
  joined,
  LOSES_ROLE,
  phase,
  promised,
  repairing,
  snapshot,
  snapshotEpoch,
  syncEpoch,
  won,
} from "./zab-state.ts";

/** The steps of a loss. Each guard is named by the sentence that it expresses. */
export const LOST_DISK_ACTIONS = {
  // The guards always hold if d is the old acceptedEpoch. While s is empty, the action can be
  // repeated with a lower d.
  loseDisk: {
    about: "s loses all its files, and will take part in no epoch before d.",
    params: { s, d },
    guards: {
      "no promise of s for an epoch after d can count": forAll("Epoch", (epoch) =>
        forAll("Server", (leader) => given(promised(s, epoch, leader)).holds(atMost(epoch, d))),
      ),
      "s has joined no epoch after d": forAll("Epoch", (epoch) =>
        given(joined(s, epoch)).holds(atMost(epoch, d)),
      ),
    },
    effects: [
      set(emptied(s), TRUE),
      set(acceptedEpoch(s), d),
      set(currentEpoch(s), epoch0),
      set(history(s), empty),
      set(snapshot(s), empty),
      set(snapshotEpoch(s), epoch0),

      // It starts like a new server.
      set(damaged(s), FALSE),
      set(repairing(s), FALSE),
      set(alarmed(s), FALSE),
      set(phase(s), PHASES.unconnected),
      set(syncEpoch(s), d),
      ...LOSES_ROLE,
    ],
  },

  dropPromise: {
    about: "l has given up its discovery of e, so it will never count the promise of s.",
    params: { s, e, l },
    guards: { "l has not won e": not(won(l, e)) },
    effects: [set(promised(s, e, l), FALSE)],
  },
} satisfies Actions;
