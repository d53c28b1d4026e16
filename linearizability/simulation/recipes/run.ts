/** Runs the commands that fast-check draws for a recipe, while the simulator's nemeses strike the servers. */
import fc from "fast-check";
import { ZooKeeperError } from "../../../src/client/index.ts";
import type { Disturbance } from "../../cluster/network/wire.ts";
import type { Workload, WorkloadContext } from "../../workloads/workload-context.ts";
import { type Schedule, scheduleOf } from "../schedule.ts";
import { simulate } from "../simulate.ts";
import type { SimulatedCluster } from "../simulated-cluster.ts";
import { type RecipeModel, Stage } from "./stage.ts";

const ACTORS = 3;
const MOST_COMMANDS = 200;
const MOST_STRIKES = 10;
const FAULT_MS = 8000;
const SESSION_MS = 1500;

interface Real {
  readonly stage: Stage;
  readonly recipe: RecipeModel;
  readonly context: WorkloadContext;
}

type Command = fc.AsyncCommand<object, Real>;

const command = (text: string, run: (real: Real) => unknown): Command => ({
  check: () => true,
  run: async (_, real) => void (real.context.running && (await run(real))),
  toString: () => text,
});

/** What happens to the links of one client: towards the servers, and back. */
const CUTS: Readonly<Record<string, readonly [forth: Disturbance, back: Disturbance]>> = {
  reset: [{ refuse: true }, {}],
  mute: [{ hold: true }, { hold: true }],
  "lose answers": [{}, { hold: true }],
  "lose answers, then reset": [{}, { hold: true }],
  "delay answers": [{}, { delayMs: SESSION_MS / 3 }],
};

function commandsOf(): fc.Arbitrary<Command>[] {
  const actor = fc.nat(ACTORS - 1);
  const choice = fc.nat(999);
  const timeoutMs = fc.constantFrom(undefined, undefined, undefined, 0, 1, 3, 10, 50, 400, 3000);
  const nth = (set: ReadonlySet<() => void>, index: number) => [...set][index % set.size]?.();
  const use = fc
    .tuple(actor, choice, timeoutMs)
    .map(([a, c, ms]) => command(`use(${a}, ${c}, ${ms})`, ({ stage, recipe }) => recipe.use(stage.actors[a]!, c, ms)));
  const pause = fc
    .constantFrom(0, 1, 2, 5, 20, 100, 300, 1000)
    .map((ms) => command(`pause(${ms})`, ({ context }) => context.sleep(ms)));
  const release = choice.map((c) => command(`release(${c})`, ({ stage }) => nth(stage.releases, c)));
  const abort = choice.map((c) => command(`abort(${c})`, ({ stage }) => nth(stage.aborts, c)));
  const intrude = choice.map((c) =>
    command(`intrude(${c})`, ({ stage, recipe }) =>
      recipe
        .intrude(stage.intruder, c)
        .catch((error: unknown) => error instanceof ZooKeeperError || Promise.reject(error)),
    ),
  );
  const restart = actor.map((a) => command(`restart(${a})`, ({ stage }) => stage.restart(stage.actors[a]!)));
  const cut = fc
    .tuple(actor, fc.constantFrom(...Object.keys(CUTS)), fc.constantFrom(5, 5, 50, 100, 700, 1300, 2500))
    .map(([a, kind, ms]) =>
      command(`cut(${a}, ${kind}, ${ms})`, ({ stage, context }) => {
        const { links } = stage.actors[a]!.links;
        const [forth, back] = CUTS[kind]!;
        const lifts = links.flatMap((link) => [link.forth.disturb(forth), link.back.disturb(back)]);
        if (kind === "reset") for (const link of links) link.reset();
        void context.sleep(ms).then(() => {
          if (kind.endsWith("then reset")) for (const link of links) link.reset();
          for (const lift of lifts) lift();
        });
      }),
    );
  return [
    use,
    use,
    use,
    use,
    use,
    pause,
    pause,
    pause,
    pause,
    release,
    release,
    abort,
    intrude,
    cut,
    cut,
    fc.oneof(restart, pause, pause),
  ];
}

/** A schedule of the simulator, without its workloads, and with some of its strikes spread over the commands' time. */
function scheduleFor(seed: number, strikes: number): Schedule {
  const drawn = scheduleOf(seed);
  const chosen = drawn.strikes.filter((_, index) => index % Math.floor(drawn.strikes.length / MOST_STRIKES) === 0);
  return {
    ...drawn,
    ...{ workloads: [], lasting: null, restores: false, checksTraces: false, faultMs: FAULT_MS, load: 0.02 },
    tickTimeMs: Math.min(drawn.tickTimeMs, SESSION_MS / 10),
    strikes: chosen.slice(0, strikes).map((strike) => ({ ...strike, atMs: (strike.atMs / drawn.faultMs) * FAULT_MS })),
  };
}

/** @param seen receives what the runs have come upon */
export function recipeProperty(modelOf: (stage: Stage) => RecipeModel, seen: Map<string, number>) {
  const commands = fc.commands(commandsOf(), { maxCommands: MOST_COMMANDS, size: "max" });
  const seeds = fc.noShrink(fc.noBias(fc.nat(1e9)));
  return fc.asyncProperty(seeds, fc.noBias(fc.nat(MOST_STRIKES)), commands, async (seed, strikes, drawn) => {
    const workloadOf = (cluster: SimulatedCluster): Workload => {
      const stage = new Stage(cluster, seed, SESSION_MS, seen);
      const recipe = modelOf(stage);
      return {
        name: "recipe",
        about: "the commands of a recipe's model",
        perSecond: 0,
        setUp: () => stage.open(ACTORS),
        run: async (context) => {
          await fc.asyncModelRun(() => ({ model: {}, real: { stage, recipe, context } }), drawn);
          await context.sleep(Number.MAX_SAFE_INTEGER);
        },
        finish: async () => {
          await recipe.finish();
          await stage.close();
        },
      };
    };
    const { failures } = await simulate(scheduleFor(seed, strikes), { workloadOf });
    if (failures.length > 0) throw new Error(`${failures[0]!.name}: ${failures[0]!.detail}`);
  });
}
