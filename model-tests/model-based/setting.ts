/** The two ways in which the paths through a chart are generated (see cover.ts). */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { Alphabet } from "./pair-graph.ts";
import type { Harness, Reference } from "./replay.ts";

/** One way to set up a chart and its real object, such as "a voter of three". */
export type Setting = SearchedSetting | ScriptedSetting;

interface NamedSetting {
  readonly name: string;
  /**
   * Expected minimum of pairs of transitions if all are tried; fewer mean that some paths have
   * become impossible.
   */
  readonly minPairs: number;
}

/** The harness can choose the next event, so the paths are found by a search of the chart. */
export interface SearchedSetting extends NamedSetting {
  /** The input with which the chart starts. */
  readonly input: unknown;
  /** The events to try in each state. */
  readonly alphabet: Alphabet;
  /** Fixed paths to positions that the search does not find. */
  readonly seeds?: readonly (readonly EventObject[])[];
  /**
   * The part of the chart's context that decides about guards, if state and last transition are not
   * sufficient.
   */
  readonly memory?: (snapshot: AnyMachineSnapshot) => string;
  /** Creates the real object for one path. */
  harness(): Harness;
}

/** The environment dictates the events, as a disk does for recovery. Each one gives a path. */
interface ScriptedSetting extends NamedSetting {
  /** @param eventsOfLastPath tells how long the path of the previous script was */
  scripts(eventsOfLastPath: () => number): Iterable<Script>;
}

/** A real object in one environment, and the events that it must get there. */
export interface Script {
  /** Describes the environment to whoever reads the path. */
  readonly situation: string;
  /** The input with which the chart starts. */
  readonly input: unknown;
  harness(): Harness;
  /** The event at this index of the path; null at its end. */
  next(chart: Reference, index: number): EventObject | null;
}
