/** Renames files so that no recovery, purge or Apache ZooKeeper uses them. Only an operator deletes them. */
import type { DiskArea } from "../../common/io/disk-io.ts";
import type { DiskClient, Done } from "./disk-client.ts";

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

/** One file after the other, for as long as `goesOn` says so. */
export function setAside(
  disk: DiskClient,
  files: readonly PlacedFile[],
  prefix: string,
  done: Done,
  goesOn = (): boolean => true,
): void {
  const next = (index: number): void => {
    const file = files[index];
    if (file === undefined || !goesOn()) return done(null);
    disk.rename(file.area, file.name, prefix + file.name, (failure) =>
      failure === null ? next(index + 1) : done(failure),
    );
  };
  next(0);
}
