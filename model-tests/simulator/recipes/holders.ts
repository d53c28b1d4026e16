/**
 * Models of the client's locks, permits (semaphores) and elections, for the simulated runs of
 * run.ts. They check that no more clients hold one at a time than is allowed, that fencing tokens
 * (`fence`) increase, and that every contender gets its turn.
 */

import { fallbackOn } from "../../../src/client/errors.ts";
import {
  LeaseLost,
  NodeExists,
  type Operations,
  type SessionId,
  type Stat,
  type ZooKeeper,
  ZooKeeperError,
} from "../../../src/client/index.ts";
import {
  acquireLock,
  acquireLocks,
  acquirePermit,
  acquireReadLock,
  acquireWriteLock,
  followLeader,
  type Lease,
  lead,
  tryLock,
  withLock,
} from "../../../src/client/recipes/index.ts";
import { type GuardedClient, guardedClient } from "../../../src/client/recipes/lease.ts";
import { ACL, type CallOptions, HOME, type RecipeModel, type Stage, UNREADABLE } from "./stage.ts";

const A = `${HOME}/a/lock`;
const B = `${HOME}/b`;

interface Holder {
  readonly path: string;

  /** Whether it holds a read lock, which other readers may hold too. */
  readonly shares: boolean;
  readonly fence: number;

  /** Set only when the lease's timer fires. Reading `lease.lost` instead would check the clock. */
  readonly lost: { aborted: boolean };
}

/** A write that a holder has made under its lease. */
interface Write {
  readonly path: string;
  readonly fence: number;
  readonly zxid: number;
}

/** The current holders of the locks or permits of one model. */
class Holders {
  /** Number of calls that wait for their turn. */
  waiting = 0;

  /** The paths of contenders that nobody may read. */
  readonly hidden: string[] = [];

  readonly #stage: Stage;
  readonly #permits: number;
  readonly #holders = new Set<Holder>();
  readonly #writes: Write[] = [];

  /** The fence of the last exclusive holder, by path. */
  readonly #fences = new Map<string, number>();

  constructor(stage: Stage, permits = 1) {
    this.#stage = stage;
    this.#permits = permits;
  }

  /** Judges a grant, and records its holder. Returns a function to call before the release. */
  add(zk: ZooKeeper, path: string, { fence, lost, guard }: Lease, shares = false): () => void {
    const stage = this.#stage;
    const holder = { path, shares, fence, lost: { aborted: lost.aborted } };
    lost.addEventListener("abort", () => {
      holder.lost.aborted = true;
    });

    if (this.#permits === 1 && !shares) {
      this.#writeBlindly(guardedClient(zk, { ...guard, loss: () => null }), holder);
    }

    const others = [...this.#holders].filter(
      (other) => other.path === path && !other.lost.aborted && !(shares && other.shares),
    );
    if (others.length >= this.#permits && !lost.aborted) {
      const otherFences = others.map((other) => other.fence);
      stage.fail("NoTwoHolders", `${path} is granted with fence ${fence} beside ${otherFences}.`);
    }

    if (this.#permits === 1 && fence <= (this.#fences.get(path) ?? 0)) {
      stage.fail("FenceIncreases", `${path}: ${fence}`);
    }

    if (!shares) this.#fences.set(path, fence);
    this.#holders.add(holder);
    void this.#watchSession(zk.sessionId, holder);
    stage.count("a grant");
    lost.addEventListener("abort", () =>
      stage.count(lost.reason.message.replace(/.*: /, "lost: ")),
    );
    return () => {
      this.#holders.delete(holder);
    };
  }

  /**
   * Imitates a holder that never learns of its loss or release: it writes now and later. Only the
   * servers can stop it, so writes must take effect in the order of their fences.
   */
  #writeBlindly(zk: GuardedClient, { path, fence }: Holder): void {
    const stage = this.#stage;
    const written = ({ mzxid }: Stat): void => {
      const isCrossed = (other: Write) =>
        other.path === path && (other.fence - fence) * (other.zxid - mzxid) < 0;

      if (this.#writes.some(isCrossed)) {
        stage.fail("NoTwoHolders", `A former holder of ${path} writes after a later one.`);
      }
      this.#writes.push({ path, fence, zxid: mzxid });
    };

