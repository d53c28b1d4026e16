/** Draws the figures of a machine. */
import type { AnyStateMachine } from "xstate";
import { type DrawnChart, drawnChart, type Sources } from "./chart-model.ts";
import type { Coverage } from "./coverage.ts";
import { type Figure, figureOf, foldable, leaves } from "./figures.ts";
import { type Placed, place, type Widths } from "./layout.ts";
import { together } from "./similar-states.ts";

/** Maximum width in px, so that a figure fits on a screen at its natural size. */
export const MAX_WIDTH = 1600;

/** Figures with more boxes than this are divided, whatever their width. */
const MAX_LEAVES = 24;

export interface Picture {
  readonly figure: Figure;
  readonly placed: Placed;
}

export const WIDE: Widths = { box: 240, label: 200 };
const NARROW: Widths = { box: 200, label: 165 };

/** The whole chart if it fits; otherwise an overview, and a figure for each folded state. */
export async function drawMachine(
  machine: AnyStateMachine,
  coverage: Coverage,
  sources: Sources = {},
  alike: readonly [string, string] | undefined = undefined,
): Promise<Picture[]> {
  const chart = drawnChart(machine, sources);
  return drawFrom(alike === undefined ? chart : { ...chart, alike }, "", coverage);
}

async function drawFrom(chart: DrawnChart, path: string, coverage: Coverage): Promise<Picture[]> {
  const folded = new Set<string>();
  let figure = figureOf(chart, path, folded);
  let placed = await fitted(figure, coverage);
  // Folds the largest states first, until the rest fits.
  for (const next of foldable(figure)) {
    if (placed !== null && placed.width <= MAX_WIDTH) break;
    folded.add(next);
    figure = figureOf(chart, path, folded);
    placed = await fitted(figure, coverage);
  }
  placed ??= await place(figure, coverage, NARROW);
  const pictures: Picture[] = [{ figure, placed }];
  for (const { path: inner } of figure.root.children.filter((state) => folded.has(state.path))) {
    const [first, second] = chart.alike ?? [];
    if (second !== undefined && inner === second) continue;
    const shown = second !== undefined && inner === first ? together(chart, first, second) : chart;
    pictures.push(...(await drawFrom(shown, inner, coverage)));
  }
  return pictures;
}

/** Returns null if the figure has too many boxes. */
async function fitted(figure: Figure, coverage: Coverage): Promise<Placed | null> {
  if (leaves(figure.root) > MAX_LEAVES) return null;
  const wide = await place(figure, coverage, WIDE);
  if (wide.width <= MAX_WIDTH || wide.width > 1.25 * MAX_WIDTH) return wide;
  const narrow = await place(figure, coverage, NARROW);
  return narrow.width < wide.width ? narrow : wide;
}
