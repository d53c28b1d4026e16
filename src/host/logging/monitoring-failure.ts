/**
 * Code that only reads the server's state, to report it, must not stop the server if it throws.
 * Nothing that changes the tree or the log may be run through this module.
 */
import { stackOf } from "../../common/errors.ts";
import type { Logger, LogMessage } from "../../common/io/environment.ts";

/** The line for an exception in such code. */
export function monitoringFailure(error: unknown): LogMessage {
  const message = "The state of this server could not be reported.";
  return { level: "error", message, data: { error: stackOf(error) } };
}

/**
 * Calls `check` at this interval, and logs its exceptions.
 * @returns a function that ends the calls
 */
export function monitorEvery(intervalMs: number, logger: Logger, check: () => void): () => void {
  const timer = setInterval(() => {
    try {
      check();
    } catch (error) {
      logger(monitoringFailure(error));
    }
  }, intervalMs).unref();

  return () => clearInterval(timer);
}
