/**
 * The bar above a chart on the charts page: what the chart describes, how much of it the
 * model-based tests take, and its files for other tools.
 */
import {
  type ChartData,
  isTested,
  isWithin,
  NOT_MEASURED,
  nameOf,
  type Transition,
  type View,
} from "../../../src/web/viewer/chart-data.ts";
import { linkOf } from "./link.ts";

/** The formats of other tools, by the endings of their files. */
const EXPORTS = {
  "machine.js": ["Stately", "An xstate module, which Stately's editor imports as code"],
  mmd: ["Mermaid", "A Mermaid state diagram"],
  scxml: ["SCXML", "State Chart XML"],
} as const;

interface ToolbarProps {
  readonly chartData: ChartData;
  /** The view of each pane. */
  readonly views: readonly View[];
  readonly showsCoverage: boolean;
  setShowsCoverage(shows: boolean): void;
}

export function Toolbar({ chartData, views, showsCoverage, setShowsCoverage }: ToolbarProps) {
  const sole = views.length === 1 ? views[0] : undefined;

  return (
    <div class="toolbar">
      <p>{sole?.title ?? "Select an arrow. The arrows that receive its packet turn green."}</p>
      {sole !== undefined && sole.related.length > 0 && (
        <span class="files">
          <span>See also:</span>
          {sole.related.map((name) => (
            <a key={name} href={`#${name}`}>
              {name}
            </a>
          ))}
        </span>
      )}
      <label>
        <input
          type="checkbox"
          checked={showsCoverage}
          onChange={({ currentTarget }) => setShowsCoverage(currentTarget.checked)}
        />
        Colour by model-based tests
      </label>
      {sole && <Files view={sole} />}
      {showsCoverage && <Coverage chartData={chartData} views={views} />}
    </div>
  );
}

function Files({ view: { name } }: { readonly view: View }) {
  return (
    <span class="files">
      <a href={`${name}.svg`}>picture</a>
      <a href={`${name}.detail.svg`}>with everything</a>
      <span>Export:</span>
      {Object.entries(EXPORTS).map(([ending, [tool, description]]) => (
        <a key={ending} href={`${name}.${ending}`} title={description} download>
          {tool}
        </a>
      ))}
    </span>
  );
}

/** The key to the colours, and the transitions that the tests do not take, with the reasons. */
function Coverage({ chartData, views }: Pick<ToolbarProps, "chartData" | "views">) {
  const all = views.flatMap((view) =>
    transitionsOf(chartData, view).map((transition) => ({ view, transition })),
  );
  const untaken = all.filter(({ transition }) => !isTested(transition));

  return (
    <details class="coverage">
      <summary>
        The real code takes {all.length - untaken.length} of these {all.length} transitions in the
        model-based tests. The colour of an arrow or a box shows how many of its transitions are
        tested: <b class="tested">all</b>, <b class="partlyTested">some</b> or{" "}
        <b class="untested">none</b>. Events that a state ignores count only if they are drawn.
      </summary>
      <ul>
        {untaken.length === 0 && <li>No transition is left out.</li>}
        {untaken.map(({ view, transition }) => {
          const { key, from, event, whyNoModelBasedTest = NOT_MEASURED } = transition;
          const selection = { pane: 0, subject: { transitions: [transition] } };
          return (
            <li key={`${view.name} ${key}`}>
              <a href={linkOf({ name: view.name, selection })}>
                {event} in {nameOf(from) || "any state"}
              </a>
              : {whyNoModelBasedTest}
            </li>
          );
        })}
      </ul>
    </details>
  );
}

/** The transitions of the view's chart, or of its role. */
function transitionsOf({ charts }: ChartData, { chart, role }: View): Transition[] {
  const transitions = charts.find(({ id }) => id === chart)?.transitions ?? [];
  return transitions.filter(({ from }) => isWithin(from, role));
}
