/**
 * The viewer of charts that all pages use: one or more panes, and the details of what is selected.
 * The reader can fire events and walk on, which never affects a running server.
 */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import {
  AT_ONCE,
  type Atlas,
  type Chart,
  isIgnored,
  isWithin,
  type Transition,
  type View,
  viewShowing,
} from "./atlas.ts";
import { Choice, type Context, Names, StateDetails, TransitionDetails } from "./details.tsx";
import { Pane, type Subject } from "./pane.tsx";
import { choicesAt, effectsOf, fire, leavesAt, startOf } from "./walk.ts";

export interface Selection {
  /** Index of the pane. */
  readonly pane: number;
  readonly subject: Subject;
}

export interface ViewerProps {
  readonly atlas: Atlas;
  /**
   * The view of each pane. A pane changes to another view of its chart to show a state that this
   * one does not have.
   */
  readonly views: readonly View[];
  readonly selection: Selection | null;
  select(selection: Selection | null): void;
  /**
   * The innermost states of a running chart in the first pane. With this, the viewer is a part of a
   * longer page.
   */
  readonly active?: readonly string[];
}

interface Walk {
  /** The innermost states that the reader has walked to, by pane. */
  readonly leaves: readonly (readonly string[] | undefined)[];
  readonly pane: number;
  readonly transition: Transition;
  readonly effects: readonly string[];
}

export function Viewer({ atlas, views, selection, select, active }: ViewerProps) {
  const [steps, setSteps] = useState<readonly Walk[]>([]);
  const panel = useRef<HTMLElement>(null);
  const walk = selection === null ? undefined : steps.at(-1);
  const chartOf = (pane: number): Chart =>
    atlas.charts.find(({ id }) => id === views[pane]?.chart) as Chart;
  /** Where the reader is in a pane if that is within `path`, otherwise where `path` begins. */
  const leavesIn = (pane: number, path: string): readonly string[] => {
    const leaves = walk?.leaves[pane] ?? active ?? [];
    return leaves.some((leaf) => isWithin(leaf, path)) ? leaves : leavesAt(chartOf(pane), [path]);
  };
  const go = (next: readonly Walk[]): void => {
    const { pane, leaves, transition } = next.at(-1) as Walk;
    const reached = leaves[pane] ?? [];
    setSteps(next);
    select({
      pane,
      subject: {
        state:
          reached.find((it) => isWithin(it, transition.to ?? transition.from)) ?? reached[0] ?? "",
      },
    });
    // The button that had the focus is gone.
    panel.current?.focus({ preventScroll: true });
  };
  const contextOf = (pane: number): Context => ({
    atlas,
    chart: chartOf(pane),
    choose: (subject) => select({ pane, subject }),
    fire(transition) {
      const start = startOf(chartOf(pane), transition, leavesIn(pane, transition.from));
      const { leaves, effects } = fire(chartOf(pane), start, transition);
      go([
        ...steps,
        {
          leaves: views.map((_, at) => (at === pane ? leaves : walk?.leaves[at])),
          pane,
          transition,
          effects,
        },
      ]);
    },
  });

  const isAtEnd =
    walk !== undefined &&
    selection?.pane === walk.pane &&
    "state" in selection.subject &&
    walk.leaves[walk.pane]?.includes(selection.subject.state);
  const sent = isAtEnd
    ? walk.effects
    : selection === null
      ? []
      : sentBy(chartOf(selection.pane), selection.subject);
  const takers = views.map((view, pane) => {
    const events = atlas.messages
      .filter(
        ([from, effect, to]) =>
          from === views[selection?.pane ?? 0]?.name && to === view.name && sent.includes(effect),
      )
      .flatMap(([, , , caused]) => caused);
    const all = chartOf(pane).transitions.filter(
      (it) => events.includes(it.event) && isWithin(it.from, view.role) && !isIgnored(it),
    );
    const leaves = walk?.leaves[pane];
    const possible =
      leaves === undefined ? [] : choicesAt(chartOf(pane), leaves).filter((it) => all.includes(it));
    return possible.length > 0 ? possible : all;
  });
  const isClosed = selection === null;
  useLayoutEffect(() => void (isClosed && setSteps([])), [isClosed]);
  const title =
    selection && JSON.stringify([selection.pane, focusOf(selection.subject), steps.length]);
  useLayoutEffect(() => panel.current?.scrollTo(0, 0), [title]);

  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: it takes the key from the buttons in it.
    <div
      class={`viewer ${views.length > 1 ? "several" : ""} ${active ? "embedded" : ""}`}
      onKeyDown={({ key }) => key === "Escape" && select(null)}
    >
      <div class="panes">
        {views.map((given, pane) => {
          const selected = selection?.pane === pane ? selection.subject : null;
          const walked = walk?.leaves[pane] ?? [];
          const focus = (selected && focusOf(selected)) ?? walked[0] ?? active?.[0] ?? "";
          const view = viewShowing(atlas, viewShowing(atlas, given, active?.[0] ?? ""), focus);
          return (
            <Pane
              key={`${pane} ${view.name}`}
              {...{ view, selected, walked }}
              chart={chartOf(pane)}
              active={active ?? []}
              marked={(takers[pane] ?? []).flatMap((it) => [
                it,
                ...enabledBy(atlas, chartOf(pane), it),
              ])}
              isCramped={active !== undefined || views.length > 1}
              scrolls={active !== undefined}
              choose={contextOf(pane).choose}
            />
          );
        })}
      </div>
      {selection && (
        <aside ref={panel} aria-label="Details" tabindex={-1}>
          <button
            type="button"
            class="close"
            aria-label="Close the details"
            title="Close (Escape)"
            onClick={() => select(null)}
          >
            ×
          </button>
          {isAtEnd && (
            <section class="fired" aria-label="Last step">
              <p>
                Fired <b>{walk.transition.event}</b>
                {walk.effects.length > 0 && [": ", <Names of={walk.effects} />]}.{" "}
                <button type="button" class="link" onClick={back}>
                  Step back
                </button>
              </p>
            </section>
          )}
          {takers.map(
            (transitions, pane) =>
              transitions.length > 0 && (
                <section key={pane} aria-label={`Taken by ${views[pane]?.name}`}>
                  <h3>The {views[pane]?.name} can take it</h3>
                  {transitions.map((it) => (
                    <Choice key={it.key} {...contextOf(pane)} transition={it} withState />
                  ))}
                </section>
              ),
          )}
          {"state" in selection.subject ? (
            <StateDetails
              {...contextOf(selection.pane)}
              path={selection.subject.state}
              choices={choicesAt(
                chartOf(selection.pane),
                leavesIn(selection.pane, selection.subject.state),
              )}
            />
          ) : (
            selection.subject.transitions.map((it) => (
              <TransitionDetails key={it.key} {...contextOf(selection.pane)} transition={it} />
            ))
          )}
        </aside>
      )}
    </div>
  );

  function back(): void {
    const { pane, transition } = steps.at(-1) as Walk;
    if (steps.length > 1) {
      go(steps.slice(0, -1));
    } else {
      setSteps([]);
      select({ pane, subject: { state: transition.from } });
    }
  }
}

