/**
 * What a recorded program went through: its disconnections, the sessions that expired, and the
 * writes whose outcome it never learnt. None of this is a violation. It tells the program's author
 * which hard cases the run has put to the program.
 */
import { range, rollup, sort } from "d3-array";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { Program } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { isWrite, Op, Outcome } from "../../history/operations.ts";
import { counted, describeRequest } from "../findings/describe.ts";
import { isFailedMulti } from "../zxid-check/requests/model-writes.ts";
import { txnTimeUs } from "../zxid-check/sessions/sessions.ts";
import { Fate, type Timeline } from "../zxid-check/timeline/timeline.ts";
import { faultPeriodsOf } from "./fault-free-periods.ts";
import { countsAsWork } from "./figures.ts";

interface Incident {
  readonly kind: "disconnection" | "expired session" | "unanswered write" | "unanswered watch";

  /** In µs since the start of the run. */
  readonly t: number;
  readonly session: string;

  /** A part of a sentence, such as "from server 2". */
  readonly detail: string;

  /** The faults that were going on, or had just ended. */
  readonly faults: readonly string[];

  /** For a write: what the checker has found out. */
  readonly fate?: "took effect" | "took no effect" | "may have taken effect";
}

export interface Experience extends Pick<Program, "command" | "ending" | "failure" | "procs"> {
  readonly sessions: number;
  readonly operations: number;

  /** When the program ended, and when its last write succeeded, in µs; 0 without such a write. */
  readonly endedAt: number;
  readonly lastWriteAt: number;

  /** Whether that write came after the last fault of the run. */
  readonly wasWritingAtEnd: boolean;

  /** The number of faults that began while the program was at work. */
  readonly faults: number;

  /** The nemeses of the run that did not begin during that time, or could not do their work. */
  readonly missed: readonly string[];

  /** If one of its processes was paused during that time: the run's other nemeses. */
  readonly besidesPause: readonly string[] | null;

  /** The faults that began during that time, each as a sentence. */
  readonly met: readonly { readonly t: number; readonly text: string }[];

  /** In the order of time. */
  readonly incidents: readonly Incident[];
}

const PAUSE = "pause-program";

/** An incident this soon after a fault has ended is still put down to it. */
const AFTERMATH_US = 2_000_000;

/** At most this many incidents are told after each fault. */
const MAX_INCIDENTS_PER_FAULT = 8;

/** @param timeline the order that the zxid check has found; null if it has not run */
export function experienceOf(
  history: History,
  { procs, command, ending, endedAt, failure, hasOutlivedSessions }: Program,
  timeline: Timeline | null,
  nemeses: readonly string[],
): Experience {
  const own = new Set(procs);
  const ops = range(history.operations.count).filter(countsAsWork(history.operations, { procs }));
  const lines = history.connections.filter(({ proc }) => own.has(proc));
  const { op, outcome, invoked, completed } = history.operations;
  const lastUs = endedAt ?? Math.max(lines.at(-1)?.t ?? 0, invoked[ops.at(-1)!] ?? 0);

  const lastWrite = ops.findLast(
    (i) => isWrite(op[i]!) && outcome[i] === Outcome.ok && invoked[i]! < lastUs,
  );
  const lastWriteAt = lastWrite === undefined ? 0 : completed[lastWrite]!;
  const healedAt = history.phases.find(({ phase }) => phase === "heal")?.t ?? lastUs;

  const periods = faultPeriodsOf(history);
  const faultsAt = (t: number): string[] =>
    periods.filter(({ from, to }) => from <= t && t <= to + AFTERMATH_US).map(({ fault }) => fault);

  const incidents = [
    ...disconnections(lines, faultsAt),
    ...expiries(history, lines, timeline, lastUs),
    ...unknownWrites(history, ops, timeline),
    ...unknownWatches(history, ops),
  ];
  const granted = lines.filter(({ state }) => state === "connected" || state === "readOnly");
  const met = periods.filter(({ from }) => from <= lastUs);
  const reached = new Set(["none", "everything", ...met.map(({ nemesis }) => nemesis)]);
  if (!incidents.some(({ kind }) => kind.startsWith("unanswered"))) reached.delete("lose-answers");
  if (!hasOutlivedSessions) reached.delete("expire-session");

  return {
    command,
    ending,
    procs,
    ...(failure && { failure }),
    endedAt: lastUs,
    lastWriteAt,
    wasWritingAtEnd: lastWriteAt > healedAt,
    missed: nemeses.filter((name) => !reached.has(name)),
    besidesPause: reached.has(PAUSE) ? nemeses.filter((name) => name !== PAUSE) : null,
    met: met.map(({ from, nemesis, detail }) => ({
      t: from,
      text: `Fault ${nemesis}: ${detail.replace(/^over: /, "")}.`,
    })),
    sessions: new Set(granted.map(({ session }) => session)).size,
    operations: ops.length,
    faults: met.length,
    incidents: incidents
      .map((incident) => ({ ...incident, faults: faultsAt(incident.t) }))
      .sort((a, b) => a.t - b.t),
  };
}

