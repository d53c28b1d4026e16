/** A page with all charts. It opens on the roles. */

import type { VNode } from "preact";
import { CHART_ROLES, type Chart } from "../../spec/charts.ts";
import { EVENT_SOURCES, type EventSource } from "../../spec/event-sources.ts";
import { htmlDocument } from "../../src/web/report/document.tsx";
import { COVERAGE_SOURCES, type CoverageData, type CoverageSource, SOURCE_WORDS } from "./coverage.ts";
import type { Picture } from "./draw.ts";
import { anchorOf, type SpecFile, specAnchor } from "./spec-lines.ts";
import { inLines, inlineSvg, SOURCE_INK, type SourceOf, SVG_PRELUDE } from "./svg.tsx";
import { VIEWS, type View } from "./views.ts";

export interface DrawnEntry {
  readonly chart: Chart;
  readonly pictures: readonly Picture[];
}

const STYLE = `
:root { color: #16202c; font: 15px/1.5 Arial, Helvetica, 'Liberation Sans', sans-serif; scroll-padding-top: 16px; }
body { margin: 0; display: grid; grid-template-columns: 230px minmax(0, 1fr); }
nav { position: sticky; top: 0; height: 100vh; overflow: auto; box-sizing: border-box; padding: 20px 16px; background: #f1f5f9; border-right: 1px solid #c9d3dc; }
nav strong { display: block; font-size: 18px; margin-bottom: 8px; }
nav h2 { font-size: 12px; letter-spacing: .06em; text-transform: uppercase; color: #5b6875; margin: 20px 0 4px; }
nav a { display: block; padding: 3px 8px; border-radius: 5px; color: #0b4f78; text-decoration: none; overflow-wrap: anywhere; }
nav a.inner { padding-left: 22px; font-size: 13.5px; color: #3d4a58; }
nav a:hover { background: #dfe8f0; }
main { padding: 8px 28px 60px; min-width: 0; }
h1 { font-size: 26px; margin: 16px 0 4px; }
section:first-of-type { margin-top: 8px; }
section { margin-top: 44px; border-top: 1px solid #c9d3dc; padding-top: 8px; }
section h2 { font-size: 22px; margin: 12px 0 0; }
section h2 small { font-size: 13px; font-weight: normal; color: #5b6875; margin-left: 10px; }
h3 { font-size: 17px; margin: 30px 0 0; }
h3 a { font-size: 13px; font-weight: normal; margin-left: 10px; color: #0b4f78; }
p { margin: 4px 0 12px; max-width: 80ch; color: #3d4a58; }
figure { margin: 10px 0 0; overflow-x: auto; }
figure svg { display: block; }
img { display: block; max-width: 100%; }
svg a:hover text { text-decoration: underline; }
pre { font-size: 12.5px; line-height: 1.45; overflow-x: auto; }
pre i { font-style: normal; }
pre i:target { background: #fdf0d9; outline: 2px solid #c07f1c; }
#prelude { position: absolute; width: 0; height: 0; }
@media print { nav { display: none; } body { display: block; } figure { overflow: visible; } figure svg { max-width: 100%; height: auto; } }
`;

/** The formats of other tools (portable.ts), by the endings of their files. */
const FORMATS = { "machine.js": "xstate and Stately's editor", mmd: "Mermaid", scxml: "SCXML" };

export function page(
  entries: readonly DrawnEntry[],
  legend: readonly Picture[],
  coverage: CoverageData,
  spec: readonly SpecFile[],
): string {
  const sourceOf: SourceOf = (state) => specAnchor(state, spec);
  const roles = CHART_ROLES.map((role) => ({ role, inRole: entries.filter(({ chart }) => chart.role === role) }));
  const shown = roles.filter(({ inRole }) => inRole.length > 0);
  const body = (
    <>
      <svg id="prelude" aria-hidden="true">
        {SVG_PRELUDE}
      </svg>
      <nav>
        <strong>Charts</strong>
        <h2>Roles</h2>
        {VIEWS.map(({ name, role }) => role !== "" && <a href={`#${name}`}>{name}</a>)}
        {shown.map(({ role, inRole }) => [<h2>{role}</h2>, inRole.map(links)])}
        <h2>More</h2>
        <a href="#how-to-read">How to read the details</a>
        <a href="#spec">spec/</a>
      </nav>
      <main>
        <h1>The charts that run</h1>
        <p>
          Generated from the charts in <code>spec/</code> by <code>npm run diagrams</code>. The same charts run in
          production, are explored by the model checker and are replayed from traces.
        </p>
        {VIEWS.filter(({ role }) => role !== "").map(roleSection)}
        {shown.map(({ inRole }) => inRole.map((entry) => section(entry, coverage, sourceOf)))}
        <div id="how-to-read">
          <h3>How to read the details</h3>
          <p>
            An event's colour says where it comes from: {listed(EVENT_SOURCES.map(sourceWords))}. A state's name leads
            to its lines in <code>spec/</code>.
          </p>
          {legend.map((picture) => figure(picture, () => undefined))}
        </div>
        <section id="spec">
          <h2>spec/</h2>
          {spec.map(specText)}
        </section>
      </main>
    </>
  );
  return inLines(htmlDocument({ title: "Zoetrope: the charts", style: STYLE }, body));
}

