/**
 * The stage on which the client's recipes (locks, queues, caches and so on) are tested in a
 * simulated run. It has a few clients, the actors, which call a recipe as fast-check commands them
 * (run.ts). Each recipe has a model that checks its own promises.
 *
 * The stage checks what must hold for every recipe: a call ends at its deadline or abort, fails
 * only for a known reason, and leaves no node, watch, timer or listener behind.
 */
import { getEventListeners } from "node:events";
import type { ClientRoutes } from "../../../harness/processes/testbed.ts";
import { fallbackOn } from "../../../src/client/errors.ts";
import {
  type Acl,
  connect,
  type Loop,
  NoNode,
  type Operations,
  OperationTimeout,
  Perms,
  type WaitOptions,
  type ZooKeeper,
  ZooKeeperError,
} from "../../../src/client/index.ts";
import { childPath } from "../../../src/client/paths.ts";
import { callLimit, retrying } from "../../../src/client/recipes/waiting.ts";
import { Random } from "../../../src/testing/random.ts";
import type { SimulatedCluster } from "../simulated-cluster.ts";

/** Recipes have all rights below this node, and may only read its parent. */
export const HOME = "/recipes/home";

const anyone = (perms: number): Acl[] => [{ perms, scheme: "world", id: "anyone" }];

/** What the recipes are asked to give their nodes. */
export const ACL = anyone(Perms.ALL & ~Perms.ADMIN);

/** For the nodes of an intruder. */
export const UNREADABLE = anyone(Perms.ADMIN);

/** The reason with which the stage aborts calls and loops. */
const ABORTED = new Error("The model has aborted the call.");

/** Deadlines in the same millisecond share a timer, so a call can end this much early or late. */
const TIMER_PRECISION_MS = 1;

/** An application with its client, and with links of its own that can be cut. */
export interface Actor {
  zk: ZooKeeper;
  readonly links: ClientRoutes;
}

export type CallOptions = WaitOptions & { readonly acl: readonly Acl[] };

/**
 * What one kind of recipe adds to the commands that all have. `choice` is a number that fast-check
 * draws.
 */
export interface RecipeModel {
  /** Calls the recipe through `stage.call`, or starts a loop through `stage.follow`. */
  use(actor: Actor, choice: number, timeoutMs: number | undefined): void;

  /** Somebody who is not a recipe changes the recipe's nodes. */
  intrude(zk: Operations, choice: number): Promise<unknown>;

  /** After the faults: brings the recipe to rest, and compares it with the servers. */
  finish(): Promise<void>;
}

export class Stage {
  readonly actors: Actor[] = [];

  /** Counts the situations that a test is meant to reach, such as "a session has expired". */
  readonly seen: Map<string, number>;

  /** Each of these ends a call or a loop. */
  readonly aborts = new Set<() => void>();

  /** Each of these releases something that a call has returned. */
  readonly releases = new Set<() => void>();

  readonly sessionMs: number;

  /** Number of calls that have not settled. */
  calls = 0;

  readonly #cluster: SimulatedCluster;
  readonly #random: Random;

  /** The clients of applications that have been restarted. */
  readonly #closed: ZooKeeper[] = [];

  /** A client that uses no recipe, and whose links are not cut by commands. */
  #witness!: Actor;

  constructor(
    cluster: SimulatedCluster,
    seed: number,
    sessionMs: number,
    seen: Map<string, number>,
  ) {
    this.#cluster = cluster;
    this.#random = Random.of(seed, "recipes");
    this.sessionMs = sessionMs;
    this.seen = seen;
  }

  /** Connects this number of actors, and creates `HOME`. */
  async open(actors: number): Promise<void> {
    const actor = async (): Promise<Actor> => {
      const links = await this.#cluster.network.openClientLinks();
      return { links, zk: this.#connect(links) };
    };

    this.#witness = await actor();
    for (let count = 0; count < actors; count++) this.actors.push(await actor());
    await this.witness(async (zk) => {
      await zk.create(HOME, null, { parents: true });
      await zk.setAcl("/recipes", anyone(Perms.READ));
    });
  }

  /** The application ends, and another begins. */
  restart(actor: Actor): void {
    this.#closed.push(actor.zk);
    void actor.zk.close();
    actor.zk = this.#connect(actor.links);
  }

  get nowMs(): number {
    return this.#cluster.time.nowMs();
  }

  /** The trees of the servers that serve under a leader. */
  get databases() {
    const serving = this.#cluster.servers.filter(
      (server) => this.#cluster.role(server) !== "looking",
    );
    return serving.map(({ process }) => process.server!.database);
  }

