/**
 * Looks inside the warm servers of a comparison while they take turns under one load. It first
 * takes CPU profiles, and then watches what the servers wait for, because that costs CPU time.
 */
import { sum } from "d3-array";
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { Turn } from "../load/jobs/job.ts";
import { askProbes } from "../probe/probe-client.ts";
import type { Waits } from "../probe/waits.ts";
import type { Profiled } from "../profile/difference.ts";

/** For how long each ensemble is profiled, and for how long its waits are watched. */
const PROFILE_SECONDS = 6;
const WAITS_SECONDS = 1.5;

/** What was found in the servers of one revision. */
export interface Inspected {
  readonly profiled: Profiled;

  /** The waits of each server, during this many requests. */
  readonly waits: readonly Waits[];
  readonly requests: number;

  /** The mean µs from a proposal to its commit; NaN if there were none. */
  readonly commitMicros: number;
}

/** @param runLoad runs some rounds of the load, and returns the turns of each ensemble */
export async function inspect(
  ensembles: readonly Ensemble[],
  runLoad: () => Promise<readonly (readonly Turn[])[]>,
): Promise<Inspected[]> {
  const forEach = <T>(ask: (ensemble: Ensemble) => Promise<T>) => Promise.all(ensembles.map(ask));

  /** Returns the number of requests of each ensemble. */
  const runFor = async (seconds: number): Promise<number[]> => {
    const turns = ensembles.map((): Turn[] => []);
    while (sum(turns[0]!, (turn) => turn.seconds) < seconds) {
      for (const [side, own] of (await runLoad()).entries()) turns[side]!.push(...own);
    }
    return turns.map((own) => sum(own, ({ requests }) => requests));
  };

  await forEach((ensemble) => askProbes(ensemble, "start-profile"));
  const profiledRequests = await runFor(PROFILE_SECONDS);
  const profiles = await forEach((ensemble) => askProbes(ensemble, "profile"));

  const commitsBefore = await forEach(commitsOf);
  await forEach((ensemble) => askProbes(ensemble, "watch-waits"));
  const requests = await runFor(WAITS_SECONDS);
  const waits = await forEach((ensemble) => askProbes(ensemble, "waits"));
  const commits = await forEach(commitsOf);

  return ensembles.map((_, side) => {
    const growthOf = (key: "ms" | "count") => commits[side]![key] - commitsBefore[side]![key];
    return {
      profiled: { profiles: profiles[side]!, requests: profiledRequests[side]! },
      waits: waits[side]!,
      requests: requests[side]!,
      commitMicros: (1000 * growthOf("ms")) / growthOf("count"),
    };
  });
}

/** How many proposals the leader has committed, and how long they waited for a quorum in all. */
async function commitsOf(ensemble: Ensemble) {
  const metrics = await (await ensemble.leader()).ask("mntr");
  const read = (kind: string) =>
    Number(RegExp(`^zk_${kind}_quorum_ack_latency\\s+(\\S+)$`, "m").exec(metrics)?.[1]);
  return { ms: read("sum"), count: read("cnt") };
}
