/**
 * The workload "watch": watches of every kind on a few nodes that are created, changed and deleted.
 * Every watcher sets its one-shot watches again when they have fired, on whichever connection it
 * has then; some also have persistent ones.
 *
 * After some hundred operations all clients move to a new set of nodes, so that each history is
 * small enough for the checker's search.
 */
import type { Random } from "../../src/testing/random.ts";
import type { RecordedClient } from "../recording/recorded-client.ts";
import { attempt, prepare, type Workload, type WorkloadContext } from "./workload-context.ts";

const ROOT = "/watch";
const WRITERS = 3;
const WATCHERS = 4;
const PER_SECOND = 18;

/** Number of operations by all clients on one set of nodes. */
const USES = 700;

/** The paths of one set: flat `nodes` below `root`, and `branches` with children below `tree`. */
class NodeSet {
  readonly root: string;
  readonly tree: string;
  readonly nodes: readonly string[];
  readonly branches: readonly string[];

  constructor(index: number) {
    this.root = `${ROOT}/g${index}`;
    this.tree = `${this.root}/tree`;
    this.nodes = Array.from({ length: 6 }, (_, node) => `${this.root}/w${node}`);
    this.branches = Array.from({ length: 3 }, (_, branch) => `${this.tree}/b${branch}`);
  }
}

/** Hands out the current set of nodes, and replaces it after `USES` operations. */
class NodeSets {
  #index = 0;
  #left = USES;
  #current = new NodeSet(0);

  /** Returns the current set of nodes, and counts this use. */
  take(): NodeSet {
    if (this.#left > 0) {
      this.#left--;
    } else {
      this.#left = USES;
      this.#index++;
      this.#current = new NodeSet(this.#index);
    }
    return this.#current;
  }
}

export const watch: Workload = {
  name: "watch",
  about:
    "one-shot, exists, child, persistent and recursive watches on nodes that are created, " +
    "changed and deleted",
  uses: "multi",
  perSecond: 200,
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    const nodeSets = new NodeSets();
    const writers = context.crowd(WRITERS, (index) =>
      context.actor(`watch writer ${index}`, (client, random) =>
        write(context, client, random, nodeSets),
      ),
    );
    const watchers = context.crowd(WATCHERS, (index) =>
      context.actor(`watcher ${index}`, (client, random) =>
        observe(context, client, random, nodeSets, index),
      ),
    );
    await Promise.all([writers, watchers]);
  },
};

// ---- writers

async function write(
  context: WorkloadContext,
  client: RecordedClient,
  random: Random,
  nodeSets: NodeSets,
): Promise<void> {
  let value = 0;
  let nodeSet: NodeSet | null = null;
  await context.paced(PER_SECOND, random, client, async () => {
    const current = nodeSets.take();
    if (current !== nodeSet) {
      await layOut(client, current);
      if (nodeSet !== null) await clear(client, nodeSet);
      nodeSet = current;
    }
    await change(client, random, current, `${client.proc}.${++value}`);
  });
}

/** Creates the nodes. Only the first client succeeds; the others get an error that is ignored. */
async function layOut({ zk }: RecordedClient, { root, tree, branches }: NodeSet): Promise<void> {
  await Promise.all([root, tree, ...branches].map((path) => attempt(() => zk.create(path))));
}

async function clear({ zk }: RecordedClient, { nodes, branches }: NodeSet): Promise<void> {
  const leaves = branches.flatMap((branch) => [0, 1, 2, 3].map((leaf) => `${branch}/n${leaf}`));
  await Promise.all(
    [...nodes, ...leaves, ...branches].map((path) => attempt(() => zk.delete(path))),
  );
}

async function change(
  { zk }: RecordedClient,
  random: Random,
  nodeSet: NodeSet,
  data: string,
): Promise<void> {
  const { nodes, branches } = nodeSet;
  const path = random.chance(0.7)
    ? random.pick(nodes)
    : `${random.pick(branches)}/n${random.int(0, 2)}`;

  switch (random.weighted({ create: 30, set: 40, remove: 20, again: 5, multi: 5 })) {
    case "create":
      await zk.create(path, data, { ephemeral: random.chance(0.15) });
      break;
    case "set":
      await zk.setData(path, data);
      break;
    case "remove":
      await zk.delete(path);
      break;
    case "again":
      // One watch reports these two changes once.
      await Promise.allSettled([zk.delete(path), zk.create(path, data)]);
      break;
    case "multi":
      await zk
        .transaction()
        .setData(random.pick(branches), data)
        .create(`${random.pick(branches)}/n3`, data)
        .commit();
      await zk.delete(`${random.pick(branches)}/n3`);
  }
}

// ---- watchers

type Kind = "data" | "exists" | "child";

/** Keeps watches on the current nodes. Watchers with an odd index also have persistent ones. */
async function observe(
  context: WorkloadContext,
  client: RecordedClient,
  random: Random,
  nodeSets: NodeSets,
  index: number,
): Promise<void> {
  const { zk } = client;
  let nodeSet: NodeSet | null = null;

  // The one-shot watches that must be set, as "kind path".
  let wanted = new Set<string>();

  await context.paced(PER_SECOND * 2, random, client, async () => {
    const current = nodeSets.take();
    if (current !== nodeSet) {
      if (index % 2 === 1 && context.has("addWatch")) {
        await persist(client, random, current, nodeSet, index);
      }
      nodeSet = current;
      wanted = wantedOf(current, random);
    }

    const [next] = wanted;
    if (next !== undefined) {
      wanted.delete(next);
      const [kind, path] = next.split(" ") as [Kind, string];
      await setWatch(client, path, kind, wanted);
      return;
    }

    // If a connection is lost between a watch and its event, nothing would set the watch again, so
    // it is also set at random times.
    const path = random.pick(current.nodes);
    if (random.chance(0.3)) {
      await setWatch(client, path, random.pick(["data", "exists"] as const), wanted);
    } else {
      await zk.getData(path);
    }
  });
}

function wantedOf({ root, nodes, branches }: NodeSet, random: Random): Set<string> {
  const own = nodes.map((path) => `${random.chance(0.5) ? "data" : "exists"} ${path}`);
  return new Set([...own, ...[root, ...branches].map((path) => `child ${path}`)]);
}

/**
 * Moves the persistent watches from the old nodes to the new ones. Watcher 1 has a recursive one.
 */
async function persist(
  { zk }: RecordedClient,
  random: Random,
  nodeSet: NodeSet,
  before: NodeSet | null,
  index: number,
): Promise<void> {
  if (before !== null) {
    const left = index === 1 ? [...before.branches, before.tree] : before.branches;
    await Promise.all(left.map((path) => attempt(() => zk.removeWatches(path))));
  }

  const branch = random.pick(nodeSet.branches);
  await attempt(() => zk.addWatch(branch, () => {}, { recursive: false }));
  if (index === 1) await attempt(() => zk.addWatch(nodeSet.tree, () => {}, { recursive: true }));
}

/** Sets a one-shot watch, which is added to `wanted` again when it has fired. */
async function setWatch(
  { zk }: RecordedClient,
  path: string,
  kind: Kind,
  wanted: Set<string>,
): Promise<void> {
  const again = (): void => {
    wanted.add(`${kind} ${path}`);
  };

  if (kind === "exists") {
    await attempt(() => zk.exists(path, again));
  } else if (kind === "child") {
    await attempt(() => zk.getChildren(path, again));
  } else if ((await attempt(() => zk.getData(path, again))) === null) {
    // The node does not exist yet, so wait for its creation.
    await attempt(() => zk.exists(path, again));
  }
}
