/**
 * Lists the parts of a history to which a rule could not be applied. What could hide a violation of
 * the consistency model is a doubt, and makes the verdict "unknown". The rest are caveats.
 */
import type { History } from "../history/history.ts";
import { isRead, Op, type Operations, Outcome } from "../history/operations.ts";
import { counted } from "./describe.ts";
import { STATE_ERRORS } from "./search/constraints.ts";
import type { SearchVerdict } from "./search/search.ts";
import type { Caveat, Doubt, Property } from "./violation.ts";
import type { WitnessVerdict } from "./witness/witness.ts";

/** At most this many groups of znodes are named for each reason. */
const MAX_NAMED = 3;

/** The properties that the search judges. */
const OF_SEARCH: readonly Property[] = [
  "C1 linearizable writes",
  "C2 FIFO client order",
  "C3 atomic multi",
  "C4 single system image",
  "C5 durability",
  "C6 reads return only written values",
  "C8 sync",
  "S5 ephemerals live as long as their session",
];

const OF_WATCHES: readonly Property[] = ["W4 no lost event"];

/** Whether these errors were right depends on the logins and on the servers' settings. */
const ERRORS_OF_SETTINGS = new Set(["NOAUTH", "QUOTAEXCEEDED"]);

/** A correct server may answer any request with these errors. */
const PASSING_ERRORS = new Set([
  "CONNECTIONLOSS",
  "NOTREADONLY",
  "OPERATIONTIMEOUT",
  "REQUESTTIMEOUT",
  "SESSIONEXPIRED",
  "SESSIONMOVED",
  "THROTTLEDOP",
]);

export interface Checks {
  /** null if that algorithm has not run. */
  readonly witness: WitnessVerdict | null;
  readonly search: SearchVerdict | null;

  readonly hasLogs: boolean;

  /** Whether the user has asked to judge only values. */
  readonly ignoresZxids: boolean;
}

export function leftOutOf(
  history: History,
  checks: Checks,
): { doubts: Doubt[]; caveats: Caveat[] } {
  const { witness, search, hasLogs, ignoresZxids } = checks;
  const doubts = (search?.undecided ?? [])
    .slice(0, MAX_NAMED)
    .map((summary): Doubt => ({ reason: "search too long", summary, concerns: OF_SEARCH }));
  if (hasLogs && witness !== null) return { doubts, caveats: [] };

  const ofKeeper = history.operations.countOfKeeper();
  if (ofKeeper > 0) {
    const summary =
      `Left out: ${counted(ofKeeper, "request")} of ClickHouse Keeper, the znodes that they may ` +
      "have changed, and all zxids. Only the replay of the servers' logs can judge them.";
    doubts.push({ reason: "not judged", summary });
    return { doubts, caveats: [] };
  }

  const skipped = [...new Set(search?.skipped)].slice(0, MAX_NAMED);
  const caveats = [...statsLeftOut(history.operations, checks), ...believedErrors(history, checks)];

  if (witness !== null) {
    // The witness has judged the znodes that the search has skipped, but not their lost writes.
    const leftOut = skipped.map((why) => `unanswered writes to some znodes (${why})`);
    caveats.push(...leftOut.map((what) => ({ concerns: OF_SEARCH, leftOut: what })));
    return { doubts, caveats: [...caveats, ...uncertainWatches(history, witness)] };
  }

  const { zxid } = history.operations;
  if (!ignoresZxids && countOf(history.operations, (i) => zxid[i]! > 0) > 0) {
    const concerns = ["C1 linearizable writes", "C4 single system image"] as const;
    caveats.push({ concerns, leftOut: "the order of the zxids (some answers lack theirs)" });
  }

  for (const why of skipped) {
    const summary = `Some znodes are left out, because ${why}. Record them from their creation on.`;
    doubts.push({ reason: "not judged", summary, concerns: OF_SEARCH });
  }

  for (const { concerns, leftOut } of onlyWithZxids(history)) {
    if (ignoresZxids) {
      caveats.push({ concerns, leftOut: `${leftOut} (zxids are ignored)` });
    } else {
      const summary = `Left out: ${leftOut}. They can be judged only if every answer has its zxid.`;
      doubts.push({ reason: "not judged", summary, concerns });
    }
  }
  return { doubts, caveats };
}

