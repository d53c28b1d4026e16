/**
 * Models of locks, permits and elections: who may hold at the same time, and that everybody gets a
 * turn.
 */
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
import { fallbackOn } from "../../../src/client/trees.ts";
import { ACL, type CallOptions, HOME, type RecipeModel, type Stage, UNREADABLE } from "./stage.ts";

const A = `${HOME}/a/lock`;
const B = `${HOME}/b`;

interface Holder {
  readonly path: string;
  readonly shares: boolean;
  readonly fence: number;
  /** Only the lease's timer sets it. A look at `lease.lost` would ask the clock. */
  readonly lost: { aborted: boolean };
}

interface Write {
  readonly path: string;
  readonly fence: number;
  readonly zxid: number;
}

class Holders {
  /** Number of calls that wait for their turn. */
  waiting = 0;
  /** The paths of contenders that nobody may read. */
  readonly hidden: string[] = [];
  readonly #stage: Stage;
  readonly #permits: number;
  readonly #holders = new Set<Holder>();
  readonly #writes: Write[] = [];
  readonly #fences = new Map<string, number>();

  constructor(stage: Stage, permits = 1) {
    this.#stage = stage;
    this.#permits = permits;
  }

  /** @returns a function to call before the release */
  add(zk: ZooKeeper, path: string, { fence, lost, guard }: Lease, shares = false): () => void {
    const stage = this.#stage;
    const holder = { path, shares, fence, lost: { aborted: lost.aborted } };
    lost.addEventListener("abort", () => (holder.lost.aborted = true));
    if (this.#permits === 1 && !shares) {
      this.#writeBlindly(guardedClient(zk, { ...guard, loss: () => null }), holder);
    }
    const others = [...this.#holders].filter(
      (it) => it.path === path && !it.lost.aborted && !(shares && it.shares),
    );
    if (others.length >= this.#permits && !lost.aborted) {
      stage.fail(
        "NoTwoHolders",
        `${path} is granted with fence ${fence} beside ${others.map((it) => it.fence)}.`,
      );
    }
    if (this.#permits === 1 && fence <= (this.#fences.get(path) ?? 0)) {
      stage.fail("FenceIncreases", `${path}: ${fence}`);
    }
    if (!shares) this.#fences.set(path, fence);
    this.#holders.add(holder);
    void this.#watchSession(zk.sessionId, holder);
    stage.note("a grant");
    lost.addEventListener("abort", () => stage.note(lost.reason.message.replace(/.*: /, "lost: ")));
    return () => void this.#holders.delete(holder);
  }

  /**
   * A holder that never learns of its loss or release writes now and later. Only the servers can
   * stop it.
   */
  #writeBlindly(zk: GuardedClient, { path, fence }: Holder): void {
    const stage = this.#stage;
    const written = ({ mzxid }: Stat): void => {
      const isCrossed = (it: Write) =>
        it.path === path && (it.fence - fence) * (it.zxid - mzxid) < 0;
      if (this.#writes.some(isCrossed)) {
        stage.fail("NoTwoHolders", `A former holder of ${path} writes after a later one.`);
      }
      this.#writes.push({ path, fence, zxid: mzxid });
    };
    const write = () => zk.setData(HOME, null).then(written, fallbackOn([ZooKeeperError], null));
    void write();
    stage.later(write);
  }

  /** Another client need not be waiting for this to be wrong. */
  async #watchSession(session: SessionId, holder: Holder): Promise<void> {
    const stage = this.#stage;
    for (; this.#holders.has(holder) && !holder.lost.aborted; await stage.sleep(20)) {
      if (
        stage.databases.some(
          ({ lastProcessedZxid, sessions }) =>
            lastProcessedZxid >= holder.fence && !sessions.has(session),
        )
      ) {
        stage.fail(
          "HolderHasSession",
          `The holder of ${holder.path} believes in a session that has ended.`,
        );
      }
    }
  }

  #demandGone(paths: readonly string[]): void {
    const trees = this.#stage.databases.map((it) =>
      [...it.ephemeralOwners()].flatMap((owner) => it.ephemeralsOf(owner)),
    );
    const passed = paths.find(
      (path) => trees.length > 0 && trees.every((tree) => tree.includes(path)),
    );
    if (passed !== undefined) this.#stage.fail("NoTwoHolders", `A contender has passed ${passed}.`);
  }

  acquire<T extends { release(): Promise<void> }>(
    zk: ZooKeeper,
    timeoutMs: number | undefined,
    work: (options: CallOptions) => Promise<T | null>,
    add: (granted: T) => (() => void)[],
    isBehindHidden = false,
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
 * A note, the parent of another lock with a number as its name, or a contender that nobody may
 * read, which is returned.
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
  const created = zk.create(`${path}/${prefix}`, null, {
    acl: UNREADABLE,
    ephemeral: true,
    sequential: true,
  });
  return [
    await created.finally(() => stage.later(stage.keep(async () => void stage.witness(remove)))),
  ];
}

export function lockModel(stage: Stage): RecipeModel {
  const holders = new Holders(stage);
  return {
    use({ zk }, choice, timeoutMs) {
      const path = choice % 7 === 0 ? B : A;
      const add = (lease: Lease) => [holders.add(zk, path, lease)];
      if (choice % 5 < 2) {
        return holders.acquire(
          zk,
          timeoutMs,
          (options) => acquireLock(zk, path, options),
          add,
          path === A,
        );
      }
      if (choice % 5 === 2) {
        return holders.acquire(
          zk,
          timeoutMs,
          (options) => tryLock(zk, path, options),
          add,
          path === A,
        );
      }
      if (choice % 5 === 3) {
        return holders.acquire(
          zk,
          timeoutMs,
          (options) => acquireLocks(zk, [B, A], options),
          ({ leases }) => [...leases].map(([one, lease]) => holders.add(zk, one, lease)),
        );
      }
      // The limits are for the wait alone, so the call is taken to end when the work begins.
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

export function readWriteLockModel(stage: Stage): RecipeModel {
  const holders = new Holders(stage);
  return {
    use({ zk }, choice, timeoutMs) {
      const reads = choice % 3 > 0;
      const acquire = (options: CallOptions) =>
        (reads ? acquireReadLock : acquireWriteLock)(zk, A, options);
      holders.acquire(zk, timeoutMs, acquire, (lease) => [holders.add(zk, A, lease, reads)], true);
    },
    intrude: async (zk, choice) =>
      holders.hidden.push(...(await intrudeOn(stage, zk, A, choice, "__WRIT__"))),
    finish: () => holders.drain(),
  };
}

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
          (it) => [holders.add(zk, A, it)],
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
