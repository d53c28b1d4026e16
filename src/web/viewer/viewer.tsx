/**
 * The viewer of statecharts that all pages use: one or more panes with drawings, and a panel with
 * the details of what is selected. The reader can also "walk" a chart by firing its events one
 * after another, which never affects a running server. With several panes, the viewer marks the
 * transitions that receive what the selected one sends.
 */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import {
  AT_ONCE,
  type Chart,
  type ChartData,
  isIgnored,
  isWithin,
  type Transition,
  type View,
  viewShowing,
} from "./chart-data.ts";
import { Choice, type Context, Names, StateDetails, TransitionDetails } from "./details.tsx";
import { Pane, type Subject } from "./pane.tsx";
import { choicesAt, effectsOf, fire, leavesAt, startOf } from "./walk.ts";

/** What is selected, and in which pane. */
export interface Selection {
  /** Index of the pane. */
  readonly pane: number;
  readonly subject: Subject;
}

export interface ViewerProps {
  readonly chartData: ChartData;
  /**
   * The view of each pane. A pane changes to another view of the same chart if it has to show a
   * state that its own view lacks.
   */
  readonly views: readonly View[];
  readonly selection: Selection | null;
  select(selection: Selection | null): void;
  /**
   * The innermost active states of a running chart in the first pane. If they are given, the viewer
   * is embedded in a longer page.
   */
  readonly active?: readonly string[];
  /** Whether arrows and boxes are coloured by whether the model-based tests take them. */
  readonly showsCoverage?: boolean;
  /** Whether all boxes are open, and the viewer is as tall as its chart. */
  readonly showsAll?: boolean;
}

/** A transition that the reader has fired, and its result. */
interface WalkStep {
  /** The innermost states that the reader has reached, by pane. */
  readonly leaves: readonly (readonly string[] | undefined)[];
  readonly pane: number;
  readonly transition: Transition;
  readonly effects: readonly string[];
}

/**
 * The panes and the panel of details. The caller keeps the selection, so that it can link to it.
 */
