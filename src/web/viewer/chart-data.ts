/**
 * The chart data is all that the viewer knows about the statecharts of spec/: their states and
 * transitions, where the source defines them, and how to draw them. The build computes it from the
 * running charts (scripts/diagrams/chart-data.ts), so a page needs no layout engine.
 *
 * A chart is shown in one or more views. A view has several layouts, because the reader can open
 * and close the boxes of states that have states inside.
 */

/** The charts of one page. */
export interface ChartData {
  readonly charts: readonly Chart[];
  readonly views: readonly View[];
  readonly messages: readonly Message[];
  /** The actions of the proved protocol, by name. */
  readonly actions: Readonly<Record<string, ProvedAction>>;
  /** Text of the files that places refer to, by their paths in the repository. */
  readonly files: Readonly<Record<string, string>>;
}

/** A range of lines in a source file. Lines count from 1, and both ends are included. */
export type Place = readonly [file: string, first: number, last: number];

/** An action of the proved protocol (spec/proof), which charts claim to implement. */
interface ProvedAction {
  readonly about: string;
  /** Its preconditions, as sentences. */
  readonly guards: readonly string[];
  readonly place: Place;
}

/** The structure of a statechart. */
export interface Chart {
  readonly id: string;
  /** Parents come before their children. The first is the chart itself. */
  readonly states: readonly State[];
  /** The transitions for one state and event are in the order in which they are tried. */
  readonly transitions: readonly Transition[];
  /** Where each guard is defined. */
  readonly guards: Readonly<Record<string, Place>>;
  /** Whether the chart has changed since `takenBy` was measured for its transitions. */
  readonly hasStaleCoverage: boolean;
}

/** A state of a chart. */
export interface State {
  /** Dotted path; "" is the chart itself. */
  readonly path: string;
  readonly kind: "atomic" | "compound" | "parallel" | "final";
  /** Path of the child that is entered by default. */
  readonly initial?: string;
  readonly description: string;
  /** Effects on entry and exit. */
  readonly entry?: readonly string[];
  readonly exit?: readonly string[];
  /** Its place in a paper or in Apache ZooKeeper. Without one, that of its parent applies. */
  readonly origin?: string;
  /** Names of the proved actions that are performed while the chart is in this state. */
  readonly implements?: readonly string[];
  readonly place: Place;
}

/** A transition of a chart. `from` and `to` are paths of states. */
export interface Transition {
  /** "path EVENT#index", as in coverage data. */
  readonly key: string;
  readonly from: string;
  /** Missing if no state is left or entered. */
  readonly to?: string;
  readonly reenters?: true;
  /** "LEADERINFO", "after initLimit", or AT_ONCE. */
  readonly event: string;
  /** Where the event comes from: "wire", "disk", "clock" or "inside". */
  readonly source?: string;
  /** "not mayReconnect"; missing if the transition is taken whenever it is tried. */
  readonly guard?: string;
  readonly effects?: readonly string[];
  readonly assigns?: readonly string[];
  /** For a hot event, which bypasses the interpreter: the function that handles it. */
  readonly handler?: string;
  /** The guard that this handler checks. */
  readonly checks?: string;
  /** Names of the proved actions that it performs. */
  readonly implements?: readonly string[];
  readonly description?: string;
  readonly place: Place;
  /** The checks that have taken it; missing if it is newer than the last measurement. */
  readonly takenBy?: readonly CoverageSource[];
  /** Why no check takes it. */
  readonly untaken?: string;
  /** Why the model-based tests do not take it; missing if they do. */
  readonly whyNoModelBasedTest?: string;
}

/** Stands for the event of an eventless transition. */
export const AT_ONCE = "at once";

/**
 * The name under which pictures and lists show an event. It is the event's type, except for the
 * events that xstate makes itself: that of a timer is "after" and the name of its delay.
 */
export function eventName(type: string): string {
  if (type.startsWith("xstate.done.state.")) return "done";
  return type.replace(/^xstate\.after\.(\w+)\..*/, "after $1");
}

/**
 * The checks that can take a transition:
 * - `run`: a simulated ensemble of production servers, according to its trace
 * - `path`: a generated test of a real object (model-tests/model-based)
 * - `model`: the model checker
 * - `walk`: a random walk of the chart alone
 */
export const COVERAGE_SOURCES = ["run", "path", "model", "walk"] as const;
export type CoverageSource = (typeof COVERAGE_SOURCES)[number];

/** The names of these checks as pages show them. */
export const SOURCE_WORDS: Readonly<Record<CoverageSource, string>> = {
  run: "simulated runs",
  path: "model-based tests",
  model: "the model checker",
  walk: "random walks",
};

/** What pages say of a transition without `takenBy`. */
export const NOT_MEASURED = "not measured: it is new or has changed (npm run refresh -- coverage)";

/** Whether a model-based test was seen to take this very transition. */
export function isTested({ takenBy = [] }: Transition): boolean {
  return takenBy.includes("path");
}

/** What pages say of the coverage of a chart that has changed since it was measured. */
export const STALE_COVERAGE = "stale: this chart changed after the last measurement";

