/**
 * The wide survey's jobs of an operator, each on a large tree: starting a server, replacing a
 * follower's disk, using the shell, and making and restoring a backup.
 */
import { join } from "node:path";
import { execa } from "execa";
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import { ROOT } from "../load/requests.ts";
import type { Figure } from "../results.ts";
import { START_TIMEOUT_MS, ZOETROPE_COMMAND } from "../systems/system.ts";
import { restartMs, withTree } from "./at-scale.ts";
import { type Event, type EventContext, figure, result, unprobed } from "./event.ts";

/** The share of a tree that the jobs get which send a request for each znode. */
const SHARE_BY_REQUESTS = 0.05;

export const startAndJoin: Event = (context) => {
  const options = { servers: 3, settings: ["initLimit=100"] };

  return withTree(unprobed(context), nodesOf(context), options, async (ensemble) => {
    const follower = (await ensemble.followers())[0]!;
    const restart = figure("a follower restarts", await restartMs(follower), "ms");

    await follower.kill();
    follower.wipe();
    const joining = await timed("a follower with an empty disk joins", () => {
      follower.start();
      return follower.serves(START_TIMEOUT_MS);
    });

    return result(context, [restart, joining]);
  });
};

/** Each system's own shell, on its own server. The times include the start of the shell. */
export const shellCommands: Event = (context) => {
  const nodes = Math.round(nodesOf(context) * SHARE_BY_REQUESTS);
  const [program, ...args] = context.system.shell!;

  return withTree(context, nodes, { servers: 1 }, async ({ addresses }) => {
    const figures: Figure[] = [];
    for (const command of ["stat", "ls", "ls -R", "deleteall"]) {
      const line = [...args, "-server", addresses, ...command.split(" "), ROOT];
      figures.push(await timed(command, () => execa(program!, line, { stdout: "ignore" })));
    }
    return result(context, figures);
  });
};

/** Apache ZooKeeper has no such commands. */
export const backupAndRestore: Event = async (context) => {
  const nodes = nodesOf(context);
  const ofFiles = await withTree(context, nodes, { servers: 1 }, async (ensemble) => {
    const restored = join(ensemble.server(1).directory, "restored");
    return [
      await timed("backup", () => backUp(ensemble)),
      await timed("restore --to", () => zoetrope("restore", backupOf(ensemble), "--to", restored)),
    ];
  });

  const fewer = Math.round(nodes * SHARE_BY_REQUESTS);
  const byRequests = await withTree(context, fewer, { servers: 1 }, async (ensemble) => {
    await backUp(ensemble);
    await zoetrope("cli", "-server", ensemble.addresses, "deleteall", ROOT);

    return timed(`restore --into, ${fewer.toLocaleString("en")} znodes`, () =>
      zoetrope("restore", backupOf(ensemble), "--into", ensemble.addresses),
    );
  });

  return result(context, [...ofFiles, byRequests]);
};

function nodesOf({ scenario }: EventContext): number {
  return scenario.sizes!.nodes;
}

function backupOf(ensemble: Ensemble): string {
  return join(ensemble.server(1).directory, "backup");
}

function backUp(ensemble: Ensemble): Promise<unknown> {
  return zoetrope("backup", "--once", ensemble.server(1).dataDir, backupOf(ensemble));
}

function zoetrope(...args: readonly string[]): Promise<unknown> {
  return execa(ZOETROPE_COMMAND, args, { stdout: "ignore" });
}

async function timed(name: string, job: () => Promise<unknown>): Promise<Figure> {
  const startedMs = performance.now();
  await job();
  return figure(name, performance.now() - startedMs, "ms");
}
