/**
 * Explains the violations of a run for its report: the few operations that prove each, how far they
 * can be ordered, and why not further. The _culprit_ is the operation whose answer is impossible,
 * and the _narrative_ is the explanation as plain text. Operations are identified by their index in
 * the history.
 */

import { formatZxid, type Zxid } from "../../spec/vocabulary.ts";
import type { Judgement } from "../checker/check-run.ts";
import { describeAnswer, describeRequest } from "../checker/findings/describe.ts";
import { describeAlternatives, titleOf } from "../checker/findings/promises.ts";
import { culpritOf, isOfSearch, type Violation } from "../checker/findings/violation.ts";
import { checkBySearch } from "../checker/search/search.ts";
import { foldViolations, type ViolationGroup } from "../checker/verdict/folding.ts";
import { locateInCode } from "../checker/verdict/print.ts";
import { type Connection, serverFolder, type WatchEvent } from "../history/format.ts";
import { type History, hasAllWrites, type WithLine } from "../history/history.ts";
import { isWrite, Op, type Operations } from "../history/operations.ts";
import { historyOf } from "../history/read-history.ts";
import { describeDeciders } from "../steps/deciders.ts";
import { type Minimal, minimise } from "./minimise.ts";
import { formatLatency, formatMoment, formatTime } from "./numbers.ts";
import { surroundingsOf } from "./surroundings.ts";

/** Longer requests and answers are abbreviated in a narrative. */
const MAX_REQUEST_LENGTH = 90;

/** Only this many violations are explained, because shrinking one can take seconds. */
const MAX_EXPLAINED = 4;

/** At most this many reconnections are shown. */
const MAX_RECONNECTIONS = 3;

const WITHOUT_OPERATIONS =
  "No client saw this violation. It was found in the servers' logs or digests, or " +
  "in the way a server exited.";

/** An operation in the order that a report shows. */
interface Placed {
  /** Index in the whole history. */
  readonly op: number;
  readonly zxid: number;

  /** false for the operation that cannot follow the others. */
  readonly fits: boolean;
}

type Note = WithLine<WatchEvent | Connection>;

export interface Explanation {
  readonly group: ViolationGroup;

  /** The group's first violation. */
  readonly violation: Violation;
  readonly minimal: Minimal;

  /** The watch events and the changes of connections that are shown between the operations. */
  readonly notes: readonly Note[];

  /** The longest valid order, followed by the operation that does not fit. */
  readonly order: readonly Placed[];

  /** A sentence about the faults and new leaders near it; null if the history knows of none. */
  readonly surroundings: string | null;

  /** At most about fifteen lines. */
  readonly narrative: readonly string[];
}

/** Explains the first groups of violations. */
export function explain(judgement: Judgement): Explanation[] {
  // The search mostly repeats what the zxid check has said more precisely, so its violation is
  // explained only if it comes first.
  const isWorthExplaining = ({ first }: ViolationGroup, at: number, all: ViolationGroup[]) =>
    at === 0 ||
    (!isOfSearch(first) && at === all.findIndex((one) => one.first.property === first.property));

  return foldViolations(judgement)
    .filter(isWorthExplaining)
    .slice(0, MAX_EXPLAINED)
    .map((group) => explanationOf(judgement, group));
}

function explanationOf(judgement: Judgement, group: ViolationGroup): Explanation {
  const { history, zxidCheck, manifest } = judgement;
  const violation = group.first;
  const only = zxidCheck === null ? "search" : undefined;
  const minimal = minimise(history, violation, { ...manifest, only });
  const placed = orderOf(judgement, minimal, violation);

  // A sync belongs behind all that was answered before it, whatever its zxid says.
  const rankOf = ({ op, fits }: Placed) =>
    fits ? Number(history.operations.op[op] === Op.sync) : 2;
  const order = placed.toSorted((a, b) => rankOf(a) - rankOf(b));

  const notes = notesOf(history, violation, minimal);
  const surroundings = surroundingsOf(history, momentsOf(history, violation, minimal, notes));
  const explained = { group, violation, minimal, order, notes, surroundings };
  return { ...explained, narrative: narrativeOf(judgement, explained) };
}

/** The times in µs of all that a report shows of a violation. That of the wrong thing is first. */
function momentsOf(
  { operations, servers, connections }: History,
  { ops, line, diverged, step, crashedServer }: Violation,
  minimal: Minimal,
  notes: readonly Note[],
): number[] {
  const exit = servers.find(({ server, state }) => server === crashedServer && state === "exited");
  const marked = [...notes, ...connections].find((note) => note.line === line);

  return [
    ...[step?.us, diverged?.us, exit?.t, marked?.t].flatMap((us) => us ?? []),
    ...[...ops, ...minimal.ops].flatMap((i) => [endOf(operations, i), operations.invoked[i]!]),
    ...notes.map(({ t }) => t),
  ];
}