/** An effect or a handler of one view, and the events that it causes in another. */
export type Message = readonly [
  from: string,
  effect: string,
  to: string,
  events: readonly string[],
];

/** A whole chart, or one role of the peer chart. */
export interface View {
  readonly name: string;
  readonly title: string;
  /** What the chart achieves, in a few sentences; empty if that is not written down. */
  readonly rule: string;
  /** The names of the views in which its story goes on. */
  readonly related: readonly string[];
  /** Whether boxes are closed at first, as far as that is needed to show the whole chart. */
  readonly opensWhole: boolean;
  /** If there are any, exactly these boxes are closed at first, even if the chart must scroll. */
  readonly closedAtFirst: readonly string[];
  /** Heading under which it is listed. */
  readonly group: string;
  readonly chart: string;
  /**
   * The state of that role, such as "following", shown with its neighbours; "" for a whole chart.
   */
  readonly role: string;
  /** At least one for each way to open and close its boxes. The first is the overview. */
  readonly layouts: readonly Layout[];
}

/** A rectangle, in px. */
export type Area = readonly [x: number, y: number, width: number, height: number];

/** The positions of everything in one drawing of a view, in px. */
export interface Layout {
  readonly width: number;
  readonly height: number;
  /** Parents come before their children. */
  readonly boxes: readonly Box[];
  readonly arrows: readonly Arrow[];
  /** The dots that point to initial states. */
  readonly dots: readonly Area[];
  readonly anywhere: readonly Marker[];
  /** The text above the drawing. */
  readonly caption?: Text;
}

/** The way through a chart when nothing fails, or a way to give up. */
export type Way = "normal" | "givingUp";

/** How a box or an arrow is set apart from the others. */
export interface Emphasis {
  readonly way?: Way;
  /** Whether it differs from the view that this one is compared with. */
  readonly differs?: true;
}

/** The drawing of a state. */
export interface Box extends Emphasis {
  readonly path: string;
  /**
   * "open" and "closed" have states inside; "parallel" is open, and all its children are active
   * together.
   */
  readonly shape: "leaf" | "final" | "open" | "parallel" | "closed";
  readonly area: Area;
  /** A taller part of an open box. It adjoins the right side of `area`, and has the same bottom. */
  readonly wing?: Area;
  readonly nameWidth: number;
  /** The text below its name. */
  readonly rows?: readonly Row[];
}

/** One item in a box or a marker. */
export interface Row {
  /** Indexes in the chart's transitions; none for a description or for actions on entry. */
  readonly transitions: readonly number[];
  readonly lines: readonly TextLine[];
}

/** The drawing of one or more transitions. */
export interface Arrow extends Emphasis {
  /** SVG path data. */
  readonly line: string;
  /** Indexes in the chart's transitions. The arrow from an initial dot has none, and no label. */
  readonly transitions: readonly number[];
  readonly label?: Text;
  /** Whether the arrow ends beside its state, at a label that names the targets. */
  readonly isShort?: true;
}

/** The marker of what applies in any state of a box. */
export interface Marker {
  readonly area: Area;
  readonly heading: TextLine;
  readonly rows: readonly Row[];
}

/** Lines of text, and where they stand. */
export interface Text {
  readonly area: Area;
  readonly lines: readonly TextLine[];
}

export interface TextLine {
  /** The measured width and the indentation, in px. */
  readonly width: number;
  readonly indent?: number;
  /** The parts of the line with their CSS classes. */
  readonly spans: readonly (readonly [text: string, style: string])[];
}

/** Whether the state is `ancestor` itself or inside it. */
export function isWithin(path: string, ancestor: string): boolean {
  return ancestor === "" || path === ancestor || path.startsWith(`${ancestor}.`);
}

/** The last part of a state's path. */
export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf(".") + 1);
}

/** The path of the enclosing state; "" for a state at the top. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf(".")));
}

/** The state and its ancestors, innermost first. */
export function lineage({ states }: Chart, path: string): State[] {
  return states.filter((state) => isWithin(path, state.path)).reverse();
}

/** Whether the transition does nothing, and only declares that its event is expected. */
export function isIgnored({ to, effects, assigns, handler }: Transition): boolean {
  return [to, effects, assigns, handler].every((part) => part === undefined);
}

/**
 * `preferred` if it has a box for the state, otherwise the first view of its chart that has one.
 */
export function viewShowing({ views }: ChartData, preferred: View, path: string): View {
  const viewsOfChart = views.filter(({ chart }) => chart === preferred.chart);
  const shows = ({ layouts }: View) =>
    layouts.some(({ boxes }) => boxes.some((box) => box.path === path));
  return [preferred, ...viewsOfChart].find(shows) ?? preferred;
}

/** Unpacks the chart data that harness/pages/viewer-document.tsx has embedded in this page. */
export async function chartDataOfPage(): Promise<ChartData> {
  const text = document.getElementById("chart-data")?.textContent ?? "";
  const bytes = Uint8Array.from(atob(JSON.parse(text)), (byte) => byte.charCodeAt(0));
  const json = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  return new Response(json).json();
}
