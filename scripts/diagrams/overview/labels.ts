/**
 * The text of an overview, in the notation `event [guard] / action`. Of the actions it shows those
 * that send or write, and those that the view's annotations have words for.
 *
 * Names of events and guards are those of the code, and only a guard stands in brackets. Words that
 * are not from the code, or that explain, are in italics.
 *
 * A narrow picture has the same words as a wide one, in shorter lines. Where a picture hides
 * something that would change the meaning of an arrow, the arrow's label says so. A span is a piece
 * of text in one style.
 */
import { isWithin, nameOf } from "../../../src/web/viewer/chart-data.ts";
import {
  ANYWHERE,
  BOX_HEIGHT,
  NAME_PADDING,
  ROW_HEIGHT,
} from "../../../src/web/viewer/picture.tsx";
import {
  type DrawnChart,
  type DrawnState,
  type DrawnTransition,
  negation,
} from "../chart-model.ts";
import type { Content } from "../content.ts";
import { stateAt, statesIn } from "../figures.ts";
import { type Line, NBSP, type Span, widthOf, wrap } from "../text.ts";
import type { Annotations } from "./annotations.ts";
import { eventOf, isDrawnAsRow, type OverviewArrow, remarkKeyOf, sourceOf } from "./arrows.ts";

/** The maximum widths of text, in px. */
export interface Widths {
  /** A row in a state's box. */
  readonly row: number;
  /** The label of an arrow of the normal way, and of any other arrow. */
  readonly normalLabel: number;
  readonly label: number;
}

/** The effects that another server or the disk sees. */
export const SENDS_OR_WRITES =
  /\.(send|tell\w+|write|log|truncate|take|announceEpoch|synchronize)\b|^vote\./;

/** Lines after the first of a row or of a short arrow's item are indented by this many px. */
const INDENT = 10;

const LABEL_PADDING = 3;

const unbroken = (text: string): string => text.replaceAll(" ", NBSP);
const note = (text: string): Span => ({ style: "note", text });

/** No line ends with the slash that begins an action. */
const remark = (text: string): Span => ({ style: "remark", text: text.replace("/ ", `/${NBSP}`) });

