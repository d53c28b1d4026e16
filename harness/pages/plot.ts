/**
 * The library Observable Plot as a preact component, for reports that are rendered in Node. The
 * library is slow to load, so commands import their pages only when they write one.
 */
import { type PlotOptions, plot } from "@observablehq/plot";
import { parseHTML } from "linkedom";
import { type ComponentChild, h } from "preact";

/** Draws a plot as SVG. The props are the options of Observable's `plot()`. */
export function Plot(options: PlotOptions): ComponentChild {
  const svg = plot({
    document: parseHTML("<html></html>").document,
    className: "plot",
    ...options,
  });

  // REPORT_STYLE has the rules for all plots of a page.
  svg.querySelector("style")?.remove();
  return toPreact(svg);
}

/**
 * Converts DOM nodes to preact elements. They are then rendered like the rest of the page, so that
 * preact alone is responsible for escaping.
 */
function toPreact(node: Node): ComponentChild {
  if (node.nodeType === node.TEXT_NODE) return node.textContent;

  const { localName, attributes, childNodes } = node as Element;
  const props = Object.fromEntries([...attributes].map(({ name, value }) => [name, value]));
  return h(localName, props, [...childNodes].map(toPreact));
}
