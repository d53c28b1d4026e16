/**
 * `npm run simulate -- --reach`: counts what a search executes of spec and src/server. It fails if
 * a place is never reached, unless that is known and has a reason (reasons.ts).
 */
import { readdirSync, writeFileSync } from "node:fs";
import { inCheckout } from "../../../harness/checkout.ts";
import type { CountedOutcome, Steering } from "../campaign.ts";
import type { Schedule } from "../schedule.ts";
import { type CountedRun, countedRun } from "./aim.ts";
import { countingBuild } from "./counting-build.ts";
import type { Place } from "./pieces.ts";
import { isLeftOut, reasonFor } from "./reasons.ts";
import { frequencyOf, type ReachRecord, readRecord, writeRecord } from "./record.ts";

/** The folders whose code is counted. */
export const SURVEYED = ["spec", "src/server"];

export const RECORD_COMMAND = "npm run simulate -- --reach --record";
const LIST_FILE = "docs/evidence/unreached.txt";

/** The record is out of date if it lacks more than this share of the places. */
const MAX_UNKNOWN_SHARE = 0.1;

/** After fewer runs, a record would list much as unreached that the simulator does reach. */
const MIN_RECORDED_RUNS = 1000;

const isSource = (file: string): boolean => /(?<!\.test)\.ts$/.test(file);

export class Survey implements Steering {
  readonly #build = countingBuild(surveyedFiles(), { withTransitions: true });
  readonly #runs: CountedRun[] = [];
  readonly #records: boolean;
  readonly worker = this.#build.worker;

  /** With `records`, the result replaces the record and the list of unreached places. */
  constructor({ records }: { records: boolean }) {
    this.#records = records;
  }

  ended(schedule: Schedule, { reach }: CountedOutcome): void {
    this.#runs.push(countedRun(schedule, reach));
  }

  report(): boolean {
    const { places } = this.#build;
    const unreached = places.filter((_, index) => frequencyOf(index, this.#runs) === "never");
    const summary = summaryOf(places, unreached, this.#runs.length);
    console.log(summary);

    if (this.#records && this.#runs.length < MIN_RECORDED_RUNS) {
      console.log(`The record is kept, because a new one needs ${MIN_RECORDED_RUNS} runs or more.`);
      return false;
    }

    if (this.#records) {
      console.log("Looking for the ingredients that lead to each place.");
      writeRecord(places, this.#runs);
      writeFileSync(inCheckout(LIST_FILE), listOf(summary, unreached));
      console.log(`The record and ${LIST_FILE} are written.`);
    }

    const objections = objectionsTo(places, unreached, readRecord());
    for (const objection of objections) console.log(objection);
    if (objections.length > 0) {
      console.log(
        "Extend the generator, or give a reason in model-tests/simulator/reach/reasons.ts. " +
          `Then run: ${RECORD_COMMAND}`,
      );
    }
    return objections.length === 0;
  }
}

/** A sentence for each thing that the record and the reasons do not account for. */
export function objectionsTo(
  places: readonly Place[],
  unreached: readonly Place[],
  record: ReachRecord,
): string[] {
  const entryOf = ({ file, key }: Place) => record.get(file)?.get(key);

  const objections = unreached.flatMap((place) => {
    const { frequency = "common" } = entryOf(place) ?? {};
    if (isLeftOut(place.file) || frequency === "rare") return [];
    if (frequency === "common") return [`Newly unreached: ${describePlace(place)}`];
    return reasonFor(place.file) ? [] : [`Unreached without a reason: ${describePlace(place)}`];
  });

  const unknown = places.filter((place) => entryOf(place) === undefined).length;
  if (unknown > MAX_UNKNOWN_SHARE * places.length) {
    objections.push(`The record is out of date: it lacks ${unknown} of ${places.length} places.`);
  }
  return objections;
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
  const isPiece = ({ line }: Place) => line !== undefined;

  return [
    `${runs} runs have reached:`,
    share("pieces of code", (it) => isPiece(it) && !isLeftOut(it.file)),
    share("transitions", (it) => !isPiece(it) && !isLeftOut(it.file)),
    share("pieces and transitions of what is not simulated", (it) => isLeftOut(it.file)),
  ].join("\n");
}

/** The unreached places by file, each file with its reason. */
function listOf(summary: string, unreached: readonly Place[]): string {
  const sections = [...new Set(unreached.map(({ file }) => file))].map((file) => {
    const own = unreached.filter((place) => place.file === file);
    const lines = isLeftOut(file)
      ? [`${own.length} places`]
      : own.map(({ line, name }) => `${line ?? ""} ${name}`.trim());
    const reason = reasonFor(file) ?? "No reason is given.";
    return [`${file}: ${reason}`, ...lines.map((line) => `  ${line}`)].join("\n");
  });

  const title = `What the simulator never executes. Written by: ${RECORD_COMMAND}`;
  return `${[title, summary, ...sections].join("\n\n")}\n`;
}
