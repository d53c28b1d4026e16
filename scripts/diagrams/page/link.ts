/**
 * Converts between what the charts page shows and the part of its address after "#", so that every
 * selection can be shared as a link. Examples: `follower` (a view), `follower/following.broadcast`
 * (a state in it), `side-by-side/1/streaming` (a state in the second of several panes).
 */
import type { Chart, ChartData, Transition, View } from "../../../src/web/viewer/chart-data.ts";
import type { Subject } from "../../../src/web/viewer/pane.tsx";
import type { Selection } from "../../../src/web/viewer/viewer.tsx";

/** The name under which the page shows several views next to each other. */
export const SIDE_BY_SIDE = "side-by-side";

/** These are the views. A leader talks to each follower through a learner handler. */
const SIDE_BY_SIDE_VIEWS = ["leader", "learner-handler", "follower"];

/** The pictures that introduce Zab, by their names. They are files beside the page. */
export const INTRODUCTIONS: Readonly<Record<string, { tab: string; title: string }>> = {
  zab: { tab: "Zab", title: "The four phases of the protocol." },
  sequence: { tab: "one run", title: "An election, the handshake and one write." },
};

const FIRST_PAGE = "zab";

/** What the page shows. */
export interface Shown {
  /** The name of a view or of an introduction, or SIDE_BY_SIDE. */
  readonly name: string;
  readonly selection: Selection | null;
}

/** The view of each pane; empty for an introduction, and if the name is unknown. */
export function viewsOf({ views }: ChartData, name: string): View[] {
  const names = name === SIDE_BY_SIDE ? SIDE_BY_SIDE_VIEWS : [name];
  return names.flatMap((viewName) => views.filter((view) => view.name === viewName));
}

/** The link, beginning with "#". */
export function linkOf({ name, selection }: Shown): string {
  if (selection === null) return `#${name}`;

  const { pane, subject } = selection;
  const ids = "state" in subject ? [subject.state] : subject.transitions.map(idOf);
  const subjectText = ids.map(encodeURIComponent).join(",");
  return name === SIDE_BY_SIDE ? `#${name}/${pane}/${subjectText}` : `#${name}/${subjectText}`;
}

/** Parses a link. Unknown charts and states are ignored, since old links outlive the charts. */
export function parseLink(chartData: ChartData, link: string): Shown {
  const [name = "", ...rest] = link.replace(/^#/, "").split("/");
  const views = viewsOf(chartData, name);
  if (views.length === 0) {
    return { name: Object.hasOwn(INTRODUCTIONS, name) ? name : FIRST_PAGE, selection: null };
  }

  const pane = name === SIDE_BY_SIDE ? Number(rest.shift()) : 0;
  const chart = chartData.charts.find(({ id }) => id === views[pane]?.chart);
  const subject = chart && rest[0] !== undefined && parseSubject(chart, rest[0]);
  return { name, selection: subject ? { pane, subject } : null };
}

/** Parses the path of a state, or the ids of transitions separated by commas. */
function parseSubject(chart: Chart, text: string): Subject | null {
  if (chart.states.some(({ path }) => path === text)) return { state: text };

  const transitions = text
    .split(",")
    .flatMap((id) => chart.transitions.filter((it) => encodeURIComponent(idOf(it)) === id));
  return transitions.length === 0 ? null : { transitions };
}

/** "path EVENT [guard]". Unlike its key, it does not pass to a new alternative in its place. */
function idOf({ key, guard }: Transition): string {
  return key.replace(/#\d+$/, guard === undefined ? "" : ` [${guard}]`);
}
