import { useEffect } from "preact/hooks";
import type { Source } from "./source.ts";

/**
 * A round that takes longer waits for a frozen server. The others are shown and asked meanwhile.
 */
const ROUND_MS = 300;

/**
 * Asks all sources every `everyMs`, and calls `asked` after each round. A hidden tab sends no
 * requests.
 */
export function useRepeated(
  sources: readonly Source[],
  everyMs: number,
  ask: (source: Source) => Promise<void>,
  asked: () => void,
): void {
  useEffect(() => {
    const asking = new Set<Source>();
    const one = async (source: Source): Promise<void> => {
      asking.add(source);
      await ask(source).finally(() => asking.delete(source));
    };
    const round = async (): Promise<void> => {
      if (document.hidden) return;
      const late = setTimeout(asked, ROUND_MS);
      await Promise.all(sources.filter((source) => !asking.has(source)).map(one));
      clearTimeout(late);
      asked();
    };
    void round();
    const timer = setInterval(round, everyMs);
    return () => clearInterval(timer);
  }, [sources, everyMs]);
}
