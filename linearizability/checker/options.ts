/** The command line of `npm run check:linearizability`. */
import { parseArgs } from "node:util";
import { UsageError } from "../../src/cli/command-line.ts";

export interface CheckArguments {
  /** Run folders or history files; empty: the newest run. */
  readonly runs: readonly string[];
  /** Folder in which the newest run is searched. */
  readonly under: string;
  readonly blackBox: boolean;
  readonly traces: boolean;
  /** Format and model for histories of other systems; null: a run of this project. */
  readonly foreign: Foreign | null;
  readonly speed: boolean;
}

export interface Foreign {
  readonly model: "register" | "kv";
  readonly format: "jepsen" | "edn";
}

export const USAGE = `npm run check:linearizability -- [options] [RUN…]

Checks runs of npm run faults: the given ones, or the newest in runs/. If there is no run, it starts a smoke run first.

  RUN                 a run folder, or only a history file (implies --black-box)
  --under DIR         directory in which the newest run is searched (default runs)
  --black-box         use only what clients saw, not the servers' logs
  --no-traces         do not check the servers' traces
  --speed             measure the speed: a million operations for algorithm A, 50,000 on 250 keys for B

Histories of other systems; each FILE is checked by search:
  --model register --format jepsen FILE…   lines like "3 :invoke :cas [1 2]", ended by :ok, :fail or :info
  --model kv --format edn FILE…            maps with :process, :type, :f (:get, :put, :append), :key, :value

Exit code: 0 valid, 1 violation, 2 unknown: no answer, vacuous, cut off, A and B disagree, or the harness failed.
`;

export function parseArguments(args: readonly string[]): CheckArguments {
  const text = { type: "string" } as const;
  const flag = { type: "boolean" } as const;
  const options = {
    under: text,
    "black-box": flag,
    "no-traces": flag,
    model: text,
    format: text,
    speed: flag,
  };
  const { values, positionals } = parseArgs({ args: [...args], options, strict: true, allowPositionals: true });
  return {
    runs: positionals,
    under: (values["under"] as string | undefined) ?? "runs",
    blackBox: values["black-box"] === true,
    traces: values["no-traces"] !== true,
    foreign: foreignOf(values["model"], values["format"], positionals),
    speed: values["speed"] === true,
  };
}

const FORMATS: Readonly<Record<Foreign["model"], Foreign["format"]>> = { register: "jepsen", kv: "edn" };

function foreignOf(model: unknown, format: unknown, files: readonly string[]): Foreign | null {
  if (model === undefined && format === undefined) return null;
  if (model !== "register" && model !== "kv") throw new UsageError("--model is register or kv.");
  if (format !== undefined && format !== "jepsen" && format !== "edn") {
    throw new UsageError("--format is jepsen or edn.");
  }
  if (files.length === 0) throw new UsageError("Which FILE?");
  return { model, format: format ?? FORMATS[model] };
}
