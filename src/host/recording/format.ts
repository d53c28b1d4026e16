/**
 * The file in which a server records its inputs, so that the checker and `npm run replay` can run
 * it again (docs/replay.md). The file is a series of frames: a `Header`, and then one for each
 * turn.
 *
 *     | length: 4 bytes | CRC-32 of the length | CRC-32 of the value | value, by v8.serialize |
 *
 * A long value is compressed with gzip.
 */
import { deserialize, serialize } from "node:v8";
import { crc32, gunzipSync, gzipSync } from "node:zlib";
import type { Effect, Input } from "../../common/io/inputs-and-effects.ts";
import type { ServerActions } from "../../server/admin/view.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import type { LostLog } from "../../server/persistence/storage-facts.ts";
import type { ServerOptions } from "../../server/server.ts";

export const RECORDING_FORMAT = "zoetrope-recording 2";
export const RECORDING_SUFFIX = ".recording";
export const FRAME_HEAD_BYTES = 12;

/** What a server logs if it goes on without recording. */
export const RECORDING_FAILED = "The recording ends here, because it cannot be written";

/** What a server has read in one step, such as the time: by source, in order (sources.ts). */
export type Readings = Record<string, unknown[]>;

/** All that the server was created from. */
export interface Header extends Pick<ServerOptions, "configurationHistory"> {
  readonly format: string;

  /** Functions cannot be recorded, so the providers of logins are only named. */
  readonly config: Omit<ServerConfig, "authProviders">;
  readonly authSchemes: readonly string[];

  readonly lostLog: LostLog["damage"] | undefined;
  readonly isAudited: boolean;
  readonly isTraced: boolean;

  /**
   * The time at which the server's monotonic clock was 0: in ms since 1970, and on the monotonic
   * clock that all processes of the machine share.
   */
  readonly clockZero: { readonly wallMs: number; readonly machineMs: number };

  /** Those of the constructor. */
  readonly readings: Readings;
}

/** Besides inputs, a server gets two kinds of calls from its host. */
export type RecordedInput =
  | Input
  /** The host has answered the nth call of `listDataFiles`, counted from 0. */
  | { readonly type: "FILES_LISTED"; readonly call: number }
  /** An operator has used one of the AdminServer's commands that change something. */
  | { readonly type: "ACTION"; readonly name: keyof ServerActions; readonly args: unknown[] };

export interface RecordedStep {
  readonly input: RecordedInput;
  readonly readings: Readings;
}

export interface RecordedTurn {
  /** When the turn ended, in ms since 1970. */
  readonly atMs: number;
  readonly steps: readonly RecordedStep[];
  readonly effects: readonly Effect[];

  /** The states that the peer chart has entered, for a fault that waits for one of them. */
  readonly entered: readonly string[];

  /** Set if the last step has thrown. The effects have then not been performed. */
  readonly error?: string;
}

/** Most bytes of a recording are the zeros with which a log is padded. They are in few turns. */
const MIN_COMPRESSED_BYTES = 8192;

/** No serialized value begins with this byte. */
const FIRST_BYTE_OF_GZIP = 0x1f;

/** The value in the last part of a frame. */
export function decodeValue(bytes: Buffer): unknown {
  return deserialize(bytes[0] === FIRST_BYTE_OF_GZIP ? gunzipSync(bytes) : bytes);
}

export function frameOf(value: Header | RecordedTurn): Buffer[] {
  const plain = serialize(value);
  const bytes = plain.length < MIN_COMPRESSED_BYTES ? plain : gzipSync(plain, { level: 1 });
  const head = Buffer.allocUnsafe(FRAME_HEAD_BYTES);

  // With its own checksum, a corrupt length is not mistaken for a file that ends too early.
  head.writeUInt32BE(bytes.length, 0);
  head.writeUInt32BE(crc32(head.subarray(0, 4)), 4);
  head.writeUInt32BE(crc32(bytes), 8);
  return [head, bytes];
}
