/** Rereads the keytab (the file with a server's Kerberos keys), so that keys can be rotated. */
import { isDeepStrictEqual } from "node:util";
import type { Logger } from "../../common/io/environment.ts";
import { type Keytab, readKeytab } from "../../server/config/security/keytab.ts";
import { type Contents, contentOf, pollFiles } from "../disk/side-files.ts";

/**
 * Replaces the keys in `keytab` whenever its file changes.
 * @returns a function that stops the watching
 */
export function watchKeytab(keytab: Keytab, logger: Logger, intervalMs?: number): () => void {
  return pollFiles(
    [keytab.file],
    logger,
    (contents) => reload(keytab, contents, logger),
    intervalMs,
  );
}

/**
 * The file is small, so its content is compared with the keys in use. Comparing modification times
 * would miss a change between the start of the server and the first poll.
 */
function reload(keytab: Keytab, contents: Contents, logger: Logger): void {
  const { file } = keytab;
  try {
    const keys = readKeytab(contentOf(contents, file));
    if (keytab.problem === null && isDeepStrictEqual(keys, keytab.keys)) return;

    keytab.keys = keys;
    keytab.problem = null;
    logger({ level: "info", message: "The changed keytab was read", data: { file } });
  } catch (error) {
    // The same problem is logged only once.
    if (keytab.problem === (error as Error).message) return;

    keytab.problem = (error as Error).message;
    const message = "The changed keytab cannot be used; the previous keys stay in use";
    logger({ level: "warn", message, data: { file, error: keytab.problem } });
  }
}
