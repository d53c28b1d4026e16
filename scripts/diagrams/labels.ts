/** The words of an overview, in the notation `event [guard] / action`. */
import { isWithin, nameOf } from "../../src/web/viewer/atlas.ts";
import { BOX_HEIGHT, NAME_PADDING, ROW_HEIGHT } from "../../src/web/viewer/picture.tsx";
import type { DrawnChart, DrawnEdge, DrawnState, DrawnTransition } from "./chart-model.ts";
import type { Content } from "./content.ts";
import { stateAt } from "./figures.ts";
import { BROADCAST, SPELLED_OUT, SYNCHRONIZATION } from "./messages.ts";
import { type Line, NBSP, type Span, widthOf, wrap } from "./text.ts";

/** Only the events, or also their guards and what they send and write. */
export type Wording = "events" | "actions";

const WIDEST_ROW = { events: 250, actions: 430 };

const unbroken = (text: string): string => text.replaceAll(" ", NBSP);
const sourceOf = ({ key }: DrawnTransition): string => key.slice(0, key.indexOf(" "));
const choiceOf = ({ key }: DrawnTransition): string => key.replace(/#\d+$/, "");

function contentOf(lines: readonly Line[], padding: number, height: number): Content {
  const width = Math.ceil(Math.max(...lines.map((line) => line.width))) + 2 * padding;
  return {
    blocks: [{ kind: "behaviour", rows: lines.map((line) => ({ line, taken: undefined })) }],
    width,
    height,
  };
}

/** The effects that another server or the disk sees. */
function actionsOf(effects: readonly string[]): Span[] {
  const seen = effects.filter((it) =>
    /\.(send|tell|write|log|truncate|take|announceEpoch|synchronize)\b|^vote\./.test(it),
  );
  const text = seen
    .map((it) => SPELLED_OUT[it] ?? unbroken(it.replace("packet.send", "send")))
    .join(", ");
  return text === "" ? [] : [{ style: "effect", text: `/${NBSP}${text}` }];
}

/**
 * The name of a state. For one without children, also what it does in Zab's broadcast, and with
 * "actions" on entry.
 */
export function textOf({ title, children, entry, hot }: DrawnState, wording: Wording): Content {
  const onEntry = wording === "actions" ? actionsOf(entry) : [];
  const reactions = Object.entries(
    title === "receivingHistory" ? SYNCHRONIZATION : BROADCAST,
  ).flatMap(([handler, text]) =>
    hot
      .filter((it) => it.handler === handler)
      .map(({ trigger, source }): Span[] => [
        { style: "event", text: trigger, source },
        { style: "effect", text },
      ]),
  );
  const rows: Span[][] =
    onEntry.length === 0
      ? reactions
      : [[{ style: "note", text: "entry" }, ...onEntry], ...reactions];
  const lines = children.length === 0 ? rows.flatMap((row) => wrap(row, WIDEST_ROW[wording])) : [];
  const name = wrap([{ style: "name", text: title }], Number.POSITIVE_INFINITY);
  return contentOf([...name, ...lines], NAME_PADDING, BOX_HEIGHT + lines.length * ROW_HEIGHT);
}

/**
 * An arrow from a border holds for all states inside. If it stands for a transition of only some,
 * the label names them, as it names a target that is not where the box at its tip begins.
 * @param chart with all its states
 */
export function labelOf(
  chart: DrawnChart,
  edge: DrawnEdge,
  maxWidth: number,
  wording: Wording,
): Content {
  const items = new Map<string, { spans: Span[]; sources: Set<string> }>();
  for (const transition of edge.transitions) {
    const { trigger, source, effects, target = "" } = transition;
    const condition =
      wording === "events" && trigger !== "" ? "" : conditionOf(chart, edge, transition);
    const name = unbroken(trigger.replace(/ \(.*/, ""));
    const isLong = widthOf(name, "event") > maxWidth;
    const spans: Span[] = [
      { style: "event", text: isLong ? name.replace(/_(?!.*_)/, "_ ") : name, source },
    ];
    if (condition !== "") {
      spans.push({ style: "guard", text: unbroken(`[${condition}]`) });
    } else if (trigger === "") {
      spans.push({ style: "note", text: unbroken("at once") });
    }
    if (wording === "actions") spans.push(...actionsOf(effects));
    if (!enters(chart, edge.to, target)) {
      spans.push({ style: "note", text: unbroken(`(to ${nameOf(target)})`) });
    }
    const item = items.get(JSON.stringify(spans)) ?? { spans, sources: new Set() };
    item.sources.add(sourceOf(transition));
    items.set(JSON.stringify(spans), item);
  }
  const separated = [...items.values()].flatMap(({ spans, sources }, index) => {
    const inner: Span = {
      style: "guard",
      text: `[in${NBSP}${[...sources].map(nameOf).join(` or${NBSP}`)}]`,
    };
    const all = [...sources].some((it) => isWithin(edge.from, it))
      ? spans
      : spans.toSpliced(1, 0, inner);
    return index === items.size - 1
      ? all
      : all.with(-1, { ...all.at(-1)!, text: `${all.at(-1)!.text};` });
  });
  const lines = wrap(separated, maxWidth);
  return contentOf(lines, 3, lines.length * ROW_HEIGHT + 2);
}

/** Whether an arrow to this box leads to the target by default. */
function enters(chart: DrawnChart, box: string, target: string): boolean {
  return (
    isWithin(box, target) ||
    stateAt(chart.root, box).initial.some((it) => enters(chart, it, target))
  );
}

/**
 * A guard is left out if the event takes this arrow either way, or "else" has nothing to refer to.
 */
function conditionOf(chart: DrawnChart, edge: DrawnEdge, transition: DrawnTransition): string {
  const { trigger, guard } = transition;
  const isAlternative = (it: DrawnTransition): boolean => choiceOf(it) === choiceOf(transition);
  const choices = chart.edges.flatMap(({ transitions }) => transitions).filter(isAlternative);
  const own = edge.transitions.filter(isAlternative);
  // The key of a transition ends with its place among the alternatives, of which "else" is the
  // last.
  const isCertain = own.some((it) => it.guard === "else" && it.key.endsWith(`#${own.length - 1}`));
  const first = transition.key.endsWith("#1")
    ? choices.find(({ key }) => key.endsWith("#0"))
    : undefined;
  const named =
    guard === "else" && first !== undefined && trigger !== "" ? `not ${first.guard}` : guard;
  const isAlone = guard === "else" && choices.length === 1 && trigger !== "";
  const differs = own.some(
    ({ effects, target }) =>
      target !== transition.target ||
      actionsOf(effects)[0]?.text !== actionsOf(transition.effects)[0]?.text,
  );
  return (isCertain && !differs) || isAlone ? "" : named.replace("not not ", "");
}
