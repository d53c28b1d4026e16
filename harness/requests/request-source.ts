/**
 * Generates the requests of the clients in the simulator and in fault runs. It looks at a reference
 * tree, so that most requests name nodes that exist. Each path is near the one before, so that
 * requests meet writes that are not committed yet.
 *
 * Each run has its own kinds of requests, names and sizes (swarm testing: Groce et al., ISSTA
 * 2012). A value that occurs several times in a list is drawn more often.
 */

import { createHash } from "node:crypto";
import { parentOf, QUOTAS, ZnodeTree } from "../../spec/models/znode-tree.ts";
import type { Acl, SessionId, Zxid } from "../../spec/vocabulary.ts";
import { FEATURE_FLAGS_PATH } from "../../src/common/protocol/keeper.ts";
import type { MultiOp } from "../../src/common/protocol/multi.ts";
import { CreateFlags, OpCode } from "../../src/common/protocol/opcodes.ts";
import { DEFAULTS } from "../../src/server/config/keys/config-keys.ts";
import { Random } from "../../src/testing/random.ts";
import { SUPER_LOGIN } from "../processes/super-user.ts";
import type { Op, Request } from "../wire/messages.ts";
import { OPEN } from "../wire/raw-requests.ts";
import { expectedWrite } from "./expected-writes.ts";
import { keeperRequests } from "./keeper-requests.ts";

/**
 * The mixes of requests. "simple" has mostly writes that succeed; "varied" has every kind of
 * request; "large" also has long values, names and multis.
 */
export const MIXES = ["simple", "varied", "large"] as const;
export type Mix = (typeof MIXES)[number];

/** The simulator's feature with which clients also send the requests of ClickHouse Keeper. */
export const KEEPER = "Keeper's extensions";

/** Credentials for the digest scheme, as `user:password`. */
const LOGINS = ["ann:1", "ann:2", "bob:a:b", "super:guess", "eve"];

/** The id that stands in an ACL for the login `user:password`. */
export const digestOf = (login: string): string =>
  `${login.split(":")[0]}:${createHash("sha1").update(login).digest("base64")}`;

/** The identities to which ACLs grant permissions, as `scheme:id`. */
const HOLDERS = [
  "world:anyone",
  "world:anyone",
  "world:anyone",
  "auth:",
  ...LOGINS.map((login) => `digest:${digestOf(login)}`),
  ...[
    "127.0.0.1",
    "127.0.0.2",
    "127.0.0.0/31",
    "127.0.0.2/31",
    "127.9.9.9/8",
    "127.128.0.0/9",
    "126.0.0.0/7",
    "9.9.9.9/0",
  ].map((addresses) => `ip:${addresses}`),
];

const INVALID_HOLDERS = [
  "world:me",
  "digest:ann",
  "digest:a:b:c",
  "ip:1.2.3",
  "ip:1.2.3.4/33",
  "ip:1.2.3.256",
  "none:x",
];

/** Each of these makes a path invalid when it is appended. */
const INVALID_ENDS = ["/", "/.", "/..", "\u0001", "\0"];

/** Sizes of values in the mix "large", in bytes. */
const LARGE_SIZES = [255, 256, 1000, 4096, 8100, 8193, 12_000, 20_000, 70_000];

/** A few values have up to this size. A request with the largest ones is just too long. */
const MAX_VALUE_BYTES = DEFAULTS.juteMaxBuffer;

const SEQUENTIAL_FLAGS: readonly number[] = [
  CreateFlags.persistentSequential,
  CreateFlags.ephemeralSequential,
  CreateFlags.persistentSequentialWithTTL,
];

type OpOf<Type> = Extract<MultiOp, { type: Type }>;
type Kind = (draw: RequestSource) => Request | Request[];

