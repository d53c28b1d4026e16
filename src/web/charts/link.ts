/**
 * The part of the page's address after "#": `follower`, `follower/following.broadcast`,
 * `side-by-side/1/streaming`.
 */
import type { Atlas, Chart, View } from "../viewer/atlas.ts";
import type { Subject } from "../viewer/pane.tsx";
import type { Selection } from "../viewer/viewer.tsx";

export const SIDE_BY_SIDE = "side-by-side";
/** A leader talks to each follower through a learner handler. */
const SIDES = ["leader", "learner-handler", "follower"];
const FIRST = "follower";

export interface Shown {
  /** The name of a view, or SIDE_BY_SIDE. */
  readonly name: string;
  readonly selection: Selection | null;
}

export function viewsOf({ views }: Atlas, name: string): View[] {
  return (name === SIDE_BY_SIDE ? SIDES : [name]).flatMap((each) =>
    views.filter((view) => view.name === each),
  );
}

export function linkOf({ name, selection }: Shown): string {
  if (selection === null) return `#${name}`;
  const { pane, subject } = selection;
  const parts = "state" in subject ? [subject.state] : subject.transitions.map(({ key }) => key);
  return `#${[name, ...(name === SIDE_BY_SIDE ? [pane] : []), parts.map(encodeURIComponent).join(",")].join("/")}`;
}

/** What a link does not name correctly is left out, since charts change and links remain. */
export function shownBy(atlas: Atlas, link: string): Shown {
  const [name = "", ...rest] = link.replace(/^#/, "").split("/");
  const views = viewsOf(atlas, name);
  if (views.length === 0) return { name: FIRST, selection: null };
  const pane = name === SIDE_BY_SIDE ? Number(rest.shift()) : 0;
  const chart = atlas.charts.find(({ id }) => id === views[pane]?.chart);
  const subject = chart && rest[0] !== undefined && subjectOf(chart, rest[0]);
  return { name, selection: subject ? { pane, subject } : null };
}

function subjectOf(chart: Chart, text: string): Subject | null {
  if (chart.states.some(({ path }) => path === text)) return { state: text };
  const keys = text.split(",");
  const transitions = keys.flatMap((it) =>
    chart.transitions.filter(({ key }) => encodeURIComponent(key) === it),
  );
  return transitions.length === 0 ? null : { transitions };
}
