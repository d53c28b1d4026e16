/**
 * Sets damaged files aside: it renames them so that no recovery, purge or Apache ZooKeeper uses
 * them any more. They may hold the only copy of some txns, so only an operator deletes them. A
 * repair and the scrubber use this, and so does `zoetrope salvage`.
 */
import type { DiskArea } from "../../common/io/disk-io.ts";
import type { DiskClient } from "./disk-client.ts";
import { type Job, rename } from "./job.ts";

/** The name of a file together with its directory. */
export interface PlacedFile {
  readonly area: DiskArea;
  readonly name: string;
}

/** Adds the directory to the names of files. */
export function placed(area: DiskArea, files: readonly { readonly name: string }[]): PlacedFile[] {
  return files.map(({ name }) => ({ area, name }));
}

/**
 * The prefix for files that are set aside at this time, as in "damaged-20261226T154523.120Z-".
 * @param why "replaced" if the files are whole, but belong to a history that has been given up
 */
export function asidePrefix(wallMs: number, why: "damaged" | "replaced" = "damaged"): string {
  const time = new Date(wallMs).toISOString().replace(/[-:]/g, "");
  return `${why}-${time}-`;
}

/** Renames one file at a time, so that a crash cannot change their order. */
export function* setAside(disk: DiskClient, files: readonly PlacedFile[], prefix: string): Job {
  for (const { area, name } of files) yield* rename(disk, area, name, prefix + name);
}