const SOURCE_MEANINGS: Readonly<Record<EventSource, string>> = {
  wire: "the network",
  disk: "the disk",
  clock: "a clock",
  inside: "another part of the same program",
};

function sourceWords(source: EventSource) {
  return <b style={{ color: SOURCE_INK[source] }}>{SOURCE_MEANINGS[source]}</b>;
}

function listed(items: readonly VNode[]) {
  return items.map((item, index) => [index > 0 && ", ", item]);
}

function links({ chart: { machine }, pictures: [, ...inner] }: DrawnEntry) {
  const own = <a href={`#${machine.id}`}>{machine.id}</a>;
  return [
    own,
    inner.map((it) => (
      <a class="inner" href={`#${it.figure.name}`}>
        {nameOf(it)}
      </a>
    )),
  ];
}

/** Title of an inner figure, which two states may share. */
function nameOf({ figure: { path, root } }: Picture): string {
  return root.twin === undefined ? path : root.title;
}

function roleSection({ name, title }: View) {
  return (
    <section id={name}>
      <h2>{name}</h2>
      <p>
        {title} <a href={`${name}.detail.svg`}>With everything.</a>
      </p>
      <a href={`${name}.svg`}>
        <img src={`${name}.svg`} alt={`Overview of the ${name}`} />
      </a>
    </section>
  );
}

function section({ chart, pictures: [overview, ...inner] }: DrawnEntry, coverage: CoverageData, sourceOf: SourceOf) {
  const { id } = chart.machine;
  const exported = Object.entries(FORMATS).map(([ending, name]) => <a href={`${id}.${ending}`}>{name}</a>);
  return (
    <section id={id}>
      <h2>
        {id}
        <small>{chart.role}</small>
      </h2>
      <p>
        {chart.title} To take along: {listed(exported)}.
      </p>
      <img src={`${id}.svg`} alt={`Overview of ${id}`} />
      <h3>In detail</h3>
      {coverageWords(id, coverage)}
      {overview && figure(overview, sourceOf)}
      {inner.map((picture) => (
        <div id={picture.figure.name}>
          <h3>
            {nameOf(picture)}
            <a href={`#${id}`}>in {id}</a>
          </h3>
          {figure(picture, sourceOf)}
        </div>
      ))}
    </section>
  );
}

function specText({ name, lines }: SpecFile) {
  return (
    <details>
      <summary>
        <code>spec/{name}</code>
      </summary>
      <pre>{lines.map((line, index) => [index > 0 && "\n", <i id={anchorOf(name, index)}>{line}</i>])}</pre>
    </details>
  );
}

/** Explains the coverage dots in numbers, and why some transitions are never taken. */
function coverageWords(id: string, { charts, unfired }: CoverageData) {
  const transitions = Object.entries(charts[id] ?? {});
  if (transitions.length === 0) return [];
  const by = (source: CoverageSource) => transitions.filter(([, taken]) => taken.includes(source)).length;
  const run = by("run");
  const tested = transitions.filter(([, taken]) => isTested(taken) && !taken.includes("run")).length;
  const walked = transitions.filter(([, taken]) => taken.length > 0).length - run - tested;
  const never = transitions.filter(([, taken]) => taken.length === 0);
  const why = never.map(([key]) => (
    <li>
      <code>{key}</code>: {unfired[id]?.[key]}
    </li>
  ));
  const sources = COVERAGE_SOURCES.map((source) => `${by(source)} by ${SOURCE_WORDS[source]}`).join(", ");
  const words = `${transitions.length} transitions, taken ${sources}: ${run} green (in simulated runs), ${tested} blue (in generated tests or by the model checker, but in no run), ${walked} amber (in random walks of the chart alone), ${never.length} red (never).`;
  return [<p>{words}</p>, why.length > 0 && <ul>{why}</ul>];
}

function isTested(taken: readonly CoverageSource[]): boolean {
  return taken.includes("path") || taken.includes("model");
}

function figure({ figure: { name }, placed }: Picture, sourceOf: SourceOf) {
  return <figure>{inlineSvg(placed, name, sourceOf)}</figure>;
}
