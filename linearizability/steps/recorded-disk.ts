/**
 * The files of a real server, rebuilt from its recorded disk effects, for the refinement check. A
 * change counts when the server learns that it is complete.
 *
 * The outcome of a change is uncertain if it has failed, or if the process has ended before its
 * result came. Such a change counts when a later listing or read shows it.
 */
import type { DiskArea, DiskEffect, DiskInput } from "../../src/common/io/disk-io.ts";
import { PagedBytes } from "../../src/testing/host/paged-bytes.ts";
import type { ObservedDisk } from "../refinement/durable-files.ts";

type EffectOf<Type> = Extract<DiskEffect, { type: Type }>;
type Change = EffectOf<"disk.write" | "disk.rename" | "disk.remove" | "disk.truncate">;

export const isChange = (effect: DiskEffect): effect is Change =>
  ["disk.write", "disk.rename", "disk.remove", "disk.truncate"].includes(effect.type);

/** The file whose name or content changes. */
const fileOf = (change: Change): string =>
  change.type === "disk.rename" ? change.from : change.file;

export class RecordedDisk implements ObservedDisk {
  changed: ObservedDisk["changed"] = null;

  /** Is called when a listing shows that the disk was emptied from outside. */
  emptied: (() => void) | null = null;

  readonly #files: Readonly<Record<DiskArea, Map<string, PagedBytes>>> = {
    log: new Map(),
    snap: new Map(),
    data: new Map(),
  };

  /** The running process's effects that have no result yet, by id. */
  readonly #pending = new Map<number, DiskEffect>();

  /** In the order in which they were requested. */
  readonly #uncertain = new Set<Change>();

  files(area: DiskArea): ReadonlyMap<string, PagedBytes> {
    return this.#files[area];
  }

  durable(area: DiskArea, name: string): PagedBytes | null {
    return this.#files[area].get(name) ?? null;
  }

  /** The host has begun to perform this effect. */
  requested(effect: DiskEffect): void {
    this.#pending.set(effect.id, effect);
  }

  /** To be called before the server gets this result. */
  answered(result: DiskInput): void {
    const effect = this.#pending.get(result.id)!;
    this.#pending.delete(result.id);

    if (result.type === "DISK_FAILED") {
      if (isChange(effect)) this.#uncertain.add(effect);
    } else if (effect.type === "disk.list") {
      this.#listed(effect.area, new Set(result.files!.map(({ name }) => name)));
    } else if (effect.type === "disk.read") {
      this.#read(effect, result.bytes!);
    } else if (isChange(effect)) {
      // What a read shows from now on says nothing about earlier changes of this file.
      for (const earlier of this.#uncertainOf(effect.area, fileOf(effect))) {
        this.#uncertain.delete(earlier);
      }
      this.#apply(effect);
    }
  }

  processEnded(): void {
    for (const effect of this.#pending.values()) if (isChange(effect)) this.#uncertain.add(effect);
    this.#pending.clear();
  }

  #uncertainOf(area: DiskArea, file: string): Change[] {
    return [...this.#uncertain].filter((change) => change.area === area && fileOf(change) === file);
  }

  /** A rename or a removal has happened if the old name is gone. */
  #listed(area: DiskArea, names: ReadonlySet<string>): void {
    for (const change of this.#uncertain) {
      const changesName = change.type === "disk.rename" || change.type === "disk.remove";
      if (change.area !== area || !changesName) continue;

      this.#uncertain.delete(change);
      if (!names.has(fileOf(change))) this.#apply(change);
    }

    // No server removes this file without a record of it.
    if (this.#files[area].has("acceptedEpoch") && !names.has("acceptedEpoch")) {
      for (const files of Object.values(this.#files)) files.clear();
      this.#uncertain.clear();
      this.emptied?.();
    }
  }

  #read({ area, file, offset }: EffectOf<"disk.read">, bytes: Buffer): void {
    for (const change of this.#uncertainOf(area, file)) {
      if (change.type === "disk.write") {
        // Any part of the write may have arrived, so the bytes that were read are taken instead.
        const length = change.bytes.reduce((sum, part) => sum + part.length, 0);
        const from = Math.max(change.offset, offset);
        const end = Math.min(change.offset + length, offset + bytes.length);
        if (from >= end) continue;

        const found = bytes.subarray(from - offset, end - offset);
        this.#apply({ ...change, offset: from, bytes: [found], sync: true });
      } else if (change.type === "disk.truncate") {
        const rest = bytes.subarray(Math.max(0, change.length - offset));
        const showsEnd = offset <= change.length && change.length <= offset + bytes.length;
        if (showsEnd && rest.every((byte) => byte === 0)) this.#apply(change);
      }
    }
  }

  #apply(change: Change): void {
    const { area } = change;
    const files = this.#files[area];
    const name = fileOf(change);
    const content = files.get(name) ?? PagedBytes.EMPTY;

    switch (change.type) {
      case "disk.write":
        // The refinement check takes only the name of a snapshot, and a run can have thousands.
        if (name.includes("snapshot")) return;

        files.set(name, content.write(change.offset, Buffer.concat(change.bytes)));
        if (!change.sync) return;
        break;
      case "disk.rename":
        files.delete(name);
        files.set(change.to, content);
        this.changed?.(area, change.to);
        break;
      case "disk.remove":
        files.delete(name);
        break;
      case "disk.truncate":
        files.set(name, content.resize(change.length));
    }
    this.changed?.(area, name);
  }
}
