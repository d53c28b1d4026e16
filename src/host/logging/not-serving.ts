/**
 * Tells the operator's log why a server does not serve: without this, a server that waits for the
 * others is silent.
 */
import type { Logger } from "../../common/io/environment.ts";
import { healthOf } from "../../server/admin/health.ts";
import type { ServerView } from "../../server/admin/view.ts";

const CHECK_MS = 10_000;
const CHECKS_PER_WARNING = 6;

/**
 * Warns after 10 to 20 s without service, then once per minute.
 * @returns a function that ends the checks
 */
export function warnWhileNotServing(view: ServerView, logger: Logger): () => void {
  let checks = 0;
  const timer = setInterval(() => {
    const { ok, why } = healthOf(view).ready;
    checks = ok ? 0 : checks + 1;
    // A single check may coincide with a short election, so the warning needs two.
    if (checks % CHECKS_PER_WARNING === 2) {
      logger({ level: "warn", message: "this server does not serve clients", data: { why } });
    }
  }, CHECK_MS).unref();
  return () => clearInterval(timer);
}
