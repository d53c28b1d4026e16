/** The hook with which the parts of the live page poll the servers (the "sources"). */
import { useEffect } from "preact/hooks";
import type { Source } from "./source.ts";

/**
 * A round that takes longer than this is waiting for a frozen server. The answers of the others are
 * then shown without it.
 */
const SLOW_ROUND_MS = 300;

/**
 * Calls `poll` for all sources every `intervalMs`, and `redraw` after each round. A source is
 * skipped while its last poll is unfinished, and a hidden tab sends no requests.
 */
export function usePolling(
  sources: readonly Source[],
  intervalMs: number,
  poll: (source: Source) => Promise<void>,
  redraw: () => void,
): void {
  useEffect(() => {
    const pending = new Set<Source>();
    const pollOne = async (source: Source): Promise<void> => {
      pending.add(source);
      await poll(source).finally(() => pending.delete(source));
    };

    const runRound = async (): Promise<void> => {
      if (document.hidden) return;

      const earlyRedraw = setTimeout(redraw, SLOW_ROUND_MS);
      await Promise.all(sources.filter((source) => !pending.has(source)).map(pollOne));
      clearTimeout(earlyRedraw);
      redraw();
    };

    void runRound();
    const timer = setInterval(runRound, intervalMs);
    return () => clearInterval(timer);
  }, [sources, intervalMs]);
}
