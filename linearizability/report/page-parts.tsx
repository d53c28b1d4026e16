/** Common parts of the pages for our own runs and for foreign histories. */
import type { Result } from "../checker/check-history.ts";
import type { LanesData } from "./lanes.ts";
import { LANES_SCRIPT } from "./lanes-script.ts";
import { escaped, whole } from "./numbers.ts";
import { type Drawing, smallDiagram } from "./small-diagram.tsx";
import { STYLE } from "./style.ts";

/** A self-contained HTML file. `sections`: HTML. */
export function documentOf(title: string, sections: readonly string[]): string {
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>${escaped(title)}</title><style>${STYLE}</style></head>
<body><main>
${sections.join("\n")}
</main><script>${LANES_SCRIPT}</script></body></html>
`;
}

export interface Head {
  readonly verdict: Result;
  readonly title: string;
  readonly lead: string;
  readonly about: string;
  /** Additional HTML, or "". */
  readonly more: string;
  readonly tiles: readonly (readonly [value: string, name: string])[];
}

export function headOf({ verdict, title, lead, about, more, tiles }: Head): string {
  return `<header class="${verdict}"><h1>${escaped(title)}</h1><p class="lead">${escaped(lead)}</p>
<p>${escaped(about)}</p>${more}
<div class="tiles">${tiles.map(([value, name]) => `<div><b>${value}</b><span>${name}</span></div>`).join("")}</div></header>`;
}

export function storyPart(story: readonly string[], expected: string | undefined, actual: string | undefined): string {
  const versus =
    expected === undefined || actual === undefined
      ? ""
      : `<div class="versus"><div><span>must have been</span>${escaped(expected)}</div><div><span>was</span>${escaped(actual)}</div></div>`;
  return `<section><h2>What happened</h2><pre>${escaped(story.join("\n"))}</pre>${versus}</section>`;
}

/** `how`: relation of these operations to the whole history. `alone`: command that judges them separately. */
export function smallestPart(how: string, drawing: Drawing, alone: string | null): string {
  return `<section><h2>The smallest history that shows it</h2><p>${escaped(how)} Time runs downwards, in the order of the clock but not to its scale; a bar lasts from the request to its answer. Numbers are places in the legal order below; ✗ has none.</p>
${alone === null ? "" : `<p>Judge them alone: <code>${escaped(alone)}</code></p>`}
${smallDiagram(drawing)}</section>`;
}

export interface OrderRow {
  readonly fits: boolean;
  readonly cells: readonly string[];
}

/** `names`: headings of the columns. */
export function orderPart(why: string, names: readonly string[], rows: readonly OrderRow[]): string {
  const lines = rows.map(({ fits, cells }, at) => {
    const all = [fits ? String(at + 1) : "✗", ...cells];
    return `<tr${fits ? "" : ` class="culprit"`}>${all.map((cell) => `<td>${escaped(cell)}</td>`).join("")}</tr>`;
  });
  const head = ["", ...names].map((name) => `<th>${name}</th>`).join("");
  return `<section><h2>How far a legal order goes</h2><p>${escaped(why)}</p><table><thead><tr>${head}</tr></thead><tbody>${lines.join("")}</tbody></table></section>`;
}

export interface LanesText {
  readonly title: string;
  readonly about: string;
  /** The period that is shown at first. */
  readonly home: string;
  /** HTML with additional colours beyond those for results. */
  readonly legend: string;
}

export function lanesPart(data: LanesData, { title, about, home, legend }: LanesText): string {
  const [before, after] = data.folded;
  const folded =
    before + after === 0
      ? ""
      : ` ${whole(before)} earlier and ${whole(after)} later operations are folded into the strip.`;
  // An unescaped "<" in a value could close the script element.
  const json = JSON.stringify(data).replaceAll("<", "\\u003c");
  return `<section><h2>${escaped(title)}</h2><p>Scroll to zoom, drag to move, hover for details; click into the strip to go elsewhere. ${escaped(about)}${folded}</p>
<svg id="strip" viewBox="0 0 1240 46"></svg>
<div class="lanes-head"><button id="zoom-in">closer</button><button id="zoom-out">farther</button><button id="zoom-home">${home}</button><button id="zoom-all">all that is drawn</button><span id="said"></span></div>
<svg id="lanes"></svg><p class="legend"><i class="ok"></i>answered <i class="fail"></i>refused <i class="info"></i>unknown ${legend}</p>
<script type="application/json" id="lanes-data">${json}</script></section>`;
}