/**
 * A viewer for a running chart. `state`: its innermost states, separated by commas; "" before its
 * start.
 */
export function RunningChart({
  atlas,
  chart,
  state,
}: {
  readonly atlas: Atlas;
  readonly chart: string;
  readonly state: string;
}) {
  const [selection, select] = useState<Selection | null>(null);
  const views = atlas.views.filter(({ name }) => name === chart);
  // A selection keeps its view, in which the active state would not be seen any more.
  const shown = viewShowing(atlas, views[0] as View, state.split(",")[0] as string);
  useLayoutEffect(() => select(null), [shown]);
  return (
    <Viewer
      {...{ atlas, views, selection, select }}
      active={state === "" ? [] : state.split(",")}
    />
  );
}

/**
 * The state that a view must have to show the subject. An arrow into a role is seen in the role's
 * view.
 */
export function focusOf(subject: Subject): string {
  if ("state" in subject) return subject.state;
  const { from, to = "" } = subject.transitions[0] as Transition;
  return subject.transitions.length > 1 ? (from.split(".")[0] as string) : from || to;
}

/** The eventless transitions whose guards read what this transition assigns. */
function enabledBy({ files }: Atlas, chart: Chart, { assigns = [] }: Transition): Transition[] {
  const reads = (guard: string): boolean => {
    const [file, first, last] = chart.guards[guard] ?? ["", 0, 0];
    const code = (files[file] ?? "")
      .split("\n")
      .slice(first - 1, last)
      .join("\n");
    return assigns.some((it) => new RegExp(`context\\.${it.split(" ")[0]}\\b`).test(code));
  };
  return chart.transitions.filter(
    ({ event, guard }) => event === AT_ONCE && guard !== undefined && reads(guard),
  );
}

/** What entering the state or taking one of the transitions asks for. */
function sentBy(chart: Chart, subject: Subject): readonly string[] {
  if ("state" in subject) {
    return chart.states.find(({ path }) => path === subject.state)?.entry ?? [];
  }
  return subject.transitions.flatMap((it) => effectsOf(chart, it).always);
}
