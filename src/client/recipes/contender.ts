/**
 * Runs the chart of a contender (spec/recipes/contender.machine.ts) for locks, permits and
 * elections.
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
import { LeaseLost, NoNode, ZooKeeperError } from "../errors.ts";
import { type Limit, onAbort } from "../limit.ts";
import { catchUp, under } from "../limited-operations.ts";
import { type Data, OPEN_ACL } from "../operations.ts";
import { childPath, nameOf } from "../paths.ts";
import { withChroot } from "../replies.ts";
import { createWithParents, type NewNode, unless } from "../trees.ts";
import type { WatchedEvent } from "../watches.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { confirmSession, leaveSilentServers, paceRequests } from "./confirmation.ts";
import { guardedClient, keptCurrent, type Lease } from "./lease.ts";
import { uniqueId } from "./nodes.ts";
import { awaitTurn, type QueueRules } from "./turn.ts";
import { briefly, isTransient, persistently, workLimit } from "./waiting.ts";

/** @internal */
export interface Contest extends QueueRules {
  /** What precedes the sequence number: the contender has one node for each of these names. */
  readonly names: readonly [string, ...string[]];
  readonly data?: Data;
  /** So many of the nearest ancestors belong to the recipe. Default 1. */
  readonly containers?: number;
  readonly acl?: readonly Acl[] | undefined;
}

const WHY: Readonly<Record<LossReason, string>> = {
  lease: "the ensemble has not confirmed the session in time",
  node: "its node was deleted",
  session: "the session has expired",
  refusal: "a server has refused to confirm it",
  client: "the client has ended",
};

/** Why a contest with `triesOnce` rejects. @internal */
export class Taken extends Error {}

/**
 * Resolves when the client holds. After a rejection, the contender's nodes are removed in the
 * background. @internal
 */
export async function contend(zk: ZooKeeper, contest: Contest, call: Limit): Promise<Lease> {
  requireType("path", contest.path, TEXT);
  call.check(contest.path);
  const contender = new Contender(zk, contest, call);
  try {
    await call.race(contender.granted.promise, contest.path);
    return contender.lease();
  } catch (error) {
    await briefly(zk, contender.release(), call).catch(() => {});
    // The work of the chart has no caller in its stack.
    if (error instanceof ZooKeeperError && !call.isOver) Error.captureStackTrace(error);
    throw error;
  }
}

class Contender {
  readonly granted = outcome();
  readonly #released = outcome();
  readonly #zk: ZooKeeper;
  readonly #contest: Contest;
  readonly #call: Limit;
  /** As in Curator. By it the contender finds a node whose creation was not answered. */
  readonly #prefix: string;
  readonly #chart: ChartRunner<typeof contenderMachine>;
  readonly #timers = new Map<string, { readonly dueMs: number; readonly clear: () => void }>();
  readonly #lost = new AbortController();
  readonly #unsubscribe: (() => void)[];
  #work: Limit | null = null;
  #endPacing: (() => void) | null = null;
  #refusal: unknown;
  /** The paths from the answer to the last create, until their removal begins. */
  #nodes: readonly string[] = [];
  #creates = 0;
  #fence = 0 as Zxid;

