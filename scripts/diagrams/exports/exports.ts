/** Exports a view to other tools: xstate and Stately's editor, Mermaid, and SCXML. */
import type { View } from "../views.ts";
import { exportedChart } from "./exported-chart.ts";
import { mermaidSource } from "./mermaid.ts";
import { scxmlSource } from "./scxml.ts";
import { statelySource } from "./stately.ts";

/** The content of each file, by the ending of its name. */
export function exportsOf(view: View): ReadonlyMap<string, string> {
  const chart = exportedChart(view);
  return new Map([
    ["machine.js", statelySource(chart)],
    ["mmd", mermaidSource(chart)],
    ["scxml", scxmlSource(chart)],
  ]);
}
