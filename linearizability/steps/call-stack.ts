/** Which of the server's functions were running at some moment of a replay. */
import { inCheckout } from "../../harness/checkout.ts";

/** Enough to reach `Server.step` from the deepest call. */
const MAX_FRAMES = 60;

/** What stands between the checkout and `src` in the path of a kept build. */
const BUILD_FOLDER = /\bbuild\/recorded-\w+\//;

/** Captures the running functions. That is cheap, because they are formatted only on demand. */
export function captureStack(): Error {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = MAX_FRAMES;
  const error = new Error();
  Error.stackTraceLimit = stackTraceLimit;
  return error;
}

/** The server's functions, innermost first, such as `at Leases.tick (src/…/leases.ts:12:3)`. */
export function serverFramesOf({ stack = "" }: Error): string[] {
  return stack
    .split("\n")
    .map((line) => line.replace("file://", "").replace(inCheckout("./"), ""))
    .map((line) => line.replace(BUILD_FOLDER, "").trim())
    .filter((line) => /[ (](src|spec)\//.test(line) && !/src\/(cli|common\/charts)\//.test(line));
}