  constructor(zk: ZooKeeper, contest: Contest, call: Limit) {
    this.#zk = zk;
    this.#contest = contest;
    this.#call = call;
    this.#prefix = `_c_${uniqueId(zk)}-`;
    this.#chart = new ChartRunner(contenderMachine, {
      name: "contender",
      perform: (effect) => this.#perform(effect),
      timer: (id, delayMs) => this.#timer(id, delayMs),
      unexpected: (state, event) =>
        assert(state === "released", `A contender expects no ${event} in ${state}.`),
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

  lease(): Lease {
    const release = () => briefly(this.#zk, this.release());
    const chart = this.#chart;
    const lost = keptCurrent(this.#lost.signal, () => {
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

  release(): Promise<void> {
    this.#chart.send({ type: "RELEASE_REQUESTED" });
    return this.#released.promise;
  }

  #perform(effect: ContenderEffect): void {
    switch (effect.type) {
      case "node.create":
        return this.#begin((limit) => this.#create(limit), this.#call);
      case "nodes.remove":
        this.#pace(false);
        return this.#begin((limit) => this.#remove(limit));
      case "turn.await":
        return this.#begin((limit) => this.#awaitTurn(limit));
      case "lease.confirm":
        this.#pace(true);
        return this.#begin((limit) => this.#confirm(limit));
      case "work.stop":
        this.#pace(false);
        return this.#stopWork();
      case "caller.grant":
        return this.granted.resolve();
      case "caller.refuse":
        return (this.#chart.done ? this.#released : this.granted).reject(this.#refusal);
      case "holder.stop":
        return this.#lost.abort(new LeaseLost(this.#contest.path, WHY[effect.reason]));
      default:
        unreachable(effect, "The chart asks for something unknown");
    }
  }

  #begin(work: (limit: Limit) => Promise<ContenderEvent>, call: Limit | null = null): void {
    this.#stopWork();
    const limit = workLimit(this.#zk, call);
    this.#work = limit;
    const report = (event: ContenderEvent, refusal?: unknown): void => {
      if (this.#work !== limit) return;
      this.#work = null;
      this.#refusal = refusal;
      this.#chart.send(event);
    };
    work(limit).then(report, (error: unknown) => report({ type: "REFUSED" }, error));
  }

  #pace(isNeeded: boolean): void {
    this.#endPacing?.();
    this.#endPacing = isNeeded ? paceRequests(this.#zk) : null;
  }

  #stopWork(): void {
    this.#work?.cancel();
    this.#work = null;
    if (!this.#chart.done) return;
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#released.resolve();
  }

  // ---- the work

  async #create(limit: Limit): Promise<ContenderEvent> {
    const { path, names, data = null, acl = OPEN_ACL, containers = 1 } = this.#contest;
    // A server that drops the connection at each attempt is not asked at full speed.
    if (this.#creates > 1) await limit.pause(Math.min(1000, 25 * this.#creates), path);
    // So a caller who gives up during an outage leaves no work behind.
    if (!this.#zk.core.serves) await this.#zk.served(limit);
    limit.check(path);
    const options = { acl, ephemeral: true, sequential: true };
    const nodes = names.map((name) => ({
      path: childPath(path, this.#prefix + name),
      data,
      options,
    }));
    this.#creates++;
    try {
      const created = await createWithParents(under(this.#zk, limit), nodes as [NewNode], {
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

  async #remove(limit: Limit): Promise<ContenderEvent> {
    const zk = this.#zk;
    const { path } = this.#contest;
    const known =
      this.#creates === 1
        ? this.#nodes.map((node) => ({ type: "delete", path: node }) as const)
        : [];
    this.#nodes = [];
    if (this.#creates === 0) return { type: "NODES_REMOVED" };
    const isDeleted = (error: unknown) => !isTransient(error) && unless([NoNode], false)(error);
    if (known.length > 0 && (await under(zk, limit).multi(known).catch(isDeleted))) {
      return { type: "NODES_REMOVED" };
    }
    await persistently(zk, path, limit, async (operations) => {
      // The create may have gone to another server than the one that is read now.
      await catchUp(operations);
      const names = await operations.getChildren(path).catch(unless([NoNode], []));
      for (const name of names.filter((one) => one.startsWith(this.#prefix))) {
        await operations.delete(childPath(path, name)).catch(unless([NoNode], null));
      }
    });
    return { type: "NODES_REMOVED" };
  }

  async #awaitTurn(limit: Limit): Promise<ContenderEvent> {
    const zk = this.#zk;
    const contest = this.#contest;
    const own = this.#nodes.map(nameOf);
    const prefix = this.#creates > 1 ? this.#prefix : null;
    const turn = await persistently(zk, contest.path, limit, () =>
      awaitTurn(zk, contest, prefix, own, limit),
    );
    if (turn === "taken") throw new Taken();
    return { type: turn === "turn" ? "TURN_CAME" : "NODE_DELETED" };
  }

  async #confirm(limit: Limit): Promise<ContenderEvent> {
    const zk = this.#zk;
    const { path } = this.#contest;
    const answered = confirmSession(zk);
    const stay = this.#chart.matches("held") ? leaveSilentServers(zk) : null;
    const sentMs = await limit.race(answered, path).finally(stay);
    const { watches } = zk.core.stream;
    const unwatched = this.#nodes.filter(
      (node) => !watches.has(withChroot(node, zk.chroot), ["data"], this.#watcher),
    );
    const seen = await persistently(zk, path, limit, (operations) =>
      Promise.all(unwatched.map((node) => operations.getData(node, this.#watcher))).catch(
        unless([NoNode], null),
      ),
    );
    if (seen === null) return { type: "NODE_DELETED" };
    if (seen.some(({ stat }) => stat.ephemeralOwner !== zk.sessionId)) {
      return { type: "SESSION_ENDED" };
    }
    this.#fence = seen[0]?.stat.czxid ?? this.#fence;
    return { type: "CONFIRMED", timeoutMs: zk.sessionTimeoutMs, ageMs: this.#nowMs() - sentMs };
  }

  readonly #watcher = ({ type, path }: WatchedEvent): void => {
    if (path === null || !this.#nodes.includes(path)) return;
    if (type === "NodeDeleted") {
      this.#chart.send({ type: "NODE_DELETED" });
    }
    // The watch is used up, and the next confirmation sets it again.
    else if (this.#chart.matches("held")) {
      this.#perform({ type: "lease.confirm" });
    }
  };

  // ---- time

  #timer(id: string, delayMs: number | null): void {
    this.#timers.get(id)?.clear();
    this.#timers.delete(id);
    if (delayMs === null) return;
    this.#timers.set(id, {
      dueMs: this.#nowMs() + delayMs,
      clear: this.#zk.after(delayMs, () => this.#fire(id)),
    });
  }

  #fire(id: string): void {
    this.#timer(id, null);
    this.#chart.fire(id);
  }

  #nowMs(): number {
    return this.#zk.core.environment.monotonicMs();
  }
}

/** A promise whose rejection needs no handler. */
function outcome() {
  let resolve = (): void => {};
  let reject = (_error: unknown): void => {};
  const promise = new Promise<void>((...settlers) => {
    [resolve, reject] = settlers;
  });
  promise.catch(() => {});
  return { promise, resolve, reject };
}
