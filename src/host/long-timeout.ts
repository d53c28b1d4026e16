/** A timer for delays that come from settings, such as a purge once a month. */

/** Node's `setTimeout` fires after 1 ms if the delay is longer than this, about 25 days. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/**
 * Calls `fire` after a delay of any length.
 * @returns a function that cancels the timer
 */
export function setLongTimeout(fire: () => void, delayMs: number): () => void {
  let timeout: NodeJS.Timeout;
  const wait = (restMs: number): void => {
    timeout =
      restMs > MAX_TIMEOUT_MS
        ? setTimeout(wait, MAX_TIMEOUT_MS, restMs - MAX_TIMEOUT_MS)
        : setTimeout(fire, restMs);
  };

  wait(delayMs);
  return () => clearTimeout(timeout);
}
