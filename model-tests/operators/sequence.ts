/**
 * One generated sequence of an operator's work. It has episodes of one to three procedures, and
 * after each episode all members must come to serve again. Everything follows from the seed.
 */
import { Random } from "../../src/testing/random.ts";
import { HOLDER_TIMEOUT_MS, Installation, type Outcome } from "./installation.ts";
import { PROCEDURES, type Procedure } from "./procedures.ts";
import type { Site } from "./site.ts";

export interface SequenceOptions {
  readonly seed: number;
  readonly episodes: number;
  /** Whether to do only what can also be done with Apache ZooKeeper, for a comparison. */
  readonly withoutCommands?: boolean;
  /**
   * Whether each of our processes listens before the next one is started. Otherwise a later one may
   * overtake it, and the others may have elected a leader before it can vote.
   */
  readonly startsInOrder?: boolean;
  /** Whether clients change ACLs, and all old logs are purged. By default, the seed decides. */
  readonly isForgetful?: boolean;
}

export interface Sequence {
  /** What the operator has done, in words. */
  readonly steps: readonly string[];
  /** The names of the procedures that have run. */
  readonly procedures: ReadonlySet<string>;
  /** One for each episode that has ended well. */
  readonly outcomes: readonly Outcome[];
  /** What has ended the sequence early, with the steps and the servers' logs; null if nothing. */
  readonly failure: string | null;
}

/** The lines of zoo.cfg for a seed. Small limits let a few txns reach snapshots and old logs. */
export function settingsOf(seed: number): string[] {
  const random = Random.of(seed, "settings");
  return [
    "tickTime=400",
    "initLimit=10",
    "syncLimit=5",
    "preAllocSize=16",
    `maxSessionTimeout=${HOLDER_TIMEOUT_MS}`,
    // The lock's holder must be able to resume its session, also on a copy without the secret.
    "zoetrope.apacheSessionPasswords=true",
    ...(random.chance(0.4) ? ["snapCount=20"] : []),
    ...(random.chance(0.4) ? ["commitLogCount=2"] : []),
    // With its usual pause, the scrubber must notice removed files from its listings.
    ...(random.chance(0.5) ? ["zoetrope.scrubInterval=0"] : []),
  ];
}

export async function runSequence(site: Site, options: SequenceOptions): Promise<Sequence> {
  const { seed, episodes } = options;
  const isForgetful = !options.withoutCommands && Random.of(seed, "forgetful").chance(0.5);
  const installation = new Installation(site, seed, { isForgetful, ...options });
  const { steps } = installation;
  const procedures = new Set<string>();
  const outcomes: Outcome[] = [];

  try {
    if (installation.random.chance(0.6)) installation.configure(site.hosts.slice(0, 3));
    await installation.bringUp();
    await installation.write(5);

    for (let episode = 1; episode <= episodes; episode++) {
      // What servers do in one episode must not change the choices of the next.
      installation.random = Random.of(seed, `episode ${episode}`);
      installation.isQuiet = Random.of(seed, `load ${episode}`).chance(0.4);
      installation.note(`-- episode ${episode}${installation.isQuiet ? ", quiet" : ""}`);

      for (let left = installation.random.int(1, 3); left > 0; left--) {
        const procedure = choose(installation);
        if (procedure === undefined) break;

        procedures.add(procedure.name);
        if (procedure.isMistake) installation.mistakes++;
        await procedure.run(installation);
        await installation.meanwhile(0);
      }
      outcomes.push(await installation.bringUp());
    }
    return { steps, procedures, outcomes, failure: null };
  } catch (error) {
    const logs = site.hosts.map(({ id, output }) => `--- host ${id}\n${output.slice(-3000)}`);
    const failure = [String(error), ...steps, ...logs].join("\n");
    return { steps, procedures, outcomes, failure };
  }
}

function choose(installation: Installation): Procedure | undefined {
  const possible = PROCEDURES.filter(
    ({ needsCommands, isPossible }) =>
      (installation.usesCommands || !needsCommands) && (isPossible?.(installation) ?? true),
  );
  const lots = possible.flatMap((procedure) => Array<Procedure>(procedure.weight).fill(procedure));
  return lots.length === 0 ? undefined : installation.random.pick(lots);
}
