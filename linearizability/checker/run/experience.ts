/**
 * What a recorded program went through: its disconnections, the sessions that expired, and the
 * writes whose outcome it never learnt. None of this is a violation. It tells the program's author
 * which hard cases the run has put to the program.
 */
import { range, rollup } from "d3-array";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { Program } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { isWrite, Op, Outcome } from "../../history/operations.ts";
import { counted, describeRequest } from "../findings/describe.ts";
import { isFailedMulti } from "../replay/requests.ts";
import { txnTimeUs } from "../replay/sessions.ts";
import { Fate, type Timeline } from "../replay/timeline.ts";
import { faultPeriodsOf } from "./fault-free-periods.ts";
import { countsAsWork } from "./figures.ts";

interface Incident {
  readonly kind: "disconnection" | "expired session" | "unanswered write";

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

  /** The number of faults that began while the program was at work. */
  readonly faults: number;

  /** The nemeses of the run that did not begin during that time, or found no write. */
  readonly missed: readonly string[];

  /** The faults that began during that time, each as a sentence. */
  readonly met: readonly { readonly t: number; readonly text: string }[];

  /** In the order of time. */
  readonly incidents: readonly Incident[];
}

/** An incident this soon after a fault has ended is still put down to it. */
const AFTERMATH_US = 2_000_000;

/** This many incidents and faults before a program's failure are told. */
const MAX_LAST_INCIDENTS = 6;
const MAX_LAST_FAULTS = 3;

/** @param timeline the order that the replay has found; null if it has not run */
export function experienceOf(
  history: History,
  { procs, command, ending, failure }: Program,
  timeline: Timeline | null,
  nemeses: readonly string[],
): Experience {
  const own = new Set(procs);
  const ops = range(history.operations.count).filter(countsAsWork(history.operations, { procs }));
  const lines = history.connections.filter(({ proc }) => own.has(proc));
  const lastUs = Math.max(
    failure?.t ?? 0,
    lines.at(-1)?.t ?? 0,
    history.operations.invoked[ops.at(-1)!] ?? 0,
  );

  const periods = faultPeriodsOf(history);
  const faultsAt = (t: number): string[] =>
    periods.filter(({ from, to }) => from <= t && t <= to + AFTERMATH_US).map(({ fault }) => fault);

  const incidents = [
    ...disconnections(lines, faultsAt),
    ...expiries(history, lines, timeline, lastUs),
    ...unknownWrites(history, ops, timeline),
  ];
  const granted = lines.filter(({ state }) => state === "connected" || state === "readOnly");
  const met = periods.filter(({ from }) => from <= lastUs);
  const reached = new Set(["none", "everything", ...met.map(({ nemesis }) => nemesis)]);
  if (!incidents.some(({ kind }) => kind === "unanswered write")) reached.delete("lose-answers");

  return {
    command,
    ending,
    procs,
    ...(failure && { failure }),
    missed: nemeses.filter((name) => !reached.has(name)),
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

/** How the program did by its own account, which is its exit code. */
export function describeProgram({ ending, failure, missed, operations }: Experience): string {
  if (failure !== undefined) return `The program FAILED with ${ending}.`;
  if (ending === null) return "The program was started elsewhere, so its result is not known.";
  if (operations === 0) return "The program sent no request, so the run has not tried it.";

  const result = ending.startsWith("exit code 0")
    ? "The program passed, with exit code 0."
    : "The program ran until it was stopped. It reported no failure, but it may have been stuck.";
  return missed.length === 0 ? result : `${result} It did not meet: ${missed.join(", ")}.`;
}

/** What a program that has failed met last, oldest first: how long before its end, and what. */
export function lastMoments({ failure, incidents, met }: Experience): [string, string][] {
  if (failure === undefined) return [];

  // Disconnections are left out. They are many, and the program's own end causes some too.
  const moments = incidents
    .filter(({ t, kind }) => t <= failure.t && kind !== "disconnection")
    .slice(-MAX_LAST_INCIDENTS)
    .map((incident) => ({ t: incident.t, text: describeIncident(incident) }));
  moments.push(...met.slice(-MAX_LAST_FAULTS));
  if (moments.length === 0) return [["", "Nothing: it failed before the first fault."]];

  return moments
    .sort((a, b) => a.t - b.t)
    .map(({ t, text }) => [`${((failure.t - t) / 1e6).toFixed(1)} s before`, text]);
}

function describeIncident({ kind, session, detail, fate }: Incident): string {
  if (kind === "expired session") return `Session ${session} expired, and ${detail}.`;
  return `Session ${session} got no answer to ${detail}, which ${fate}.`;
}
