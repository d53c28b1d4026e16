/**
 * A history may be legal only thanks to something that it does not say. This file searches it again
 * with the likely assumption in place of that unknown. If there is no order then, the checker
 * cannot tell whether a guarantee is broken.
 */
import { range } from "d3-array";
import type { History } from "../../history/history.ts";
import type { Doubt } from "../findings/violation.ts";
import { ALL_RULES, Constraints, type Rules } from "./constraints.ts";
import { createsEphemeral } from "./entries.ts";
import { checkBySearch, type SearchOptions } from "./search.ts";
import { reportedExpiries } from "./session-ends.ts";

/** A doubt names at most this many znodes. */
const MAX_PATHS = 3;

/** @param options those of the search that has found the history legal */
export function doubtsAboutUnknowns(history: History, options: SearchOptions): Doubt[] {
  const doubts: Doubt[] = [];

  /** Names the znodes that have no order under these rules; null if the history has one. */
  const illegalUnder = (rules: Rules): string | null => {
    const { result, stuck } = checkBySearch(history, { ...options, rules });
    if (result === "valid") return null;
    return stuck?.partition.paths.slice(0, MAX_PATHS).join(", ") ?? "some znodes";
  };

  const guessing = { ...ALL_RULES, guessesConnections: true };
  const written = linksMoreWrites(history, guessing) ? illegalUnder(guessing) : null;
  if (written !== null) {
    const summary =
      `The checker cannot tell whether the unanswered writes to ${written} took effect in the ` +
      "order of sending. That is promised only on one connection, so record the field conn, and " +
      "increment it after each CONNECTIONLOSS.";
    doubts.push({ reason: "not checked", summary, concerns: ["C2 FIFO client order"] });
  }

  // The recorder of this project notes all changes of a connection, and the zxid check judges by
  // those whether sessions expire.
  const isLeftToZxidCheck = history.connections.length > 0 && options.triesZxids;
  const isInDoubt = !isLeftToZxidCheck && hasExpiredOwner(history);
  const owned = isInDoubt ? illegalUnder({ ...ALL_RULES, trustsExpiries: true }) : null;
  if (owned !== null) {
    const summary =
      `An ephemeral node among ${owned} is still there after its client was told that its ` +
      "session had expired. Without the servers' logs, the checker cannot tell whether the " +
      "session had really expired.";
    const concerns = ["S4 a close deletes exactly the session's ephemerals"] as const;
    doubts.push({ reason: "not checked", summary, concerns });
  }

  return doubts;
}

/** Whether these rules put any request on one connection with another lost write than before. */
function linksMoreWrites(history: History, rules: Rules): boolean {
  const known = new Constraints(history).previousLost;
  return new Constraints(history, rules).previousLost.some((lost, i) => lost !== known[i]);
}

function hasExpiredOwner(history: History): boolean {
  const { operations } = history;
  const expired = reportedExpiries(history);
  return range(operations.count).some(
    (i) => expired.has(operations.session[i]!) && createsEphemeral(operations, i),
  );
}
