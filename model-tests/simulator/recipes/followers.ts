/**
 * Models of the client's recipes that follow the tree, for the simulated runs of run.ts: group
 * memberships and service registrations, caches, and loops over changes. They may lag during
 * faults, but afterwards each must agree with the servers.
 */

import { fallbackOn } from "../../../src/client/errors.ts";
import { NoAuth, NodeExists, NoNode, type Operations } from "../../../src/client/index.ts";
import { childPath } from "../../../src/client/paths.ts";
import {
  followGroup,
  followNode,
  followServices,
  joinGroup,
  type KeptNode,
  registerService,
  TreeCache,
} from "../../../src/client/recipes/index.ts";
import { ACL, type CallOptions, HOME, type RecipeModel, type Stage, UNREADABLE } from "./stage.ts";

const ROOT = `${HOME}/services/web`;

/**
 * Given the servers' data by path, returns what a loop or a cache shows and what it should show;
 * undefined if it has ended.
 */
type Comparison = (
  tree: ReadonlyMap<string, string>,
) => readonly [shown: unknown, expected: unknown] | undefined;

/** The data of the nodes that can be read, by path. */
async function treeOf(zk: Operations, path = ROOT): Promise<[string, string][]> {
  const node = await Promise.all([zk.getData(path), zk.getChildren(path)]).catch(
    fallbackOn([NoNode, NoAuth], null),
  );
  if (node === null) return [];

  const [{ data }, names] = node;
  const below = await Promise.all(names.map((name) => treeOf(zk, childPath(path, name))));
  return [[path, String(data)], ...below.flat()];
}

/** Requires that all comparisons come to agree with the servers. */
function compareAll(
  stage: Stage,
  property: string,
  comparisons: readonly Comparison[],
): Promise<void> {
  return stage.eventually(property, async () => {
    const tree = new Map((await stage.witness(treeOf)).sort());
    for (const compare of comparisons) {
      const pair = compare(tree);
      if (pair === undefined) continue;

      const shown = JSON.stringify(pair[0]);
      const expected = JSON.stringify(pair[1]);
      if (shown !== expected) return `${shown} instead of ${expected}.`;
      if (shown !== undefined) stage.count("a comparison");
    }
    return null;
  });
}

const sorted = (entries: Iterable<readonly [string, unknown]>, prefix = "") =>
  [...entries].map(([name, data]) => [prefix + name, String(data)]).sort();

/**
 * Clients join a group or register a service, change their data, and follow the members. Some names
 * are shared, so that clients often claim the same one.
 */
export function groupModel(stage: Stage): RecipeModel {
  const kept = new Set<{ readonly path: string; readonly node: KeptNode; data: string }>();
  const comparisons: Comparison[] = [];
  let joining = 0;
  let ownNames = 0;

  const members = (tree: ReadonlyMap<string, string>) =>
    [...tree].filter(([path]) => path !== ROOT);

  // No join hangs, exactly the kept nodes exist, and those with a name of their own have their
  // data.
  const isRegistered: Comparison = (tree) => {
    const paths = [...kept].filter(({ node }) => !node.lost.aborted).map(({ path }) => path);
    const alone = [...kept].filter(({ path }) => path.includes("/own") && paths.includes(path));
    const existing = members(tree).flatMap(([path]) => (path.includes("foreign") ? [] : path));
    return [
      [joining, existing, alone.map(({ path }) => tree.get(path))],
      [0, [...new Set(paths)].sort(), alone.map(({ data }) => data)],
    ];
  };

  return {
    use({ zk }, choice, timeoutMs) {
      if (choice % 6 === 0) {
        const loop = stage.follow(
          zk,
          (signal) => followGroup(zk, ROOT, { signal }),
          () => stage.sleep(choice % 100),
        );
        comparisons.push((tree) =>
          loop.isOver ? undefined : [sorted(loop.value ?? [["", ""]], `${ROOT}/`), members(tree)],
        );
      } else if (choice % 6 === 1) {
        const loop = stage.follow(zk, (signal) =>
          followServices(zk, `${HOME}/services`, "web", { signal }),
        );
        const ids = (tree: ReadonlyMap<string, string>) =>
          members(tree).flatMap(([, data]) => (data.startsWith("{") ? JSON.parse(data).id : []));
        comparisons.push((tree) =>
          loop.isOver ? undefined : [loop.value?.map(({ id }) => id).sort(), ids(tree)],
        );
      } else if (choice % 6 === 2) {
        const member = [...kept][choice % kept.size];
        if (member === undefined || member.node.lost.aborted) return;
        member.data = `changed ${choice}`;
        member.node.setData(member.data).catch(() => {
          if (!member.node.lost.aborted) stage.fail("NoComplaint", "setData");
        });
      } else {
        const id = choice % 6 === 3 ? `shared${choice % 5 === 0}` : `own${ownNames++}`;
        const service = { name: "web", address: "a", id };
        const join = async (options: CallOptions): Promise<[KeptNode, string]> => {
          if (choice % 6 < 5) {
            return [await joinGroup(zk, ROOT, id, `${choice}`, options), `${choice}`];
          }
          const node = await registerService(zk, `${HOME}/services`, service, options);
          return [node, JSON.stringify(node.instance)];
        };

        const done = ([node, data]: [KeptNode, string]): void => {
          const member = { path: `${ROOT}/${id}`, node, data };
          joining--;
          kept.add(member);
          node.lost.addEventListener("abort", () => {
            if (!zk.ended.aborted) stage.fail("NoComplaint", node.lost.reason.stack);
          });
          stage.keep(() => {
            kept.delete(member);
            return node.release();
          });
        };

        const isTolerated = (error: Error) =>
          error instanceof NodeExists && id.startsWith("shared");
        joining++;
        stage.call(zk, timeoutMs, join, { done, isTolerated, failed: () => joining-- });
      }
    },

    async intrude(zk, choice) {
      const victim = [...kept][choice % kept.size];
      if (choice % 3 === 0 && victim !== undefined) return zk.delete(victim.path);

      await zk
        .create(`${ROOT}/foreign`, "not JSON", { parents: true, acl: ACL })
        .catch(fallbackOn([NodeExists], null));
      return zk.create(`${ROOT}/foreign-hidden`, null, { acl: UNREADABLE });
    },

    async finish() {
      await compareAll(stage, "RegistrationsComeBack", [isRegistered, ...comparisons]);

      // Two clients with one name must not replace each other's node without end.
      const before = await stage.witness((zk) => zk.exists(ROOT));
      await stage.sleep(500);
      const changes =
        ((await stage.witness((zk) => zk.exists(ROOT)))?.cversion ?? 0) - (before?.cversion ?? 0);
      if (changes > 4 * kept.size + 4) {
        stage.fail("NoFight", `The group has changed ${changes} times at rest.`);
      }
    },
  };
}

