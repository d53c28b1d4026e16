/**
 * What a selected state or arrow means, where it is written, what has checked it, and where one can
 * go from it.
 */
import type { ComponentChildren } from "preact";
import {
  type Atlas,
  type Chart,
  COVERAGE_SOURCES,
  isIgnored,
  isWithin,
  lineage,
  nameOf,
  SOURCE_WORDS,
  type State,
  type Transition,
} from "./atlas.ts";
import type { Subject } from "./pane.tsx";
import { Excerpt, SourceLink } from "./source.tsx";
import { effectsOf } from "./walk.ts";

export interface Context {
  readonly atlas: Atlas;
  readonly chart: Chart;
  choose(subject: Subject): void;
  fire(transition: Transition): void;
}

/** `choices`: the transitions that can be fired from here. */
export function StateDetails(
  props: Context & { readonly path: string; readonly choices: readonly Transition[] },
) {
  const { atlas, chart, path, choices } = props;
  const {
    description,
    entry,
    exit,
    kind,
    place,
    implements: actions,
  } = lineage(chart, path)[0] as State;
  const touching = chart.transitions.filter(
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
            <SourceLink atlas={atlas} place={place} />
          </Fact>
          <Fact name="Origin">{originOf(chart, path)}</Fact>
          <Fact name="Checked by">{checksOf(touching)}</Fact>
        </dl>
        {actions?.map((name) => (
          <ActionDetails key={name} {...props} name={name} />
        ))}
      </section>
      <section aria-label="Events">
        <h3>{choices.length === 0 ? "The chart has ended." : "Fire an event"}</h3>
        {choices.map((it) => !isIgnored(it) && <Choice key={it.key} {...props} transition={it} />)}
        {ignored.length > 0 && (
          <p class="soft">
            Ignores {[...new Set(ignored.map((it) => labelOf(chart, it)))].join(", ")}.
          </p>
        )}
      </section>
    </>
  );
}

export function TransitionDetails(props: Context & { readonly transition: Transition }) {
  const { atlas, chart, transition, fire } = props;
  const { event, source, from, to, guard, assigns, handler, description, place, untaken } =
    transition;
  const { always: effects, sometimes } = effectsOf(chart, transition);
  const earlier = alternativesBefore(chart, transition).flatMap((it) => it.guard ?? []);
  const names = (guard ?? earlier.join(" ")).split(" ").filter((name) => name in chart.guards);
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
          {guard === undefined ? earlier.length === 0 ? "none" : "else" : <code>{guard}</code>}
        </Fact>
        <Fact name="Tried before">
          {earlier.length > 0 && [
            <Names of={earlier} />,
            earlier.length > 1 ? ", which all must fail" : ", which must fail",
          ]}
        </Fact>
        {[...new Set(names)].map((name) => (
          <Excerpt key={name} atlas={atlas} place={chart.guards[name]!} />
        ))}
        <Fact name="Effects">
          {handler === undefined && (effects.length > 0 ? <Names of={effects} /> : "none")}
        </Fact>
        <Fact name="In some states">{sometimes.length > 0 && <Names of={sometimes} />}</Fact>
        <Fact name="Handler">{handler && <Names of={[handler]} />}</Fact>
        <Fact name="Assigns">{assigns && <Names of={assigns} />}</Fact>
        <Fact name="Source">
          <SourceLink atlas={atlas} place={place} />
        </Fact>
        <Fact name="Origin">{originOf(chart, from)}</Fact>
        <Fact name="Checked by">{untaken ? `nothing: ${untaken}` : checksOf([transition])}</Fact>
      </dl>
      {transition.implements?.map((name) => (
        <ActionDetails key={name} {...props} name={name} />
      ))}
    </section>
  );
}

/** An action of the proof, and the parts of this chart that implement it. */
function ActionDetails(props: Context & { readonly name: string }) {
  const { atlas, chart, name, choose } = props;
  const { about, guards, place } = atlas.actions[name]!;
  const names = (part: State | Transition) => part.implements?.includes(name);
  const link = (text: string, subject: Subject) => (
    <div>
      <button type="button" class="link" onClick={() => choose(subject)}>
        {text}
      </button>
    </div>
  );
  const short = (path: string) => [...new Set([path.split(".")[0], nameOf(path)])].join(" › ");
  return (
    <details class="action">
      <summary>
        Implements <code>{name}</code> of the proof
      </summary>
      <p>{about}</p>
      <dl>
        <Fact name="Only if">{guards.join("; ")}</Fact>
        <Fact name="Source">
          <SourceLink atlas={atlas} place={place} />
        </Fact>
        <Fact name="In this chart">
          {chart.states.filter(names).map(({ path }) => link(short(path), { state: path }))}
          {chart.transitions
            .filter(names)
            .map((it) => link(`${short(it.from)}: ${it.event}`, { transitions: [it] }))}
        </Fact>
      </dl>
    </details>
  );
}

/** A button that fires the transition, and one that shows it. */
export function Choice(
  props: Context & { readonly transition: Transition; readonly withState?: true },
) {
  const { chart, transition, fire, choose, withState } = props;
  const { from, to, handler, source } = transition;
  const label = labelOf(chart, transition);
  return (
    <div class="choice">
      <button type="button" onClick={() => fire(transition)}>
        <span class={source}>{label}</span>{" "}
        {to === undefined ? <i>{handler ?? "stays"}</i> : `→ ${nameOf(to)}`}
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

export function Names({ of }: { readonly of: readonly string[] }) {
  return <>{of.map((name, index) => [index > 0 && ", ", <code>{name}</code>])}</>;
}

/** Each part of the path leads to its state. */
function Path({ chart, path, choose }: Context & { readonly path: string }) {
  const states = lineage(chart, path).slice(0, -1).reverse();
  const link = ({ path: state }: State) => (
    <button type="button" class="link" onClick={() => choose({ state })}>
      {nameOf(state)}
    </button>
  );
  return <span>{states.map((state, index) => [index > 0 && ".", link(state)])}</span>;
}

function Fact({ name, children }: { readonly name: string; readonly children: ComponentChildren }) {
  if (!children) return null;
  return (
    <>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </>
  );
}

function labelOf(chart: Chart, transition: Transition): string {
  const guard =
    transition.guard ?? (alternativesBefore(chart, transition).length > 0 ? "else" : undefined);
  return guard === undefined ? transition.event : `${transition.event} [${guard}]`;
}

/** The transitions for the same state and event that are tried first. */
function alternativesBefore({ transitions }: Chart, transition: Transition): Transition[] {
  const before = transitions.slice(0, transitions.indexOf(transition));
  return before.filter(({ from, event }) => from === transition.from && event === transition.event);
}

function originOf(chart: Chart, path: string): string | undefined {
  return lineage(chart, path).find(({ origin }) => origin !== undefined)?.origin;
}

/** The checks that have taken at least one of the transitions. */
function checksOf(transitions: readonly Transition[]): string {
  if (transitions.every(({ takenBy }) => takenBy === undefined)) return "";
  const checks = COVERAGE_SOURCES.filter((check) =>
    transitions.some(({ takenBy }) => takenBy?.includes(check)),
  );
  return checks.map((check) => SOURCE_WORDS[check]).join(", ") || "nothing";
}
