/**
 * Reads files that a running server needs besides its data, such as certificates. They may be on a
 * share that hangs, and a call that hangs keeps one of the threads that also write the log. So the
 * whole process reads only one such file at a time, and never on the event loop.
 */
import { readFile } from "node:fs/promises";
import type { Logger } from "../../common/io/environment.ts";

const POLL_INTERVAL_MS = 1000;
const HANGS_AFTER_MS = 10_000;

let lastRead: Promise<unknown> = Promise.resolve();

/** Reads a file when all earlier calls have ended. */
function readSideFile(file: string, logger: Logger): Promise<Buffer> {
  const message = "Reading a file hangs. Until it ends, no certificate or keytab is reloaded";
  const warn = () => logger({ level: "warn", message, data: { file } });

  const read = lastRead.then(() => {
    const timer = setTimeout(warn, HANGS_AFTER_MS).unref();
    return readFile(file).finally(() => clearTimeout(timer));
  });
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
  logger: Logger,
  found: (contents: Contents) => void,
  intervalMs = POLL_INTERVAL_MS,
): () => void {
  let isStopped = false;
  const timer = setTimeout(async () => {
    const contents = new Map<string, Buffer | Error>();
    for (const file of files) {
      contents.set(file, await readSideFile(file, logger).catch((error) => error));
    }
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
