/**
 * The panel beside a statechart in the viewer. It tells what the selected state or transition
 * means, where the source defines it, which checks have exercised it, and which events the reader
 * can fire from there.
 */
import type { ComponentChildren } from "preact";
import {
  type Chart,
  type ChartData,
  COVERAGE_SOURCES,
  isIgnored,
  isWithin,
  lineage,
  NOT_MEASURED,
  nameOf,
  SOURCE_WORDS,
  STALE_COVERAGE,
  type State,
  type Transition,
} from "./chart-data.ts";
import type { Subject } from "./pane.tsx";
import { Excerpt, SourceLink } from "./source.tsx";
import { effectsOf } from "./walk.ts";

/** The props that all components of the panel share. */
export interface Context {
  readonly chartData: ChartData;
  readonly chart: Chart;
  /** Selects another state or transition. */
  choose(subject: Subject): void;
  /** Takes a transition, in the viewer only. */
  fire(transition: Transition): void;
}

/** Describes a state. `choices` are the transitions that can be fired from it. */
export function StateDetails(
  props: Context & { readonly path: string; readonly choices: readonly Transition[] },
) {
  const { chartData, chart, path, choices } = props;
  const {
    description,
    entry,
    exit,
    kind,
    place,
    implements: actions,
  } = lineage(chart, path)[0] as State;

  const inOrOut = chart.transitions.filter(
    ({ from, to }) => from === path || (to && isWithin(to, path)),
  );
  const ignored = choices.filter(isIgnored);

  return (
    <>
      <section>
        <h2>{path === "" ? chart.id : <Path {...props} />}</h2>
        <p>{description}</p>
        <dl>
          <Fact name="Kind">{kind === "parallel" && "Its states are active together."}</Fact>
          <Fact name="On entry">{entry && <Names of={entry} />}</Fact>
          <Fact name="On exit">{exit && <Names of={exit} />}</Fact>
          <Fact name="Source">
            <SourceLink chartData={chartData} place={place} />
          </Fact>
          <Fact name="Origin">{originOf(chart, path)}</Fact>
          <Fact name="Checked by">{checksOf(chart, inOrOut)}</Fact>
        </dl>
        {actions?.map((name) => (
          <ActionDetails key={name} {...props} name={name} />
        ))}
      </section>
      <section aria-label="Events">
        <h3>{choices.length === 0 ? "The chart has ended." : "Fire an event"}</h3>
        {choices.map(
          (choice) =>
            !isIgnored(choice) && <Choice key={choice.key} {...props} transition={choice} />,
        )}
        {ignored.length > 0 && (
          <p class="soft">
            Ignores {[...new Set(ignored.map((choice) => labelOf(chart, choice)))].join(", ")}.
          </p>
        )}
      </section>
    </>
  );
}

/** Describes a transition, with the source code of the guards that decide it. */
export function TransitionDetails(props: Context & { readonly transition: Transition }) {
  const { chartData, chart, transition, fire } = props;
  const { event, source, from, to, guard, assigns, handler, checks, description, place, untaken } =
    transition;
  const { always: effects, sometimes } = effectsOf(chart, transition);

  // A transition without a guard is decided by the guards of those that are tried before it.
  const earlierGuards = alternativesBefore(chart, transition).flatMap((other) => other.guard ?? []);
  const shownGuard = guard ?? checks;
  const guardNames = (shownGuard ?? earlierGuards.join(" "))
    .split(" ")
    .filter((name) => name in chart.guards);
  const unguardedText = earlierGuards.length === 0 ? "none" : "else";

  return (
    <section aria-label={`${event} in ${from || chart.id}`}>
      <h2>
        <span class={source}>{event}</span>
        <button type="button" onClick={() => fire(transition)}>
          Fire
        </button>
      </h2>
      {description && <p>{description}</p>}
      <dl>
        <Fact name="From">{from === "" ? "any state" : <Path {...props} path={from} />}</Fact>
        <Fact name="To">{to === undefined ? "no other state" : <Path {...props} path={to} />}</Fact>
        <Fact name="Guard">
          {shownGuard === undefined ? unguardedText : <code>{shownGuard}</code>}
          {checks && ", which the handler checks"}
        </Fact>
        <Fact name="Tried before">
          {earlierGuards.length > 0 && [
            <Names of={earlierGuards} />,
            earlierGuards.length > 1 ? ", which all must fail" : ", which must fail",
          ]}
        </Fact>
        {[...new Set(guardNames)].map((name) => (
          <Excerpt key={name} chartData={chartData} place={chart.guards[name]!} />
        ))}
        <Fact name="Effects">
          {handler === undefined && (effects.length > 0 ? <Names of={effects} /> : "none")}
        </Fact>
        <Fact name="In some states">{sometimes.length > 0 && <Names of={sometimes} />}</Fact>
        <Fact name="Handler">{handler && <Names of={[handler]} />}</Fact>
        <Fact name="Assigns">{assigns && <Names of={assigns} />}</Fact>
        <Fact name="Source">
          <SourceLink chartData={chartData} place={place} />
        </Fact>
        <Fact name="Origin">{originOf(chart, from)}</Fact>
        <Fact name="Checked by">{checksOf(chart, [transition])}</Fact>
        <Fact name="No model-based test">{!untaken && transition.whyNoModelBasedTest}</Fact>
      </dl>
      {transition.implements?.map((name) => (
        <ActionDetails key={name} {...props} name={name} />
      ))}
    </section>
  );
}

