/**
 * The "ghost" of the Zab model: variables about the whole run, which the properties need and no
 * server stores (history variables, in TLA+). It records what was ever broadcast and committed,
 * which epochs were established, and "alarms", which are violations that a single step reveals.
 */

import {
  contains,
  type GhostView,
  type History,
  isPrefix,
  lastZxid,
} from "../../../spec/invariants/zab-view.ts";
import { formatZxid } from "../../../spec/vocabulary.ts";
import { LocalMachine } from "../../model-checker/local-machine.ts";
import type { GhostOutput } from "./server/outputs.ts";

const EMPTY_GHOST: GhostView = { committed: [], broadcast: [], established: [], alarms: [] };

export function ghostMachine(): LocalMachine<GhostView, GhostOutput, never> {
  return new LocalMachine({
    name: "ghosts",
    snapshotKey: JSON.stringify,
    eventKey: JSON.stringify,
    step: (ghost, output) => ({ next: step(ghost, output), outputs: [] }),
  });
}

function step(ghost: GhostView, output: GhostOutput): GhostView {
  switch (output.type) {
    case "broadcast": {
      // Sets are kept sorted, so that the order of events does not make equal states differ.
      const broadcast = [...ghost.broadcast, output.txn].sort((a, b) => a[0] - b[0] || a[1] - b[1]);
      return { ...ghost, broadcast };
    }
    case "established":
      return { ...ghost, established: [...ghost.established, output.epoch].sort((a, b) => a - b) };
    case "committed": {
      const { history } = output;
      if (isPrefix(history, ghost.committed)) return ghost;
      if (isPrefix(ghost.committed, history)) return { ...ghost, committed: history };

      // Neither history is a prefix of the other, so a committed txn is lost.
      const lost = ghost.committed
        .filter((txn) => !contains(history, txn))
        .map(([zxid]) => formatZxid(zxid));
      const last = formatZxid(lastZxid(history));
      return alarmed(
        ghost,
        `I2: a leader commits ${last} without ${lost.join(", ")}, which was committed`,
      );
    }
    case "alarm":
      return alarmed(ghost, output.text);
  }
}

function alarmed(ghost: GhostView, text: string): GhostView {
  if (ghost.alarms.includes(text)) return ghost;
  return { ...ghost, alarms: [...ghost.alarms, text].sort() };
}

/** A history that exists at the start counts as broadcast, and as committed except for its end. */
export const ghostWith = (committed: History, uncommitted: History): GhostView => ({
  ...EMPTY_GHOST,
  committed,
  broadcast: [...committed, ...uncommitted],
});