/**
 * Clients follow a node, watch its children or cache a subtree, while others change the nodes. All
 * loops of a client are on few paths, so that they begin and end beside each other.
 */
export function cacheModel(stage: Stage): RecipeModel {
  const paths = [ROOT, `${ROOT}/a`, `${ROOT}/a/b`, `${ROOT}/c`];
  const comparisons: Comparison[] = [];

  const change = (zk: Operations, choice: number) => {
    const path = paths[choice % paths.length]!;
    if (choice % 5 === 0) return zk.deleteAll(path);
    if (choice % 7 === 0) return zk.create(`${path}/foreign`, null, { acl: UNREADABLE });
    return zk.set(path, `${choice}`, { acl: ACL });
  };

  return {
    use({ zk }, choice, timeoutMs) {
      const path = paths[choice % 3 === 0 ? 1 : 0]!;
      const kind = choice % 8;

      if (kind === 0) {
        const loop = stage.follow(zk, (signal) => followNode(zk, path, { signal }));
        comparisons.push((tree) =>
          loop.isOver ? undefined : [loop.value && String(loop.value.data), tree.get(path) ?? null],
        );
      } else if (kind === 1) {
        let names: string[] | null | undefined;
        const look = async () => {
          const children = zk
            .with({ retry: true })
            .getChildren(path)
            .catch(fallbackOn([NoNode], null));
          names = (await children)?.filter((name) => name !== "foreign").sort() ?? null;
        };
        const loop = stage.follow(zk, (signal) => zk.watch(path, { signal }), look);

        const below = (tree: ReadonlyMap<string, string>) =>
          ["a", "b", "c"].filter((name) => tree.has(`${path}/${name}`));
        comparisons.push((tree) =>
          loop.isOver ? undefined : [names, tree.has(path) ? below(tree) : null],
        );
      } else if (kind === 2) {
        const done = (cache: TreeCache): void => {
          // Replaying the cache's changes on its first content must give its current content.
          const replayed = new Map([...cache.entries()].map(([name, { data }]) => [name, data]));
          const changes = cache.changes();
          const replay = async (): Promise<void> => {
            for await (const { type, path, node } of changes) {
              if (replayed.has(path) === (type === "added")) {
                stage.fail("ChangesAddUp", `${path} is ${type}.`);
              }
              if (type === "removed") {
                replayed.delete(path);
              } else {
                replayed.set(path, node.data);
              }
            }
          };

          const ended = replay();
          stage.keep(() => {
            cache.close();
            return ended;
          });

          const cached = () => sorted([...cache.entries()].map(([name, { data }]) => [name, data]));
          comparisons.push((tree) =>
            cache.lost.aborted
              ? undefined
              : [
                  [cached(), sorted(replayed)],
                  [[...tree], [...tree]],
                ],
          );
        };
        stage.call(zk, timeoutMs, (options) => TreeCache.of(zk, ROOT, options), { done });
      } else {
        change(zk.with({ timeoutMs: 500 }), choice >> 3).catch(() => {});
      }
    },

    intrude: change,
    async finish() {
      await compareAll(stage, "NoLoopFallsSilent", comparisons);

      // The loops must also see a change that comes after all faults.
      await stage.witness((zk) =>
        zk.set(paths[2]!, "last", { acl: ACL }).then(() => zk.setData(ROOT, "last")),
      );
      await compareAll(stage, "NoLoopFallsSilent", comparisons);
    },
  };
}
