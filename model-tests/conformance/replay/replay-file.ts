/**
 * Replays a counterexample on real servers, and describes the result. A replay file, which `npm run
 * check:models -- … --diagrams DIR` writes, names a search or a mutant (a model with a planted
 * bug), the violated property, and the steps that lead to the violation.
 */

import { formatRow } from "../../../src/cli/table.ts";
import type { Model } from "../../checker/model.ts";
import type { ReplayFile } from "../../checker/replay-file.schema.ts";
import { type TraceStep, traceOf } from "../../checker/trace.ts";
import type { ElectionModel } from "../../models/election/election-model.ts";
import type { JoinedModel } from "../../models/joined/joined-model.ts";
import { MUTANTS, SEARCHES } from "../../suite/searches.ts";
import { ElectionReplay } from "./election-replay.ts";
import { ReplayError, type ReplayResult, realBounds, ZabReplay } from "./zab-replay.ts";

export interface Replayed extends ReplayResult {
  readonly name: string;
  readonly property: string;
  readonly kind: string;
  readonly isMutant: boolean;
}

/** @throws ReplayError if the file's model is unknown or has no real counterpart */
export async function replayFile({
  check: title,
  property,
  kind,
  ordinals,
}: ReplayFile): Promise<Replayed> {
  const named = (name: string): boolean => title === name || title.startsWith(`${name} `);
  const mutant = MUTANTS.filter(({ name }) => named(name)).sort(
    (a, b) => b.name.length - a.name.length,
  )[0];
  const search =
    mutant ??
    SEARCHES.filter(({ name }) => named(name)).sort((a, b) => b.name.length - a.name.length)[0];
  if (search === undefined) {
    throw new ReplayError(`There is neither a search nor a mutant for "${title}".`);
  }

  const model = await search.load();
  const result = runReal(model, search.bounds, ordinals);
  return { ...result, name: search.name, property, kind, isMutant: mutant !== undefined };
}

function runReal(model: Model<unknown>, bounds: string, ordinals: readonly number[]): ReplayResult {
  if ("elects" in model) {
    return new ElectionReplay(model as ElectionModel).run(traceOf(model, ordinals));
  }
  if ("joined" in model) return replayJoined(model as JoinedModel, traceOf(model, ordinals));
  if (model.name !== "zab") {
    throw new ReplayError(
      `The steps of model ${model.name} are not those of real servers: ` +
        "only those of Zab and its election are.",
    );
  }
  return new ZabReplay(realBounds(bounds)).run(model, traceOf(model, ordinals));
}

/** Replays from the start of the servers, with real elections. */
export function replayJoined(model: JoinedModel, trace: readonly TraceStep[]): ReplayResult {
  const replay = new ZabReplay({ ...model.joined, serving: 0 }, model.joined);
  return replay.run(model, [...model.prelude(), ...trace.slice(1)]);
}

/** One line for each step, and the result. */
export function replayLines(replayed: Replayed): string[] {
  const lines = replayed.steps.flatMap(({ text, changed, differences }, at) => [
    formatRow([String(at + 1), text, clipped(changed)], [4, 34], { right: [0] }),
    ...differences.map((difference) => `      real servers: ${difference}`),
  ]);
  return [...lines, `${replayed.name}: ${verdictOf(replayed)}`];
}

function verdictOf({ property, kind, isMutant, steps, departedAt }: Replayed): string {
  const whose = isMutant ? "the mutant" : "the model";
  if (departedAt !== null) {
    return (
      `the real servers depart from ${whose} at step ${departedAt + 1}: ` +
      `"${property}" does not fail on them by this trace.`
    );
  }
  const did = `the real servers did all ${steps.length} steps as ${whose} does`;
  return kind === "reachable"
    ? `${did}. That "${property}" cannot be reached from there is what comes after them, ` +
        "and is not replayed."
    : `${did}: "${property}" fails on them too.`;
}

/** Whether the violation also occurs on real servers. */
export function occursOnRealServers({ kind, departedAt }: Replayed): boolean {
  return departedAt === null && kind !== "reachable";
}

const clipped = (text: string): string => (text.length > 160 ? `${text.slice(0, 159)}…` : text);
