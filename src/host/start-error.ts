/** The error with which a server refuses to start, and plain words for Node's file errors. */

/** A file or directory cannot be used. The message is a sentence for the operator. */
export class StartError extends Error {
  /** The name of this class. */
  override readonly name = "StartError";

  /** The kind of problem: a code of Node.js such as `EACCES`, or one like `BAD_CERTIFICATES`. */
  readonly code: string;

  constructor(code: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** The code of a system error, such as `ENOENT`; "UNKNOWN" for other errors. */
export function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? "UNKNOWN";
}

/** Why a file operation failed, as the end of a sentence that has already named the file. */
export function reason(error: unknown): string {
  return REASONS[codeOf(error)] ?? (error as Error).message;
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file or directory",
  EACCES: "permission denied",
  EPERM: "not permitted",
  EISDIR: "it is a directory",
  ENOTDIR: "a part of the path is not a directory",
  EEXIST: "a file is in the way",
  EROFS: "the file system is read-only",
  ENOSPC: "the disk is full",
};
