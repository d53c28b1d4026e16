/**
 * `npm run simulate -- --reach`: counts what a search executes of spec and src/server. It fails if
 * a place is never reached, unless it is known to be rare, or has a reason (reasons.ts).
 * The transitions of the charts have their own record, in scripts/diagrams/chart-coverage.
 */
import { readdirSync, writeFileSync } from "node:fs";
import { inCheckout } from "../../../harness/checkout.ts";
import type { CountedOutcome, Steering } from "../campaign.ts";
import type { Schedule } from "../schedule.ts";
import { type CountedRun, countedRun } from "./aim.ts";
import { countingBuild } from "./counting-build.ts";
import type { Place } from "./pieces.ts";
import { isLeftOut, reasonFor } from "./reasons.ts";
import { type ReachRecord, readRecord, writeRecord } from "./record.ts";

/** The folders whose code is counted. */
export const SURVEYED = ["spec", "src/server"];

const RECORD_COMMAND = "npm run refresh -- reach";
const LIST_FILE = "model-tests/simulator/reach/unreached.txt";

/** After fewer runs, a record would list much as unreached that the simulator does reach. */
const MIN_RECORDED_RUNS = 1000;

const isSource = (file: string): boolean => /(?<!\.test)\.ts$/.test(file);

export class Survey implements Steering {
  readonly #build = countingBuild(surveyedFiles(), { withTransitions: false });
  readonly #records: boolean;
  readonly worker = this.#build.worker;

  /** The places that no run has reached so far, by their indexes. */
  readonly #unreached = new Map(this.#build.places.entries());
  #runCount = 0;

  /** Only a new record needs the counts of each run. An hour's would take gigabytes. */
  readonly #runs: CountedRun[] = [];

  /** With `records`, the result replaces the record and the list of unreached places. */
  constructor({ records }: { records: boolean }) {
    this.#records = records;
  }

  ended(schedule: Schedule, { reach }: CountedOutcome): void {
    this.#runCount++;
    if (this.#records) this.#runs.push(countedRun(schedule, reach));

    for (const index of this.#unreached.keys()) {
      if (reach.counts[index]! > 0) this.#unreached.delete(index);
    }
  }

  report(): boolean {
    const { places } = this.#build;
    const unreached = [...this.#unreached.values()];
    const summary = summaryOf(places, unreached, this.#runCount);
    console.log(summary);

    if (this.#records && this.#runCount < MIN_RECORDED_RUNS) {
      console.log(`The record is kept, because a new one needs ${MIN_RECORDED_RUNS} runs or more.`);
      return false;
    }

    if (this.#records) {
      console.log("Looking for the ingredients that lead to each place.");
      writeRecord(places, this.#runs);
      writeFileSync(inCheckout(LIST_FILE), listOf(summary, unreached));
      console.log(`The record and ${LIST_FILE} are written.`);
    }

    const { objections, unknown } = compareWithRecord(unreached, readRecord());
    if (unknown.length > 0) {
      console.log(
        `Not checked: ${unknown.length} unreached places are newer than the reach record. ` +
          "Their files have a reason, but it may not apply to them:",
      );
      for (const place of unknown) console.log(`  ${describePlace(place)}`);
    }

    for (const objection of objections) console.log(objection);
    if (objections.length > 0) {
      console.log(
        "Extend the generator, or give a reason in model-tests/simulator/reach/reasons.ts. " +
          `If a place is meant to be newly unreached, also run: ${RECORD_COMMAND}`,
      );
    }
    return objections.length === 0;
  }
}

interface Comparison {
  /** A sentence for each place that the record and the reasons do not account for. */
  readonly objections: readonly string[];

  /** The places that have changed since the record was written, in files that have a reason. */
  readonly unknown: readonly Place[];
}

export function compareWithRecord(unreached: readonly Place[], record: ReachRecord): Comparison {
  const objections: string[] = [];
  const unknown: Place[] = [];

  for (const place of unreached) {
    const frequency = record.get(place.file)?.get(place.key)?.frequency;
    if (isLeftOut(place.file) || frequency === "rare") continue;

    if (frequency === "common") {
      objections.push(`Newly unreached: ${describePlace(place)}`);
    } else if (!reasonFor(place.file)) {
      objections.push(`Unreached without a reason: ${describePlace(place)}`);
    } else if (frequency === undefined) {
      unknown.push(place);
    }
  }
  return { objections, unknown };
}

export const describePlace = ({ file, line, name }: Place): string =>
  `${file}${line === undefined ? "" : `:${line}`}  ${name}`;

function surveyedFiles(): string[] {
  return SURVEYED.flatMap((folder) =>
    readdirSync(inCheckout(folder), { recursive: true }).map((name) => `${folder}/${name}`),
  )
    .filter(isSource)
    .sort();
}

function summaryOf(places: readonly Place[], unreached: readonly Place[], runs: number): string {
  const share = (kind: string, has: (place: Place) => boolean) => {
    const all = places.filter(has).length;
    return `  ${all - unreached.filter(has).length} of ${all} ${kind}`;
  };

  return [
    `${runs} runs have reached:`,
    share("pieces of code", (it) => !isLeftOut(it.file)),
    share("pieces of what is not simulated", (it) => isLeftOut(it.file)),
  ].join("\n");
}

/** The unreached places by file, each file with its reason. */
function listOf(summary: string, unreached: readonly Place[]): string {
  const sections = [...new Set(unreached.map(({ file }) => file))].map((file) => {
    const own = unreached.filter((place) => place.file === file);
    const lines = isLeftOut(file)
      ? [`${own.length} places`]
      : own.map(({ line, name }) => `${line} ${name}`);
    const reason = reasonFor(file) ?? "No reason is given.";
    return [`${file}: ${reason}`, ...lines.map((line) => `  ${line}`)].join("\n");
  });

  const title = `What the simulator never executes. Written by: ${RECORD_COMMAND}`;
  return `${[title, summary, ...sections].join("\n\n")}\n`;
}
