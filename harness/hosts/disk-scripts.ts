/** Generates sequences of disk effects, and performs them on the real disk. */
import { onTestFinished } from "vitest";
import type { DiskArea, DiskEffect, DiskInput } from "../../src/common/io/disk-io.ts";
import { type DiskDirs, NodeDisk } from "../../src/host/disk/disk.ts";
import { Random } from "../../src/testing/random.ts";

/** Lengths within a block, across one, and beyond what the appender calls a small group. */
const LENGTHS = [0, 1, 100, 100, 4000, 4096, 9000];

/** A log is extended by this much, so that some writes fit and a later one does not. */
const PREALLOCATED_BYTES = 32_768;

const NAMES = ["log.1", "log.2", "epoch.tmp"];

/** Synced appends are the most frequent, because only a series of them takes the fast path. */
const WEIGHTS = {
  append: 12,
  unsynced: 2,
  overwrite: 1,
  read: 3,
  truncate: 1,
  rename: 1,
  remove: 1,
  list: 1,
  create: 1,
};

/** The effects of one seed, for an empty disk. Some fail, such as reading a missing file. */
export function diskScript(seed: number, length: number): DiskEffect[] {
  const script = new DiskScript(new Random(seed));
  const listings = (["snap", "log"] as const).map(
    (area, id): DiskEffect => ({ type: "disk.list", id, area }),
  );
  return [...listings, ...Array.from({ length }, (_, at) => script.next(listings.length + at))];
}

/** Where the data of a file ends, and its preallocated size; null if it is not preallocated. */
interface Extent {
  end: number;
  size: number | null;
}

class DiskScript {
  readonly #random: Random;

  /** The files that exist. */
  readonly #files = { log: new Map<string, Extent>(), snap: new Map<string, Extent>() };

  /** The file that is being worked on. */
  #area: Exclude<DiskArea, "data"> = "log";
  #file = "log.1";

  constructor(random: Random) {
    this.#random = random;
  }

  next(id: number): DiskEffect {
    const random = this.#random;
    if (random.chance(0.1)) {
      this.#area = random.pick(["log", "snap"] as const);
      this.#file = random.pick(NAMES);
    }

    const area = this.#area;
    const file = this.#file;
    const files = this.#files[area];
    const extent = files.get(file);
    const inside = random.int(0, extent?.end ?? 0);

    switch (random.weighted(WEIGHTS)) {
      case "append":
        return this.#write(id, extent?.end ?? 0);
      case "unsynced":
        return { ...this.#write(id, extent?.end ?? 0), sync: false };
      case "overwrite":
        return this.#write(id, inside, random.chance(0.5) ? "unshared" : undefined);
      case "create":
        return this.#write(id, 0, "new");
      case "read":
        return { type: "disk.read", id, area, file, offset: inside, length: random.int(1, 50_000) };
      case "list":
        return { type: "disk.list", id, area };
      case "remove":
        files.delete(file);
        return { type: "disk.remove", id, area, file };
      case "truncate":
        if (extent !== undefined) files.set(file, { end: inside, size: null });
        return { type: "disk.truncate", id, area, file, length: inside, padding: inside % 13 };
      case "rename":
        this.#file = random.pick(NAMES.filter((name) => name !== file));
        files.delete(file);
        if (extent !== undefined) files.set(this.#file, extent);
        return { type: "disk.rename", id, area, from: file, to: this.#file };
    }
  }

  /** A synced write. */
  #write(id: number, offset: number, requires?: "new" | "unshared") {
    const random = this.#random;
    const area = this.#area;
    const file = this.#file;
    const lengths = Array.from({ length: random.pick([1, 1, 1, 1, 0, 2]) }, () =>
      random.pick(LENGTHS),
    );
    const bytes = lengths.map((length) => Buffer.alloc(length, random.bytes(7)));
    const write = {
      type: "disk.write",
      id,
      area,
      file,
      offset,
      bytes,
      sync: true,
      requires,
    } as const;

    const known = this.#files[area].get(file);
    const willFail = requires === (known === undefined ? "unshared" : "new");
    if (willFail) return write;

    const extent = known ?? { end: 0, size: random.chance(0.7) ? 0 : null };
    extent.end = Math.max(extent.end, offset + Buffer.concat(bytes).length);
    this.#files[area].set(file, extent);
    if (extent.size === null || extent.end < extent.size) return write;

    extent.size = extent.end + PREALLOCATED_BYTES;
    return { ...write, size: extent.size };
  }
}

/**
 * Opens the real disk until the test ends. The returned function performs an effect, and resolves
 * with its answer. An answer that nobody waits for throws.
 */
export function openRealDisk(dirs: DiskDirs): (effect: DiskEffect) => Promise<DiskInput> {
  const waiting = new Map<number, (input: DiskInput) => void>();
  const disk = new NodeDisk(dirs, (input) => {
    const answer = waiting.get(input.id);
    if (answer === undefined) throw new Error(`The effect ${input.id} is answered twice.`);

    waiting.delete(input.id);
    answer(input);
  });
  onTestFinished(() => disk.close());

  return (effect) =>
    new Promise((resolve) => {
      waiting.set(effect.id, resolve);
      disk.perform(effect);
    });
}
