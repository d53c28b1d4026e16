/**
 * Aims the search of `npm run simulate -- --changed` at the code that differs from a commit.
 *
 * The first aims come from the record. But the record knows no new code, and may be old. So the
 * search also counts what it executes of the changed code, learns further aims from that, and says
 * in the end what it has not reached.
 */
import { dirname } from "node:path";
import type { Reach, WorkerScript } from "../campaign.ts";
import type { Schedule } from "../schedule.ts";
import { aimAt, type CountedRun, countedRun } from "./aim.ts";
import { countingBuild } from "./counting-build.ts";
import {
  changedPieces,
  changedTransitions,
  isWithinFunctions,
  piecesAtChangedLines,
  type Side,
} from "./diff.ts";
import type { Place } from "./pieces.ts";
import { reasonFor } from "./reasons.ts";
import { readRecord } from "./record.ts";
import { describePlace, SURVEYED } from "./survey.ts";
import { TRANSITIONS, type Transition } from "./transitions.ts";

/** One of this many runs has no aim, because a change can also break something far away. */
const UNAIMED_EVERY = 5;

/** Aims are learned anew after this many runs. */
const LEARN_EVERY = 25;

/** Longer lists are cut. */
const MAX_LISTED = 12;

/** The files of spec that have a chart, or a part of one. */
const OF_A_CHART = /^spec\/.*(\.machine|\.states|setup)\.ts$/;

export class ChangedCode {
  readonly worker: WorkerScript;

  /** Whether a run that executes none of the changed places is sure to be unchanged. */
  readonly isWithinFunctions: boolean;

  /** The changed places of the working tree. The runs have their counts in this order. */
  readonly #places: readonly Place[];
  readonly #runs: CountedRun[] = [];

  /** For each of these places, its index among all that the worker counts. */
  readonly #indexes: readonly number[];

  readonly #recordedAims: readonly (readonly string[])[];
  #aims: readonly (readonly string[])[];

  /**
   * Makes the build that counts, and prints what the search will aim at.
   * @param changes both versions of each changed file
   * @param script the source file of the worker thread
   */
  constructor(changes: readonly [before: Side, after: Side][], script: string) {
    const transitions = [...new Set(changes.flat().flatMap(transitionsOn))];
    const oldPlaces = changes.flatMap(([before]) => changedPieces(before));
    this.#places = [...changes.flatMap(([, after]) => piecesAtChangedLines(after)), ...transitions];

    // The transitions of a chart are found by their names, which is only a guess.
    this.isWithinFunctions =
      this.#places.length > 0 &&
      changes.flat().every((side) => !OF_A_CHART.test(side.file) && isWithinFunctions(side));

    const files = changes.map(([{ file }]) => file);
    const withTransitions = transitions.length > 0;
    const { places, worker } = countingBuild(files, { withTransitions, worker: script });
    this.worker = worker;
    this.#indexes = this.#places.map(({ file, key }) =>
      places.findIndex((place) => place.file === file && place.key === key),
    );

    const record = readRecord();
    const entries = oldPlaces
      .filter(({ file }) => SURVEYED.some((folder) => file.startsWith(folder)))
      .map(({ file, key }) => record.get(file)?.get(key));
    this.#recordedAims = distinct(entries.map((entry) => entry?.aim ?? []));
    this.#aims = this.#recordedAims;

    const hasNoPlace = (sides: readonly Side[]) =>
      sides.some(({ lines }) => lines.length > 0) &&
      sides.every((side) => changedPieces(side).length + transitionsOn(side).length === 0);
    printList(
      "The search cannot aim at the changes in these files, such as a constant that others use:",
      changes.filter(hasNoPlace).map(([{ file }]) => file),
    );

    if (this.#places.length === 0) {
      console.log("No function or transition of the server has changed, so the search has no aim.");
      return;
    }

    printList(
      "The code and the transitions at the changed lines:",
      this.#places.map(describePlace),
    );
    printList(
      "Earlier searches have reached this code most often with these operations and settings:",
      this.#aims.map((aim) => aim.join(" + ")),
    );
    if (this.#aims.length === 0) {
      console.log("The record knows no kind of run that reaches this code more often than others.");
    }

