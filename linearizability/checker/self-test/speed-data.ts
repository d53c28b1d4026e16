/**
 * A program that `../speed.ts` starts: it writes two large legal runs into the folders given as
 * arguments, one to measure the zxid check and one to measure the search.
 */

import { closeSync, mkdirSync, openSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { commandOf } from "../../../harness/tools.ts";
import {
  HISTORY_FILE,
  HISTORY_FORMAT,
  HISTORY_VERSION,
  MANIFEST_FILE,
  type RunManifest,
} from "../../history/format.ts";
import { LegalHistoryGenerator } from "./history-generator.ts";
import { everything, type Mix, registerMix } from "./mixes.ts";
import { logOf } from "./txns.ts";

const SERVERS = 3;
const BUFFER_CHARS = 1 << 20;

interface SpeedRun {
  readonly operations: number;
  readonly mix: Mix;
  readonly procs: number;
  readonly pipeline: number;
}

/** A realistic mix: mostly small operations, and some of every kind. */
const WEIGHTS = {
  set: 3,
  cas: 2,
  get: 6,
  exists: 1,
  create: 1,
  delete: 1,
  sync: 0.2,
  syncGet: 0.5,
  watchGet: 0.3,
  ephemeral: 0.2,
  multi: 0.3,
};

const ZXID_CHECK_RUN: SpeedRun = {
  operations: 1_000_000,
  procs: 20,
  pipeline: 5,
  mix: { ...everything(250), weights: WEIGHTS },
};

/** Reads without a preceding sync are not all searched; at least 50,000 operations remain. */
const SEARCH_RUN: SpeedRun = { operations: 55_000, procs: 20, pipeline: 1, mix: registerMix(250) };

function writeRun(folder: string, { operations, ...load }: SpeedRun): void {
  mkdirSync(folder, { recursive: true });
  const file = openSync(join(folder, HISTORY_FILE), "w");
  let buffer = "";
  const flush = (): void => {
    writeSync(file, buffer);
    buffer = "";
  };

  const generator = new LegalHistoryGenerator(
    { seed: 1, servers: SERVERS, breaks: 0.00002, expires: 0.1, ...load },
    (line) => {
      buffer += `${JSON.stringify(line)}\n`;
      if (buffer.length > BUFFER_CHARS) flush();
    },
  );
  generator.run(operations);
  flush();
  closeSync(file);

  // All servers have the same log, which starts from an empty tree.
  const log = logOf(generator.txns);
  for (let id = 1; id <= SERVERS; id++) {
    const data = join(folder, "servers", String(id), "data", "version-2");
    mkdirSync(data, { recursive: true });
    writeFileSync(join(data, "snapshot.0"), "");
    writeFileSync(join(data, "log.100000001"), log);
  }

  const manifest: RunManifest = {
    format: HISTORY_FORMAT,
    version: HISTORY_VERSION,
    name: "speed",
    command: commandOf("check:linearizability", "--speed"),
    seed: 1,
    box: "white",
    system: "generated",
    servers: Array.from({ length: SERVERS }, (_, i) => i + 1),
    workloads: [],
    nemeses: [],
    tickTimeMs: 1000,
    floors: {},
  };
  writeFileSync(join(folder, MANIFEST_FILE), JSON.stringify(manifest, null, 2));
}

const [zxidCheck, search] = process.argv.slice(2);
writeRun(zxidCheck!, ZXID_CHECK_RUN);
writeRun(search!, SEARCH_RUN);