    const write = () => zk.setData(HOME, null).then(written, fallbackOn([ZooKeeperError], null));
    void write();
    stage.later(write);
  }

  /**
   * A holder must learn of its loss before its session ends. Otherwise there could be two holders,
   * even if no other client is waiting in this run.
   */
  async #watchSession(session: SessionId, holder: Holder): Promise<void> {
    const stage = this.#stage;
    while (this.#holders.has(holder) && !holder.lost.aborted) {
      const hasEnded = stage.databases.some(
        ({ lastProcessedZxid, sessions }) =>
          lastProcessedZxid >= holder.fence && !sessions.has(session),
      );
      if (hasEnded) {
        stage.fail(
          "HolderHasSession",
          `The holder of ${holder.path} believes in a session that has ended.`,
        );
      }
      await stage.sleep(20);
    }
  }

  /** These contenders were ahead of one that has got the lock, so their nodes must be gone. */
  #demandGone(paths: readonly string[]): void {
    const trees = this.#stage.databases.map((database) =>
      [...database.ephemeralOwners()].flatMap((owner) => database.ephemeralsOf(owner)),
    );
    const passed = paths.find(
      (path) => trees.length > 0 && trees.every((tree) => tree.includes(path)),
    );
    if (passed !== undefined) this.#stage.fail("NoTwoHolders", `A contender has passed ${passed}.`);
  }

  /**
   * Makes a call that acquires something, and releases it later. `add` records the holders of the
   * result. `isBehindHidden` says that the call must wait for the `hidden` contenders.
   */
  acquire<T extends { release(): Promise<void> }>(
    zk: ZooKeeper,
    timeoutMs: number | undefined,
    work: (options: CallOptions) => Promise<T | null>,
    add: (granted: T) => (() => void)[],
    { isBehindHidden = false } = {},
  ): void {
    const ahead = [...this.hidden];
    this.waiting++;

    const done = (granted: T | null): void => {
      this.waiting--;
      if (granted === null) return;
      if (isBehindHidden) this.#demandGone(ahead);
      const removals = add(granted);
      const release = this.#stage.keep(() => {
        for (const remove of removals) remove();
        return granted.release();
      });
      this.#stage.later(release, zk);
    };

    this.#stage.call(zk, timeoutMs, work, { done, failed: () => this.waiting-- });
  }

  /** What is lost needs no release. If all others release, every contender gets its turn. */
  async drain(): Promise<void> {
    const stage = this.#stage;
    await stage.eventually("EverybodyGetsATurn", () => {
      for (const release of [...stage.releases]) release();
      return this.waiting === 0 ? null : `${this.waiting} contenders wait, and nobody holds.`;
    });
  }
}

/**
 * Adds foreign children to a lock's node: one that is no contender, though its name may end in a
 * number. Mostly it also adds a contender that nobody may read, with `hidden` in its name, and
 * returns the path of that.
 */
async function intrudeOn(
  stage: Stage,
  zk: Operations,
  path: string,
  choice: number,
  hidden = "lock-",
): Promise<string[]> {
  const options = { parents: true, acl: ACL };
  await zk
    .create(`${path}/foreign${choice % 2 === 0 ? "" : "0000000000"}`, null, options)
    .catch(fallbackOn([NodeExists], null));

  if (choice % 3 === 0 || hidden === "") return [];

  const prefix = `foreign${choice}-${hidden}`;
  const remove = async (zk: Operations) => {
    for (const name of await zk.getChildren(path)) {
      if (name.startsWith(prefix)) await zk.deleteAll(`${path}/${name}`);
    }
  };
  const removeLater = () => stage.later(stage.keep(async () => void stage.witness(remove)));

  const created = zk.create(`${path}/${prefix}`, null, {
    acl: UNREADABLE,
    ephemeral: true,
    sequential: true,
  });
  return [await created.finally(removeLater)];
}