  sleep(ms: number): Promise<void> {
    return this.#cluster.time.sleep(ms);
  }

  /**
   * Waits until `objection` returns null. Once the faults are over, that must happen within a few
   * session timeouts; otherwise the property fails with the last objection.
   */
  async eventually(
    property: string,
    objection: () => string | null | Promise<string | null>,
  ): Promise<void> {
    const untilMs = this.nowMs + 4 * this.sessionMs + 10_000;
    for (let problem = await objection(); problem !== null; problem = await objection()) {
      if (this.nowMs > untilMs) {
        this.fail(property, problem);
        return;
      }
      await this.sleep(100);
    }
  }

  fail(property: string, detail: string): void {
    this.#cluster.oracle.verdict.fail(property, `At ${Math.round(this.nowMs)} ms: ${detail}`);
  }

  /** Counts a situation in `seen`. */
  count(what: string): void {
    this.seen.set(what, (this.seen.get(what) ?? 0) + 1);
  }

  /**
   * Does the work with a client that uses no recipe. Its reads are linearizable, and the work is
   * repeated if a connection is lost.
   */
  witness<T>(work: (zk: Operations) => Promise<T>): Promise<T> {
    const { zk } = this.#witness;
    return retrying(zk, HOME, callLimit(zk, { linearizable: true }), work);
  }

  /** A client for `RecipeModel.intrude`. It sends each write once at most. */
  get intruder(): Operations {
    return this.#witness.zk.with({ timeoutMs: 200 });
  }