type Found = Omit<Incident, "faults">;
type Lines = History["connections"];

/** A program that ends without closing its session is disconnected too, but that is no incident. */
function disconnections(lines: Lines, faultsAt: (t: number) => string[]): Found[] {
  const lastConnections = new Map(lines.map(({ session, conn }) => [session, conn]));

  return lines
    .filter(({ state }) => state === "disconnected")
    .filter(
      ({ session, conn, t }) => conn < lastConnections.get(session)! || faultsAt(t).length > 0,
    )
    .map(({ t, session, server }) => ({
      kind: "disconnection",
      t,
      session,
      detail: `from server ${server}`,
    }));
}

/** The sessions that expired before `untilUs`. Only the logs show those that nobody was told of. */
function expiries(
  history: History,
  lines: Lines,
  timeline: Timeline | null,
  untilUs: number,
): Found[] {
  const { sessions } = history.operations;
  const granted = lines.filter(({ state }) => state === "connected");
  const own = new Set(granted.map(({ session }) => session));
  const found = new Map<string, Found>();
  const add = (session: string, t: number, detail: string): void => {
    found.set(session, { kind: "expired session", t, session, detail });
  };

  for (const row of range(timeline?.type ? timeline.count : 0)) {
    const isExpiry = timeline!.type![row] === OpCode.closeSession && timeline!.op[row]! < 0;
    if (!isExpiry) continue;

    const session = sessions.text(sessions.ids[timeline!.session[row]!]!);
    const t = txnTimeUs(history, timeline!, row);
    if (own.has(session) && t < untilUs) add(session, t, "no server has told the program");
  }

  for (const { state, session, t, server } of lines) {
    if (state === "expired" && own.has(session))
      add(session, t, `server ${server} has told the program`);
  }
  return [...found.values()];
}

function unknownWrites(
  { operations, endedAt }: History,
  ops: readonly number[],
  timeline: Timeline | null,
): Found[] {
  const { op, outcome, ended, sessions, session } = operations;
  const rows = new Map([...(timeline?.op ?? [])].map((i, row) => [i, row]));

  const fateOf = (i: number): NonNullable<Incident["fate"]> => {
    const fate = timeline?.fate[i] ?? Fate.unknown;
    if (fate === Fate.unknown) return "may have taken effect";

    const txn = fate === Fate.resolved ? timeline!.txn?.(rows.get(i)!) : undefined;
    const wasRefused = txn !== undefined && (txn.type === OpCode.error || isFailedMulti(txn));
    return fate === Fate.resolved && !wasRefused ? "took effect" : "took no effect";
  };

  return ops
    .filter((i) => isWrite(op[i]!) && op[i] !== Op.closeSession && outcome[i] === Outcome.info)
    .map((i) => ({
      kind: "unanswered write",
      t: ended[i] || endedAt,
      session: sessions.text(sessions.ids[session[i]!]!),
      detail: describeRequest(operations, i),
      fate: fateOf(i),
    }));
}

function unknownWatches({ operations, endedAt }: History, ops: readonly number[]): Found[] {
  const { watch, outcome, ended, sessions, session } = operations;
  return ops
    .filter((i) => watch[i] === 1 && outcome[i] === Outcome.info)
    .map((i) => ({
      kind: "unanswered watch",
      t: ended[i] || endedAt,
      session: sessions.text(sessions.ids[session[i]!]!),
      detail: describeRequest(operations, i),
    }));
}

/** The experience in a few rows, each with a label. */
export function describeExperience(experience: Experience): [label: string, text: string][] {
  const { command, ending, sessions, operations, faults, incidents } = experience;
  const ofKind = (kind: Incident["kind"]) => incidents.filter((one) => one.kind === kind);

  const writes = ofKind("unanswered write");
  const byFate = rollup(
    writes,
    ({ length }) => length,
    ({ fate }) => fate,
  );
  const fates = [...byFate].map(([fate, count]) => `${count} ${fate}`).join(", ");

  const rows: [string, string | null][] = [
    ["command", command],
    ["ended with", ending],
    ["work", `${counted(operations, "operation")} in ${counted(sessions, "session")}`],
    ["faults", faults > 0 ? String(faults) : "none began while the program was at work"],
    ["disconnections", String(ofKind("disconnection").length)],
    ["expired sessions", String(ofKind("expired session").length)],
    ["unanswered writes", fates || "0"],
  ];
  return rows.flatMap(([label, text]) => (text === null ? [] : [[label, text]]));
}

export interface ProgramResult {
  /** "undecided": the run cannot tell. "not checked": the program was started elsewhere. */
  readonly result: "passed" | "failed" | "undecided" | "not checked";
  readonly text: string;
}