/** Exclusive locks, taken in all four ways: acquireLock, tryLock, acquireLocks and withLock. */
export function lockModel(stage: Stage): RecipeModel {
  const holders = new Holders(stage);
  return {
    use({ zk }, choice, timeoutMs) {
      const path = choice % 7 === 0 ? B : A;
      const add = (lease: Lease) => [holders.add(zk, path, lease)];

      const queue = { isBehindHidden: path === A };

      if (choice % 5 < 2) {
        holders.acquire(zk, timeoutMs, (options) => acquireLock(zk, path, options), add, queue);
        return;
      }

      if (choice % 5 === 2) {
        holders.acquire(zk, timeoutMs, (options) => tryLock(zk, path, options), add, queue);
        return;
      }

      if (choice % 5 === 3) {
        holders.acquire(
          zk,
          timeoutMs,
          (options) => acquireLocks(zk, [B, A], options),
          ({ leases }) => [...leases].map(([locked, lease]) => holders.add(zk, locked, lease)),
        );
        return;
      }

      // The limits of withLock are for the wait alone, so the call counts as ended when the work
      // begins.
      const begun = (options: CallOptions) =>
        new Promise<null>((resolve, reject) => {
          const work = async (lease: Lease): Promise<void> => {
            resolve(null);
            await stage.sleep(choice).then(holders.add(zk, path, lease));
          };
          withLock(zk, path, work, options)
            .catch(fallbackOn([LeaseLost], null))
            .catch(reject);
        });
      holders.acquire(zk, timeoutMs, begun, () => []);
    },

    intrude: async (zk, choice) => holders.hidden.push(...(await intrudeOn(stage, zk, A, choice))),

    finish: () => holders.drain(),
  };
}

/** Many readers or one writer. */
export function readWriteLockModel(stage: Stage): RecipeModel {
  const holders = new Holders(stage);
  return {
    use({ zk }, choice, timeoutMs) {
      const reads = choice % 3 > 0;
      const acquire = (options: CallOptions) =>
        (reads ? acquireReadLock : acquireWriteLock)(zk, A, options);
      const add = (lease: Lease) => [holders.add(zk, A, lease, reads)];
      holders.acquire(zk, timeoutMs, acquire, add, { isBehindHidden: true });
    },
    intrude: async (zk, choice) =>
      holders.hidden.push(...(await intrudeOn(stage, zk, A, choice, "__WRIT__"))),
    finish: () => holders.drain(),
  };
}

/** A semaphore with two permits. */
export function permitModel(stage: Stage): RecipeModel {
  const holders = new Holders(stage, 2);
  return {
    use: ({ zk }, _, timeoutMs) =>
      holders.acquire(
        zk,
        timeoutMs,
        (options) => acquirePermit(zk, A, 2, options),
        (lease) => [holders.add(zk, A, lease)],
      ),
    intrude: (zk, choice) =>
      choice % 2 === 0
        ? intrudeOn(stage, zk, `${A}/locks`, choice / 2)
        : intrudeOn(stage, zk, `${A}/leases`, choice, "lease-"),
    finish: () => holders.drain(),
  };
}

/** One leader at a time, whom all clients that follow the election come to name. */
export function electionModel(stage: Stage): RecipeModel {
  const holders = new Holders(stage);
  const followers: { value: Buffer | null | undefined; isOver: boolean }[] = [];
  const followersSee = (identity: string | null) =>
    stage.eventually("NoLoopFallsSilent", () => {
      const wrong = followers.find(
        ({ value, isOver }) => !isOver && (value && String(value)) !== identity,
      );
      return wrong === undefined
        ? null
        : `A follower names ${wrong.value} as the leader, and not ${identity}.`;
    });

  return {
    use({ zk }, choice, timeoutMs) {
      if (choice % 4 === 0) {
        followers.push(stage.follow(zk, (signal) => followLeader(zk, A, { signal })));
      } else {
        holders.acquire(
          zk,
          timeoutMs,
          (options) => lead(zk, A, `${choice}`, options),
          (leadership) => [holders.add(zk, A, leadership)],
        );
      }
    },

    intrude: (zk, choice) => intrudeOn(stage, zk, A, choice, ""),

    async finish() {
      await holders.drain();
      for (const release of [...stage.releases]) release();
      await followersSee(null);
      const last = await lead(stage.actors[0]!.zk, A, "last", { acl: ACL });
      await followersSee("last");
      await last.resign();
    },
  };
}