export function Viewer(props: ViewerProps) {
  const { chartData, views, selection, select, active } = props;
  const { showsCoverage = false, showsAll = false } = props;
  const [steps, setSteps] = useState<readonly WalkStep[]>([]);
  const panel = useRef<HTMLElement>(null);
  const lastStep = selection === null ? undefined : steps.at(-1);

  const chartOf = (pane: number): Chart =>
    chartData.charts.find(({ id }) => id === views[pane]?.chart) as Chart;

  /**
   * The current states of a pane if they are within `path`, otherwise the initial ones of `path`.
   */
  const leavesIn = (pane: number, path: string): readonly string[] => {
    const leaves = lastStep?.leaves[pane] ?? active ?? [];
    return leaves.some((leaf) => isWithin(leaf, path)) ? leaves : leavesAt(chartOf(pane), [path]);
  };

  /** Replaces the walk, and selects the state in which it ends. */
  const showWalk = (walk: readonly WalkStep[]): void => {
    const { pane, leaves, transition } = walk.at(-1) as WalkStep;
    const reached = leaves[pane] ?? [];
    const target = transition.to ?? transition.from;
    const state = reached.find((leaf) => isWithin(leaf, target)) ?? reached[0] ?? "";

    setSteps(walk);
    select({ pane, subject: { state } });

    // The button that had the focus is gone.
    panel.current?.focus({ preventScroll: true });
  };

  const stepBack = (): void => {
    const { pane, transition } = steps.at(-1) as WalkStep;
    if (steps.length > 1) {
      showWalk(steps.slice(0, -1));
    } else {
      setSteps([]);
      select({ pane, subject: { state: transition.from } });
    }
  };

  const contextOf = (pane: number): Context => ({
    chartData,
    chart: chartOf(pane),
    choose: (subject) => select({ pane, subject }),
    fire(transition) {
      const start = startOf(chartOf(pane), transition, leavesIn(pane, transition.from));
      const { leaves, effects } = fire(chartOf(pane), start, transition);
      const leavesByPane = views.map((_, index) =>
        index === pane ? leaves : lastStep?.leaves[index],
      );
      showWalk([...steps, { leaves: leavesByPane, pane, transition, effects }]);
    },
  });

  // What is sent: the effects of the step that was just fired, or else those of the selection.
  const isAtEndOfWalk =
    lastStep !== undefined &&
    selection?.pane === lastStep.pane &&
    "state" in selection.subject &&
    lastStep.leaves[lastStep.pane]?.includes(selection.subject.state);
  let sent: readonly string[] = [];
  if (isAtEndOfWalk) {
    sent = lastStep.effects;
  } else if (selection !== null) {
    sent = sentBy(chartOf(selection.pane), selection.subject);
  }

  // For each pane, the transitions that can receive that.
  const sender = views[selection?.pane ?? 0]?.name;
  const receivers = views.map((view, pane) => {
    const events = chartData.messages
      .filter(([from, effect, to]) => from === sender && to === view.name && sent.includes(effect))
      .flatMap(([, , , caused]) => caused);
    return transitionsFor(events, chartOf(pane), view, lastStep?.leaves[pane]);
  });

  // Closing the panel ends the walk.
  const isPanelClosed = selection === null;
  useLayoutEffect(() => {
    if (isPanelClosed) setSteps([]);
  }, [isPanelClosed]);

  // When the panel shows something else, it scrolls to its top.
  const contentKey =
    selection && JSON.stringify([selection.pane, focusOf(selection.subject), steps.length]);
  useLayoutEffect(() => panel.current?.scrollTo(0, 0), [contentKey]);

  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: it takes the key from the buttons in it.
    <div
      class={`viewer ${views.length > 1 ? "several" : ""} ${active ? "embedded" : ""}`}
      onKeyDown={({ key }) => {
        if (key === "Escape") select(null);
      }}
    >
      <div class={showsAll ? "panes whole" : "panes"}>
        {views.map((given, pane) => {
          const selected = selection?.pane === pane ? selection.subject : null;
          const walked = lastStep?.leaves[pane] ?? [];
          const focus = (selected && focusOf(selected)) ?? walked[0] ?? active?.[0] ?? "";
          const view = viewShowing(
            chartData,
            viewShowing(chartData, given, active?.[0] ?? ""),
            focus,
          );

          return (
            <Pane
              key={`${pane} ${view.name}`}
              view={view}
              selected={selected}
              walked={walked}
              chart={chartOf(pane)}
              active={active ?? []}
              marked={(receivers[pane] ?? []).flatMap((receiver) => [
                receiver,
                ...enabledBy(chartData, chartOf(pane), receiver),
              ])}
              isCramped={active !== undefined || views.length > 1}
              showsCoverage={showsCoverage}
              showsAll={showsAll}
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
          {isAtEndOfWalk && (
            <section class="fired" aria-label="Last step">
              <p>
                Fired <b>{lastStep.transition.event}</b>
                {lastStep.effects.length > 0 && [": ", <Names of={lastStep.effects} />]}.{" "}
                <button type="button" class="link" onClick={stepBack}>
                  Step back
                </button>
              </p>
            </section>
          )}
          {receivers.map(
            (transitions, pane) =>
              transitions.length > 0 && (
                <section key={pane} aria-label={`Taken by ${views[pane]?.name}`}>
                  <h3>The {views[pane]?.name} can take it</h3>
                  {transitions.map((transition) => (
                    <Choice
                      key={transition.key}
                      {...contextOf(pane)}
                      transition={transition}
                      withState
                    />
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
            selection.subject.transitions.map((transition) => (
              <TransitionDetails
                key={transition.key}
                {...contextOf(selection.pane)}
                transition={transition}
              />
            ))
          )}
        </aside>
      )}
    </div>
  );
}

/**
 * A viewer for a running chart. `state` has the paths of its innermost active states, separated by
 * commas; it is "" before the chart has started.
 */
export function RunningChart({
  chartData,
  chart,
  state,
  showsAll = false,
}: {
  readonly chartData: ChartData;
  readonly chart: string;
  readonly state: string;
  readonly showsAll?: boolean;
}) {
  const [selection, select] = useState<Selection | null>(null);
  const views = chartData.views.filter(({ name }) => name === chart);

  // When the active state moves to another view, the selection is dropped: it would hold the pane
  // in the old view.
  const shown = viewShowing(chartData, views[0] as View, state.split(",")[0] as string);
  useLayoutEffect(() => select(null), [shown]);

  return (
    <Viewer
      chartData={chartData}
      views={views}
      selection={selection}
      select={select}
      active={state === "" ? [] : state.split(",")}
      showsAll={showsAll}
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

/**
 * The transitions of a view that react to one of the events. If the reader has walked to `leaves`,
 * those that can be taken there are preferred.
 */
function transitionsFor(
  events: readonly string[],
  chart: Chart,
  view: View,
  leaves: readonly string[] | undefined,
): Transition[] {
  const reacting = chart.transitions.filter(
    (transition) =>
      events.includes(transition.event) &&
      isWithin(transition.from, view.role) &&
      !isIgnored(transition),
  );
  if (leaves === undefined) return reacting;

  const possible = choicesAt(chart, leaves).filter((choice) => reacting.includes(choice));
  return possible.length > 0 ? possible : reacting;
}

/** The eventless transitions whose guards read what this transition assigns. */
function enabledBy({ files }: ChartData, chart: Chart, { assigns = [] }: Transition): Transition[] {
  const reads = (guard: string): boolean => {
    const [file, first, last] = chart.guards[guard] ?? ["", 0, 0];
    const code = (files[file] ?? "")
      .split("\n")
      .slice(first - 1, last)
      .join("\n");
    return assigns.some((assignment) =>
      new RegExp(`context\\.${assignment.split(" ")[0]}\\b`).test(code),
    );
  };

  return chart.transitions.filter(
    ({ event, guard }) => event === AT_ONCE && guard !== undefined && reads(guard),
  );
}

/** The effects of entering the state, or of taking one of the transitions. */
function sentBy(chart: Chart, subject: Subject): readonly string[] {
  if ("state" in subject) {
    return chart.states.find(({ path }) => path === subject.state)?.entry ?? [];
  }
  return subject.transitions.flatMap((transition) => effectsOf(chart, transition).always);
}
