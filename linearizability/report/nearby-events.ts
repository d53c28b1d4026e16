/** Faults and changes of leader around a moment, with their distance from it. */
import { bandsOf } from "../checker/fault-free-periods.ts";
import type { History } from "../history/history.ts";

/** In µs before and after. */
const NEAR = 10_000_000;
const MOST = 5;

interface Happening {
  readonly from: number;
  readonly to: number;
  readonly text: string;
}

/** One sentence. Later events count too, since a write can be lost after it was answered. */
export function surroundingsOf(history: History, moment: number): string {
  const faults = bandsOf(history).map(({ from, to, fault, detail }): Happening => {
    const what = detail.replace(/^over: /, "");
    return { from, to, text: what === "" ? fault : `${fault} (${what})` };
  });
  const leaders = history.servers
    .filter(({ state }) => state === "leading")
    .map(({ t, server }): Happening => ({ from: t, to: t, text: `server ${server} begins to lead` }));
  const distance = ({ from, to }: Happening): number => Math.max(from - moment, moment - to, 0);
  const near = [...faults, ...leaders]
    .filter((happening) => distance(happening) <= NEAR)
    .sort((a, b) => distance(a) - distance(b))
    .slice(0, MOST)
    .sort((a, b) => a.from - b.from);
  if (near.length === 0) return "No fault and no new leader within ten seconds before or after.";
  const when = ({ from, to }: Happening): string => {
    if (from <= moment && to >= moment) return to === from ? "at the same moment" : "going on at the time";
    return from > moment ? `${seconds(from - moment)} later` : `${seconds(moment - to)} before`;
  };
  return `Around it: ${near.map((happening) => `${happening.text}, ${when(happening)}`).join("; ")}.`;
}

function seconds(us: number): string {
  return `${(us / 1e6).toFixed(1)} s`;
}
