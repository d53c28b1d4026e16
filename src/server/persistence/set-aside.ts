/**
 * Renames files so that no recovery, purge or Apache ZooKeeper uses them. Only an operator deletes
 * them.
 */
import type { DiskArea } from "../../common/io/disk-io.ts";
import type { DiskClient } from "./disk-client.ts";
import { type Job, rename } from "./job.ts";

export interface PlacedFile {
  readonly area: DiskArea;
  readonly name: string;
}

export const placed = (area: DiskArea, files: readonly { readonly name: string }[]): PlacedFile[] =>
  files.map(({ name }) => ({ area, name }));

/** "damaged-20261226T154523.120Z-", to be put before the names. */
export function asidePrefix(wallMs: number): string {
  return `damaged-${new Date(wallMs).toISOString().replace(/[-:]/g, "")}-`;
}

export function* setAside(disk: DiskClient, files: readonly PlacedFile[], prefix: string): Job {
  for (const { area, name } of files) yield* rename(disk, area, name, prefix + name);
}