  /**
   * Makes a call of a recipe. The call must end at its deadline and when it is aborted. It may fail
   * only for these two reasons, because its client has ended, or as `isTolerated` allows.
   */
  call<T>(
    zk: ZooKeeper,
    timeoutMs: number | undefined,
    work: (options: CallOptions) => Promise<T>,
    { done, failed, isTolerated }: Outcomes<T>,
  ): void {
    const controller = new AbortController();
    let untilMs = this.nowMs + (timeoutMs ?? Number.POSITIVE_INFINITY);
    let isSettled = false;

    const demandEnd = (): void => {
      void this.sleep(untilMs - this.nowMs + TIMER_PRECISION_MS).then(() => {
        if (!isSettled) this.fail("NoWaitPastDeadline", `A call goes on after ${untilMs} ms.`);
      });
    };

    const abort = (): void => {
      this.aborts.delete(abort);
      untilMs = this.nowMs;
      controller.abort(ABORTED);
      demandEnd();
    };

    const settled = (): void => {
      isSettled = true;
      this.calls--;
      this.aborts.delete(abort);
      if (getEventListeners(controller.signal, "abort").length > 0 && !controller.signal.aborted) {
        void this.sleep(1).then(() => this.#demandNoListeners(controller.signal));
      }
    };

    if (timeoutMs !== undefined) demandEnd();
    this.aborts.add(abort);
    this.calls++;
    work({ signal: controller.signal, timeoutMs, acl: ACL })
      .finally(settled)
      .then(done, (error: ZooKeeperError) => {
        const isLimit =
          this.nowMs > untilMs - TIMER_PRECISION_MS &&
          (error instanceof OperationTimeout || controller.signal.aborted);
        if (isLimit) this.count("a call has given up");
        if (!isLimit && !zk.ended.aborted && !isTolerated?.(error)) throw error;
        failed?.(error instanceof ZooKeeperError && error.outcomeUnknown);
      })
      .catch((error: Error) => this.fail("NoComplaint", error.stack ?? String(error)));
  }

  /**
   * Runs a loop until the model aborts it or its client ends. In the result, `value` is the last
   * value of the loop, and `isOver` says that the loop has ended.
   */
  follow<T>(zk: ZooKeeper, loopOf: (signal: AbortSignal) => Loop<T>, each?: (value: T) => unknown) {
    const controller = new AbortController();
    const loop = loopOf(controller.signal);
    const follower: { value: T | undefined; isOver: boolean } = { value: undefined, isOver: false };
    const byReturn = this.#random.chance(0.5);

    const abort = (): void => {
      this.aborts.delete(abort);
      if (byReturn) {
        void loop.return();
      } else {
        controller.abort(ABORTED);
      }
    };

    this.aborts.add(abort);
    this.calls++;
    const run = async (): Promise<void> => {
      for await (const value of loop) {
        follower.value = value;
        await each?.(value);
      }
    };

    void run()
      .catch((error: Error) => {
        if (error !== ABORTED && !zk.ended.aborted) this.fail("NoComplaint", `${error.stack}`);
      })
      .then(() => {
        if (this.aborts.delete(abort) && !zk.ended.aborted) {
          this.fail("NoLoopFallsSilent", "A loop has ended by itself.");
        }
        follower.isOver = true;
        this.calls--;
      });
    return follower;
  }

  /**
   * Registers something that the model may release. The release must not hang.
   * @returns the release, which works once
   */
  keep(release: () => Promise<unknown>, withinMs = 1000): () => void {
    const once = (): void => {
      if (!this.releases.delete(once)) return;

      let isSettled = false;
      release().then(
        () => {
          isSettled = true;
        },
        (error: Error) => this.fail("NoComplaint", `${error.stack}`),
      );
      void this.sleep(withinMs + 1).then(() => {
        if (!isSettled) this.fail("NoWaitPastDeadline", "A release hangs.");
      });
    };

    this.releases.add(once);
    return once;
  }

  /**
   * Runs the action after a random delay. The delay is mostly short, so that a queue of contenders
   * moves on. Sometimes it is longer than a session timeout, and the client `zk` may be cut off for
   * that time.
   */
  later(action: () => void, zk?: ZooKeeper): void {
    const ms = this.#random.pick([0, 5, 50, 50, 300, 300, 300, 1.5 * this.sessionMs]);
    const isCut = ms > this.sessionMs && this.#random.chance(0.5);
    const links = isCut ? (this.actors.find((actor) => actor.zk === zk)?.links.links ?? []) : [];
    const heals = links.flatMap(({ forth, back }) =>
      [forth, back].map((wire) => wire.disturb({ hold: true })),
    );

    void this.sleep(ms).then(() => {
      for (const heal of heals) heal();
      action();
    });
  }

  /**
   * Ends all calls and releases everything. With the clients still connected, nothing of the
   * recipes may remain.
   */
  async close(): Promise<void> {
    await this.eventually("NoWaitPastDeadline", () => {
      for (const end of [...this.aborts, ...this.releases]) end();
      return this.calls + this.releases.size === 0
        ? null
        : `${this.calls} calls or loops have not ended.`;
    });
    await this.eventually("NoOrphan", async () => {
      const left = await this.witness((zk) => this.#leftovers(zk, HOME));
      return left.length === 0 ? null : `These nodes remain: ${left.join(", ")}.`;
    });

    const clients = [...this.actors.map(({ zk }) => zk), ...this.#closed];
    await this.eventually("NoLeak", () => clients.flatMap(leaksOf).join(", ") || null);
    await Promise.all([this.#witness, ...this.actors].map(({ zk }) => zk.close()));
  }

  /**
   * The paths of ephemeral nodes, and of nodes that did not get `ACL`. The nodes of intruders,
   * which have "foreign" in their names, are skipped.
   */
  async #leftovers(zk: Operations, path: string): Promise<string[]> {
    if (path.includes("foreign")) return [];
    const node = await Promise.all([zk.getAcl(path), zk.getChildren(path)]).catch(
      fallbackOn([NoNode], null),
    );
    if (node === null) return [];

    const [{ acl, stat }, names] = node;
    const below = await Promise.all(
      names.map((name) => this.#leftovers(zk, childPath(path, name))),
    );
    const isWrong =
      stat.ephemeralOwner !== 0n || (path !== HOME && acl[0]?.perms !== ACL[0]?.perms);
    return [...(isWrong ? [path] : []), ...below.flat()];
  }

  #demandNoListeners(signal: AbortSignal): void {
    if (getEventListeners(signal, "abort").length > 0) {
      this.fail("NoLeak", "A call still listens to its signal.");
    }
  }

  #connect({ addresses }: ClientRoutes): ZooKeeper {
    const zk = connect(addresses, {
      sessionTimeoutMs: this.sessionMs,
      runtime: this.#cluster.clientRuntime(addresses),
    });
    zk.onState((state) => {
      if (state === "Expired") this.count("a session has expired");
    });
    return zk;
  }
}

/** How a model learns the outcome of a call. */
interface Outcomes<T> {
  done(value: T): void;
  failed?(outcomeUnknown: boolean): void;

  /** Whether the recipe may fail with this error. */
  isTolerated?(error: ZooKeeperError): boolean;
}

/** Describes what a client still holds, although none of its calls or loops is running. */
function leaksOf({ core, ended }: ZooKeeper): string[] {
  const held = {
    watches: core.stream.watches.size,
    "shared watches": ended.aborted ? 0 : core.stream.watches.shared.size,
    waits: core.waits.size,
    timers: core.timers.size,
    "listeners for its end": getEventListeners(ended, "abort").length,
  };
  return Object.entries(held).flatMap(([name, count]) =>
    count === 0 ? [] : `a client has ${count} ${name}`,
  );
}