    const unknown = entries.filter((entry) => entry === undefined).length;
    if (unknown > 0) {
      console.log(
        `${unknown} of these places are newer than the record, so the search learns its way there.`,
      );
    }
  }

  /** The changed places, with their indexes among all that the worker counts. */
  get countedPlaces(): { index: number; description: string }[] {
    return this.#places.map((place, at) => ({
      index: this.#indexes[at]!,
      description: describePlace(place),
    }));
  }

  /** The number of changed places that no run has executed. */
  get unreached(): number {
    return this.#places.filter((_, index) => this.#runsAt(index) === 0).length;
  }

  /** The ingredients that the run with this seed should have. The aims take turns. */
  focusOf(seed: number): readonly string[] {
    if (this.#aims.length === 0 || seed % UNAIMED_EVERY === 0) return [];
    return this.#aims[(seed - Math.ceil(seed / UNAIMED_EVERY)) % this.#aims.length]!;
  }

  ended(schedule: Schedule, { counts, costMs }: Reach): void {
    const ofChanges = Uint32Array.from(this.#indexes, (index) => counts[index]!);
    this.#runs.push(countedRun(schedule, { counts: ofChanges, costMs }));
    if (this.#runs.length % LEARN_EVERY !== 0) return;

    const isRare = (place: number) => this.#runsAt(place) < this.#runs.length / 4;
    const learned = this.#places.map((_, place) => (isRare(place) ? aimAt(place, this.#runs) : []));
    this.#aims = distinct([...this.#recordedAims, ...learned]);
  }

  /** Prints how many runs have executed each change. */
  report(): void {
    const reached = this.#places.flatMap((place, index) => {
      const runs = this.#runsAt(index);
      return runs > 0 ? [`${runs} ${runs === 1 ? "run" : "runs"}: ${describePlace(place)}`] : [];
    });
    const missed = this.#places.filter((_, index) => this.#runsAt(index) === 0);

    printList("These were executed, though perhaps not in the case that has changed:", reached);
    printList(
      reached.length === 0
        ? "The simulator HAS NOT REACHED the changed code, so this search says nothing about it:"
        : "NO RUN has executed these, so this search says nothing about them:",
      missed.map(describePlace),
    );

    for (const file of new Set(missed.map(({ file }) => file))) {
      const reason = reasonFor(file);
      if (reason !== undefined) console.log(`Known gaps in ${file}: ${reason}`);
    }
  }

  #runsAt(place: number): number {
    return this.#runs.filter(({ counts }) => counts[place]! > 0).length;
  }
}

/** The changed transitions of the chart to which this file belongs, if it belongs to one. */
function transitionsOn(side: Side): Transition[] {
  const { file, source } = side;
  if (!OF_A_CHART.test(file)) return [];

  // A part of a chart is named after the chart, or lies in a folder that is.
  const names = [/^ {2}id: "(.*)"/m.exec(source)?.[1], /(\w+)-setup/.exec(file)?.[1]];
  const chart = names.find((name) => name !== undefined) ?? dirname(file).replace("spec/", "");
  return changedTransitions(
    side,
    TRANSITIONS.filter((transition) => transition.file === `chart ${chart}`),
  );
}

/** Leaves out the empty aims, and those that are there already. */
function distinct(allAims: readonly (readonly string[])[]): (readonly string[])[] {
  // A standalone server executes much code most cheaply, but many bugs in it need an ensemble. So
  // such an aim is tried with both.
  const withEnsemble = (aim: readonly string[]) =>
    aim.map((ingredient) => (ingredient === "voters:1" ? "voters:3" : ingredient));
  const aims = allAims.flatMap((aim) => [withEnsemble(aim), aim]);

  const byText = new Map(aims.map((aim) => [aim.toSorted().join(), aim]));
  return [...byText.values()].filter((aim) => aim.length > 0);
}

/** Prints nothing if there are no lines. */
export function printList(title: string, lines: readonly string[]): void {
  if (lines.length === 0) return;

  console.log(title);
  for (const line of lines.slice(0, MAX_LISTED)) console.log(`  ${line}`);
  if (lines.length > MAX_LISTED) console.log(`  and ${lines.length - MAX_LISTED} more`);
}
