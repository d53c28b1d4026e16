/**
 * What a run has reached, and what never occurred in it. A valid run says nothing about the latter.
 * What could have occurred is taken from the history's vocabulary, the reference model and the
 * charts, so a new request, error or transition appears here by itself.
 */
import type { AnyStateNode, AnyTransitionDefinition } from "xstate";
import { ChartCoverage, type FiredCounts } from "../../../harness/chart-coverage.ts";
import { type Chart, charts } from "../../../spec/charts.ts";
import { ZNODE_ERRORS } from "../../../spec/models/znode-tree.ts";
import { eventName } from "../../../src/web/viewer/chart-data.ts";
import { type CreateMode, MODES, type RunManifest } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { isOfKeeper, OPS, Op, type Operations } from "../../history/operations.ts";

export interface Reach {
  /** The kinds of requests that no server has answered. */
  readonly missingRequests: readonly string[];

  /** The errors of the reference model that no answer has. */
  readonly missingErrors: readonly string[];

  /** The nemeses that have injected no fault. */
  readonly missingFaults: readonly string[];

  /** null if the servers' steps were not checked. */
  readonly subjects: readonly SubjectReach[] | null;
}

/** The charts of one subject, such as Zab. */
interface SubjectReach {
  readonly subject: string;
  readonly charts: readonly ChartReach[];
}

export interface ChartReach {
  readonly chart: Chart;
  readonly transitions: readonly TransitionReach[];

  /** The paths of the states that some server has been in. */
  readonly states: ReadonlySet<string>;
}

interface TransitionReach {
  /** "path EVENT#index", as in the diagrams. */
  readonly key: string;
  readonly from: string;
  readonly event: string;
  readonly isTaken: boolean;
}

/** The ids of the charts of each subject. */
const SUBJECTS = {
  Zab: ["peer", "election", "learner-handler"],
  sessions: ["session", "serving"],
};

/** A line names at most so many events. */
const MAX_EVENTS = 7;

/** @param taken the transitions that the servers have taken, if that is known */
export function reachOf(
  { operations, faults }: Pick<History, "operations" | "faults">,
  { knownNemeses = [] }: Pick<RunManifest, "knownNemeses">,
  taken?: FiredCounts,
): Reach {
  const answered = answeredIn(operations);
  const injected = faults
    .filter(({ action }) => action !== "skipped")
    .map(({ nemesis }) => nemesis);
  const subjects = Object.entries(SUBJECTS).map(([subject, ids]) => ({
    subject,
    charts: charts
      .filter(({ machine }) => ids.includes(machine.id))
      .map((chart) => reachOfChart(chart, taken?.[chart.machine.id])),
  }));

  return {
    missingRequests: possibleRequests().filter((name) => !answered.requests.has(name)),
    missingErrors: [...ZNODE_ERRORS, ...OTHER_ERRORS].filter((name) => !answered.errors.has(name)),
    missingFaults: knownNemeses.filter((name) => !injected.includes(name)),
    subjects: taken === undefined ? null : subjects,
  };
}

// ---- requests and errors

/** The errors of sessions and watches, which the model of the tree does not have. */
const OTHER_ERRORS = ["SESSIONMOVED", "AUTHFAILED", "NOWATCHER"];

const KEEPER_REQUESTS = "those of ClickHouse Keeper";
const WATCHING_READS: readonly number[] = [Op.getData, Op.exists, Op.getChildren];
const PARTS_OF_MULTI = ["create", "delete", "setData", "check"];
const MODES_OF_ADD_WATCH = ["persistent", "persistentRecursive"];

function isKeeperRequest(op: number): boolean {
  return isOfKeeper(op) || op === Op.listRecursive;
}

/** "create ephemeral" alone would seem to include the sequential ephemeral znodes. */
function nameOfCreate(mode: CreateMode): string {
  return mode.includes("Sequential") ? `create ${mode}` : `create ${mode} (not sequential)`;
}

function possibleRequests(): string[] {
  return [
    ...OPS.filter((name) => name !== "other" && !isKeeperRequest(Op[name])),
    ...MODES.map(nameOfCreate),
    ...WATCHING_READS.map((op) => `${OPS[op]} with a watch`),
    ...PARTS_OF_MULTI.map((part) => `${part} in a multi`),
    ...MODES_OF_ADD_WATCH.map((mode) => `addWatch ${mode}`),
    "reconfig",
    KEEPER_REQUESTS,
  ];
}