/** How to draw each kind of request. A kind may yield no request, or several. */
const KINDS = {
  create: (draw) => draw.assume(draw.create()),
  delete: (draw) => draw.assume(draw.delete()),
  setData: (draw) => draw.assume(draw.setData()),
  getData: (draw) => draw.read(OpCode.getData),
  sync: (draw) => ({ type: OpCode.sync, path: draw.path() }),
  addWatch: (draw) => ({
    type: OpCode.addWatch,
    path: draw.watched(),
    mode: draw.rarely ? 2 : draw.random.below(2),
  }),
  exists: (draw) => draw.read(OpCode.exists),
  getChildren: (draw) => draw.read(draw.random.pick([OpCode.getChildren, OpCode.getChildren2])),
  setACL: (draw) => {
    const path = draw.existing();
    return draw.isRoot(path)
      ? []
      : { type: OpCode.setACL, path, acl: draw.acl(), version: draw.version(path, "aversion") };
  },
  getACL: (draw) => ({ type: OpCode.getACL, path: draw.existing() }),
  multi: (draw) => ({
    type: OpCode.multi,
    ops: draw.some(5, () => (draw.rarely ? draw.read(OpCode.getData) : draw.change())),
  }),
  bulk: (draw) => ({ type: OpCode.multi, ops: draw.bulk() }),
  multiRead: (draw) => ({
    type: OpCode.multiRead,
    ops: draw.some(4, () =>
      draw.rarely
        ? draw.change()
        : draw.read(draw.random.pick([OpCode.getData, OpCode.getChildren])),
    ),
  }),
  getEphemerals: (draw) => ({
    type: OpCode.getEphemerals,
    prefixPath: draw.random.pick([null, "/", draw.path(), `${draw.path()}/`]),
  }),
  getAllChildrenNumber: (draw) => ({ type: OpCode.getAllChildrenNumber, path: draw.existing() }),
  removeWatches: (draw) => ({
    type: draw.random.pick([OpCode.checkWatches, OpCode.removeWatches]),
    path: draw.watched(),
    kind: draw.rarely ? 6 : draw.random.int(1, 5),
  }),
  setWatches: (draw) => {
    const paths = () => draw.some(2, () => draw.watched());
    return {
      type: draw.random.pick([OpCode.setWatches, OpCode.setWatches2]),
      relativeZxid: draw.zxid(),
      dataWatches: paths(),
      existWatches: paths(),
      childWatches: paths(),
      persistentWatches: paths(),
      persistentRecursiveWatches: paths(),
    };
  },
  auth: ({ random }) => [
    {
      type: OpCode.auth,
      kind: 0,
      scheme: random.weighted({ digest: 20, ip: 1, none: 0.3 }),
      auth: Buffer.from(random.chance(0.02) ? SUPER_LOGIN : random.pick(LOGINS)),
    },
    ...(random.chance(0.6) ? [{ type: OpCode.whoAmI }] : []),
  ],
  quota: (draw) => draw.quota(),
} satisfies Record<string, Kind>;

/**
 * Groups of request kinds and create flags (`CreateFlags`) that can show a bug only together. Each
 * run favours one such group.
 */
const TOPICS: Readonly<Record<string, { weights: Weights; flags: number[] }>> = {
  permissions: {
    weights: {
      setACL: 6,
      auth: 1,
      getACL: 1,
      exists: 3,
      getData: 2,
      getChildren: 1,
      addWatch: 1,
      removeWatches: 1,
    },
    flags: [],
  },
  "permissions in multis": {
    weights: { setACL: 4, auth: 1, getACL: 1, multi: 3, multiRead: 1, setWatches: 1 },
    flags: [],
  },
  watches: {
    weights: {
      exists: 3,
      getData: 2,
      getChildren: 3,
      addWatch: 2,
      removeWatches: 4,
      setWatches: 1,
    },
    flags: [],
  },
  multis: { weights: { multi: 10, getChildren: 1 }, flags: [] },
  quotas: { weights: { quota: 1, multi: 3 }, flags: [1] },
  ephemerals: {
    weights: { getEphemerals: 1, delete: 6, bulk: 0.5, multi: 2 },
    flags: [1, 1, 1, 3],
  },
  containers: { weights: { setData: 5 }, flags: [4, 4, 5, 5, 5] },
};
export const TOPIC_NAMES = Object.keys(TOPICS);
export type KindName = keyof typeof KINDS;
type Weights = Partial<Record<KindName, number>>;

/** The circumstances of an assumed write: no session or permission stands in its way. */
export const ANYBODY = {
  session: 1n as SessionId,
  zxid: 0,
  time: 0,
  extendedTypesEnabled: true,
  refusal: () => 0,
};

/** A caller for assumed writes: ACLs do not apply to it, but quotas do. */
const WITHIN_QUOTAS = { ids: [], skipAcl: true, enforceQuota: true };