/** The lines that the violation speaks of, and the reconnections between its operations. */
function notesOf(history: History, { line, eventLines = [] }: Violation, { ops }: Minimal): Note[] {
  const { operations, events, connections } = history;
  const named = [...events, ...connections].filter((note) =>
    [line, ...eventLines].includes(note.line),
  );

  const firstLine = Math.min(...ops.map((i) => operations.invokeLine[i]!));
  const leadsToShown = ({ proc, conn }: Connection) =>
    ops.some((i) => operations.proc[i] === proc && operations.conn[i] === conn) ||
    named.some((note) => note.proc === proc && note.conn === conn);
  const reconnections = connections.filter(
    (note) =>
      note.state === "connected" && note.conn > 1 && note.line > firstLine && leadsToShown(note),
  );

  return [...new Set([...named, ...reconnections.slice(-MAX_RECONNECTIONS)])];
}

/** `event deleted /a`, `reconnects to server 2`. */
export function describeNote(note: Note): string {
  if (note.kind === "event") return `event ${note.type} ${note.path}`;
  if (note.state === "expired") return "is told: session expired";
  if (note.state !== "connected") return "loses its connection";

  const verb = note.conn > 1 ? "reconnects" : "connects";
  return note.server > 0 ? `${verb} to server ${note.server}` : verb;
}

/** Whether a report marks this note, instead of an operation. */
export function isWrongNote({ line }: Note, violation: Violation): boolean {
  return line === violation.line && culpritOf(violation) < 0;
}

/**
 * Orders the few operations as far as is legal, and appends the one that does not fit. The order
 * comes from a search over these operations if that gets stuck at the culprit, or else from the
 * zxids.
 */
function orderOf(
  { history, zxidCheck }: Judgement,
  { proof, ops }: Minimal,
  violation: Violation,
): Placed[] {
  const { operations } = history;
  const culprit = culpritOf(violation);
  const placeOf = (i: number): number =>
    zxidCheck === null ? operations.zxid[i]! : zxidCheck.timeline.orderedAt[i]!;

  const drawn = proof?.ops.length === ops.length ? historyOf(proof.lines) : null;
  const stuck = drawn !== null && hasAllWrites(drawn) ? checkBySearch(drawn).stuck : null;

  if (stuck !== null && ops[stuck.op] === culprit) {
    const legal = stuck.order.filter((i) => i >= 0).map((i) => ops[i]!);
    // Operations that the search judges in another partition (such as those on a parent) are placed
    // first.
    const apart = ops.filter(
      (i) =>
        !legal.includes(i) &&
        i !== ops[stuck.op] &&
        i < ops[stuck.op]! &&
        !stuck.partition.ops.includes(ops.indexOf(i)),
    );

    const placed = [...apart, ...legal].map((op) => ({ op, zxid: placeOf(op), fits: true }));
    return [...placed, { op: ops[stuck.op]!, zxid: placeOf(ops[stuck.op]!), fits: false }];
  }

  // At equal zxids, the write comes before the reads that saw it.
  const known = ops.filter((i) => i !== culprit && placeOf(i) > 0);
  const isUpdate = (i: number): number => (isWrite(operations.op[i]!) ? 0 : 1);
  known.sort((a, b) => placeOf(a) - placeOf(b) || isUpdate(a) - isUpdate(b) || a - b);
  const placed: Placed[] = known.map((op) => ({ op, zxid: placeOf(op), fits: true }));
  return culprit < 0 ? placed : [...placed, { op: culprit, zxid: placeOf(culprit), fits: false }];
}

/**
 * Tells the violation as text: its operations in the order of time, and what happened around it.
 */
function narrativeOf(
  judgement: Judgement,
  { violation, minimal, notes, surroundings }: Omit<Explanation, "narrative">,
): string[] {
  const { history } = judgement;
  const { operations } = history;

  const happened: { readonly t: number; readonly text: string }[] = [];
  for (const i of minimal.ops) {
    const server = operations.server[i] ? `, server ${operations.server[i]}` : "";
    const place = operations.zxid[i]! > 0 ? ` (zxid ${hex(operations.zxid[i]!)}${server})` : "";
    const mark = i === culpritOf(violation) ? `  ← ${verdictOf(operations, violation)}` : "";
    const took = operations.completed[i]! - operations.invoked[i]!;
    let end = `response ${formatLatency(took)} later`;
    if (!history.hasTimes) end = `response in line ${operations.completeLine[i]! + 1}`;
    if (took === Number.POSITIVE_INFINITY) end = "no response";

    happened.push({
      t: operations.invoked[i]!,
      text:
        `${at(history, operations.invoked[i]!, operations.invokeLine[i]!)}  ` +
        `client ${operations.proc[i]}  ` +
        `${shortened(describeRequest(operations, i))} ` +
        `${shortened(describeAnswer(operations, i))}, ` +
        `${end}${place}${mark}`,
    });
  }

  for (const note of notes) {
    const { t, proc, line } = note;
    const mark = isWrongNote(note, violation) ? "  ← this is wrong" : "";
    const text = `${at(history, t, line)}  client ${proc}  ${describeNote(note)}${mark}`;
    happened.push({ t, text });
  }
  happened.sort((a, b) => a.t - b.t);

  const more = (minimal.proof ?? minimal).ops.length - minimal.ops.length;

  return [
    `${titleOf(violation)}.`,
    violation.summary,
    ...[describeAlternatives(violation) ?? []].flat(),
    ...differenceOf(violation),
    ...locateInCode(violation),
    ...(more > 0
      ? [`These operations show the violation, together with ${more} more on the same znodes:`]
      : []),
    ...happened.map(({ text }) => text),
    ...(happened.length === 0 && !violation.diverged && !violation.step
      ? [WITHOUT_OPERATIONS]
      : []),
    ...[surroundings, effectOnClients(judgement, violation)].flatMap((line) => line ?? []),
    ...serverOf(judgement, violation),
    ...(judgement.manifest.build ? describeDeciders(violation.property.split(" ")[0]!) : []),
  ];
}