/** How the program did by its own account, which is its exit code. */
export function resultOfProgram(experience: Experience): ProgramResult {
  const { ending, failure, missed } = experience;
  if (failure !== undefined) {
    return { result: "failed", text: `The program FAILED with ${ending}.` };
  }
  if (ending === null) {
    const text = "The program was started elsewhere, so its result is not known.";
    return { result: "not checked", text };
  }

  const doubt = doubtAbout(experience);
  if (doubt !== null) {
    return { result: "undecided", text: `The run CANNOT TELL how the program did. ${doubt}` };
  }

  const passed = ending.startsWith("exit code 0")
    ? "The program passed, with exit code 0."
    : "The program reported no failure, and was still writing when the run stopped it.";
  const text =
    missed.length === 0 ? passed : `${passed} It did not encounter: ${missed.join(", ")}.`;
  return { result: "passed", text };
}

/**
 * What the author of a failed program should know about the faults that call for a certain cure.
 */
export function adviceFor({ failure, besidesPause, met }: Experience): string[] {
  if (failure === undefined) return [];

  // The harm of a pause may be found only at the end, but a stale read is noticed at once.
  const hasPausedOwner = met.some(({ text }) => /^Fault pause-program.*the owner of/.test(text));
  const endedWhileStale = met.at(-1)?.text.startsWith("Fault stale-reads") ?? false;

  const ofPause = [
    "The run paused a process of the program for longer than its session timeout. No ZooKeeper " +
      "lock excludes a paused holder: it continues its work although another client has the lock.",
    "If that caused the failure, send a fencing token with each write, such as the czxid of the " +
      "lock's node, and let the resource reject older tokens (docs/check-your-program.md).",
    `To leave out this fault, use --nemesis ${besidesPause?.join(",") || "none"}`,
  ];
  const ofStaleReads =
    "The program failed while some of its sessions had stale reads, which ZooKeeper allows. If a " +
    "client learns of a write through another channel, it must call sync before it reads.";
  return [...(hasPausedOwner ? ofPause : []), ...(endedWhileStale ? [ofStaleReads] : [])];
}

/** Why it means little that a program has not failed, and what to do; null if it has passed. */
function doubtAbout(experience: Experience): string | null {
  const { ending, missed, operations, endedAt, lastWriteAt, wasWritingAtEnd } = experience;
  if (operations === 0) return "It sent no request.";

  if (missed.includes("expire-session")) {
    return (
      "It ended before the run had expired all its sessions. Let it work until it gets SIGTERM, " +
      "or choose other faults with --nemesis."
    );
  }
  if (ending?.startsWith("exit code 0") || wasWritingAtEnd) return null;

  const silence = lastWriteAt > 0 ? ` for ${((endedAt - lastWriteAt) / 1e6).toFixed(0)} s` : "";
  return (
    `When the run stopped it, it had written nothing${silence}, so it may have been stuck. ` +
    "Let it check itself when it gets SIGTERM, and exit with code 0 if all is well."
  );
}

/**
 * Every fault that a program has met, each with its incidents: how long before the program's end,
 * and what. An early fault may have done the harm. Empty if nothing needs an explanation.
 */
export function momentsOf(experience: Experience): [string, string][] {
  const { failure, incidents, met, endedAt } = experience;
  if (failure === undefined && resultOfProgram(experience).result !== "undecided") return [];

  // Disconnections are left out. They are many, and the program's own end causes some too.
  const told = incidents.filter(({ t, kind }) => t <= endedAt && kind !== "disconnection");
  const byFault = rollup(told, describeIncidents, ({ t }) => met.findLast((one) => one.t <= t));
  const moments = [...met, ...[...byFault.values()].flat()];
  if (moments.length === 0) return [["", "Nothing: it ended before the first fault."]];

  return moments
    .sort((a, b) => a.t - b.t)
    .map(({ t, text }) => [`${((endedAt - t) / 1e6).toFixed(1)} s before`, text]);
}

/** The incidents of one fault. Of too many, the writes that took effect are kept first. */
function describeIncidents(incidents: readonly Incident[]): Experience["met"] {
  const moments = sort(incidents, ({ fate }) => fate !== "took effect")
    .slice(0, MAX_INCIDENTS_PER_FAULT)
    .map((incident) => ({ t: incident.t, text: `  ${describeIncident(incident)}` }));

  const more = incidents.length - moments.length;
  const text = `  The report lists ${counted(more, "more incident")} after this fault.`;
  return more === 0 ? moments : [...moments, { t: incidents.at(-1)!.t, text }];
}

function describeIncident({ kind, session, detail, fate }: Incident): string {
  if (kind === "expired session") return `Session ${session} expired, and ${detail}.`;
  return `Session ${session} got no response to ${detail}${fate ? `, which ${fate}` : ""}.`;
}