function answeredIn(operations: Operations): { requests: Set<string>; errors: Set<string> } {
  const requests = new Set<string>();
  const errors = new Set<string>();

  for (let i = 0; i < operations.count; i++) {
    if (!operations.isAnswered(i)) continue;
    const op = operations.op[i]!;
    const { ops = [], results = [], watches, name } = operations.extra[i]!;

    requests.add(isKeeperRequest(op) ? KEEPER_REQUESTS : (name ?? OPS[op]!));
    if (op === Op.create) requests.add(nameOfCreate(MODES[operations.mode[i]!]!));
    if (op === Op.addWatch) requests.add(`addWatch ${watches}`);
    if (operations.watch[i] === 1) requests.add(`${OPS[op]} with a watch`);
    for (const part of ops) {
      requests.add(`${part.op} in a multi`);
      if (part.op === "create") requests.add(nameOfCreate(part.args.mode));
    }

    errors.add(operations.err[i]!);
    for (const result of results) if (typeof result === "string") errors.add(result);
  }
  return { requests, errors };
}

// ---- charts

function reachOfChart(chart: Chart, counts: FiredCounts[string] = {}): ChartReach {
  const keys = new ChartCoverage(chart.machine);
  const transitions: TransitionReach[] = [];
  const states = new Set<string>();

  for (const transition of transitionsIn(chart.machine.root)) {
    const key = keys.keyOf(transition)!;
    const { source, target = [], eventType } = transition;
    const isTaken = (counts[key] ?? 0) > 0;

    if (isTaken) {
      for (const state of [source, ...target.flatMap(enteredWith)]) addWithParents(states, state);
    }
    transitions.push({ key, from: source.path.join("."), event: eventName(eventType), isTaken });
  }
  return { chart, transitions, states };
}

function transitionsIn(state: AnyStateNode): AnyTransitionDefinition[] {
  const own = [...state.transitions.values(), state.always ?? []].flat();
  return [...own, ...Object.values(state.states).flatMap(transitionsIn)];
}

/** The state, and the states inside it that are entered by default. */
function enteredWith(state: AnyStateNode): AnyStateNode[] {
  if (state.type === "parallel") return Object.values(state.states).flatMap(enteredWith);
  return state.type === "compound" ? state.initial.target.flatMap(enteredWith) : [state];
}

function addWithParents(paths: Set<string>, state: AnyStateNode | undefined): void {
  for (let at = state; at !== undefined; at = at.parent) paths.add(at.path.join("."));
}

// ---- as text

/** What never occurred, in at most five rows. */
export function describeUnreached(reach: Reach): [label: string, text: string][] {
  const { missingRequests, missingErrors, missingFaults, subjects } = reach;

  const ofCharts: [string, string][] =
    subjects === null
      ? [["charts", "not known, because the servers' steps were not checked"]]
      : subjects.map(({ subject, charts }) => [subject, describeUntaken(charts)]);
  const rows: [string, string][] = [
    ["faults", missingFaults.join(", ")],
    ["requests", missingRequests.join(", ")],
    ["errors", missingErrors.join(", ")],
    ...ofCharts,
  ];
  return rows.filter(([, text]) => text !== "");
}

/** How many transitions were not taken, and the events for which none was. Empty if all were. */
function describeUntaken(reached: readonly ChartReach[]): string {
  const all = reached.flatMap(({ transitions }) => transitions);
  const untaken = all.filter(({ isTaken }) => !isTaken);
  if (untaken.length === 0) return "";

  // Packets come first, because most readers know their names.
  const isPacket = (event: string) => reached.some(({ chart }) => chart.sources[event] === "wire");
  const occurred = new Set(all.filter(({ isTaken }) => isTaken).map(({ event }) => event));
  const events = [...new Set(untaken.map(({ event }) => event))]
    .filter((event) => event !== "" && !occurred.has(event))
    .sort((a, b) => Number(isPacket(b)) - Number(isPacket(a)));

  const count = `${untaken.length} of ${all.length} transitions were not taken`;
  if (events.length === 0) return count;

  const more = events.length > MAX_EVENTS ? ` and ${events.length - MAX_EVENTS} more` : "";
  return `${count}, and none on the events ${events.slice(0, MAX_EVENTS).join(", ")}${more}`;
}
