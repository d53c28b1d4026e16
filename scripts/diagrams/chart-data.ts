/**
 * Turns the xstate charts of spec/ and their layouts into the plain data from which the web viewer
 * draws all charts. The types of this data are in src/web/viewer/chart-data.ts.
 */
import { UNTAKEN } from "../../model-tests/model-based/untaken.ts";
import { actionsIn } from "../../spec/abstract-actions.ts";
import type { Chart as SpecChart } from "../../spec/charts.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { pathOf } from "../../src/common/charts/hot-table.ts";
import {
  type Area,
  type Arrow,
  AT_ONCE,
  type Box,
  type Chart,
  type ChartData,
  type Layout,
  type Marker,
  type Row,
  type State,
  type Text,
  type TextLine,
  type Transition,
} from "../../src/web/viewer/chart-data.ts";
import { tenths } from "../../src/web/viewer/picture.tsx";
import { type DrawnState, drawnTransitions, nodesIn } from "./chart-model.ts";
import type { Content } from "./content.ts";
import { type CoverageData, coverageOf } from "./coverage.ts";
import { effectNames } from "./effect-names.ts";
import type { Placed, PlacedEdge, PlacedState, Rect } from "./layout.ts";
import type { SpecPlaces } from "./spec-places.ts";
import { roundedPath } from "./svg.tsx";
import type { Line } from "./text.ts";

/**
 * Describes all states, transitions and guards of a chart.
 * @param places finds the lines of spec/ where each of them is written
 * @param data says which checks take each transition
 */
export function serializeChart(
  { machine, sources, origin }: SpecChart,
  places: SpecPlaces,
  data: CoverageData,
): Chart {
  const { id } = machine;
  const nodes = nodesIn(machine.root);

  const states = nodes.map((node) =>
    withoutBlanks<State>({
      path: pathOf(node),
      kind: node.type as State["kind"],
      initial: node.type === "compound" ? node.initial.target.map(pathOf)[0] : undefined,
      description: node.description ?? "",
      entry: listed(node.entry.flatMap(effectNames)),
      exit: listed(node.exit.flatMap(effectNames)),
      origin: node === machine.root ? origin : node.meta?.origin,
      implements: listed(actionsIn(node.meta)),
      place: places.state(id, pathOf(node)),
    }),
  );

  const coverage = coverageOf(data, machine, places);
  const transitions = nodes.flatMap((node) =>
    drawnTransitions(node, sources).map(
      ({ key, target, trigger, guard, configKeys, index, ...drawn }) =>
        withoutBlanks<Transition>({
          key,
          from: pathOf(node),
          to: target,
          reenters: drawn.reenter || undefined,
          event: trigger || AT_ONCE,
          source: drawn.source,
          guard: guard === "" || guard === "else" ? undefined : guard,
          effects: listed(drawn.effects),
          assigns: listed(drawn.assigns),
          handler: drawn.handler,
          checks: drawn.checks,
          implements: listed(drawn.implemented),
          description: drawn.description || undefined,
          place: places.transition(id, pathOf(node), configKeys, index),
          takenBy: coverage.taken(key),
          untaken: coverage.taken(key) && data.unfired[id]?.[key],
          whyNoModelBasedTest: coverage.taken(key) && UNTAKEN[id]?.[key],
        }),
    ),
  );

  const guards = Object.keys(machine.implementations.guards).map((name) => [
    name,
    places.guard(id, name),
  ]);
  return {
    id,
    states,
    transitions,
    guards: Object.fromEntries(guards),
    hasStaleCoverage: coverage.isStale,
  };
}

/** Describes the actions of the proved protocol (spec/proof), which transitions can implement. */
export function serializeActions(places: SpecPlaces): ChartData["actions"] {
  return Object.fromEntries(
    Object.entries(PROTOCOL.actions).map(([name, { about, guards }]) => [
      name,
      { about, guards: Object.keys(guards), place: places.action(name) },
    ]),
  );
}

/** Converts one layout of a chart. Its arrows refer to the chart's transitions by index. */
export function serializeLayout(
  { width, height, states, edges, dots, anywhere, caption }: Placed,
  chart: Chart,
): Layout {
  const arrows = edges.map((edge) => arrowOf(edge, chart));
  return {
    width,
    height,
    boxes: states.map((state) => boxOf(state, chart)),
    arrows,
    dots: dots.map(areaOf),
    anywhere: anywhere.map(({ content, ...rect }) => markerOf(rect, content as Content, chart)),
    ...(caption && { caption: textOf(caption, caption.content) }),
  };
}

function shapeOf({ kind, children, isClosed }: DrawnState): Box["shape"] {
  if (isClosed) return "closed";
  if (children.length > 0) return kind === "parallel" ? "parallel" : "open";
  return kind === "final" ? "final" : "leaf";
}

function boxOf({ state, content, way, differs, wing, ...rect }: PlacedState, chart: Chart): Box {
  const { heading, rows } = rowsOf(content, chart);
  return withoutBlanks<Box>({
    path: state.path,
    shape: shapeOf(state),
    area: areaOf(rect),
    wing: wing && areaOf(wing),
    nameWidth: heading.width,
    rows: rows.length > 0 ? rows : undefined,
    way,
    differs,
  });
}

function arrowOf({ edge, points, label, way, differs, isShort }: PlacedEdge, chart: Chart): Arrow {
  const transitions = (edge?.transitions ?? []).map(({ key }) => indexOf(key, chart));

  return withoutBlanks<Arrow>({
    line: roundedPath(points),
    transitions,
    label: label && textOf(label, label.content),
    way,
    differs,
    isShort,
  });
}

function markerOf(rect: Rect, content: Content, chart: Chart): Marker {
  return { area: areaOf(rect), ...rowsOf(content, chart) };
}

/** The first line of a box is its heading. The lines of one row share their list of keys. */
function rowsOf({ blocks }: Content, chart: Chart): { heading: TextLine; rows: Row[] } {
  const [heading, ...lines] = blocks.flatMap(({ rows }) => rows).map(({ line }) => line);
  const rows = [...Map.groupBy(lines, ({ keys = [] }) => keys)].map(([keys, ofRow]) => ({
    transitions: keys.map((key) => indexOf(key, chart)),
    lines: ofRow.map(textLineOf),
  }));
  return { heading: textLineOf(heading!), rows };
}

function indexOf(key: string, { transitions }: Chart): number {
  return transitions.findIndex((transition) => transition.key === key);
}

function textOf(rect: Rect, content: Content): Text {
  return { area: areaOf(rect), lines: linesOf(content) };
}

function linesOf({ blocks }: Content): TextLine[] {
  return blocks.flatMap(({ rows }) => rows).map(({ line }) => textLineOf(line));
}

/** A measured line, in the form in which it is drawn. */
export function textLineOf({ width, indent, spans }: Line): TextLine {
  return {
    width: tenths(width),
    ...(indent > 0 && { indent }),
    spans: spans.map(({ text, source, style }) => [text, source ?? style] as const),
  };
}

function areaOf({ x, y, width, height }: Rect): Area {
  return [tenths(x), tenths(y), tenths(width), tenths(height)];
}

function listed(names: readonly string[]): readonly string[] | undefined {
  return names.length === 0 ? undefined : names;
}

/** Leaves out the fields that are undefined. */
function withoutBlanks<T>(fields: { readonly [Name in keyof T]: T[Name] | undefined }): T {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as T;
}