/** The operations and events that the search does not model. */
function onlyWithZxids({ operations, events }: History): Caveat[] {
  const { op, watch } = operations;
  const watches = countOf(operations, (i) => watch[i] === 1 || op[i] === Op.addWatch);
  const acls = countOf(operations, (i) => op[i] === Op.getACL || op[i] === Op.setACL);

  const caveats: Caveat[] = [];
  if (watches + events.length > 0) {
    const parts = [counted(watches, "watch", "watches"), counted(events.length, "event")];
    caveats.push({ concerns: OF_WATCHES, leftOut: parts.join(" and ") });
  }
  if (acls > 0) caveats.push({ concerns: OF_SEARCH, leftOut: counted(acls, "ACL request") });
  return caveats;
}

/** Only the witness compares a whole Stat, and only if the Stat has all its fields. */
function statsLeftOut(operations: Operations, { witness }: Checks): Caveat[] {
  const hasOtherFields = (i: number): boolean => {
    if (operations.stat[i]! >= 0) return witness === null;
    return Object.keys(operations.partialStats.get(i) ?? {}).some((field) => field !== "version");
  };
  const why = witness === null ? "no zxids" : "the Stats are incomplete";
  const leftOut = `the fields of Stats other than the version (${why})`;

  const isOfRead = (i: number): boolean => isRead(operations.op[i]!);
  const concerns: Property[] = [];
  if (countOf(operations, (i) => hasOtherFields(i) && !isOfRead(i)) > 0) {
    concerns.push("C1 linearizable writes");
  }
  if (countOf(operations, (i) => hasOtherFields(i) && isOfRead(i)) > 0) {
    concerns.push("C4 single system image");
  }
  return concerns.length === 0 ? [] : [{ concerns, leftOut }];
}

/** The errors that count as "nothing has happened", although nobody has checked their reason. */
function believedErrors({ operations }: History, { witness }: Checks): Caveat[] {
  const { outcome, err, op } = operations;
  const isBelieved = (i: number): boolean => {
    if (outcome[i] !== Outcome.fail || PASSING_ERRORS.has(err[i]!)) return false;
    if (witness !== null) return ERRORS_OF_SETTINGS.has(err[i]!);
    return op[i] === Op.sync || !STATE_ERRORS.has(err[i]!);
  };

  const names = new Set(err.filter((_, i) => isBelieved(i)));
  if (names.size === 0) return [];

  const why = witness === null ? "no zxids" : "no logs";
  const leftOut = `whether the errors ${[...names].join(", ")} were right (${why})`;
  return [{ concerns: ["C1 linearizable writes"], leftOut }];
}

/** Without logs, nobody knows when a lost write or an expiry should have triggered a watch. */
function uncertainWatches({ operations }: History, { timeline }: WitnessVerdict): Caveat[] {
  const { op, watch, path, extra } = operations;
  const count = countOf(operations, (i) => {
    const isRecursive = extra[i]!.watches === "persistentRecursive";
    const isWatch = watch[i] === 1 || op[i] === Op.addWatch;
    return isWatch && timeline.uncertain.hidesChanges(path[i]!, isRecursive);
  });
  if (count === 0) return [];

  const which = "on znodes that an unanswered write or an expiry may have changed (no logs)";
  return [{ concerns: OF_WATCHES, leftOut: `${counted(count, "watch", "watches")} ${which}` }];
}

/** The number of answered operations that pass a test. */
function countOf(operations: Operations, passes: (i: number) => boolean): number {
  let count = 0;
  for (let i = 0; i < operations.count; i++) if (passes(i) && operations.isAnswered(i)) count++;
  return count;
}
