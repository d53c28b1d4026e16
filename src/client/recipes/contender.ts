/**
 * The common core of locks, semaphores and elections. A contender is one call that waits for one of
 * them, or holds it.
 *
 * A contender queues by creating an ephemeral sequential node, and holds once no earlier node
 * blocks it (turn.ts). It then has a lease by its own clock, which it renews with a quorum of the
 * servers (confirmation.ts). So it knows when to stop even if it is cut off from all servers.
 *
 * A statechart (spec/recipes/contender.machine.ts) decides what happens when. Each of its effects
 * that needs requests starts a piece of asynchronous work here, and that work ends by sending the
 * chart an event. Only one piece of work runs at a time.
 */
import {
  type ContenderEffect,
  type ContenderEvent,
  contenderMachine,
  type LossReason,
} from "../../../spec/recipes/contender.machine.ts";
import type { Acl, Zxid } from "../../../spec/vocabulary.ts";
import { assert, unreachable } from "../../common/assert.ts";
import { ChartRunner } from "../../common/charts/chart-runner.ts";
import { requireType, TEXT } from "../arguments.ts";
import { fallbackOn, LeaseLost, NoNode, ZooKeeperError } from "../errors.ts";
import { type Limit, onAbort } from "../limit.ts";
import { catchUp, underLimit } from "../limited-operations.ts";
import { type Data, OPEN_ACL } from "../operations.ts";
import { childPath, nameOf } from "../paths.ts";
import { withChroot } from "../replies.ts";
import { createWithParents, type NewNode } from "../trees.ts";
import type { WatchedEvent } from "../watches.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { confirmSession, leaveSilentServers, throttleRequests } from "./confirmation.ts";
import { guardedClient, type Lease, updatedOnRead } from "./lease.ts";
import { uniqueId } from "./nodes.ts";
import { awaitTurn, type QueueRules } from "./turn.ts";
import { isTransient, retrying, waitBriefly, workLimit } from "./waiting.ts";

/** What a contender competes for, and with which nodes. @internal */
export interface Contest extends QueueRules {
  /** The contender has one node for each of these names. A sequence number is appended to each. */
  readonly names: readonly [string, ...string[]];
  /** The data of the contender's nodes. */
  readonly data?: Data;
  /** How many of the nearest ancestors are created as containers if they are missing. Default 1. */
  readonly containers?: number;
  readonly acl?: readonly Acl[] | undefined;
}

/** From the third create on, a contender pauses for this long per earlier create. */
const CREATE_PAUSE_MS = 25;
const MAX_CREATE_PAUSE_MS = 1000;

/** The text of the LeaseLost error for each reason. */
const LOSS_TEXTS: Readonly<Record<LossReason, string>> = {
  lease: "the ensemble has not confirmed in time that the session is alive",
  node: "its node was deleted",
  session: "the session has expired",
  refusal: "a server rejected the request that confirms that the session is alive",
  client: "the client has ended",
};

/** A contest with `triesOnce` rejects with this if another contender is in the way. @internal */
export class Taken extends Error {}

/**
 * Enters a contest, and resolves when the client holds. After a rejection, the contender's nodes
 * are removed in the background.
 * @param call the limit of the application's call, which ends the wait but not the lease
 * @internal
 */
export async function contend(zk: ZooKeeper, contest: Contest, call: Limit): Promise<Lease> {
  requireType("path", contest.path, TEXT);
  call.throwIfEnded(contest.path);

  const contender = new Contender(zk, contest, call);
  try {
    await call.race(contender.granted.promise, contest.path);
    return contender.lease();
  } catch (error) {
    await waitBriefly(zk, contender.release(), call).catch(() => {});

    // The error was created in the chart's work, so its stack does not show the caller yet.
    if (error instanceof ZooKeeperError && !call.hasEnded) Error.captureStackTrace(error);
    throw error;
  }
}

class Contender {
  /** Resolves when the contender holds, and rejects if it never will. */
  readonly granted = deferred();

