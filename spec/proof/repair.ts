/**
 * Damage and repair as abstract actions (docs/design/repair.md).
 *
 * Damage comes from outside, and can hit any number of servers at any time. All the rest is a
 * server's own decision, and can be wrong: a server may raise an alarm although its files are
 * whole, and all servers may do so at once. A server with an alarm has no vote. It gives up its
 * files only when it has heard from a quorum of servers without an alarm. synchronization.ts says
 * how it then gets a leader's tree.
 *
 * To have no vote means that a server neither promises an epoch nor wins one. It may still log and
 * acknowledge txns, as a running server does whose log is damaged behind it. So no theorem says
 * that a damaged majority commits nothing.
 *
 * Without reconfigs, these decisions never remove the last copy of an acknowledged write, although
 * damage may: that is the theorem LastCopyIsKept in repair.proof.ts.
 */
import { each, empty, member, nobody, PHASES, q, quorum, s } from "./axioms.ts";
import { type Actions, and, FALSE, not, or, set, TRUE } from "./logic.ts";
import { alarmed, damaged, history, phase, repairing, snapshot, witnesses } from "./zab-state.ts";

/** What s has heard before an alarm says nothing about the time after it. */
const ALARM = [set(alarmed(s), TRUE), set(witnesses(s), nobody)];

/** The steps of damage and repair. Each guard is named by the sentence that it expresses. */
export const REPAIR_ACTIONS = {
  // The proof assumes that a server notices damage before it relies on what the files say.
  damage: {
    about: "The snapshots or logs of s are damaged, and s notices that. It keeps acceptedEpoch.",
    params: { s },
    guards: {},
    effects: [set(damaged(s), TRUE), ...ALARM],
  },

  raiseAlarm: {
    about: "s takes its files or its tree for damaged, rightly or not, and stops voting.",
    params: { s },
    guards: {},
    effects: ALARM,
  },

  withdrawAlarm: {
    about: "s reads its files again after a restart, and finds them whole.",
    params: { s },
    guards: { "the files are there, and are whole": and(not(repairing(s)), not(damaged(s))) },
    effects: [set(alarmed(s), FALSE)],
  },

  hearWitnesses: {
    about:
      "s hears from the servers q that they trust their files. " +
      "In production they say so by naming a leader.",
    params: { s, q },
    guards: {
      "each of them has been without an alarm since the alarm of s": each(q, (server) =>
        or(member(server, witnesses(s)), not(alarmed(server))),
      ),
    },
    effects: [set(witnesses(s), q)],
  },

  giveUpFiles: {
    about: "s sets its snapshots and logs aside, and is left without a history.",
    params: { s },
    guards: {
      "s has raised an alarm": alarmed(s),
      "s has heard from a quorum since, or has given up its files before": or(
        quorum(witnesses(s)),
        repairing(s),
      ),
    },
    effects: [
      set(repairing(s), TRUE),
      set(damaged(s), FALSE),
      set(history(s), empty),
      set(snapshot(s), empty),
      set(phase(s), PHASES.unconnected),
    ],
  },
} satisfies Actions;
