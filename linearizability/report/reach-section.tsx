/**
 * The section of a report that says what never occurred in the run. It shows the committed pictures
 * of the charts (docs/charts), coloured by what the servers have reached.
 */
import { readFileSync } from "node:fs";
import { groups } from "d3-array";
import { inCheckout } from "../../harness/checkout.ts";
import { Section, Table } from "../../harness/pages/document.tsx";
import { type ChartReach, describeUnreached, type Reach } from "../checker/run/reach.ts";

/** The peer chart has a picture for each role. Every other picture has the name of its chart. */
const ROLES = { leader: "leading", follower: "following", observer: "observing" };

export function ReachSection({ reach }: { readonly reach: Reach }) {
  const charts = reach.subjects?.flatMap((subject) => subject.charts) ?? [];

  return (
    <Section
      title="What never occurred"
      note="The verdict says nothing about the following, because the run did not exercise it."
    >
      <Table
        head={["kind", "never occurred"]}
        rows={describeUnreached(reach).map((cells) => ({ cells }))}
      />
      {charts.length > 0 && (
        <p>
          In the statecharts below, <b class="taken">green</b> means that a server took the
          transition or was in the state, and <b class="untaken">dashed red</b> that no server did.
          An <b class="partly">amber</b> arrow stands for several transitions, of which only some
          were taken.
        </p>
      )}
      {charts.flatMap(picturesOf)}
    </Section>
  );
}

function picturesOf(reach: ChartReach) {
  const { id } = reach.chart.machine;
  if (id !== "peer") return [picture(reach, id, () => true)];

  const roleOf = (path: string) => Object.values(ROLES).find((role) => path.startsWith(role));
  return [
    picture(reach, id, (path) => roleOf(path) === undefined),
    ...Object.entries(ROLES).map(([name, role]) =>
      picture(reach, name, (path) => roleOf(path) === role),
    ),
  ];
}

/** @param shows whether the transitions from this state are counted and listed with the picture */
function picture(reach: ChartReach, name: string, shows: (state: string) => boolean) {
  const transitions = reach.transitions.filter(({ from }) => shows(from));
  const untaken = transitions.filter(({ isTaken }) => !isTaken);
  const rows = groups(untaken, ({ from }) => from).map(([from, ofState]) => ({
    cells: [
      from || "any state",
      [...new Set(ofState.map(({ event }) => event || "immediately"))].join(", "),
    ],
  }));

  return (
    <details class="reach" open={name === "leader" || name === "follower"}>
      <summary>
        {name}: {transitions.length - untaken.length} of {transitions.length} transitions taken
      </summary>
      <div dangerouslySetInnerHTML={{ __html: coloured(name, reach) }} />
      {rows.length > 0 && (
        <Table head={["in the state", "a transition for these events was not taken"]} rows={rows} />
      )}
    </details>
  );
}

/** The SVG of a picture. Its states and arrows get the class "taken", "partly" or "untaken". */
function coloured(name: string, { transitions, states }: ChartReach): string {
  const classOfArrow = (keys: readonly string[]): string => {
    const known = transitions.filter(({ key }) => keys.includes(key));
    const taken = known.filter(({ isTaken }) => isTaken);
    if (known.length === 0) return "";
    if (taken.length === 0) return "untaken";
    return taken.length === known.length ? "taken" : "partly";
  };

  // The tips of the arrows have ids, which must differ between the pictures of one page.
  return readFileSync(inCheckout(`docs/charts/${name}.svg`), "utf8")
    .replace(/(id="|url\(#)tip-/g, `$1${name}-tip-`)
    .replace(/data-transitions="([^"]*)"/g, (_, keys) => `class="${classOfArrow(keys.split(","))}"`)
    .replace(
      /data-state="([^"]*)"/g,
      (attribute, path) => `${attribute} class="${states.has(path) ? "taken" : "untaken"}"`,
    );
}
