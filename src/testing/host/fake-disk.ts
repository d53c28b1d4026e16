/**
 * An in-memory disk that simulates the failures of real ones. A server asks for disk operations as
 * "effects", and gets each result as an input. Effects on one file are performed in order, effects
 * on different files in any order, and only when `step` is called. An "area" is one of the server's
 * directories: that of the logs, that of the snapshots, or dataDir itself.
 *
 * After a crash, each file contains what was synced, and either any subset of the sectors that were
 * written later (Pillai et al., OSDI 2014), or a prefix of these writes that ends at any byte.
 * Files that were created but never synced may be missing.
 *
 * ```ts
 * const disk = new FakeDisk({ random });
 * disk.attach((input) => server.step(input, effects));
 * disk.perform(effect);
 * while (disk.step()) {}
 * disk.crash(); // then attach a new server
 * ```
 */

import { deflateRawSync, gunzipSync } from "node:zlib";
import type { DiskArea, DiskEffect, DiskInput, ListedFile } from "../../common/io/disk-io.ts";
import type { Random } from "../random.ts";
import { PagedBytes } from "./paged-bytes.ts";

type DiskChoices = Pick<Random, "below" | "chance">;

/** In place of random choices: a crash loses everything that was not synced. */
export const LOSES_UNSYNCED: DiskChoices = { below: () => 0, chance: () => true };

/** What the spare memory of a read is filled with. Zeros could pass for padding. */
const OVERWRITTEN = 0xee;

export interface FakeDiskOptions {
  /** The source of all random decisions. */
  readonly random: DiskChoices;
}

/**
 * An error to return for an effect. `torn`: part of the write remains in the file, as on a full
 * disk.
 */
export interface DiskFault {
  readonly code: string;
  readonly torn?: boolean;
}

/** A change to a file's bytes that is not durable yet. */
type Change =
  | { readonly type: "write"; readonly offset: number; readonly bytes: Buffer }
  | { readonly type: "resize"; readonly length: number };

interface FakeFile {
  /** The content that survives a crash. */
  durable: PagedBytes;
  /** Later changes, oldest first. */
  readonly changes: Change[];
  /** The content as the process sees it. */
  content: PagedBytes;
  /** Whether the directory entry is durable. */
  isNameDurable: boolean;
  /** This disk has no clock, so only a file from `put` can have a time. */
  readonly createdMs?: number;
}

/**
 * The number of unsynced changes that a file keeps. Older ones become durable, as a kernel writes
 * them back by itself, so a file that is never synced does not use ever more memory.
 */
const MAX_UNSYNCED = 1000;

/** zlib's constant for a flush that ends at a byte boundary. */
const Z_SYNC_FLUSH = 2;

const SECTOR_BYTES = 512;
const AREAS = ["log", "snap", "data"] as const;

/** The disk of one machine, which outlasts its processes. */
export class FakeDisk {
  /** Called for every effect when it is performed; returns the fault to simulate, or null. */
  fault: ((effect: DiskEffect) => DiskFault | null) | null = null;

  /** Writes that would make the total size of all files larger than this fail with ENOSPC. */
  capacityBytes = Number.POSITIVE_INFINITY;

  /**
   * Called when an effect or a crash may have changed what is durable of a file; not for `put` and
   * `remove`.
   */
  changed: ((area: DiskArea, name: string) => void) | null = null;

