/** Follows the trace of a running server, to learn at once which state its peer chart enters. */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";

/** Many states last only a few milliseconds. */
const POLL_MS = 2;

/** A step of the peer chart, with the states before and after it (trace.schema.ts). */
const STEP = /^\[\d+,"step","peer","([\w.]*)",.*,"([\w.]+)",[\d.]+\]$/gm;

/** Reports the states that are entered from now on. Returns a function that ends this. */
export function followStates(traceFile: string, entered: (state: string) => void): () => void {
  const fd = openSync(traceFile, "r");
  let position = fstatSync(fd).size;

  const poll = setInterval(() => {
    // A restarted server cuts off its incomplete last line, so only whole lines count as read.
    const bytes = Buffer.alloc(Math.max(0, fstatSync(fd).size - position));
    const read = bytes.subarray(0, readSync(fd, bytes, 0, bytes.length, position));
    const lines = read.subarray(0, read.lastIndexOf("\n") + 1);
    position += lines.length;

    for (const [, from, to] of lines.toString().matchAll(STEP)) {
      if (from !== to) entered(to!);
    }
  }, POLL_MS);

  return () => {
    clearInterval(poll);
    closeSync(fd);
  };
}
