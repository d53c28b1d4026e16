/**
 * The schedules with which the simulator has killed our mutants. They are saved, because a seed
 * means another run after each change of the simulator's generator.
 *
 * To add one, plant the mutant, let `npm run simulate` find it, and append a line
 * `{"mutant": NAME, "schedule": …}` with the content of its schedule.json.
 */
import * as S from "effect/Schema";
import { inCheckout } from "../../harness/checkout.ts";
import { Schedule } from "../../model-tests/simulator/schedule.ts";
import { decodeJson } from "../../src/cli/json-files.ts";
import { readLines } from "../../src/cli/text-files.ts";

const FILE = inCheckout("scripts/mutants/killing-schedules.jsonl");
const Line = S.Struct({ mutant: S.String, schedule: Schedule });

/** By the name of the mutant. */
export const KILLING_SCHEDULES: ReadonlyMap<string, Schedule> = new Map(
  [...readLines(FILE)]
    .map((line, at) => decodeJson(Line, line, FILE, at + 1))
    .map(({ mutant, schedule }) => [mutant, schedule]),
);
