/**
 * Logs why a server does not serve clients. Without this, a server that waits for a quorum would be
 * silent, and look healthy.
 */
import type { Logger } from "../../common/io/environment.ts";
import { healthOf } from "../../server/admin/health.ts";
import type { ServerView } from "../../server/admin/view.ts";
import { monitorEvery } from "./monitoring-failure.ts";

const CHECK_INTERVAL_MS = 10_000;
const CHECKS_PER_WARNING = 6;

/** A single failed check may coincide with a short election, so the first warning needs two. */
const CHECKS_BEFORE_WARNING = 2;

/**
 * Warns after 10 to 20 s without service, then once per minute.
 * @returns a function that ends the checks
 */
export function warnWhileNotServing(view: ServerView, logger: Logger): () => void {
  let failedChecks = 0;
  return monitorEvery(CHECK_INTERVAL_MS, logger, () => {
    const { ok, why } = healthOf(view).ready;
    failedChecks = ok ? 0 : failedChecks + 1;
    if (failedChecks % CHECKS_PER_WARNING === CHECKS_BEFORE_WARNING) {
      logger({ level: "warn", message: "this server is not serving clients", data: { why } });
    }
  });
}
