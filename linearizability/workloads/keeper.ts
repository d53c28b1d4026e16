/**
 * The workload "keeper": clients build and remove a few small subtrees with the requests that
 * ClickHouse Keeper adds to the protocol, alone and in multis, and list and watch them. The clients
 * only record what they see; the checker judges the history later.
 */
import { Perms } from "../../src/common/protocol/opcodes.ts";
import type { Random } from "../../src/testing/random.ts";
import type { CreateArgs, KeeperOperation, SubOperation } from "../history/format.ts";
import type { RecordedClient } from "../recording/recorded-client.ts";
import { attempt, prepare, type Workload } from "./workload-context.ts";

const ROOT = "/subtrees";
const ACTORS = 3;
const PER_SECOND = 10;

/** So many requests go out together, so that each meets the uncommitted ones before it. */
const TOGETHER = 3;

/** The nodes are up to this many levels below ROOT, with two names on each level. */
const DEPTH = 3;

export const keeper: Workload = {
  name: "keeper",
  about: "clients build, list and remove subtrees with the requests of ClickHouse Keeper",
  perSecond: TOGETHER * ACTORS * PER_SECOND,
  settings: { "zoetrope.keeperExtensions": "true" },
  lacks: (kind) =>
    kind === "zoetrope" ? null : "it needs Zoetrope's setting zoetrope.keeperExtensions",
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    let values = 0;
    await context.crowd(ACTORS, (index) =>
      context.actor(`keeper ${index}`, (client, random) =>
        context.paced(PER_SECOND, random, client, async () => {
          const send = () => attempt(() => request(client, random, String(values++)));
          await Promise.all(Array.from({ length: TOGETHER }, send));
        }),
      ),
    );
  },
};

/** Sends one random request. `value` is the data of whatever it writes. */
function request({ zk, keeper }: RecordedClient, random: Random, value: string): Promise<unknown> {
  switch (random.weighted({ alone: 35, multi: 20, branch: 15, list: 20, set: 5, watch: 5 })) {
    case "alone":
      return keeper.alone(keeperOp(random, value));

    case "multi": {
      const ops = Array.from({ length: random.int(1, 3) }, () =>
        random.chance(0.75) ? keeperOp(random, value) : ordinaryOp(random, value),
      );
      return keeper.multi(ops);
    }

    // As ClickHouse creates a node together with its ancestors.
    case "branch": {
      const leaf = pathAt(random, DEPTH);
      const paths = [leaf.slice(0, -4), leaf.slice(0, -2), leaf];
      return keeper.multi(
        paths.map((path) => ({ op: "createIfNotExists", args: node(random, path, value) })),
      );
    }

    case "list":
      return keeper.list({
        path: pathAt(random, random.below(DEPTH)),
        kind: random.pick(["all", "persistent", "ephemeral"] as const),
        withStat: random.chance(0.4),
        withData: random.chance(0.4),
      });

    case "set":
      return zk.setData(anyPath(random), value);

    // A recursive remove must fire the watches of the nodes below its path too.
    case "watch": {
      const path = pathAt(random, random.int(1, DEPTH - 1));
      return random.chance(0.5) ? zk.exists(path, () => {}) : zk.getChildren(path, () => {});
    }
  }
}

function keeperOp(random: Random, value: string): Exclude<KeeperOperation, SubOperation> {
  const path = anyPath(random);
  const version = random.pick([-1, -1, 0, 1]);
  const op = random.weighted({
    createIfNotExists: 25,
    tryRemove: 30,
    removeRecursive: 15,
    checkNotExists: 15,
    checkStat: 15,
  });

  switch (op) {
    case "createIfNotExists":
      return { op, args: node(random, path, value) };
    case "removeRecursive":
      return { op, args: { path, limit: random.int(1, 8) } };
    case "checkStat": {
      const field = random.pick(["version", "cversion", "numChildren"]);
      return { op, args: { path, version, stat: { [field]: random.below(2) } } };
    }
    default:
      return { op, args: { path, version } };
  }
}

function ordinaryOp(random: Random, value: string): SubOperation {
  const path = anyPath(random);
  return random.pick<SubOperation>([
    { op: "create", args: node(random, path, value) },
    { op: "setData", args: { path, data: value, version: -1 } },
    { op: "delete", args: { path, version: -1 } },
    { op: "check", args: { path, version: 0 } },
  ]);
}

/** Some nodes of the lowest level are ephemeral, and some refuse a list or a recursive remove. */
function node(random: Random, path: string, data: string): CreateArgs {
  const isLeaf = path.split("/").length - 2 === DEPTH;
  const mode = isLeaf && random.chance(0.4) ? "ephemeral" : "persistent";
  if (!isLeaf || random.chance(0.95)) return { path, data, mode };

  const perms = Perms.ALL - random.pick([Perms.READ, Perms.DELETE]);
  return { path, data, mode, acl: [{ perms, scheme: "world", id: "anyone" }] };
}

function anyPath(random: Random): string {
  return pathAt(random, random.int(1, DEPTH));
}

function pathAt(random: Random, depth: number): string {
  return [ROOT, ...Array.from({ length: depth }, () => random.pick(["a", "b"]))].join("/");
}
