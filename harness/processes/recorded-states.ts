/** Follows the recordings of a running server, to learn which states its peer chart enters. */
import { closeSync, fstatSync, openSync, readdirSync, readSync } from "node:fs";
import { join } from "node:path";
import { max } from "d3-array";
import {
  decodeValue,
  FRAME_HEAD_BYTES,
  type RecordedTurn,
} from "../../src/host/recording/format.ts";

/** The folder of a server in which each of its processes leaves a recording. */
export const RECORDINGS = "recordings";

/** Many states last only a few milliseconds. */
const POLL_MS = 2;

export class RecordedStates {
  readonly #directory: string;

  /** The recording of the newest process, and the offset of the next frame in it. */
  #file: string | undefined;
  #offset = 0;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Reports the states that are entered from now on. Returns a function that ends this. */
  follow(entered: (state: string) => void): () => void {
    this.#readFrames(null);

    const poll = setInterval(() => {
      this.#readFrames((value) => {
        // The header of a recording has no states.
        const turn = decodeValue(value) as Partial<RecordedTurn>;
        for (const state of turn.entered ?? []) entered(state);
      });
    }, POLL_MS);
    return () => clearInterval(poll);
  }

  /** Passes on the value of each new frame that is complete. With null, the frames are skipped. */
  #readFrames(found: ((value: Buffer) => void) | null): void {
    const newest = max(readdirSync(this.#directory));
    if (newest === undefined) return;
    if (newest !== this.#file) this.#offset = 0;
    this.#file = newest;

    const fd = openSync(join(this.#directory, newest), "r");
    const read = (offset: number, length: number): Buffer => {
      const bytes = Buffer.alloc(length);
      readSync(fd, bytes, 0, length, offset);
      return bytes;
    };

    const { size } = fstatSync(fd);
    while (this.#offset + FRAME_HEAD_BYTES <= size) {
      const valueAt = this.#offset + FRAME_HEAD_BYTES;
      const length = read(this.#offset, FRAME_HEAD_BYTES).readUInt32BE();
      if (valueAt + length > size) break;

      this.#offset = valueAt + length;
      found?.(read(valueAt, length));
    }
    closeSync(fd);
  }
}
