/** The part of the probe that watches what a server waits for: its timers and its disk. */
import { createHook } from "node:async_hooks";
import { createHistogram } from "node:perf_hooks";
import type { CallFrame } from "../profile/frames.ts";

export interface Waits {
  /** How many timers were set at each place. */
  readonly timers: readonly { readonly place: CallFrame; readonly count: number }[];

  /** The number of operations on files, and their median time in µs. */
  readonly fileOperations: number;
  readonly fileMicros: number;
}

/** Starts to watch, which slows the server down. The returned function ends that. */
export function watchWaits(): () => Waits {
  const timers = new Map<string, { place: CallFrame; count: number }>();
  const startsMs = new Map<number, number>();
  const fileMicros = createHistogram();
  let fileOperations = 0;

  const countTimer = (place: CallFrame): void => {
    const key = JSON.stringify(place);
    timers.set(key, { place, count: (timers.get(key)?.count ?? 0) + 1 });
  };

  const hook = createHook({
    init(id, type) {
      if (type === "Timeout") countTimer(callerOutsideNode());
      if (type.startsWith("FSREQ")) fileOperations++;

      // An operation that returns a promise has no callback, so its end is not seen.
      if (type === "FSREQCALLBACK") startsMs.set(id, performance.now());
    },
    before(id) {
      const startMs = startsMs.get(id);
      if (startMs === undefined) return;

      startsMs.delete(id);
      fileMicros.record(Math.ceil((performance.now() - startMs) * 1000));
    },
  }).enable();

  return () => {
    hook.disable();
    return { timers: [...timers.values()], fileOperations, fileMicros: fileMicros.percentile(50) };
  };
}

function callerOutsideNode(): CallFrame {
  const { prepareStackTrace } = Error;
  Error.prepareStackTrace = (_error, sites) => sites;
  const sites = new Error().stack as unknown as NodeJS.CallSite[];
  Error.prepareStackTrace = prepareStackTrace;

  const caller = sites.find((site) => {
    const url = site.getFileName() ?? "";
    return url.startsWith("file:") && url !== import.meta.url;
  });
  return {
    functionName: caller === undefined ? "Node.js" : (caller.getFunctionName() ?? ""),
    url: caller?.getFileName() ?? "",
    lineNumber: (caller?.getLineNumber() ?? 1) - 1,
    columnNumber: (caller?.getColumnNumber() ?? 1) - 1,
  };
}
