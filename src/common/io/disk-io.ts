/**
 * File operations as data. The server does no I/O itself: it emits a `DiskEffect`, and its host
 * answers with a `DiskInput` that has the same `id`. In production the host uses real files; the
 * simulator can tear writes, lose unsynced data and fill the disk.
 *
 * Effects on one file are performed in the given order, effects on different files in any order.
 * Every effect is answered exactly once.
 */

/**
 * The directory of a file. "log" is `version-2` below dataLogDir, "snap" is `version-2` below
 * dataDir, and "data" is dataDir itself, which has the files `myid` and `initialize`.
 */
export type DiskArea = "log" | "snap" | "data";

/** An entry of a directory listing. */
export interface ListedFile {
  readonly name: string;
  /** In bytes. */
  readonly size: number;
  /**
   * When the file was created, in ms since 1970. A copy has the time at which it was made. Missing
   * or 0 if the system does not tell.
   */
  readonly createdMs?: number;
  /** When its content was last changed (mtime). A copy may keep the time of its original. */
  readonly modifiedMs?: number;
  /** When its content, owner, permissions or links were last changed (ctime). No copy keeps it. */
  readonly changedMs?: number;
}

/**
 * What a write requires of its file.
 * - new: there is no such file yet. Otherwise the write fails with EEXIST.
 * - unshared: the file exists, and has no second name (hard link), whose content would change too.
 *   Otherwise the write fails with ESTALE.
 */
export type FileRequirement = "new" | "unshared";

/** A file operation that the server requests from its host. */
export type DiskEffect =
  /**
   * Lists the files, including those behind symbolic links. Fails if something has the name of one
   * of the server's files and is no file. Creates the directory if it does not exist.
   */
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
       * If set, offset and length refer to the decompressed content of a gzip file, which must be
       * read from offset 0 on without gaps. A damaged file fails with one of zlib's codes (Z_…).
       */
      readonly gunzip?: true;
      /**
       * The result of an earlier read, which the server no longer needs. The host may read into
       * this memory, now or later. A new buffer for each chunk of a long file would take many
       * megabytes, and cause full garbage collections.
       */
      readonly spare?: Buffer;
    }
  /**
   * Compresses a piece of this file into deflate blocks (RFC 1951), none of which is marked as the
   * last, so that pieces can be concatenated. The answer has the result; nothing is written.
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
   * Writes at an offset, creating the file if the offset is 0. With `sync`, this and all earlier
   * writes to the file are made durable before the answer, and so is the file's name. The memory of
   * the bytes may be reused after the answer.
   */
  | {
      readonly type: "disk.write";
      readonly id: number;
      readonly area: DiskArea;
      readonly file: string;
      readonly offset: number;
      readonly bytes: readonly Buffer[];
      readonly sync: boolean;
      /** Extends the file with zeros to this size if it is smaller. A sync includes that. */
      readonly size?: number | undefined;
      readonly requires?: FileRequirement | undefined;
    }
  /**
   * Renames atomically. The directory is synced before the answer, but the content of the file is
   * not: the caller must have synced its last write.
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
      /** The file is then extended by this many zeros. */
      readonly padding?: number;
    };

/** The host's answer to the `DiskEffect` with the same `id`. */
export type DiskInput =
  | {
      readonly type: "DISK_DONE";
      readonly id: number;
      /** Result of disk.read and disk.deflate. The receiver owns this memory. */
      readonly bytes?: Buffer;
      /** Result of disk.list. */
      readonly files?: readonly ListedFile[];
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
