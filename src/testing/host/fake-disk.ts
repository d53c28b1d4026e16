/**
 * An in-memory disk that simulates failures of real ones. Effects on one file are performed in
 * order, effects on different files in any order, and only when `step` is called. After a crash,
 * each file contains what was synced, and either any subset of the sectors that were written later
 * (Pillai et al., OSDI 2014), or a prefix of these writes that ends at any byte. Files that were
 * created but never synced may be missing.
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
import type { DiskArea, DiskEffect, DiskInput } from "../../common/io/disk-io.ts";
import type { Random } from "../random.ts";
import { PagedBytes } from "./paged-bytes.ts";

type DiskChoices = Pick<Random, "below" | "chance">;

/** In place of random choices: a crash loses everything that was not synced. */
export const LOSES_UNSYNCED: DiskChoices = { below: () => 0, chance: () => true };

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
  named: boolean;
}

/**
 * A kernel writes old changes back by itself, so a file that is never synced does not use ever more
 * memory.
 */
const MAX_UNSYNCED = 1000;
const Z_SYNC_FLUSH = 2;
const SECTOR_BYTES = 512;
const AREAS = ["log", "snap", "data"] as const;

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
  /** Pending effects by file. */
  readonly #lanes = new Map<string, DiskEffect[]>();

  constructor({ random }: FakeDiskOptions) {
    this.#random = random;
  }

  /** Sets the receiver of all further results. */
  attach(deliver: (input: DiskInput) => void): void {
    this.#deliver = deliver;
  }

  perform(effect: DiskEffect): void {
    const lane = laneOf(effect);
    const queue = this.#lanes.get(lane);
    if (queue === undefined) {
      this.#lanes.set(lane, [effect]);
    } else {
      queue.push(effect);
    }
  }

  /** Number of pending effects. */
  get pending(): number {
    let count = 0;
    for (const queue of this.#lanes.values()) count += queue.length;
    return count;
  }

  /** Performs one pending effect and delivers its result. Returns false if there is none. */
  step(): boolean {
    const lanes = [...this.#lanes.keys()];
    const lane = lanes[this.#random.below(lanes.length)];
    if (lane === undefined) return false;
    const queue = this.#lanes.get(lane)!;
    const effect = queue.shift()!;
    if (queue.length === 0) this.#lanes.delete(lane);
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
        if (!file.named && this.#random.chance(0.5)) {
          this.#areas[area].delete(name);
        } else {
          const hadChanges = file.changes.length > 0;
          this.#settle(file);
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
    for (const queue of this.#lanes.values()) {
      const performed = this.#random.below(queue.length + 1);
      for (const effect of queue.slice(0, performed)) {
        if (this.#misses(effect)) break;
        this.#perform(withoutSync(effect));
      }
    }
  }

  /**
   * Simulates the death of the process, not of the machine: written data remains, pending effects
   * are dropped.
   */
  kill(): void {
    this.#lanes.clear();
    this.#deliver = () => {};
  }

  /** The files of a directory as the process sees them. Do not change the buffers. */
  files(area: DiskArea): ReadonlyMap<string, Buffer> {
    return new Map([...this.#areas[area]].map(([name, file]) => [name, file.content.whole()]));
  }

  /** What a power failure is sure to leave of a file; null if it may leave no such file. */
  durable(area: DiskArea, name: string): PagedBytes | null {
    const file = this.#areas[area].get(name);
    return file?.named ? file.durable : null;
  }

  /** Creates or replaces a file with durable content, without the server's knowledge. */
  put(area: DiskArea, name: string, content: Buffer): void {
    const bytes = PagedBytes.of(content);
    this.#areas[area].set(name, { durable: bytes, changes: [], content: bytes, named: true });
  }

  remove(area: DiskArea, name: string): void {
    this.#areas[area].delete(name);
  }

  /** Copies the files, and on request the pending effects. */
  clone(random: DiskChoices = this.#random, { withPending = false } = {}): FakeDisk {
    const copy = new FakeDisk({ random });
    for (const [lane, queue] of withPending ? this.#lanes : []) copy.#lanes.set(lane, [...queue]);
    for (const area of AREAS) {
      for (const [name, file] of this.#areas[area]) {
        copy.#areas[area].set(name, { ...file, changes: [...file.changes] });
      }
    }
    return copy;
  }

  /** Replaces all files with copies of another disk's. */
  restore(from: FakeDisk): void {
    this.#lanes.clear();
    this.capacityBytes = Number.POSITIVE_INFINITY;
    for (const area of AREAS) {
      this.#areas[area].clear();
      for (const [name, file] of from.#areas[area]) {
        this.#areas[area].set(name, { ...file, changes: [...file.changes] });
      }
    }
  }

  #answer(effect: DiskEffect): DiskInput {
    const fault = this.fault?.(effect) ?? this.#spaceLeftFor(effect);
    if (fault === null && this.#misses(effect)) {
      return { type: "DISK_FAILED", id: effect.id, code: "ENOENT", message: "no such file" };
    }
    if (fault === null && effect.type === "disk.read" && effect.gunzip) return this.#gunzip(effect);
    if (fault === null) return { type: "DISK_DONE", id: effect.id, ...this.#perform(effect) };
    if (fault.torn === true && effect.type === "disk.write") this.#perform(this.#torn(effect));
    return {
      type: "DISK_FAILED",
      id: effect.id,
      code: fault.code,
      message: `injected ${fault.code}`,
    };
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
  #misses(effect: DiskEffect): boolean {
    const files = this.#areas[effect.area];
    if (effect.type === "disk.rename") return !files.has(effect.from);
    return (
      (effect.type === "disk.read" || effect.type === "disk.truncate") && !files.has(effect.file)
    );
  }

  #spaceLeftFor(effect: DiskEffect): DiskFault | null {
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

  #perform(effect: DiskEffect): { bytes?: Buffer; files?: { name: string; size: number }[] } {
    const files = this.#areas[effect.area];
    switch (effect.type) {
      case "disk.list":
        return { files: [...files].map(([name, { content }]) => ({ name, size: content.length })) };
      case "disk.read": {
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
        file.named = true;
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
        change(file, { type: "resize", length: effect.length });
        sync(file);
        this.changed?.(effect.area, effect.file);
        return {};
      }
    }
  }

  #write(effect: Extract<DiskEffect, { type: "disk.write" }>): void {
    const file = this.#fileFor(effect.area, effect.file);
    if (effect.size !== undefined && effect.size > file.content.length) {
      change(file, { type: "resize", length: effect.size });
    }
    // Copied, because the caller may reuse its memory after the result.
    change(file, { type: "write", offset: effect.offset, bytes: Buffer.concat(effect.bytes) });
    if (effect.sync) sync(file);
  }

  #fileFor(area: DiskArea, name: string): FakeFile {
    let file = this.#areas[area].get(name);
    if (file === undefined) {
      file = { durable: PagedBytes.EMPTY, changes: [], content: PagedBytes.EMPTY, named: false };
      this.#areas[area].set(name, file);
    }
    return file;
  }

  #settle(file: FakeFile): void {
    const isPrefix = file.changes.length === 0 || this.#random.chance(0.5);
    file.content = isPrefix ? this.#withPrefix(file) : this.#withSomeSectors(file);
    sync(file);
  }

  /** Each sector is as it was after any one of the unsynced changes, or before them all. */
  #withSomeSectors({ durable, changes }: FakeFile): PagedBytes {
    const lostShare = this.#random.chance(0.5) ? 0.5 : 0.1;
    let stored = durable;
    let cached = durable;
    for (const made of changes) {
      cached = applied(cached, made);
      if (made.type === "resize") {
        stored = applied(stored, made);
      } else {
        for (
          let at = made.offset - (made.offset % SECTOR_BYTES);
          at < made.offset + made.bytes.length;
          at += SECTOR_BYTES
        ) {
          if (!this.#random.chance(lostShare)) {
            stored = stored.write(at, cached.read(at, SECTOR_BYTES));
          }
        }
      }
    }
    return stored;
  }

  #withPrefix(file: FakeFile): PagedBytes {
    const kept = this.#random.below(file.changes.length + 1);
    let content = file.durable;
    for (const whole of file.changes.slice(0, kept)) content = applied(content, whole);
    const next = file.changes[kept];
    if (next?.type === "write") {
      const torn = next.bytes.subarray(0, this.#random.below(next.bytes.length));
      content = applied(content, { ...next, bytes: torn });
    }
    return content;
  }
}

function laneOf(effect: DiskEffect): string {
  if (effect.type === "disk.list") return effect.area;
  return `${effect.area}/${effect.type === "disk.rename" ? effect.from : effect.file}`;
}

function withoutSync(effect: DiskEffect): DiskEffect {
  return effect.type === "disk.write" ? { ...effect, sync: false } : effect;
}

function sizeOf(bytes: readonly Buffer[]): number {
  return bytes.reduce((size, part) => size + part.length, 0);
}

function change(file: FakeFile, made: Change): void {
  file.changes.push(made);
  file.content = applied(file.content, made);
  if (file.changes.length > MAX_UNSYNCED) {
    file.durable = applied(file.durable, file.changes.shift()!);
  }
}

function sync(file: FakeFile): void {
  file.durable = file.content;
  file.changes.length = 0;
  file.named = true;
}

function applied(content: PagedBytes, made: Change): PagedBytes {
  return made.type === "resize"
    ? content.resize(made.length)
    : content.write(made.offset, made.bytes);
}
