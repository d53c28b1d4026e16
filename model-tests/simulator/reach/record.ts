/**
 * The record of what the simulator reaches, and by which ingredients. `npm run refresh -- reach`
 * writes it, `--changed` takes its aims from it, and `--reach` compares a search with it.
 *
 * It is written for each release. It names a place by its key (pieces.ts), so until the next one it
 * stays true for all code that has not changed.
 */
import * as S from "effect/Schema";
import { inCheckout } from "../../../harness/checkout.ts";
import { readJsonFile, writeJsonFile } from "../../../src/cli/json-files.ts";
import { INGREDIENTS } from "../generate.ts";
import { aimAt, type CountedRun } from "./aim.ts";
import type { Place } from "./pieces.ts";

const RECORD_FILE = "model-tests/simulator/reach/record.json";

/** A place that fewer runs have reached is rare: the next search may miss it by chance. */
const FEW_RUNS = 20;

/** Stands between the ingredients of an aim, and after its frequency. */
const SEPARATOR = " + ";

/** By file, and then by `FREQUENCY + INGREDIENT + …`: the keys of the places, between spaces. */
const RecordFile = S.Record(S.String, S.Record(S.String, S.String));

/** What is known of a place. */
export interface Entry {
  readonly frequency: "never" | "rare" | "common";
  readonly aim: readonly string[];
}

/** By file and key. */
export type ReachRecord = ReadonlyMap<string, ReadonlyMap<string, Entry>>;

export function readRecord(): ReachRecord {
  const files = Object.entries(readJsonFile(RecordFile, inCheckout(RECORD_FILE)));
  return new Map(
    files.map(([file, groups]) => {
      const entries = Object.entries(groups).flatMap(([title, keys]) => {
        const [frequency, ...ingredients] = title.split(SEPARATOR);

        // The generator may have lost an ingredient since the record was written.
        const aim = ingredients.filter((name) => INGREDIENTS.includes(name));
        return keys.split(" ").map((key) => [key, { frequency, aim } as Entry] as const);
      });
      return [file, new Map(entries)];
    }),
  );
}

/** Replaces the record by what these runs have reached. */
export function writeRecord(places: readonly Place[], runs: readonly CountedRun[]): void {
  const files: Record<string, Record<string, string>> = {};

  for (const [index, { file, key }] of places.entries()) {
    const title = [frequencyOf(index, runs), ...aimAt(index, runs)].join(SEPARATOR);
    files[file] ??= {};
    files[file][title] = `${files[file][title] ?? ""} ${key}`.trim();
  }

  writeJsonFile(RecordFile, inCheckout(RECORD_FILE), files, 1);
}

/** How often these runs have reached the place with this index. */
function frequencyOf(place: number, runs: readonly CountedRun[]): Entry["frequency"] {
  const count = runs.filter(({ counts }) => counts[place]! > 0).length;
  if (count === 0) return "never";
  return count < FEW_RUNS ? "rare" : "common";
}
