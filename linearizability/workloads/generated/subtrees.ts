/**
 * The subtrees on which the clients of a generated workload compete. Only two are in use at a time,
 * and each for a few hundred requests. Each has its own kinds of requests, names, flags and ACLs
 * (swarm testing), so one run tries about a hundred such combinations. The short life of a subtree
 * also keeps its history small enough for the checker's search.
 */
import { expectedWrite } from "../../../harness/requests/expected-writes.ts";
import {
  ANYBODY,
  KEEPER,
  type KindName,
  RequestSource,
  TOPIC_NAMES,
  type Versions,
} from "../../../harness/requests/request-source.ts";
import { sendRequest } from "../../../harness/requests/send-request.ts";
import { isWrite, type Request } from "../../../harness/wire/messages.ts";
import { OPEN } from "../../../harness/wire/raw-requests.ts";
import { QUOTAS, ZnodeTree } from "../../../spec/models/znode-tree.ts";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { NodeExists } from "../../../src/client/index.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { Random } from "../../../src/testing/random.ts";
import type { RecordedClient } from "../../recording/recorded-client.ts";
import { attempt, type WorkloadContext } from "../workload-context.ts";

const IN_USE = 2;

/** So many subtrees are created ahead, because no client may be able to write during a fault. */
const SPARE = 8;

/** The least and the most requests that a subtree gets. */
const USES = [150, 900] as const;

/** The share of the used subtrees that stay in the tree, for snapshots and for the final reads. */
const KEPT_SHARE = 0.3;

export interface SubtreeOptions {
  /** The parent of all subtrees. */
  readonly parent: string;

  /** Whether the requests of ClickHouse Keeper are drawn too. */
  readonly usesKeeper: boolean;
}

/**
 * One subtree, and what its clients have been told about it. That knowledge lacks the writes whose
 * answers were lost. It only steers the generator, so it need not be exact.
 */
export class Subtree implements Versions {
  readonly root: string;
  readonly requests: RequestSource;

  /** The writes that must have succeeded before the first request, in their order. */
  readonly foundation: readonly Request[];

  /** The node in which the servers count the usage of its quota; null if it has no quota. */
  readonly usagePath: string | null;

  /** Whether it is deleted after its use. */
  readonly isTemporary: boolean;

  committed = { tree: new ZnodeTree() };
  usesLeft: number;

  constructor(context: WorkloadContext, random: Random, root: string, options: SubtreeOptions) {
    // Other servers write the usage of a quota in other forms than the reference tree.
    const topic = random.pick(
      TOPIC_NAMES.filter((name) => name !== "quotas" || context.hasZoetrope),
    );
    const mix = random.weighted({ varied: 88, simple: 6, large: 6 });

    this.root = root;
    this.usesLeft = random.int(...USES);
    this.isTemporary = mix === "large" || !random.chance(KEPT_SHARE);
    this.requests = new RequestSource(
      {
        seed: random.below(2 ** 31),
        mix,
        topic,
        root,
        features: options.usesKeeper && random.chance(0.5) ? [KEEPER] : [],
        without: kindsLeftOut(context),
      },
      this,
    );

    const quota = topic === "quotas" ? this.requests.quota() : null;
    const paths = [root, ...(quota === null ? [] : [QUOTAS + options.parent, QUOTAS + root])];
    this.foundation = [...paths.map(creationOf), ...(quota === null ? [] : [quota])];
    for (const request of [creationOf(options.parent), ...this.foundation]) {
      this.acknowledged(0, request);
    }

    const isUsage = (path: string) => path.endsWith("/zookeeper_stats");
    this.usagePath = [...this.committed.tree.nodes.keys()].find(isUsage) ?? null;
  }

  /** No client knows which writes are proposed. */
  get latest() {
    return this.committed;
  }

  /** To be called when a request of the client with this number has succeeded. */
  acknowledged(proc: number, request: Request): void {
    if (!isWrite(request.type)) return;

    const circumstances = { ...ANYBODY, session: BigInt(proc) as SessionId };
    this.committed = { tree: expectedWrite(this.committed.tree, request, circumstances).tree };
  }

  /** To be called when the session of the client with this number has ended. */
  sessionEnded(proc: number): void {
    const tree = this.committed.tree.clone();
    tree.write({ op: "closeSession" }, { ...ANYBODY, session: BigInt(proc) as SessionId });
    this.committed = { tree };
  }
}

function creationOf(path: string): Request {
  return { type: OpCode.create, path, data: null, acl: OPEN, flags: 0 };
}

function kindsLeftOut({ isShared }: WorkloadContext): KindName[] {
  return [
    // The clients send this one themselves, whenever they reconnect.
    "setWatches",

    // A limit takes effect only when the leader has applied it, and a history does not show when
    // that was. So a subtree gets its quota before its first request, and keeps it.
    "quota",

    // The run must be able to remove all its nodes from somebody else's ensemble.
    ...(isShared ? (["setACL", "auth"] as const) : []),
  ];
}

/** Hands out the subtrees in use, creates the next ones, and deletes old ones. */
export class Subtrees {
  readonly #context: WorkloadContext;
  readonly #options: SubtreeOptions;
  readonly #random: Random;

  /** The subtrees in use come first. */
  readonly #ready: Subtree[] = [];
  readonly #toDelete: Subtree[] = [];
  #count = 0;

  constructor(context: WorkloadContext, options: SubtreeOptions) {
    this.#context = context;
    this.#options = options;
    this.#random = context.random(`subtrees of ${options.parent}`);
  }

  get parent(): string {
    return this.#options.parent;
  }

  get inUse(): readonly Subtree[] {
    return this.#ready.slice(0, IN_USE);
  }

  /** One of the subtrees in use, for this number of requests; null if none exists yet. */
  take(random: Random, uses: number): Subtree | null {
    if (this.#ready.length === 0) return null;

    const subtree = random.pick(this.inUse);
    subtree.usesLeft -= uses;
    if (subtree.usesLeft <= 0 && this.#ready.length > IN_USE) {
      this.#ready.splice(this.#ready.indexOf(subtree), 1);
      if (subtree.isTemporary) this.#toDelete.push(subtree);
    }
    return subtree;
  }

  /**
   * Creates one subtree if there are too few, and deletes one that is used up. Returns whether
   * there was anything to do.
   * @throws ZooKeeperError
   */
  async maintain({ zk }: RecordedClient): Promise<boolean> {
    const needsMore = this.#ready.length < IN_USE + SPARE;
    if (needsMore) {
      const root = `${this.#options.parent}/t${this.#count++}`;
      const subtree = new Subtree(this.#context, this.#random, root, this.#options);
      await Promise.all(
        subtree.foundation.map((write) => sendRequest(zk, write).catch(unlessItExists)),
      );
      this.#ready.push(subtree);
    }

    // Nodes remain if an ACL protects them, or if nobody was told of their creation.
    const old = this.#toDelete.shift();
    const paths = old?.committed.tree.subtree(old.root).reverse() ?? [];
    await Promise.all(paths.map((path) => attempt(() => zk.delete(path))));

    return needsMore || old !== undefined;
  }
}

function unlessItExists(error: unknown): void {
  if (!(error instanceof NodeExists)) throw error;
}
