/**
 * File operations as data, so that the simulator can tear writes, lose unsynced data and fill the
 * disk. Effects on one file are performed in the given order; effects on different files in any
 * order. Every effect is answered exactly once.
 */

/**
 * Which directory: `version-2` below dataLogDir, `version-2` below dataDir, or dataDir itself
 * (myid, initialize).
 */
export type DiskArea = "log" | "snap" | "data";

export type DiskEffect =
  /** Lists regular files with their sizes. Creates the directory if it does not exist. */
  | { readonly type: "disk.list"; readonly id: number; readonly area: DiskArea }
  /** Returns fewer bytes than requested only at the end of the file. */
  | {
      readonly type: "disk.read";
      readonly id: number;
      readonly area: DiskArea;
      readonly file: string;
      readonly offset: number;
      readonly length: number;
      /**
       * Offset and length refer to the decompressed content of a gzip file, which must be read from
       * 0 on without gaps. Damage fails with one of zlib's codes, Z_….
       */
      readonly gunzip?: true;
    }
  /**
   * Compresses a piece of this file into deflate blocks that more can follow (RFC 1951). Nothing is
   * written.
   */
  | {
      readonly type: "disk.deflate";
      readonly id: number;
      readonly area: DiskArea;
      readonly file: string;
      readonly bytes: Buffer;
      readonly level: number;
    }
  /**
   * Writes at an offset, creating the file if necessary. With `sync`, data is made durable before
   * the answer, and so is the file name if the file is new.
   */
  | {
      readonly type: "disk.write";
      readonly id: number;
      readonly area: DiskArea;
      readonly file: string;
      readonly offset: number;
      readonly bytes: readonly Buffer[];
      readonly sync: boolean;
      /** Before writing, extends the file with zeros to this size if it is smaller. */
      readonly size?: number;
    }
  /**
   * Atomic. The directory is synced before the answer, but the content of the file is not: sync its
   * last write.
   */
  | {
      readonly type: "disk.rename";
      readonly id: number;
      readonly area: DiskArea;
      readonly from: string;
      readonly to: string;
    }
  /** The directory is synced before the answer. Removing a missing file succeeds. */
  | {
      readonly type: "disk.remove";
      readonly id: number;
      readonly area: DiskArea;
      readonly file: string;
    }
  /** Truncates and syncs the file. */
  | {
      readonly type: "disk.truncate";
      readonly id: number;
      readonly area: DiskArea;
      readonly file: string;
      readonly length: number;
    };

export type DiskInput =
  | {
      readonly type: "DISK_DONE";
      readonly id: number;
      /** Result of disk.read and disk.deflate. The receiver owns this memory. */
      readonly bytes?: Buffer;
      /** Result of disk.list. */
      readonly files?: readonly { readonly name: string; readonly size: number }[];
    }
  /**
   * `code` is the name of errno: ENOSPC, EIO, ENOENT. After a failed write, any part of it may be
   * in the file.
   */
  | {
      readonly type: "DISK_FAILED";
      readonly id: number;
      readonly code: string;
      readonly message: string;
    };
