import { readFile } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import type { Logger } from "../../common/io/environment.ts";
import { type Keytab, readKeytab } from "../../server/config/security/keytab.ts";

const LOOK_INTERVAL_MS = 1000;

/**
 * Replaces the keys when their file changes. Returns a function that ends this. The small file is
 * read each time and compared with the keys in use: comparing its times would miss a change between
 * loading it and the first look.
 */
export function watchKeytab(
  keytab: Keytab,
  logger: Logger,
  intervalMs = LOOK_INTERVAL_MS,
): () => void {
  const { file } = keytab;
  const look = async (): Promise<void> => {
    try {
      const keys = readKeytab(await readFile(file));
      if (keytab.problem === null && isDeepStrictEqual(keys, keytab.keys)) return;
      keytab.keys = keys;
      keytab.problem = null;
      logger({ level: "info", message: "The changed keytab was read", data: { file } });
    } catch (error) {
      if (keytab.problem === (error as Error).message) return;
      keytab.problem = (error as Error).message;
      const message = "The changed keytab cannot be used; the previous keys stay in use";
      logger({ level: "warn", message, data: { file, error: keytab.problem } });
    }
  };
  let ended = false;
  const timer = setTimeout(async () => {
    await look();
    if (!ended) timer.refresh();
  }, intervalMs).unref();
  return () => {
    ended = true;
    clearTimeout(timer);
  };
}