  readonly #random: DiskChoices;
  #deliver: (input: DiskInput) => void = () => {};
  readonly #areas: Record<DiskArea, Map<string, FakeFile>> = {
    log: new Map(),
    snap: new Map(),
    data: new Map(),
  };

  /** Pending effects, in one queue for each file. */
  readonly #queues = new Map<string, DiskEffect[]>();

  constructor({ random }: FakeDiskOptions) {
    this.#random = random;
  }

  /** Sets the receiver of all further results. */
  attach(deliver: (input: DiskInput) => void): void {
    this.#deliver = deliver;
  }

  /** Queues an effect, which a later `step` performs. */
  perform(effect: DiskEffect): void {
    const key = queueKeyOf(effect);
    const queue = this.#queues.get(key);
    if (queue === undefined) {
      this.#queues.set(key, [effect]);
    } else {
      queue.push(effect);
    }
  }

  /** Number of pending effects. */
  get pending(): number {
    let count = 0;
    for (const queue of this.#queues.values()) count += queue.length;
    return count;
  }

  /** Whether every pending effect only reads a file. */
  get onlyReads(): boolean {
    return [...this.#queues.values()].flat().every(({ type }) => type === "disk.read");
  }

  /** Performs one pending effect and delivers its result. Returns false if there is none. */
  step(): boolean {
    const keys = [...this.#queues.keys()];
    const key = keys[this.#random.below(keys.length)];
    if (key === undefined) return false;

    const queue = this.#queues.get(key)!;
    const effect = queue.shift()!;
    if (queue.length === 0) this.#queues.delete(key);

    this.#deliver(this.#answer(effect));
    return true;
  }

  /**
   * Simulates a power failure. Pending effects may have been performed in any way that their order
   * allows. No further results are delivered.
   */
  crash(): void {
    this.interrupt();
    this.kill();

    for (const area of AREAS) {
      for (const [name, file] of [...this.#areas[area]]) {
        if (!file.isNameDurable && this.#random.chance(0.5)) {
          this.#areas[area].delete(name);
        } else {
          const hadChanges = file.changes.length > 0;
          this.#loseUnsyncedChanges(file);
          if (hadChanges) this.changed?.(area, name);
        }
      }
    }
  }

  /**
   * Performs a random part of the pending effects, without their syncs, as a process may have done
   * before it died.
   */
  interrupt(): void {
    for (const queue of this.#queues.values()) {
      const performed = this.#random.below(queue.length + 1);
      for (const effect of queue.slice(0, performed)) {
        if (this.#lacksFileFor(effect)) break;
        this.#execute(withoutSync(effect));
      }
    }
  }

  /**
   * Simulates the death of the process, not of the machine: written data remains, pending effects
   * are dropped.
   */
  kill(): void {
    this.#queues.clear();
    this.#deliver = () => {};
  }

  /** The files of a directory as the process sees them. Do not change the buffers. */
  files(area: DiskArea): ReadonlyMap<string, Buffer> {
    return new Map([...this.#areas[area]].map(([name, file]) => [name, file.content.whole()]));
  }

  /** What a power failure is sure to leave of a file; null if it may leave no such file. */
  durable(area: DiskArea, name: string): PagedBytes | null {
    const file = this.#areas[area].get(name);
    return file?.isNameDurable ? file.durable : null;
  }

  /**
   * Creates or replaces a file with durable content, without the server's knowledge.
   * @param createdMs given for a copy; by default, an existing file is changed in place
   */
  put(
    area: DiskArea,
    name: string,
    content: Buffer,
    createdMs = this.#areas[area].get(name)?.createdMs ?? 0,
  ): void {
    const bytes = PagedBytes.of(content);
    this.#areas[area].set(name, {
      durable: bytes,
      changes: [],
      content: bytes,
      isNameDurable: true,
      createdMs,
    });
  }

  /** Removes a file without the server's knowledge. */
  remove(area: DiskArea, name: string): void {
    this.#areas[area].delete(name);
  }

  /** Copies the files, and on request the pending effects. */
  clone(random: DiskChoices = this.#random, { withPending = false } = {}): FakeDisk {
    const copy = new FakeDisk({ random });
    if (withPending) {
      for (const [key, queue] of this.#queues) copy.#queues.set(key, [...queue]);
    }

    for (const area of AREAS) {
      for (const [name, file] of this.#areas[area]) {
        copy.#areas[area].set(name, { ...file, changes: [...file.changes] });
      }
    }
    return copy;
  }

  /** Replaces all files with copies of another disk's. Drops pending effects and the capacity. */
  restore(from: FakeDisk): void {
    this.#queues.clear();
    this.capacityBytes = Number.POSITIVE_INFINITY;

    for (const area of AREAS) {
      this.#areas[area].clear();
      for (const [name, file] of from.#areas[area]) {
        this.#areas[area].set(name, { ...file, changes: [...file.changes] });
      }
    }
  }

  /** Performs an effect, or lets it fail, and returns the result. */
  #answer(effect: DiskEffect): DiskInput {
    const { id } = effect;

    const fault = this.fault?.(effect) ?? this.#faultIfFull(effect);
    if (fault !== null) {
      if (fault.torn === true && effect.type === "disk.write") this.#execute(this.#torn(effect));
      return {
        type: "DISK_FAILED",
        id,
        code: fault.code,
        message: `the test has injected the error ${fault.code}`,
      };
    }

    if (this.#lacksFileFor(effect)) {
      return { type: "DISK_FAILED", id, code: "ENOENT", message: "no such file" };
    }

    if (effect.type === "disk.write" && effect.requires !== undefined) {
      const exists = this.#areas[effect.area].has(effect.file);
      if (exists === (effect.requires === "new")) {
        const code = exists ? "EEXIST" : "ESTALE";
        const message = exists ? "the file exists already" : "the file was removed";
        return { type: "DISK_FAILED", id, code, message };
      }
    }

    if (effect.type === "disk.read" && effect.gunzip) return this.#gunzip(effect);
    return { type: "DISK_DONE", id, ...this.#execute(effect) };
  }

  #gunzip({
    id,
    area,
    file,
    offset,
    length,
  }: Extract<DiskEffect, { type: "disk.read" }>): DiskInput {
    try {
      const bytes = gunzipSync(this.#fileFor(area, file).content.whole());
      return { type: "DISK_DONE", id, bytes: bytes.subarray(offset, offset + length) };
    } catch (error) {
      const { code, message } = error as Error & { code: string };
      return { type: "DISK_FAILED", id, code, message };
    }
  }

  /** Whether the effect requires a file that does not exist. */
  #lacksFileFor(effect: DiskEffect): boolean {
    const files = this.#areas[effect.area];
    if (effect.type === "disk.rename") return !files.has(effect.from);
    return (
      (effect.type === "disk.read" || effect.type === "disk.truncate") && !files.has(effect.file)
    );
  }

  #faultIfFull(effect: DiskEffect): DiskFault | null {
    if (effect.type !== "disk.write" || this.capacityBytes === Number.POSITIVE_INFINITY) {
      return null;
    }

    let used = sizeOf(effect.bytes);
    if (used === 0) return null;

    for (const area of AREAS) {
      for (const file of this.#areas[area].values()) used += file.content.length;
    }
    return used > this.capacityBytes ? { code: "ENOSPC", torn: true } : null;
  }

  /** A random prefix of a write, not synced. */
  #torn(effect: Extract<DiskEffect, { type: "disk.write" }>): DiskEffect {
    const whole = Buffer.concat(effect.bytes);
    const { size: _, ...rest } = effect;
    return {
      ...rest,
      bytes: [whole.subarray(0, this.#random.below(whole.length + 1))],
      sync: false,
    };
  }

  /** Performs an effect that succeeds, and returns what its result contains. */
  #execute(effect: DiskEffect): { bytes?: Buffer; files?: ListedFile[] } {
    const files = this.#areas[effect.area];
    switch (effect.type) {
      case "disk.list":
        return { files: [...files].map(([name, file]) => listed(name, file)) };

      case "disk.read": {
        // A real disk may overwrite the spare memory, so code that still uses it must fail here.
        effect.spare?.fill(OVERWRITTEN);

        const content = files.get(effect.file)?.content ?? PagedBytes.EMPTY;
        return { bytes: content.read(effect.offset, effect.length) };
      }

      case "disk.deflate":
        return {
          bytes: deflateRawSync(effect.bytes, { level: effect.level, finishFlush: Z_SYNC_FLUSH }),
        };

      case "disk.write":
        this.#write(effect);
        if (effect.sync) this.changed?.(effect.area, effect.file);
        return {};

      case "disk.rename": {
        const file = this.#fileFor(effect.area, effect.from);
        files.delete(effect.from);
        files.set(effect.to, file);
        file.isNameDurable = true;
        this.changed?.(effect.area, effect.to);
        this.changed?.(effect.area, effect.from);
        return {};
      }

      case "disk.remove":
        files.delete(effect.file);
        this.changed?.(effect.area, effect.file);
        return {};

      case "disk.truncate": {
        const file = this.#fileFor(effect.area, effect.file);
        addChange(file, { type: "resize", length: effect.length });
        addChange(file, { type: "resize", length: effect.length + (effect.padding ?? 0) });
        sync(file);
        this.changed?.(effect.area, effect.file);
        return {};
      }
    }
  }

  #write(effect: Extract<DiskEffect, { type: "disk.write" }>): void {
    const file = this.#fileFor(effect.area, effect.file);
    if (effect.size !== undefined && effect.size > file.content.length) {
      addChange(file, { type: "resize", length: effect.size });
    }

    // Copied, because the caller may reuse its memory after the result.
    addChange(file, { type: "write", offset: effect.offset, bytes: Buffer.concat(effect.bytes) });
    if (effect.sync) sync(file);
  }

  /** Creates the file if it does not exist. */
  #fileFor(area: DiskArea, name: string): FakeFile {
    let file = this.#areas[area].get(name);
    if (file === undefined) {
      file = {
        durable: PagedBytes.EMPTY,
        changes: [],
        content: PagedBytes.EMPTY,
        isNameDurable: false,
      };
      this.#areas[area].set(name, file);
    }
    return file;
  }

  /** Decides at random what a power failure leaves of a file. */
  #loseUnsyncedChanges(file: FakeFile): void {
    const isPrefix = file.changes.length === 0 || this.#random.chance(0.5);
    file.content = isPrefix ? this.#withPrefix(file) : this.#withSomeSectors(file);
    sync(file);
  }

  /** Each sector is as it was after any one of the unsynced changes, or before them all. */
  #withSomeSectors({ durable, changes }: FakeFile): PagedBytes {
    const lostShare = this.#random.chance(0.5) ? 0.5 : 0.1;

    // The file on the disk itself, and in the kernel's cache.
    let stored = durable;
    let cached = durable;
    for (const change of changes) {
      cached = withChange(cached, change);
      if (change.type === "resize") {
        stored = withChange(stored, change);
        continue;
      }

      const start = change.offset - (change.offset % SECTOR_BYTES);
      const end = change.offset + change.bytes.length;
      for (let sector = start; sector < end; sector += SECTOR_BYTES) {
        const isLost = this.#random.chance(lostShare);
        if (!isLost) stored = stored.write(sector, cached.read(sector, SECTOR_BYTES));
      }
    }
    return stored;
  }

  /** The unsynced changes have happened in order, up to any byte of one of them. */
  #withPrefix(file: FakeFile): PagedBytes {
    const kept = this.#random.below(file.changes.length + 1);
    let content = file.durable;
    for (const change of file.changes.slice(0, kept)) content = withChange(content, change);

    const next = file.changes[kept];
    if (next?.type === "write") {
      const torn = next.bytes.subarray(0, this.#random.below(next.bytes.length));
      content = withChange(content, { ...next, bytes: torn });
    }
    return content;
  }
}

function listed(name: string, { content, createdMs }: FakeFile): ListedFile {
  return { name, size: content.length, ...(createdMs ? { createdMs } : {}) };
}

/** Effects with the same key are performed in order. */
function queueKeyOf(effect: DiskEffect): string {
  if (effect.type === "disk.list") return effect.area;
  return `${effect.area}/${effect.type === "disk.rename" ? effect.from : effect.file}`;
}

function withoutSync(effect: DiskEffect): DiskEffect {
  return effect.type === "disk.write" ? { ...effect, sync: false } : effect;
}

function sizeOf(bytes: readonly Buffer[]): number {
  return bytes.reduce((size, part) => size + part.length, 0);
}

function addChange(file: FakeFile, change: Change): void {
  file.changes.push(change);
  file.content = withChange(file.content, change);
  if (file.changes.length > MAX_UNSYNCED) {
    file.durable = withChange(file.durable, file.changes.shift()!);
  }
}

function sync(file: FakeFile): void {
  file.durable = file.content;
  file.changes.length = 0;
  file.isNameDurable = true;
}

function withChange(content: PagedBytes, change: Change): PagedBytes {
  return change.type === "resize"
    ? content.resize(change.length)
    : content.write(change.offset, change.bytes);
}
