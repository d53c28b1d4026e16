/**
 * Generates the requests that ClickHouse Keeper adds to the protocol, for runs with
 * `zoetrope.keeperExtensions`. They use the paths of the run's other requests (request-source.ts),
 * so that both kinds meet.
 */

import type { ZnodeTree } from "../../spec/models/znode-tree.ts";
import type { ExpectedStat, KeeperChange, KeeperRead } from "../../src/common/protocol/keeper.ts";
import type { MultiOp } from "../../src/common/protocol/multi.ts";
import { CreateFlags, KeeperOpCode, OpCode } from "../../src/common/protocol/opcodes.ts";
import type { Random } from "../../src/testing/random.ts";
import type { Op, Request } from "../wire/messages.ts";
import { ANY_STAT, OPEN } from "../wire/raw-requests.ts";

/** What these requests need of the run's `RequestSource`, where each member is explained. */
export interface Draws {
  readonly random: Random;
  readonly rarely: boolean;
  readonly tree: ZnodeTree;
  some<T>(max: number, draw: () => T): T[];
  changeable(): string;
  existing(): string;
  version(path: string): number;
  read<Type extends number>(type: Type): { type: Type; path: string; watch: boolean };
  change(): MultiOp;
  create(): Extract<MultiOp, { flags: number }>;
  assume<T extends Op>(op: T): T;
}

/** Draws at least one request. */
export function keeperRequests(draw: Draws): Request[] {
  if (draw.random.chance(0.93)) return [singleRequest(draw)];

  const ops = draw.some(3, () => subtreeAndItsRemoval(draw)).flat();
  return ops.length > 0 && draw.random.chance(0.5) ? ops : [{ type: OpCode.multi, ops }];
}

/** Draws ops that create a few nodes, and remove them before they are committed. */
function subtreeAndItsRemoval(draw: Draws): KeeperChange[] {
  const { path: top, data } = draw.create();
  const paths = [top, `${top}/x`, `${top}/x/y`, `${top}/z`].slice(0, draw.random.int(1, 4));
  const fields = { data, acl: OPEN, flags: CreateFlags.persistent };

  return [
    ...paths.map((path) => draw.assume({ type: KeeperOpCode.createIfNotExists, path, ...fields })),
    draw.assume({ type: KeeperOpCode.removeRecursive, path: top, limit: limitFor(top, draw) }),
  ];
}

function singleRequest(draw: Draws): Request {
  const { random } = draw;

  switch (random.weighted({ change: 5, multi: 4, list: 2, multiRead: 3, subtree: 1, check: 0.3 })) {
    case "change":
      return change(draw);

    case "multi":
      return {
        type: OpCode.multi,
        ops: draw.some(6, () => (random.chance(0.6) ? change(draw) : draw.change())),
      };

    case "list":
      return list(draw);

    case "multiRead":
      return { type: OpCode.multiRead, ops: draw.some(5, () => read(draw)) };

    case "subtree": {
      const path = draw.existing();
      return { type: KeeperOpCode.listRecursive, path, limit: limitFor(path, draw) };
    }

    case "check": {
      const path = draw.existing();
      return { type: OpCode.check, path, version: draw.version(path) };
    }
  }
}

/** Draws an op of a multi, which can also be sent alone. */
function change(draw: Draws): KeeperChange {
  const { random } = draw;
  const kind = random.weighted({ create: 6, remove: 2, tryRemove: 2, notExists: 1, stat: 2 });
  const path = draw.rarely ? `${draw.changeable()}/` : draw.changeable();

  switch (kind) {
    case "create": {
      const { data, acl, flags, ...created } = draw.create();
      return draw.assume({
        type: KeeperOpCode.createIfNotExists,
        path: random.chance(0.7) ? created.path : path,
        data,
        acl,
        flags: flags >= 0 && flags <= CreateFlags.container ? flags : CreateFlags.persistent,
      });
    }

    case "remove":
      return draw.assume({ type: KeeperOpCode.removeRecursive, path, limit: limitFor(path, draw) });

    case "tryRemove":
      return draw.assume({ type: KeeperOpCode.tryRemove, path, version: draw.version(path) });

    case "notExists":
      return { type: KeeperOpCode.checkNotExists, path, version: draw.version(path) };

    case "stat":
      return { type: KeeperOpCode.checkStat, path, version: -1, stat: statFor(path, draw) };
  }
}

/** Draws a limit for a subtree: a large one, or one near its size. */
function limitFor(path: string, { random, tree }: Draws): number {
  const near = Math.max(0, tree.subtree(path).length - random.below(3));
  return random.pick([near, 1000, 2 ** 32 - 1]);
}

/** Draws a Stat with some of the node's fields, of which one may be wrong. */
function statFor(path: string, { random, tree }: Draws): ExpectedStat {
  const fields = Object.entries(tree.stat(path) ?? {}).filter(() => random.chance(0.5));
  if (fields.length > 0 && random.chance(0.3)) random.pick(fields)[1]++;

  return { ...ANY_STAT, ...Object.fromEntries(fields) };
}

function list(draw: Draws): Extract<KeeperRead, { kind: number }> {
  const { random } = draw;
  const kind = draw.rarely ? 3 : random.below(3);
  if (random.chance(0.4)) return { ...draw.read(KeeperOpCode.filteredList), kind };

  const details = { withStat: random.chance(0.6), withData: random.chance(0.6) };
  return { ...draw.read(KeeperOpCode.listWithData), kind, ...details };
}

/** Draws an op of a multiRead. */
function read(draw: Draws): KeeperRead {
  const types = [OpCode.getData, OpCode.exists, OpCode.getChildren, OpCode.getChildren2];
  return draw.random.chance(0.3) ? list(draw) : (draw.read(draw.random.pick(types)) as KeeperRead);
}
