/**
 * Lists the parts of a history to which a rule could not be applied. What could hide a violation of
 * the consistency model is a doubt, and makes the verdict "unknown". The rest are caveats.
 */
import { rollups } from "d3-array";
import { type History, hasAllWrites } from "../../history/history.ts";
import { isRead, isSubtreeRead, Op, type Operations, Outcome } from "../../history/operations.ts";
import { counted } from "../findings/describe.ts";
import type { Caveat, Doubt, LeftOut, Property } from "../findings/violation.ts";
import { STATE_ERRORS } from "../search/constraints.ts";
import type { SearchVerdict } from "../search/search.ts";
import type { ZxidCheckVerdict } from "../zxid-check/zxid-check.ts";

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
  readonly zxidCheck: ZxidCheckVerdict | null;
  readonly search: SearchVerdict | null;

  readonly hasLogs: boolean;

  /** Whether the user has asked to judge only values. */
  readonly ignoresZxids: boolean;
}

export function leftOutOf(
  history: History,
  checks: Checks,
): { doubts: Doubt[]; caveats: Caveat[] } {
  const { doubts, caveats } = leftOutByAlgorithms(history, checks);
  return {
    doubts: [...doubts, ...eventsWithoutWatch(checks)],
    caveats: [
      ...caveats,
      ...leftOutByZxidCheck(checks),
      ...otherRequests(history),
      ...omittedFields(history, checks),
    ],
  };
}

/** The words for what the zxid check has counted, and the properties that it concerns. */
const WORDS: Readonly<Record<Exclude<LeftOut, "event">, (count: number) => Caveat>> = {
  refusal: (count) => ({
    concerns: ["C1 linearizable writes", "C11 ACLs decide access"],
    leftOut: `${counted(count, "rejection")} by ACLs, quotas or limits that are not known here`,
  }),
  "config watch": watchesThat("on /zookeeper/config"),
  "forbidden watch": watchesThat("on znodes whose ACL may hide their events"),
  "restored watch": watchesThat("whose restoring after a reconnection may rightly cause an event"),
  "partly removed watch": watchesThat("of which only a part was removed"),
  "subtree read": (count) => ({
    concerns: ["C6 reads return only written values"],
    leftOut: `${counted(count, "read")} of entire subtrees`,
  }),
  "quota usage": (count) => ({
    concerns: ["C6 reads return only written values"],
    leftOut: `${counted(count, "read")} of the usage of a quota`,
  }),
  "write of Keeper": (count) => ({
    concerns: OF_SEARCH,
    leftOut: `${counted(count, "write")} whose responses do not say what they changed (no logs)`,
  }),
};

function watchesThat(which: string): (count: number) => Caveat {
  return (count) => ({
    concerns: OF_WATCHES,
    leftOut: `${counted(count, "watch", "watches")} ${which}`,
  });
}

function leftOutByZxidCheck({ zxidCheck, hasLogs }: Checks): Caveat[] {
  return [...(zxidCheck?.leftOut ?? [])].flatMap(([what, count]) => {
    // Without logs, `believedErrors` has named the refusals.
    const isNamedElsewhere = what === "event" || (what === "refusal" && !hasLogs);
    return isNamedElsewhere ? [] : WORDS[what](count);
  });
}

/** An event without a recorded watch is a violation, unless the record has missed the watch. */
function eventsWithoutWatch({ zxidCheck }: Checks): Doubt[] {
  const count = zxidCheck?.leftOut.get("event") ?? 0;
  if (count === 0) return [];

  const summary =
    `No recorded watch explains ${counted(count, "event")}, but the history may omit that watch. ` +
    "Record the arguments of each setWatches.";
  return [{ reason: "not checked", summary, concerns: OF_WATCHES }];
}

/** The requests that no rule speaks of, counted by their names. */
function otherRequests({ operations }: History): Caveat[] {
  const names = operations.extra.flatMap(({ name }) => name ?? []);
  const counts = rollups(
    names,
    ({ length }) => length,
    (name) => name,
  );
  return counts.map(([name, count]) => ({
    concerns: [],
    leftOut: `${count.toLocaleString("en")} × ${name}`,
  }));
}

/** These fields only tie a history to the servers' logs. */
const ONLY_FOR_LOGS = new Set(["xid", "startedAt"]);

function omittedFields({ omitted }: History, { hasLogs }: Checks): Caveat[] {
  const fields = [...omitted].filter(
    (field) => field !== "server" && (hasLogs || !ONLY_FOR_LOGS.has(field)),
  );
  if (fields.length === 0) return [];

  const names = fields.sort().join(", ");
  return [{ concerns: [], leftOut: `what only the missing fields would show (${names})` }];
}

/** What follows from a tree that was not empty, or that other clients may have changed. */
function unrecordedWrites(history: History): Caveat[] {
  if (hasAllWrites(history)) return [];

  const leftOut = history.hasOtherWriters
    ? "what other clients may have changed"
    : "the state of the znodes before the history began";
  return [{ concerns: OF_SEARCH, leftOut }];
}

