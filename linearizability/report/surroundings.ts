/**
 * Says which faults and changes of leader were near a violation. One of them is often its cause.
 */
import { min } from "d3-array";
import { faultPeriodsOf } from "../checker/run/fault-free-periods.ts";
import type { History } from "../history/history.ts";

/** At most this many are named, each within NEAR_US of a line that the report shows. */
const MAX_NAMED = 5;
const NEAR_US = 10_000_000;

interface Happening {
  readonly from: number;
  readonly to: number;
  readonly text: string;
}

/**
 * A sentence about what happened around these times, which are in µs. Later happenings count too: a
 * write can be lost after it was answered. Returns null if there is nothing to say.
 * @param moments the time of the violation, and then those of the other lines that show it
 */
export function surroundingsOf(history: History, moments: readonly number[]): string | null {
  // A history from another tool does not say what has happened to the servers.
  const knowsServers = history.faults.length > 0 || history.servers.length > 0;
  if (!knowsServers || moments.length === 0) return null;

  const distance = ({ from, to }: Happening): number =>
    min(moments, (moment) => Math.max(from - moment, moment - to, 0))!;
  const near = happeningsIn(history)
    .filter((happening) => distance(happening) <= NEAR_US)
    .sort((a, b) => distance(a) - distance(b))
    .slice(0, MAX_NAMED)
    .sort((a, b) => a.from - b.from);
  if (near.length === 0) return "No fault and no new leader within ten seconds before or after.";

  const descriptions = near.map(
    (happening) => `${happening.text}, ${when(happening, moments[0]!)}`,
  );
  return `Around it: ${descriptions.join("; ")}.`;
}

function happeningsIn(history: History): Happening[] {
  const faults = faultPeriodsOf(history).map(({ from, to, fault, detail }) => {
    const what = detail.replace(/^over: /, "");
    return { from, to, text: what === "" ? fault : `${fault} (${what})` };
  });

  const leaders = history.servers
    .filter(({ state }) => state === "leading")
    .slice(1)
    .map(({ t, server }) => ({ from: t, to: t, text: `server ${server} begins to lead` }));

  return [...faults, ...leaders];
}

function when({ from, to }: Happening, moment: number): string {
  if (from > moment) return `${seconds(from - moment)} later`;
  if (to < moment) return `${seconds(moment - to)} before`;
  return to === from ? "at the same moment" : "in progress at the time";
}

function seconds(us: number): string {
  return `${(us / 1e6).toFixed(1)} s`;
}