/** An action of the proof, and the parts of this chart that implement it. */
function ActionDetails(props: Context & { readonly name: string }) {
  const { chartData, chart, name, choose } = props;
  const { about, guards, place } = chartData.actions[name]!;
  const implementsAction = (part: State | Transition) => part.implements?.includes(name);

  const link = (text: string, subject: Subject) => (
    <div>
      <button type="button" class="link" onClick={() => choose(subject)}>
        {text}
      </button>
    </div>
  );
  const shortPath = (path: string) => [...new Set([path.split(".")[0], nameOf(path)])].join(" › ");

  return (
    <details class="action">
      <summary>
        Implements <code>{name}</code> of the proof
      </summary>
      <p>{about}</p>
      <dl>
        <Fact name="Only if">{guards.join("; ")}</Fact>
        <Fact name="Source">
          <SourceLink chartData={chartData} place={place} />
        </Fact>
        <Fact name="In this chart">
          {chart.states
            .filter(implementsAction)
            .map(({ path }) => link(shortPath(path), { state: path }))}
          {chart.transitions.filter(implementsAction).map((transition) =>
            link(`${shortPath(transition.from)}: ${transition.event}`, {
              transitions: [transition],
            }),
          )}
        </Fact>
      </dl>
    </details>
  );
}

/** A button that fires the transition, and one that selects it. `withState` names its source. */
export function Choice(
  props: Context & { readonly transition: Transition; readonly withState?: true },
) {
  const { chart, transition, fire, choose, withState } = props;
  const { from, to, handler, checks, source } = transition;
  const label = labelOf(chart, transition);

  return (
    <div class="choice">
      <button type="button" onClick={() => fire(transition)}>
        <span class={source}>{label}</span>{" "}
        {to === undefined ? <i>{handler ?? "stays"}</i> : `→ ${nameOf(to)}`}
        {checks && ` [${checks}]`}
        {withState && <span class="soft"> in {nameOf(from) || "any state"}</span>}
      </button>
      <button
        type="button"
        aria-label={`Details of ${label}`}
        onClick={() => choose({ transitions: [transition] })}
      >
        …
      </button>
    </div>
  );
}

/** Identifiers in code font, separated by commas. */
export function Names({ of }: { readonly of: readonly string[] }) {
  return <>{of.map((name, index) => [index > 0 && ", ", <code>{name}</code>])}</>;
}

/** The path of a state, in which each part is a link to that ancestor. */
function Path({ chart, path, choose }: Context & { readonly path: string }) {
  const states = lineage(chart, path).slice(0, -1).reverse();
  const link = ({ path: state }: State) => (
    <button type="button" class="link" onClick={() => choose({ state })}>
      {nameOf(state)}
    </button>
  );

  return <span>{states.map((state, index) => [index > 0 && ".", link(state)])}</span>;
}

/** A row of a description list, or nothing if it has no content. */
function Fact({ name, children }: { readonly name: string; readonly children: ComponentChildren }) {
  if (!children) return null;
  return (
    <>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </>
  );
}

/** "EVENT", "EVENT [guard]" or "EVENT else". */
function labelOf(chart: Chart, transition: Transition): string {
  const { event, guard } = transition;
  if (guard !== undefined) return `${event} [${guard}]`;
  return alternativesBefore(chart, transition).length > 0 ? `${event} else` : event;
}

/** The transitions for the same state and event that are tried first. */
function alternativesBefore({ transitions }: Chart, transition: Transition): Transition[] {
  const before = transitions.slice(0, transitions.indexOf(transition));
  return before.filter(({ from, event }) => from === transition.from && event === transition.event);
}

/** The reference to a paper or to Apache ZooKeeper, from the state or its nearest ancestor. */
function originOf(chart: Chart, path: string): string | undefined {
  return lineage(chart, path).find(({ origin }) => origin !== undefined)?.origin;
}

/** The checks that have taken at least one of the transitions, or the reason why none has. */
function checksOf({ hasStaleCoverage }: Chart, transitions: readonly Transition[]): string {
  if (transitions.length === 0) return "";
  if (transitions.every(({ takenBy }) => takenBy === undefined)) return NOT_MEASURED;

  const checks = COVERAGE_SOURCES.filter((check) =>
    transitions.some(({ takenBy }) => takenBy?.includes(check)),
  );
  const reasons = transitions.flatMap(({ untaken }) => untaken ?? []);
  const text =
    checks.map((check) => SOURCE_WORDS[check]).join(", ") || ["nothing", ...reasons].join(": ");

  return hasStaleCoverage ? `${text} (${STALE_COVERAGE})` : text;
}