/** Transitions with the same state and event are the alternatives of one choice. */
const choiceOf = ({ key }: DrawnTransition): string => key.replace(/#\d+$/, "");

/** A row in a box, and the keys of the transitions that it describes. */
interface Row {
  readonly spans: readonly Span[];
  readonly keys?: readonly string[];
}

/** Writes the texts of one picture. */
export class Labels {
  readonly #whole: DrawnChart;
  readonly #annotations: Annotations;
  readonly #widths: Widths;

  /** The states that the picture shows, by their paths. */
  readonly #shown: ReadonlyMap<string, DrawnState>;

  /** The transitions to other states that the picture shows. */
  readonly #drawn: readonly DrawnTransition[];

  /** All transitions that do something, whether the picture shows them or not. */
  readonly #all: readonly DrawnTransition[];

  /** The transitions that lead to another state, but are drawn as rows in their own. */
  readonly #inRows: readonly DrawnTransition[];

  /**
   * @param figure what the picture shows
   * @param whole the same chart with the states that the picture hides in closed boxes
   */
  constructor(figure: DrawnChart, whole: DrawnChart, annotations: Annotations, widths: Widths) {
    this.#whole = whole;
    this.#annotations = annotations;
    this.#widths = widths;
    this.#shown = new Map(statesIn(figure.root).map((state) => [state.path, state]));
    this.#drawn = figure.edges.flatMap(({ transitions }) => transitions);
    this.#inRows = this.#drawn.filter((transition) => isDrawnAsRow(transition, annotations));

    const transitions = [
      ...whole.edges.flatMap((edge) => edge.transitions),
      ...statesIn(whole.root).flatMap(({ internal, hot }) => [...internal, ...hot]),
    ];
    this.#all = [...new Map(transitions.map((it) => [it.key, it])).values()];
  }

  /**
   * The text in a state's box. It begins with the name. A box without boxes inside also has the
   * state's description if that is wanted, its actions on entry, and its reactions.
   */
  ofState(state: DrawnState): Content {
    const name: Span = { style: "name", text: state.title };
    if (state.children.length > 0) return this.#box(name, []);

    const rows: Row[] = [];
    if (this.#annotations.described?.includes(state.title)) {
      rows.push({ spans: [remark(state.description)] });
    }

    const onEntry = this.#actions(state.entry);
    if (onEntry.length > 0) rows.push({ spans: [note("entry"), ...onEntry] });

    return this.#box(name, [...rows, ...this.#reactions(state)]);
  }

  /** The text of the marker for what applies in any state of a box. */
  ofAnywhere(state: DrawnState): Content {
    return this.#box(note(ANYWHERE), this.#reactions(state));
  }

  hasReactions(state: DrawnState): boolean {
    return this.#reactions(state).length > 0;
  }

  /** The label of an arrow, which lists the arrow's transitions. */
  ofArrow(arrow: OverviewArrow): Content {
    const maxWidth = arrow.way === "normal" ? this.#widths.normalLabel : this.#widths.label;

    // A closed box hides the normal way of its states, so it must not show only how they fail.
    const isLeftOut = (transition: DrawnTransition): boolean =>
      arrow.way === "givingUp" && !this.#shown.has(sourceOf(transition));
    const listed = arrow.transitions.filter((transition) => !isLeftOut(transition));

    const items = this.#items(arrow, listed, maxWidth);
    if (listed.length < arrow.transitions.length) {
      const word = listed.length > 0 ? "and failures" : "failures";
      items.push([remark(`${word} of the states inside (not${NBSP}shown)`)]);
    }

    // A transition of a box that is drawn from one of its states holds in the others too.
    const [source = ""] = listed.map(sourceOf);
    if (arrow.way === "normal" && source !== arrow.from && isWithin(arrow.from, source)) {
      items.push([remark(`(from any state of ${nameOf(source)})`)]);
    }

    const lines = items.flatMap((item) => wrapByParts(item, maxWidth, arrow.isShort ? INDENT : 0));
    return contentOf(lines, LABEL_PADDING, lines.length * ROW_HEIGHT + 2);
  }

  #box(heading: Span, rows: readonly Row[]): Content {
    // A description is a paragraph, while an indentation tells one reaction from the next.
    const lines = rows.flatMap(({ spans, keys }) =>
      wrap(spans, this.#widths.row, spans.length > 1 ? INDENT : 0).map((line) => ({
        ...line,
        keys,
      })),
    );
    return contentOf(
      [...wrap([heading], Number.POSITIVE_INFINITY), ...lines],
      NAME_PADDING,
      BOX_HEIGHT + lines.length * ROW_HEIGHT,
    );
  }

  /** The rows for what events do in a state. Those with a remark come in the remarks' order. */
  #reactions(state: DrawnState): Row[] {
    const { remarks = {}, asRows = [] } = this.#annotations;
    const keys = [...new Set([...Object.keys(remarks), ...asRows])];
    return [...keys.flatMap((key) => this.#row(state, key)), ...this.#checkedGuards(state)];
  }

  /** The row for a key of the annotations; none if the key is about an arrow or another state. */
  #row({ path, title, internal, hot, ignored }: DrawnState, key: string): Row[] {
    const words = this.#annotations.remarks?.[key] ?? "";
    const hasKey = (transition: DrawnTransition): boolean => remarkKeyOf(transition) === key;

    // A row in place of an arrow has the text of a short arrow, which names its target.
    const leaving = this.#inRows.find((it) => hasKey(it) && sourceOf(it) === path);
    if (leaving !== undefined) {
      const to = leaving.target ?? "";
      const arrow = { from: path, to, transitions: [leaving], way: undefined, isShort: true };
      const spans = [this.#event(leaving), ...this.#afterEvent(arrow, leaving)];
      return [{ spans, keys: [leaving.key] }];
    }

    const staying = [...internal, ...hot].find(hasKey);
    if (staying !== undefined) {
      const guard = guardSpans(staying.guard, staying.guardOrder);
      return [{ spans: [this.#event(staying), ...guard, remark(words)], keys: [staying.key] }];
    }

    const event = ignored.find((name) => key === `${title} ${name}`);
    if (event === undefined) return [];

    const source = this.#all.find(({ trigger }) => trigger === event)?.source;
    const spans: Span[] = [{ style: "event", text: event, source }, remark(words)];
    return [{ spans, keys: [`${path} ${event}#0`] }];
  }

  /** A row for each guard that the state's hot handlers check, with the events of the handlers. */
  #checkedGuards({ hot }: DrawnState): Row[] {
    const guards = new Set(hot.flatMap(({ checks }) => checks ?? []));
    return [...guards].map((guard) => {
      const checking = hot.filter(({ checks }) => checks === guard);
      const events = checking.map((it) => this.#event(it));
      const words = this.#annotations.checkedGuards?.[guard];
      return {
        spans: [...withCommas(events), ...guardSpans(guard), ...(words ? [remark(words)] : [])],
        keys: checking.map(({ key }) => key),
      };
    });
  }

  /** The items of a label, each of which begins a line. */
  #items(arrow: OverviewArrow, listed: readonly DrawnTransition[], maxWidth: number): Span[][] {
    // Transitions with the same text are listed once, even if they begin in different states.
    const byText = new Map<string, { spans: Span[]; sources: Set<string> }>();
    for (const transition of listed) {
      const spans = [this.#event(transition, maxWidth), ...this.#afterEvent(arrow, transition)];
      const item = byText.get(JSON.stringify(spans)) ?? { spans, sources: new Set() };
      item.sources.add(sourceOf(transition));
      byText.set(JSON.stringify(spans), item);
    }

    // Events with nothing to tell them apart share an item.
    const byRest = new Map<string, { events: Span[]; rest: Span[] }>();
    for (const { spans, sources } of byText.values()) {
      const [event, ...after] = spans as [Span, ...Span[]];

      // An arrow from the border of a box holds for all states inside. If the transition belongs to
      // only some of them, the label names those.
      const holdsInWholeBox = [...sources].some((source) => isWithin(arrow.from, source));
      const restriction = `(from${NBSP}${[...sources].map(nameOf).join(` or${NBSP}`)})`;
      const rest = holdsInWholeBox ? after : [remark(restriction), ...after];

      const item = byRest.get(JSON.stringify(rest)) ?? { events: [], rest };
      item.events.push(event);
      byRest.set(JSON.stringify(rest), item);
    }

    return [...byRest.values()].map(({ events, rest }, index) => {
      const spans = [...withCommas(events), ...rest];
      const isLast = index === byRest.size - 1;
      return isLast || arrow.isShort ? spans : [...spans, OR];
    });
  }

  #event(transition: DrawnTransition, maxWidth = Number.POSITIVE_INFINITY): Span {
    // A name that is too wide may be broken after its last underscore.
    const name = unbroken(eventOf(transition));
    const text = widthOf(name, "event") > maxWidth ? name.replace(/_(?!.*_)/, "_ ") : name;
    return { style: "event", text, source: transition.source };
  }

  /** The text of one transition of an arrow, without its event. */
  #afterEvent(arrow: OverviewArrow, transition: DrawnTransition): Span[] {
    const { trigger, effects, target = "" } = transition;

    // An "else" that is written out names all guards before it, and so needs no number.
    const order = transition.guard === "else" ? 0 : transition.guardOrder;
    const spans = guardSpans(this.#condition(arrow, transition), order);
    if (trigger === "" && spans.length === 0) spans.push(note(unbroken("at once")));

    const words = this.#annotations.remarks?.[remarkKeyOf(transition)];
    if (words !== undefined) spans.push(remark(words));

    spans.push(...this.#actions([...effects, ...this.#entryOfOpenBoxes(transition)]));

    // The target is named if the arrow does not lead to it: because the arrow is short, or because
    // the target is hidden in a closed box, and not where that box begins.
    if (arrow.isShort) {
      spans.push(note(unbroken(`→ ${nameOf(target)}`)));
    } else if (!this.#enters(arrow.to, target)) {
      spans.push(remark(unbroken(`(to ${nameOf(target)})`)));
    }

    return [...spans, ...this.#caveats(transition)];
  }

  /** An open box has no room for its actions on entry, so the arrows that enter it show them. */
  #entryOfOpenBoxes(transition: DrawnTransition): string[] {
    const { target = "" } = transition;
    return [...this.#shown.values()]
      .filter(({ path, children }) => children.length > 0 && isWithin(target, path))
      .filter(({ path }) => !isWithin(sourceOf(transition), path))
      .flatMap(({ entry }) => entry);
  }

  /** Says so if the event can also do something that the picture does not show beside this. */
  #caveats(transition: DrawnTransition): Span[] {
    const source = sourceOf(transition);
    if (transition.trigger === "") return [];

    // The transition of a box is taken only if the active state inside has none for the event.
    const isOverridden = statesIn(this.#whole.root)
      .filter(({ path }) => path !== source && isWithin(path, source))
      .some(
        ({ path, ignored }) =>
          ignored.includes(transition.trigger) ||
          this.#all.some((it) => sourceOf(it) === path && it.trigger === transition.trigger),
      );
    if (isOverridden) return [remark("(unless a state inside takes it)")];

    const hidden = this.#alternatives(transition).filter(
      (it) => !this.#isDrawn(it) && hasConsequences(it),
    );
    const hasRow = (it: DrawnTransition): boolean =>
      this.#shown.has(source) && this.#annotations.remarks?.[remarkKeyOf(it)] !== undefined;
    const isUnexplained = hidden.length > 0 && !hidden.some(hasRow);
    if (!isUnexplained) return [];

    // The hidden alternative changes no state, or leads to another one in the same closed box.
    const box = [...this.#shown.keys()].findLast((path) => isWithin(source, path)) ?? "";
    return [remark(box === "" ? unbroken("(or stays)") : `(or stays in ${nameOf(box)})`)];
  }

  /** The guard that the label shows for a transition; "" if it would tell the reader nothing. */
  #condition(arrow: OverviewArrow, transition: DrawnTransition): string {
    const alternatives = this.#alternatives(transition);

    // If this arrow has all the alternatives, and they look alike, the guards make no difference.
    const looksAlike = ({ key, effects, target }: DrawnTransition): boolean =>
      arrow.transitions.some((other) => other.key === key) &&
      target === transition.target &&
      JSON.stringify(this.#actions(effects)) === JSON.stringify(this.#actions(transition.effects));
    const isComplete = alternatives.some(
      ({ guard, index }) => guard === "else" && index === alternatives.length - 1,
    );
    if (isComplete && alternatives.every(looksAlike)) return "";
    if (transition.guard !== "else") return transition.guard;

    // "else" is written out, unless it refers to several guards that the reader can see.
    const guarded = alternatives.filter(({ guard }) => guard !== "else");
    if (guarded.length > 1 && guarded.every((it) => this.#isDrawn(it))) return "else";
    return guarded.map(({ guard }) => negation(guard)).join(", ");
  }

  /** All transitions for the same state and event, including this one. */
  #alternatives(transition: DrawnTransition): DrawnTransition[] {
    return this.#all.filter((other) => choiceOf(other) === choiceOf(transition));
  }

  #isDrawn({ key }: DrawnTransition): boolean {
    return this.#drawn.some((drawn) => drawn.key === key);
  }

  /** "/ one, other". An effect appears in the words of the annotations, or else by its name. */
  #actions(effects: readonly string[]): Span[] {
    const spans = effects.flatMap((effect): Span[] => {
      const spelledOut = this.#annotations.effects?.[effect];
      if (spelledOut !== undefined) return [remark(spelledOut)];
      if (!SENDS_OR_WRITES.test(effect)) return [];
      return [{ style: "effect", text: unbroken(effect.replace("packet.send", "send")) }];
    });

    return withCommas(spans).map((span, index) =>
      index === 0 ? { ...span, text: `/${NBSP}${span.text}` } : span,
    );
  }

  /** Whether an arrow to this box leads to the target by default. */
  #enters(box: string, target: string): boolean {
    return (
      isWithin(box, target) ||
      stateAt(this.#whole.root, box).initial.some((child) => this.#enters(child, target))
    );
  }
}

function hasConsequences({ target, effects, assigns }: DrawnTransition): boolean {
  return target !== undefined || effects.length > 0 || assigns.length > 0;
}

/** Breaks a label between its event, guard and actions, and within them only if one is too long. */
function wrapByParts(spans: readonly Span[], maxWidth: number, indent: number): Line[] {
  const fits = ({ text, style }: Span): boolean => widthOf(text, style) + indent <= maxWidth;
  const whole = spans.map((span) => (fits(span) ? { ...span, text: unbroken(span.text) } : span));
  return wrap(whole, maxWidth, indent);
}

/** "(2) [mayReconnect]" is the second guard to be tried. An `order` of 0 is not shown. */
function guardSpans(guard: string, order = 0): Span[] {
  if (guard === "") return [];
  if (guard === "else") return [note(guard)];

  const number = order === 0 ? [] : [remark(`(${order})`)];

  // A line may break between the parts of a guard, but not after "not".
  return [...number, { style: "guard", text: `[${guard.replaceAll("not ", `not${NBSP}`)}]` }];
}

function withCommas(spans: readonly Span[]): Span[] {
  return spans.map((span, index) => (index < spans.length - 1 ? ending(span, ",") : span));
}

/** Stands between two causes that each take an arrow by themselves. */
const OR: Span = { style: "remark", text: "or" };

function ending(span: Span, punctuation: string): Span {
  return { ...span, text: span.text + punctuation };
}

export function contentOf(lines: readonly Line[], padding: number, height: number): Content {
  const widest = Math.max(...lines.map(({ indent, width }) => indent + width));
  return {
    blocks: [{ kind: "behaviour", rows: lines.map((line) => ({ line, taken: undefined })) }],
    width: Math.ceil(widest) + 2 * padding,
    height,
  };
}