/** What decides the requests. A schedule of the simulator has the first five fields. */
interface RequestOptions {
  readonly seed: number;
  readonly mix: Mix;
  readonly topic?: string | undefined;
  readonly operations?: readonly string[];
  readonly features: readonly string[];

  /** The node below which all paths are; default: "/". It must exist, and is never deleted. */
  readonly root?: string;

  /** Kinds of requests that are not drawn. Without setACL, all nodes are open to everybody. */
  readonly without?: readonly KindName[];
}

/** What is known of the servers' tree. A version is replaced whenever its tree changes. */
export interface Versions {
  /** After the last proposed txn. */
  readonly latest: Version;

  /** After the last committed txn. */
  readonly committed: Version;
}

interface Version {
  readonly tree: ZnodeTree;
}

/** Draws the requests of one run, for all of its clients. */
export class RequestSource {
  /** The random numbers of the current call of `next`. */
  random: Random;
  readonly #versions: Versions;
  readonly #root: string;
  readonly #mix: Mix;

  // What this run has drawn once, and uses for all of its requests.
  readonly #weights: Weights;
  readonly #names: readonly string[];
  readonly #flags: readonly number[];
  readonly #holders: readonly string[];
  readonly #depth: number;

  /** The tree after the last proposed txn (`#base`), with the writes that were drawn since. */
  #tree = new ZnodeTree();
  #base: Version | null = null;

  #lastPath: string;
  #lastWatched: string;

  readonly #isAboutQuotas: boolean;

  /** Whether clients set quotas as soon as they connect, so that even a short run has some. */
  readonly #beginsWithQuotas: boolean;

  /** The share of the requests that are Keeper's. */
  readonly #keeperShare: number;

