/**
 * The text of an overview, which is the simplified picture of a chart. It is written in the
 * notation `event [guard] / action`, and shows only the actions that send or write. A span is a
 * piece of text in one style.
 */
import { isWithin, nameOf } from "../../src/web/viewer/atlas.ts";
import { BOX_HEIGHT, NAME_PADDING, ROW_HEIGHT } from "../../src/web/viewer/picture.tsx";
import type { DrawnChart, DrawnEdge, DrawnState, DrawnTransition } from "./chart-model.ts";
import type { Content } from "./content.ts";
import { stateAt } from "./figures.ts";
import { BROADCAST, SPELLED_OUT, SYNCHRONIZATION } from "./messages.ts";
import { type Line, NBSP, type Span, widthOf, wrap } from "./text.ts";

/** Only the events, or also their guards and what they send and write. */
export type Wording = "events" | "actions";

/** The maximum width of a row in a state's box, in px. */
const WIDEST_ROW = { events: 250, actions: 430 };

const unbroken = (text: string): string => text.replaceAll(" ", NBSP);

// A transition's key is "path EVENT#index". Transitions with the same path and event are the
// alternatives of one choice.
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
  const visible = effects.filter((effect) =>
    /\.(send|tell\w+|write|log|truncate|take|announceEpoch|synchronize)\b|^vote\./.test(effect),
  );
  const text = visible
    .map((effect) => SPELLED_OUT[effect] ?? unbroken(effect.replace("packet.send", "send")))
    .join(", ");
  return text === "" ? [] : [{ style: "effect", text: `/${NBSP}${text}` }];
}

/**
 * The text in a state's box. It begins with the name. A state without children also lists its
 * actions on entry, if the wording has actions, and how it handles the packets of Zab's broadcast.
 */
export function textOf({ title, children, entry, hot }: DrawnState, wording: Wording): Content {
  const handlers = title === "receivingHistory" ? SYNCHRONIZATION : BROADCAST;
  const reactions = Object.entries(handlers).flatMap(([handler, text]) =>
    hot
      .filter((transition) => transition.handler === handler)
      .map(({ trigger, source }): Span[] => [
        { style: "event", text: trigger, source },
        { style: "effect", text },
      ]),
  );

  const onEntry = wording === "actions" ? actionsOf(entry) : [];
  const rows: Span[][] =
    onEntry.length === 0
      ? reactions
      : [[{ style: "note", text: "entry" }, ...onEntry], ...reactions];

  const lines = children.length === 0 ? rows.flatMap((row) => wrap(row, WIDEST_ROW[wording])) : [];
  const name = wrap([{ style: "name", text: title }], Number.POSITIVE_INFINITY);
  return contentOf([...name, ...lines], NAME_PADDING, BOX_HEIGHT + lines.length * ROW_HEIGHT);
}

/**
 * The label of an arrow, which lists the arrow's transitions.
 * @param chart the whole chart, with the states that the picture hides
 */
export function labelOf(
  chart: DrawnChart,
  edge: DrawnEdge,
  maxWidth: number,
  wording: Wording,
): Content {
  // Transitions with the same text are listed once, even if they begin in different states.
  const items = new Map<string, { spans: Span[]; sources: Set<string> }>();
  for (const transition of edge.transitions) {
    const spans = spansOf(chart, edge, transition, maxWidth, wording);
    const item = items.get(JSON.stringify(spans)) ?? { spans, sources: new Set() };
    item.sources.add(sourceOf(transition));
    items.set(JSON.stringify(spans), item);
  }

  const separated = [...items.values()].flatMap(({ spans, sources }, index) => {
    // An arrow from the border of a box holds for all states inside. If the transition belongs to
    // only some of them, the label names those.
    const holdsInWholeBox = [...sources].some((source) => isWithin(edge.from, source));
    const restriction: Span = {
      style: "guard",
      text: `[in${NBSP}${[...sources].map(nameOf).join(` or${NBSP}`)}]`,
    };
    const all = holdsInWholeBox ? spans : spans.toSpliced(1, 0, restriction);

    const isLast = index === items.size - 1;
    return isLast ? all : all.with(-1, { ...all.at(-1)!, text: `${all.at(-1)!.text};` });
  });

  const lines = wrap(separated, maxWidth);
  return contentOf(lines, 3, lines.length * ROW_HEIGHT + 2);
}

/** The text of one transition of an arrow. */
function spansOf(
  chart: DrawnChart,
  edge: DrawnEdge,
  transition: DrawnTransition,
  maxWidth: number,
  wording: Wording,
): Span[] {
  const { trigger, source, effects, target = "" } = transition;

  // A name that is too wide may be broken after its last underscore.
  const name = unbroken(trigger.replace(/ \(.*/, ""));
  const isLong = widthOf(name, "event") > maxWidth;
  const spans: Span[] = [
    { style: "event", text: isLong ? name.replace(/_(?!.*_)/, "_ ") : name, source },
  ];

  const showsGuard = wording === "actions" || trigger === "";
  const condition = showsGuard ? conditionOf(chart, edge, transition) : "";
  if (condition !== "") {
    spans.push({ style: "guard", text: unbroken(`[${condition}]`) });
  } else if (trigger === "") {
    spans.push({ style: "note", text: unbroken("at once") });
  }

  if (wording === "actions") spans.push(...actionsOf(effects));

  // The target is named if it is hidden in a closed box, and not where that box begins.
  if (!enters(chart, edge.to, target)) {
    spans.push({ style: "note", text: unbroken(`(to ${nameOf(target)})`) });
  }
  return spans;
}

/** Whether an arrow to this box leads to the target by default. */
function enters(chart: DrawnChart, box: string, target: string): boolean {
  return (
    isWithin(box, target) ||
    stateAt(chart.root, box).initial.some((child) => enters(chart, child, target))
  );
}

/** The guard that the label shows for a transition; "" if it would tell the reader nothing. */
function conditionOf(chart: DrawnChart, edge: DrawnEdge, transition: DrawnTransition): string {
  const { trigger, guard } = transition;
  const isAlternative = (other: DrawnTransition): boolean =>
    choiceOf(other) === choiceOf(transition);
  const alternatives = chart.edges.flatMap(({ transitions }) => transitions).filter(isAlternative);
  const onThisArrow = edge.transitions.filter(isAlternative);

  // If this arrow has all the alternatives, and they look alike, the guards make no difference. A
  // key ends with the index among the alternatives, of which "else" is the last.
  const hasAll = onThisArrow.some(
    (other) => other.guard === "else" && other.key.endsWith(`#${onThisArrow.length - 1}`),
  );
  const anyDiffers = onThisArrow.some(
    ({ effects, target }) =>
      target !== transition.target ||
      actionsOf(effects)[0]?.text !== actionsOf(transition.effects)[0]?.text,
  );
  if (hasAll && !anyDiffers) return "";

  // "else" has nothing to refer to if no other alternative is an arrow.
  const isElseOfEvent = guard === "else" && trigger !== "";
  if (isElseOfEvent && alternatives.length === 1) return "";

  // An "else" after a single guard is written as the negation of that guard.
  const onlyGuarded = transition.key.endsWith("#1")
    ? alternatives.find(({ key }) => key.endsWith("#0"))
    : undefined;
  const condition = isElseOfEvent && onlyGuarded !== undefined ? `not ${onlyGuarded.guard}` : guard;
  return condition.replace("not not ", "");
}