function leftOutByAlgorithms(
  history: History,
  checks: Checks,
): { doubts: Doubt[]; caveats: Caveat[] } {
  const { zxidCheck, search, hasLogs, ignoresZxids } = checks;
  const doubts = (search?.result === "unknown" ? search.undecided : [])
    .slice(0, MAX_NAMED)
    .map((summary): Doubt => ({ reason: "search too long", summary, concerns: OF_SEARCH }));
  if (hasLogs && zxidCheck !== null) return { doubts, caveats: [] };

  const ofKeeper = history.operations.countOfKeeper();
  if (ofKeeper > 0 && zxidCheck === null) {
    const summary =
      `Left out: ${counted(ofKeeper, "request")} of ClickHouse Keeper, and the znodes that they ` +
      "may have changed. They can be checked only if every response has its zxid.";
    doubts.push({ reason: "not checked", summary });
    return { doubts, caveats: [] };
  }

  if (!hasAllWrites(history) && zxidCheck === null) {
    const summary =
      "The header says that the tree did not begin empty, or that others write to it. Such a " +
      "history can be checked only if every response has its zxid.";
    doubts.push({ reason: "not checked", summary, concerns: OF_SEARCH });
  }

  const skipped = [...new Set(search?.skipped)].slice(0, MAX_NAMED);
  const caveats = [
    ...unrecordedWrites(history),
    ...statsLeftOut(history.operations, checks),
    ...believedErrors(history, checks),
  ];

  if (zxidCheck !== null) {
    // The zxid check has judged the znodes that the search has skipped, but not their lost writes.
    if (skipped.length > 0) {
      const why = skipped.length > 1 ? `for example, ${skipped[0]}` : skipped[0];
      caveats.push({ concerns: OF_SEARCH, leftOut: `unanswered writes to some znodes (${why})` });
    }
    caveats.push(...leftToZxidCheck(search));
    if (!zxidCheck.isPartial) caveats.push(...uncertainWatches(history, zxidCheck));
    return { doubts, caveats };
  }

  const { zxid } = history.operations;
  if (!ignoresZxids && countOf(history.operations, (i) => zxid[i]! > 0) > 0) {
    const concerns = ["C1 linearizable writes", "C4 single system image"] as const;
    caveats.push({ concerns, leftOut: "the order of the zxids (some responses have none)" });
  }

  for (const why of skipped) {
    const summary =
      `Some znodes are left out, because ${why}. ` +
      'Record them from their creation on, or write "beginsEmpty":false into the header.';
    doubts.push({ reason: "not checked", summary, concerns: OF_SEARCH });
  }

  for (const { concerns, leftOut } of onlyWithZxids(history)) {
    if (ignoresZxids) {
      caveats.push({ concerns, leftOut: `${leftOut} (zxids are ignored)` });
    } else {
      const summary = `Left out: ${leftOut}. Checking them requires a zxid in every response.`;
      doubts.push({ reason: "not checked", summary, concerns });
    }
  }
  return { doubts, caveats };
}

/** Without logs, only the search can tell whether unanswered writes explain the later answers. */
function leftToZxidCheck(search: SearchVerdict | null): Caveat[] {
  if (search?.result !== "valid") return [];

  const groups = counted(search.undecided.length, "group");
  const parts = [
    ...(search.undecided.length > 0 ? [`unanswered writes in ${groups} of znodes`] : []),
    ...(search.isUnmerged ? ["the order of unanswered writes across groups of znodes"] : []),
  ];
  return parts.map((part) => ({
    concerns: OF_SEARCH,
    leftOut: `${part} (no logs, and too much contention for the search)`,
  }));
}

/** The operations and events that the search does not model. */
function onlyWithZxids({ operations, events }: History): Caveat[] {
  const { op, watch } = operations;
  const watches = countOf(operations, (i) => watch[i] === 1 || op[i] === Op.addWatch);
  const acls = countOf(operations, (i) => op[i] === Op.getACL || op[i] === Op.setACL);
  const subtrees = countOf(operations, (i) => isSubtreeRead(op[i]!));

  const caveats: Caveat[] = [];
  if (subtrees > 0) caveats.push(WORDS["subtree read"](subtrees));
  if (watches + events.length > 0) {
    const parts = [counted(watches, "watch", "watches"), counted(events.length, "event")];
    caveats.push({ concerns: OF_WATCHES, leftOut: parts.join(" and ") });
  }
  if (acls > 0) caveats.push({ concerns: OF_SEARCH, leftOut: counted(acls, "ACL request") });
  return caveats;
}

/** Only the zxid check compares a whole Stat, and only if the Stat has all its fields. */
function statsLeftOut(operations: Operations, { zxidCheck }: Checks): Caveat[] {
  const hasOtherFields = (i: number): boolean => {
    if (operations.stat[i]! >= 0) return zxidCheck === null;
    return Object.keys(operations.partialStats.get(i) ?? {}).some((field) => field !== "version");
  };
  const why = zxidCheck === null ? "no zxids" : "the Stats are incomplete";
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
function believedErrors({ operations }: History, { zxidCheck }: Checks): Caveat[] {
  const { outcome, err, op } = operations;
  const isBelieved = (i: number): boolean => {
    if (outcome[i] !== Outcome.fail || op[i]! >= Op.auth || PASSING_ERRORS.has(err[i]!))
      return false;
    if (zxidCheck !== null && !zxidCheck.isPartial) return ERRORS_OF_SETTINGS.has(err[i]!);
    return op[i] === Op.sync || !STATE_ERRORS.has(err[i]!);
  };

  const names = new Set(err.filter((_, i) => isBelieved(i)));
  if (names.size === 0) return [];

  const why = zxidCheck === null ? "no zxids" : "no logs";
  const leftOut = `whether the errors ${[...names].join(", ")} were right (${why})`;
  return [{ concerns: ["C1 linearizable writes"], leftOut }];
}

/** Without logs, nobody knows when a lost write or an expiry should have triggered a watch. */
function uncertainWatches({ operations }: History, { timeline }: ZxidCheckVerdict): Caveat[] {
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