  constructor(options: RequestOptions, versions: Versions) {
    const { seed, mix, topic: topicName, operations = [], features } = options;
    const { root = "/", without = [] } = options;

    const random = Random.of(seed, "requests");
    const chosen = Object.keys(KINDS).map((kind) => [
      kind,
      random.pick([0, 0, 0, 0.5, 2]) * (/bulk|quota|auth/.test(kind) ? 0.3 : 1),
    ]);
    const longName = "n".repeat(random.pick(mix === "large" ? [63, 130, 1100] : [2, 14, 63]));
    const drawnTopic = random.pick(TOPIC_NAMES);
    const topic = TOPICS[topicName ?? drawnTopic]!;

    this.random = random;
    this.#versions = versions;
    this.#root = root;
    this.#lastPath = root;
    this.#lastWatched = root;
    this.#mix = mix;
    this.#isAboutQuotas = topicName === "quotas";
    this.#beginsWithQuotas = this.#isAboutQuotas && !without.includes("quota");

    this.#weights =
      mix === "simple"
        ? {
            setData: 6,
            create: 2,
            delete: 0.5,
            getData: random.int(1, 4),
            sync: random.pick([0, 1, 5]),
            addWatch: 0.3,
          }
        : {
            ...Object.fromEntries(chosen),
            create: random.int(3, 8),
            delete: random.int(1, 5),
            setData: random.int(1, 4),
            ...topic.weights,
          };
    for (const kind of without) delete this.#weights[kind];

    this.#names = random.pick([
      ["a"],
      ["a", "ab"],
      ["a", "b", "é€"],
      [longName, `${longName}é`],
      operations.includes("wrong tree") ? ["zookeepers"] : ["zookeepers", "zookeeper"],
    ]);

    this.#flags =
      mix === "simple"
        ? [0, 1, 3]
        : [
            0,
            ...topic.flags,
            ...[0, 0, 0, 1, 2, 3, 4, 4, 5, 5, 6].filter(() => random.chance(0.3)),
          ];

    this.#holders = this.#weights.setACL
      ? [
          "world:anyone",
          `digest:${digestOf(LOGINS[0]!)}`,
          ...HOLDERS.filter(() => random.chance(0.15)),
        ]
      : [];
    this.#depth = random.int(2, 4) + this.#prefix.split("/").length - 1;

    const usesKeeper = features.includes(KEEPER) && mix !== "simple";
    this.#keeperShare = usesKeeper ? random.pick([0.2, 0.6]) : 0;
  }

  /** The tree as it will probably be when the next request arrives. */
  get tree(): ZnodeTree {
    return this.#tree;
  }

  /** What all paths below the root begin with, before a slash. */
  get #prefix(): string {
    return this.#root === "/" ? "" : this.#root;
  }

  isRoot(path: string): boolean {
    return path === this.#root;
  }

  /** Draws the path of a node that may be created or deleted. It need not exist. */
  changeable(): string {
    return this.#withinRoot(this.path());
  }

  /** Draws at least one request. */
  next(random: Random): Request[] {
    this.#begin(random);

    if (this.#keeperShare > 0 && random.chance(this.#keeperShare)) return keeperRequests(this);

    const requests = [(KINDS[random.weighted(this.#weights)] as Kind)(this)].flat();
    return requests.length > 0 ? requests : this.next(random);
  }

  /** Draws a create, a delete or a setData. */
  write(random: Random): Request {
    this.#begin(random);
    return this.assume(this[random.pick(["create", "delete", "setData"] as const)]());
  }

  /** Draws a sync, and a read that must see all that was acknowledged before it. */
  syncedRead(random: Random): Request[] {
    this.#begin(random);

    const read = this.read(random.pick([OpCode.getData, OpCode.exists, OpCode.getChildren2]));
    return [{ type: OpCode.sync, path: read.path }, read];
  }

  /** Draws what a client sends first on a new connection: perhaps a login, perhaps requests. */
  first(random: Random): Request[] {
    const login = { type: OpCode.auth, kind: 0, scheme: "digest", auth: Buffer.from(LOGINS[0]!) };
    this.#begin(random);

    // Each part is left out at times. A client that always began with a request that is too large
    // for the server's settings would never keep a connection.
    const flags = { type: OpCode.getData, path: FEATURE_FLAGS_PATH, watch: false };
    return [
      ...(this.#keeperShare > 0 && random.chance(0.6) ? [flags] : []),
      ...(this.#beginsWithQuotas && random.chance(0.7) ? [this.quota()] : []),
      ...(this.#weights.setACL && random.chance(0.6) ? [login] : []),
      ...(random.chance(0.8) ? this.next(random) : []),
    ];
  }

  /** Draws whether to make a mistake on purpose. Each use is a new draw. */
  get rarely(): boolean {
    return this.#mix !== "simple" && this.random.chance(0.015);
  }

  /** Draws a list of 0 to `max` items. */
  some<T>(max: number, draw: () => T): T[] {
    return Array.from({ length: this.random.int(0, max) }, draw);
  }

  /** Takes one step of a random walk through the tree. The node need not exist. */
  path(): string {
    const { random } = this;
    const near = random.weighted({ same: 5, parent: 2, child: 3, any: 2 });

    if (near === "parent") {
      if (!this.isRoot(this.#lastPath)) this.#lastPath = parentOf(this.#lastPath);
    } else if (near === "child" || (near === "same" && this.isRoot(this.#lastPath))) {
      this.#lastPath = this.#below(this.#lastPath);
    } else if (near === "any") {
      this.#lastPath = random.pick(this.#nodes().filter((path) => !/^\/zookeeper\b/.test(path)));
    }
    return this.#lastPath;
  }

  /** Draws a path that probably exists. */
  existing(): string {
    return this.#prefer((path) => this.#tree.nodes.has(path));
  }

  /** Draws a path for a request about watches, often the one that was watched last. */
  watched(): string {
    if (this.random.chance(0.6)) this.#lastWatched = this.path();
    return this.#lastWatched;
  }

  /** Draws a zxid for setWatches: a last change of the watched node, or the zxid before it. */
  zxid(): Zxid {
    const { mzxid = 0, pzxid = 0 } =
      this.#versions.committed.tree.nodes.get(this.#lastWatched) ?? {};
    return Math.max(0, this.random.pick([mzxid, pzxid]) - this.random.below(2)) as Zxid;
  }

  /** Draws the version that a write expects: mostly -1 (any), otherwise about the right one. */
  version(path: string, field: "version" | "aversion" = "version"): number {
    if (this.#mix === "simple" || this.random.chance(0.7)) return -1;
    const { tree } = this.random.pick([this.#versions.latest, this.#versions.committed]);
    return (tree.nodes.get(path)?.[field] ?? 0) + this.random.pick([0, 0, 0, 1]);
  }

  acl(): readonly Acl[] {
    const { random } = this;
    const entry = (): Acl => {
      const [, scheme, id] = /^(\w+):(.*)$/.exec(
        random.pick(this.rarely ? INVALID_HOLDERS : this.#holders),
      )!;
      return {
        perms: random.pick([31 - 2 ** random.below(5), 16 + random.below(16), random.below(32)]),
        scheme: scheme!,
        id: id!,
      };
    };

    if (this.#holders.length === 0 || random.chance(0.3)) return OPEN;
    return this.rarely
      ? []
      : [entry(), ...this.some(this.#mix === "large" && random.chance(0.2) ? 40 : 3, entry)];
  }

  read<Type extends number>(type: Type): { type: Type; path: string; watch: boolean } {
    const watch = this.random.chance(0.6);
    const path = this.rarely ? this.random.pick(this.#nodes()) : this.existing();
    if (watch) this.#lastWatched = path;
    return { type, path, watch };
  }

  /** Draws one operation of a multi. */
  change(): MultiOp {
    const kind = this.random.pick(["create", "delete", "setData", "check"] as const);
    return kind === "check" ? { ...this.delete(), type: OpCode.check } : this.assume(this[kind]());
  }

  create(): Extract<MultiOp, { flags: number }> {
    const { random } = this;
    const { nodes } = this.#tree;
    const flags = random.pick(this.#flags);
    const isSequential = SEQUENTIAL_FLAGS.includes(flags);
    const canBeCreated = (path: string) =>
      (!nodes.has(path) || isSequential) && nodes.has(parentOf(path));
    const path = this.#rarelyInvalid(this.#withinRoot(this.#prefer(canBeCreated)));

    const acl = random.chance(0.5) ? OPEN : this.acl();
    const fields = {
      path,
      data: this.#data(path),
      acl,
      flags: this.rarely ? random.pick([-1, 0, 1, 5, 7]) : flags,
    };

    if (flags === CreateFlags.container) return { type: OpCode.createContainer, ...fields };
    if (flags < CreateFlags.container) {
      return { type: random.pick([OpCode.create, OpCode.create2]), ...fields };
    }
    return {
      type: OpCode.createTTL,
      ...fields,
      ttl: random.pick(this.rarely ? [0, 2 ** 40] : [1, 4, 10, 100, 2 ** 32 + 1]),
    };
  }

  delete(): OpOf<typeof OpCode.delete> {
    const isLeaf = (path: string) =>
      this.#tree.nodes.get(path)?.children.size === 0 && !this.isRoot(path);
    const path = this.#rarelyInvalid(this.#withinRoot(this.#prefer(isLeaf)));

    const isOfServers = this.rarely && this.isRoot("/");
    return { type: OpCode.delete, path: isOfServers ? QUOTAS : path, version: this.version(path) };
  }

  setData(): OpOf<typeof OpCode.setData> {
    const path = this.#rarelyInvalid(this.existing());
    return { type: OpCode.setData, path, data: this.#data(path), version: this.version(path) };
  }

  /** Draws operations that create many sequential children of one node, or delete many of them. */
  bulk(): MultiOp[] {
    const { random } = this;
    const parent = this.existing();
    const leaves = this.#tree
      .subtree(parent)
      .filter((path) => /\d$/.test(path) && this.#tree.children(path).length === 0)
      .filter((path) => !this.isRoot(path));

    if (leaves.length > 8 || this.#tree.nodes.size > 100) {
      return leaves
        .filter(() => random.chance(0.8))
        .map((path) => ({ type: OpCode.delete, path, version: -1 }));
    }

    const fields = {
      type: OpCode.create2,
      path: this.#below(parent),
      acl: this.acl(),
      flags: random.pick([CreateFlags.persistentSequential, CreateFlags.ephemeralSequential]),
    };
    return this.some(this.#mix === "large" && parent.length < 300 ? 150 : 12, () => ({
      ...fields,
      data: this.#text(random.below(40)),
    }));
  }

  /** Sets, changes or removes the quota of a child of the root, as zkCli does. */
  quota(): Request {
    const { random } = this;
    const name = random.pick(this.#names.filter((other) => other !== "zookeeper"));
    const top = `${QUOTAS}${this.#prefix}/${name}`;
    const paths = [top, `${top}/zookeeper_limits`, `${top}/zookeeper_stats`];
    const count = random.pick([-1, random.int(0, 6)]);
    const bytes = random.pick([-1, random.int(0, 60), random.int(20, 200)]);
    const limits = Buffer.from(`count=1,bytes=1=;byteHardLimit=${bytes};countHardLimit=${count}`);
    const data = [null, limits, Buffer.from("count=0,bytes=0")];

    if (!this.#tree.nodes.has(top)) {
      return {
        type: OpCode.multi,
        ops: paths.map((path, at) => ({
          type: OpCode.create,
          path,
          data: data[at]!,
          acl: OPEN,
          flags: 0,
        })),
      };
    }

    if (random.chance(0.7)) return { type: OpCode.getData, path: paths[2]!, watch: false };
    if (random.chance(0.7)) {
      return { type: OpCode.setData, path: paths[1]!, data: limits, version: -1 };
    }
    return {
      type: OpCode.multi,
      ops: paths.toReversed().map((path) => ({ type: OpCode.delete, path, version: -1 })),
    };
  }

  /** Returns the operation. Later requests are drawn as if it had been executed. */
  assume<T extends Op>(op: T): T {
    const caller = this.#isAboutQuotas ? WITHIN_QUOTAS : undefined;
    this.#tree = expectedWrite(this.#tree, op as Request, { ...ANYBODY, caller }).tree;
    return op;
  }

  /** Prepares a draw: it uses these random numbers, and the tree after the last proposed txn. */
  #begin(random: Random): void {
    this.random = random;

    const { latest } = this.#versions;
    if (latest !== this.#base) {
      this.#base = latest;
      this.#tree = latest.tree;
    }
  }

  /** Looks for a suitable path. It may give up early, so that requests fail in every way. */
  #prefer(isSuitable: (path: string) => boolean): string {
    const maxTries = this.#mix === "simple" ? 12 : this.random.pick([1, 6, 12, 12]);
    for (let tries = 0; tries < maxTries; tries++) {
      if (isSuitable(this.path())) break;
    }
    return this.#lastPath;
  }

  /** Draws the path of a child, or of a sibling if the tree would become too deep. */
  #below(path: string): string {
    const parent = path.split("/").length > this.#depth ? parentOf(path) : path;
    return `${parent === "/" ? "" : parent}/${this.random.pick(this.#names)}`;
  }

  /** The root and all nodes below it. */
  #nodes(): string[] {
    return [...this.#tree.nodes.keys()].filter((path) => `${path}/`.startsWith(`${this.#prefix}/`));
  }

  /**
   * For a create or a delete, which would change the root's parent. With a slash behind it, the
   * root is an invalid path, unless a sequence number follows.
   */
  #withinRoot(path: string): string {
    return this.isRoot(path) ? `${this.#prefix}/` : path;
  }

  #rarelyInvalid(path: string): string {
    return this.rarely ? path + this.random.pick(INVALID_ENDS) : path;
  }

  /** The largest value that the quota of this path allows there; null without such a limit. */
  #bytesWithinQuota(path: string): number | null {
    const textAt = (at: string) => this.#tree.nodes.get(at)?.data ?? "";
    const quota = `${QUOTAS}${this.#prefix}/${path.slice(this.#prefix.length).split("/")[1]}`;
    const limit = /byteHardLimit=(\d+)/.exec(textAt(`${quota}/zookeeper_limits`));
    const used = /bytes=(\d+)/.exec(textAt(`${quota}/zookeeper_stats`));
    if (limit === null || used === null) return null;

    return Math.max(0, Number(limit[1]) - Number(used[1]) + textAt(path).length);
  }

  #data(path: string): Buffer | null {
    const { random } = this;
    if (this.#mix === "simple") return this.#text(8);

    // A wrong count shows only in a write that just fits, or just does not.
    const fittingBytes = this.#bytesWithinQuota(path);
    if (fittingBytes !== null && random.chance(0.6)) {
      return this.#text(fittingBytes + random.below(2));
    }

    if (this.#mix === "large" && random.chance(0.01)) {
      return this.#text(MAX_VALUE_BYTES - random.below(random.pick([200, MAX_VALUE_BYTES])));
    }
    if (this.#mix === "large" && random.chance(0.3)) {
      return this.#text(random.pick(LARGE_SIZES) + random.pick([0, random.below(99)]));
    }
    return random.chance(0.1) ? null : this.#text(random.below(random.pick([2, 12, 12, 90])));
  }

  #text(bytes: number): Buffer {
    return Buffer.alloc(bytes, this.random.below(36 ** 7).toString(36));
  }
}