  /** Resolves when the contender has ended, and rejects if its nodes cannot be removed. */
  readonly #released = deferred();

  readonly #zk: ZooKeeper;
  readonly #contest: Contest;
  readonly #call: Limit;
  readonly #chart: ChartRunner<typeof contenderMachine>;
  readonly #timers = new Map<string, { readonly dueMs: number; readonly clear: () => void }>();
  readonly #lost = new AbortController();
  readonly #unsubscribe: (() => void)[];

  /**
   * The unique start of the names of this contender's nodes, as in Curator. By this prefix the
   * contender finds a node whose create got no reply.
   */
  readonly #prefix: string;

  /** The limit of the work that is running, by which that work is cancelled. */
  #work: Limit | null = null;

  #endThrottling: (() => void) | null = null;

  /** The error with which the latest work has failed. */
  #refusal: unknown;

  /** The paths from the reply to the last create, until their removal begins. */
  #nodes: readonly string[] = [];

  /** Number of attempts to create the nodes. */
  #createAttempts = 0;

  /** The fencing token: the czxid of the contender's first node. */
  #fence = 0 as Zxid;

  constructor(zk: ZooKeeper, contest: Contest, call: Limit) {
    this.#zk = zk;
    this.#contest = contest;
    this.#call = call;
    this.#prefix = `_c_${uniqueId(zk)}-`;

    this.#chart = new ChartRunner(contenderMachine, {
      name: "contender",
      perform: (effect) => this.#perform(effect),
      timer: (id, delayMs) => this.#setChartTimer(id, delayMs),
      unexpected: (state, event) =>
        assert(
          state === "released",
          `A lock recipe gets no event ${event} while it is in the state ${state}.`,
        ),
    });

    this.#unsubscribe = [
      onAbort(zk.ended, () => this.#chart.send({ type: "CLIENT_ENDED" })),
      zk.onState((state) => {
        if (state === "Disconnected") {
          this.#chart.send({ type: "DISCONNECTED" });
        } else if (state === "Expired") {
          this.#chart.send({ type: "SESSION_ENDED" });
        }
      }),
    ];

    this.#chart.start();
  }

  /** Creates the object that the application gets once the contender holds. */
  lease(): Lease {
    const release = () => waitBriefly(this.#zk, this.release());
    const chart = this.#chart;

    // After a freeze or a long computation, the lease may have run out although its timer has not
    // fired yet. So each look at the signal checks the clock first.
    const lost = updatedOnRead(this.#lost.signal, () => {
      for (const [id, { dueMs }] of this.#timers) {
        if (chart.isTimerOf(id, "lease") && dueMs <= this.#nowMs()) this.#fire(id);
      }
    });

    const loss = (): LeaseLost | null =>
      lost.reason ??
      (chart.matches("held") ? null : new LeaseLost(this.#contest.path, "it was released"));
    const guard = { nodes: this.#nodes, loss };

    return {
      zk: guardedClient(this.#zk, guard),
      guard,
      fence: this.#fence,
      lost,
      get state() {
        if (lost.aborted) return "lost";
        if (!chart.matches("held")) return "released";
        return chart.matches("held.holding") ? "holding" : "suspended";
      },
      release,
      [Symbol.asyncDispose]: release,
    };
  }

  /** Gives up waiting or holding. Resolves when the contender has ended. */
  release(): Promise<void> {
    this.#chart.send({ type: "RELEASE_REQUESTED" });
    return this.#released.promise;
  }

  #perform(effect: ContenderEffect): void {
    switch (effect.type) {
      case "node.create":
        // Only the create is bound to the caller's limit: it must not be sent after the deadline.
        this.#startWork((limit) => this.#create(limit), this.#call);
        break;

      case "nodes.remove":
        this.#stopThrottling();
        this.#startWork((limit) => this.#remove(limit));
        break;

      case "turn.await":
        this.#startWork((limit) => this.#awaitTurn(limit));
        break;

      case "lease.confirm":
        this.#startThrottling();
        this.#startWork((limit) => this.#confirm(limit));
        break;

      case "work.stop":
        this.#stopThrottling();
        this.#stopWork();
        break;

      case "caller.grant":
        this.granted.resolve();
        break;

      case "caller.refuse": {
        // If the chart has ended, it was the removal of the nodes that a server refused.
        const awaited = this.#chart.done ? this.#released : this.granted;
        awaited.reject(this.#refusal);
        break;
      }

      case "holder.stop":
        this.#lost.abort(new LeaseLost(this.#contest.path, LOSS_TEXTS[effect.reason]));
        break;

      default:
        unreachable(effect, "Every effect of the statechart has a handler.");
    }
  }

  /** Cancels the running work and starts another, whose result is sent to the chart. */
  #startWork(work: (limit: Limit) => Promise<ContenderEvent>, call: Limit | null = null): void {
    this.#stopWork();
    const limit = workLimit(this.#zk, call);
    this.#work = limit;

    const finish = (event: ContenderEvent, refusal?: unknown): void => {
      // The chart has moved on, and must not get the result of cancelled work.
      if (this.#work !== limit) return;

      this.#work = null;
      this.#refusal = refusal;
      this.#chart.send(event);
    };
    work(limit).then(finish, (error: unknown) => finish({ type: "REFUSED" }, error));
  }

  /** Keeps the client's other requests from delaying the renewals of the lease. */
  #startThrottling(): void {
    this.#stopThrottling();
    this.#endThrottling = throttleRequests(this.#zk);
  }

  #stopThrottling(): void {
    this.#endThrottling?.();
    this.#endThrottling = null;
  }

  #stopWork(): void {
    this.#work?.cancel();
    this.#work = null;

    if (this.#chart.done) {
      for (const unsubscribe of this.#unsubscribe) unsubscribe();
      this.#released.resolve();
    }
  }

  // ---- the work

  /** Creates the contender's nodes, and their parent if it is missing. */
  async #create(limit: Limit): Promise<ContenderEvent> {
    const { path, names, data = null, acl = OPEN_ACL, containers = 1 } = this.#contest;

    // A server that drops the connection at each attempt must not be asked at full speed.
    if (this.#createAttempts > 1) {
      await limit.sleep(
        Math.min(MAX_CREATE_PAUSE_MS, CREATE_PAUSE_MS * this.#createAttempts),
        path,
      );
    }

    // The attempt counts only once there is a connection. So a caller who gives up during an outage
    // leaves no nodes to search for.
    if (!this.#zk.core.isServing) await this.#zk.served(limit);
    limit.throwIfEnded(path);

    const options = { acl, ephemeral: true, sequential: true };
    const nodes = names.map((name) => ({
      path: childPath(path, this.#prefix + name),
      data,
      options,
    }));

    this.#createAttempts++;
    try {
      const created = await createWithParents(underLimit(this.#zk, limit), nodes as [NewNode], {
        acl,
        containers,
      });
      if (this.#work === limit) this.#nodes = created;
      return { type: "CREATED" };
    } catch (error) {
      if (isTransient(error)) return { type: "ANSWER_LOST" };
      throw error;
    }
  }

  /** Deletes all nodes that this contender may have created. */
  async #remove(limit: Limit): Promise<ContenderEvent> {
    const zk = this.#zk;
    const { path } = this.#contest;
    const deletions = this.#nodes.map((node) => ({ type: "delete", path: node }) as const);
    this.#nodes = [];
    if (this.#createAttempts === 0) return { type: "NODES_REMOVED" };

    // Usually there was one create and its reply has named the nodes, so one request is enough.
    if (this.#createAttempts === 1 && deletions.length > 0) {
      const isDeleted = await underLimit(zk, limit)
        .multi(deletions)
        .catch((error: unknown) => {
          if (isTransient(error) || error instanceof NoNode) return false;
          throw error;
        });
      if (isDeleted) return { type: "NODES_REMOVED" };
    }

    // Otherwise the nodes are found by their prefix.
    await retrying(zk, path, limit, async (operations) => {
      // The create may have gone to another server, and the current one may not have applied it
      // yet.
      await catchUp(operations);

      const names = await operations.getChildren(path).catch(fallbackOn([NoNode], []));
      for (const name of names.filter((child) => child.startsWith(this.#prefix))) {
        await operations.delete(childPath(path, name)).catch(fallbackOn([NoNode], null));
      }
    });
    return { type: "NODES_REMOVED" };
  }

  /** Waits until no other node blocks the contender, or until its own nodes are not as expected. */
  async #awaitTurn(limit: Limit): Promise<ContenderEvent> {
    const zk = this.#zk;
    const contest = this.#contest;
    const own = this.#nodes.map(nameOf);

    // After several creates, an earlier one may still take effect and leave a stray node.
    const prefix = this.#createAttempts > 1 ? this.#prefix : null;
    const turn = await retrying(zk, contest.path, limit, () =>
      awaitTurn(zk, contest, prefix, own, limit),
    );

    if (turn === "taken") throw new Taken();
    return { type: turn === "turn" ? "TURN_CAME" : "NODE_DELETED" };
  }

  /**
   * Gets or renews the lease: a quorum confirms the session, and the nodes exist and are watched.
   */
  async #confirm(limit: Limit): Promise<ContenderEvent> {
    const zk = this.#zk;
    const { path } = this.#contest;

    const confirmed = confirmSession(zk);
    const stopWatchingServer = this.#chart.matches("held") ? leaveSilentServers(zk) : null;
    const sentMs = await limit.race(confirmed, path).finally(stopWatchingServer);

    // A node that is still watched needs no read, because its deletion would have been reported.
    const { watches } = zk.core.stream;
    const unwatched = this.#nodes.filter(
      (node) => !watches.has(withChroot(node, zk.chroot), ["data"], this.#watcher),
    );
    const seen = await retrying(zk, path, limit, (operations) =>
      Promise.all(unwatched.map((node) => operations.getData(node, this.#watcher))).catch(
        fallbackOn([NoNode], null),
      ),
    );
    if (seen === null) return { type: "NODE_DELETED" };

    // Nodes of an earlier session of this client can vanish at any moment.
    if (seen.some(({ stat }) => stat.ephemeralOwner !== zk.sessionId)) {
      return { type: "SESSION_ENDED" };
    }

    this.#fence = seen[0]?.stat.czxid ?? this.#fence;
    return { type: "CONFIRMED", timeoutMs: zk.sessionTimeoutMs, ageMs: this.#nowMs() - sentMs };
  }

  /** Watches the contender's own nodes, which an operator or another client may delete. */
  readonly #watcher = ({ type, path }: WatchedEvent): void => {
    if (path === null || !this.#nodes.includes(path)) return;

    if (type === "NodeDeleted") {
      this.#chart.send({ type: "NODE_DELETED" });
    } else if (this.#chart.matches("held")) {
      // Another event has used up the watch. A confirmation sets it again.
      this.#perform({ type: "lease.confirm" });
    }
  };

  // ---- time

  /** Sets one of the chart's timers, or clears it if `delayMs` is null. */
  #setChartTimer(id: string, delayMs: number | null): void {
    this.#timers.get(id)?.clear();
    this.#timers.delete(id);
    if (delayMs === null) return;

    this.#timers.set(id, {
      dueMs: this.#nowMs() + delayMs,
      clear: this.#zk.after(delayMs, () => this.#fire(id)),
    });
  }

  #fire(id: string): void {
    this.#setChartTimer(id, null);
    this.#chart.fire(id);
  }

  #nowMs(): number {
    return this.#zk.core.environment.monotonicMs();
  }
}

/** A promise with the functions that settle it. Its rejection needs no handler. */
function deferred() {
  const deferred = Promise.withResolvers<void>();
  deferred.promise.catch(() => {});
  return deferred;
}
