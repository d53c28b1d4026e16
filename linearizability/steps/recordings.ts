/** Reads the recordings of a fault run (src/host/recording/format.ts). */
import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
} from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { RECORDINGS } from "../../harness/processes/recorded-states.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import {
  decodeValue,
  FRAME_HEAD_BYTES,
  type Header,
  RECORDING_FAILED,
  RECORDING_FORMAT,
  RECORDING_SUFFIX,
  type RecordedTurn,
} from "../../src/host/recording/format.ts";
import { missingRecordings, type RunFolder, serverPath } from "../history/run-folder.ts";

/** The recording of one process of a server. */
export interface RecordedProcess {
  readonly file: string;
  readonly server: number;

  /** "2.1" is the first process of server 2. Its 70th step is named "2.1.70". */
  readonly name: string;
}

/** @throws UsageError if the run has no recordings */
export function processesOf({ folder, manifest }: RunFolder): RecordedProcess[] {
  if (folder === null) throw new UsageError("A replay needs the folder of a run, not a history.");

  const processes = manifest.servers.flatMap((server) => {
    const directory = join(serverPath(folder, server), RECORDINGS);
    const names = existsSync(directory) ? readdirSync(directory) : [];
    return names
      .filter((name) => name.endsWith(RECORDING_SUFFIX))
      .sort()
      .map((name, at) => ({ file: join(directory, name), server, name: `${server}.${at + 1}` }));
  });
  if (processes.length > 0) return processes;

  throw new UsageError(
    manifest.promises === "zookeeper"
      ? `The servers of this run were not Zoetrope's own, but "${manifest.system}". Only servers ` +
          "that a fault run starts from a build of Zoetrope can be recorded and replayed."
      : `${folder} has no recordings. They were removed, or its servers are older than this ` +
          "command. Repeat the run.",
  );
}

/**
 * Without some steps of one server, those of the others would seem to have no cause.
 * @throws UsageError if a recording is missing, or ends before its process did
 */
export function requireAllRecordings({ folder, manifest }: RunFolder): void {
  const missing = missingRecordings(folder!);
  if (missing !== null) throw new UsageError(missing);

  for (const id of manifest.servers) {
    const log = join(serverPath(folder!, id), "server.log");
    if (existsSync(log) && readFileSync(log).includes(RECORDING_FAILED)) {
      throw new UsageError(`Server ${id} could not write all of its recording. See ${log}.`);
    }
  }
}

/**
 * @param cutOff is told if the file ends in the middle of a frame
 * @returns null if the process has not even written its header
 * @throws UsageError if the file is corrupt, or has another format; so does the iterator
 */
export function openRecording(file: string, cutOff: (sentence: string) => void) {
  const frames = framesOf(file, cutOff);
  const header = frames.next().value as Header | undefined;
  if (header === undefined) return null;

  if (header.format !== RECORDING_FORMAT) {
    throw new UsageError(
      `${file} has the format "${header.format}", but this build reads "${RECORDING_FORMAT}". ` +
        "Replay it in the checkout that made it, or repeat the run.",
    );
  }
  return { header, turns: frames as Iterable<RecordedTurn> };
}

const CHUNK_BYTES = 2 ** 20;

function* framesOf(file: string, cutOff: (sentence: string) => void): Generator<unknown> {
  const descriptor = openSync(file, "r");
  using _ = { [Symbol.dispose]: () => closeSync(descriptor) };
  const { size } = fstatSync(descriptor);

  // A recording may be larger than one read can be.
  let chunk = Buffer.alloc(0);
  let chunkAt = 0;
  const read = (from: number, length: number): Buffer => {
    if (from + length > chunkAt + chunk.length) {
      chunk = Buffer.alloc(Math.min(Math.max(length, CHUNK_BYTES), size - from));
      chunkAt = from;
      readSync(descriptor, chunk, { position: from });
    }
    return chunk.subarray(from - chunkAt, from - chunkAt + length);
  };
  const corrupt = (at: number) =>
    new UsageError(`${file} is corrupt: the checksum at offset ${at} is wrong. Repeat the run.`);

  let at = 0;
  while (at + FRAME_HEAD_BYTES <= size) {
    const head = read(at, FRAME_HEAD_BYTES);
    if (crc32(head.subarray(0, 4)) !== head.readUInt32BE(4)) throw corrupt(at);

    const length = head.readUInt32BE(0);
    if (at + FRAME_HEAD_BYTES + length > size) break;

    const value = read(at + FRAME_HEAD_BYTES, length);
    if (crc32(value) !== head.readUInt32BE(8)) throw corrupt(at);

    yield decodeValue(value);
    at += FRAME_HEAD_BYTES + length;
  }

  if (at < size || at === 0) {
    cutOff(
      `${file} is truncated at offset ${at}, in the middle of a turn. That is harmless if the ` +
        "process was killed while it wrote. Otherwise its later steps are missing.",
    );
  }
}
