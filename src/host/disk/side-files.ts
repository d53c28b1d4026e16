/**
 * Reads files that a running server needs besides its data, such as certificates. They may be on a
 * share that hangs, and a call that hangs keeps one of the threads that also write the log. So the
 * whole process reads only one such file at a time, and never on the event loop.
 */
import { readFile } from "node:fs/promises";

const POLL_INTERVAL_MS = 1000;

let lastRead: Promise<unknown> = Promise.resolve();

/** Reads a file when all earlier calls have ended. */
export function readSideFile(file: string | URL): Promise<Buffer> {
  const read = lastRead.then(() => readFile(file));
  lastRead = read.catch(() => {});
  return read;
}

/** The content of each file, or why it could not be read. */
export type Contents = ReadonlyMap<string, Buffer | Error>;

/**
 * Reads small files again and again. A watcher would miss changes on a share, and Kubernetes
 * updates a secret by changing a link beside it (`..data`), which a watcher does not notice either.
 * @returns a function that ends the polling
 */
export function pollFiles(
  files: readonly string[],
  found: (contents: Contents) => void,
  intervalMs = POLL_INTERVAL_MS,
): () => void {
  let isStopped = false;
  const timer = setTimeout(async () => {
    const contents = new Map<string, Buffer | Error>();
    for (const file of files) contents.set(file, await readSideFile(file).catch((error) => error));
    if (isStopped) return;

    timer.refresh();
    found(contents);
  }, intervalMs).unref();

  return () => {
    isStopped = true;
    clearTimeout(timer);
  };
}

/** @throws the error with which the file could not be read */
export function contentOf(contents: Contents, file: string): Buffer {
  const content = contents.get(file)!;
  if (content instanceof Error) throw content;
  return content;
}