/**
 * For a wrong step, or a server that has diverged: what a client saw of that. null for any other
 * violation.
 */
export function effectOnClients(
  { violations, history }: Judgement,
  { diverged, step }: Violation,
): string | null {
  const cause = step ?? diverged;
  if (cause === undefined) return null;

  const seen = violations.find(({ ops }) => ops.length > 0);
  if (seen === undefined) return "No client got a wrong response from it in this run.";

  const laterUs = endOf(history.operations, seen.ops[0]!) - cause.us;
  if (step !== undefined) return `Clients saw this, perhaps as a consequence: ${seen.summary}`;

  const later = laterUs < 1e6 ? formatLatency(Math.max(0, laterUs)) : formatTime(laterUs);
  return `The first wrong response came ${later} later: ${seen.summary}`;
}

/** When an operation was answered; if it never was, when it was requested. */
function endOf({ completed, invoked }: Operations, i: number): number {
  return completed[i] === Number.POSITIVE_INFINITY ? invoked[i]! : completed[i]!;
}

/** Expected and actual result, unless the summary already contains them. */
function differenceOf(violation: Violation): string[] {
  const { summary, expected, actual } = violation;
  if (expected === undefined || actual === undefined) return [];
  if (isOfSearch(violation) || (summary.includes(expected) && summary.includes(actual))) return [];
  return [`  expected  ${expected}`, `  actual    ${actual}`];
}

/**
 * Says which server gave the wrong answer, in which role, and at what wall-clock time, so that the
 * reader can find the place in that server's log.
 */
function serverOf({ history, manifest, violations }: Judgement, violation: Violation): string[] {
  const { operations, startedAt, servers } = history;
  const { anomaly } = violation;
  const culprit = culpritOf(violation);
  const server = operations.server[culprit] ?? 0;
  const answered = operations.completed[culprit] ?? Number.POSITIVE_INFINITY;
  if (server === 0 || startedAt === 0 || answered === Number.POSITIVE_INFINITY) return [];

  const moment = new Date(startedAt + Math.round(answered / 1000)).toISOString();
  const starts = servers.filter(
    (one) => one.server === server && one.state === "started" && one.t <= answered,
  );
  const since = ((answered - (starts.at(-1)?.t ?? 0)) / 1e6).toFixed(1);
  const again = starts.length > 1 ? `, ${since} s after it was restarted` : "";
  const role = servers.findLast(
    (one) => one.server === server && one.t <= answered && one.state.endsWith("ing"),
  )?.state;

  const log =
    manifest.root === undefined && manifest.servers.length > 0
      ? `: see ${serverFolder(server)}/server.log`
      : "";

  const alike = violations.filter((other) => other.anomaly === anomaly && other.ops.length > 0);
  const isAlone =
    alike.length > 2 && alike.every((other) => operations.server[other.ops[0]!] === server);

  return [
    `Server ${server} sent the response marked above${role ? ` while it was ${role}` : ""}, ` +
      `at ${moment}${again}${log}.`,
    ...(isAlone
      ? [
          `The next ${alike.length - 1} responses that are wrong in this way ` +
            "came from the same server.",
        ]
      : []),
  ];
}

/** The remark beside the culprit in a narrative. */
export function verdictOf(operations: Operations, { rule, property, ops }: Violation): string {
  if (property === "S2 no early expiry" || property === "P5 a lock has one holder") {
    return "the session expired too soon after this";
  }
  if (rule === "1 logs" || rule === "2 unknown writes") return "the logs say otherwise";
  if (property === "W4 no lost event" || property === "W1 event before reply") {
    return "an event was due before this response";
  }
  return operations.isAnswered(ops[0]!) ? "this response is impossible" : "this was mishandled";
}

function shortened(request: string): string {
  return request.length <= MAX_REQUEST_LENGTH
    ? request
    : `${request.slice(0, MAX_REQUEST_LENGTH - 1)}…`;
}

function at(history: History, us: number, line: number): string {
  return formatMoment(history, us, line).padStart(10);
}

/** Formats a zxid, or a dash if there is none. */
export function hex(zxid: number): string {
  return zxid > 0 ? formatZxid(zxid as Zxid) : "–";
}
