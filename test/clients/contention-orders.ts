/**
 * Three members, of ours and of Curator or kazoo, arrive and leave in every order, one step at a
 * time. Each member logs the begin and the end of its work, and works until the test opens its
 * gate, which is a simple barrier. All orders run at the same time, each on a path of its own.
 */
import { expect } from "vitest";
import type { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import type { ZooKeeper } from "../../src/client/index.ts";
import * as recipes from "../../src/client/recipes/index.ts";
import { sortBySequence } from "../../src/client/recipes/nodes.ts";
import { callLimit, waitUntil } from "../../src/client/recipes/waiting.ts";

interface Libraries {
  readonly zk: ZooKeeper;
  readonly rivals: InteractiveProgram;
  readonly library: string;
}

interface Member {
  /** Begins with "ours" for a member of this client. */
  readonly name: string;
  readonly role: string;
}

const ORDERS = [
  [0, 1, 2],
  [0, 2, 1],
  [1, 0, 2],
  [1, 2, 0],
  [2, 0, 1],
  [2, 1, 0],
];

/** The time that a member gets to do something wrong. A slow machine cannot fail a test by it. */
const PAUSE_MS = 150;

const isOurs = ({ name }: Member): boolean => name.startsWith("ours");

/** The members on one path. */
class Scene {
  readonly #libraries: Libraries;
  readonly #path: string;
  readonly #ours: Promise<void>[] = [];
  readonly #givingUp = new AbortController();

  constructor(libraries: Libraries, path: string) {
    this.#libraries = libraries;
    this.#path = path;
  }

  /** Starts a member, and resolves when it has created its node. */
  async arrive(member: Member): Promise<void> {
    const { zk, rivals } = this.#libraries;
    const parent = member.role === "permit" ? `${this.#path}/leases` : this.#path;
    await recipes.ensurePath(zk, parent);
    await recipes.ensurePath(zk, `${this.#path}-log`);
    await recipes.closeBarrier(zk, this.#gateOf(member));
    const before = await zk.getChildren(parent);

    if (isOurs(member)) {
      // If a check fails, nobody awaits the member, which then fails with its client.
      const played = this.#play(member);
      played.catch(() => {});
      this.#ours.push(played);
    } else {
      rivals.tell(`${member.role} ${this.#path} 1 ${member.name}`);
    }
    await this.#until(parent, (names) => names.length > before.length);
  }

  /** Lets a member end its work. */
  async finish(member: Member): Promise<void> {
    await recipes.openBarrier(this.#libraries.zk, this.#gateOf(member));
    await this.#until(`${this.#path}-log`, (log) => namesIn(log, "end").includes(member.name));
  }

  /** Makes our member give up its wait. */
  async giveUp(): Promise<void> {
    this.#givingUp.abort();
    await this.ended();
  }

  /** Waits until these members have logged `what`, and checks that no other member does. */
  async expectLogged(what: string, members: Iterable<Member>): Promise<void> {
    const { zk } = this.#libraries;
    const log = `${this.#path}-log`;
    const expected = [...members].map(({ name }) => name).sort();

    await this.#until(log, (entries) => namesIn(entries, what).length >= expected.length);
    await zk.wait(PAUSE_MS);
    expect(namesIn(await zk.getChildren(log), what).sort(), `${what} in ${log}`).toEqual(expected);
  }

  /** What the members have logged, in order. */
  async log(): Promise<string[]> {
    return sortBySequence(await this.#libraries.zk.getChildren(`${this.#path}-log`));
  }

  /** Resolves when our members have ended. */
  async ended(): Promise<void> {
    await Promise.all(this.#ours);
  }

  async #play(member: Member): Promise<void> {
    const { zk } = this.#libraries;
    const { signal } = this.#givingUp;
    const log = (what: string) =>
      zk.create(`${this.#path}-log/${what} ${member.name} `, null, { sequential: true });

    try {
      const leave = await enter(zk, member.role, this.#path, { signal });
      await log("begin");
      await recipes.passBarrier(zk, this.#gateOf(member));
      await log("end");
      await leave();
      await log("leave");
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  #gateOf({ name }: Member): string {
    return `${this.#path}-gate-${name}`;
  }

  async #until(path: string, holds: (children: readonly string[]) => boolean): Promise<void> {
    const { zk } = this.#libraries;
    const limit = callLimit(zk, { timeoutMs: 40_000 });
    await waitUntil(zk, path, limit, async () => holds(await zk.getChildren(path)) || undefined);
  }
}

/** Enters a recipe as one of ours, and returns the function that leaves it. */
async function enter(zk: ZooKeeper, role: string, path: string, options: recipes.WaitOptions) {
  switch (role) {
    case "member":
      return (await recipes.enterBarrier(zk, path, 3, options)).leave;
    case "lock":
      return (await recipes.acquireLock(zk, path, options)).release;
    case "read":
      return (await recipes.acquireReadLock(zk, path, options)).release;
    case "write":
      return (await recipes.acquireWriteLock(zk, path, options)).release;
    case "permit":
      return (await recipes.acquirePermit(zk, path, 2, options)).release;
    default:
      return (await recipes.lead(zk, path, "ours", { ...options, peers: role as "kazoo" })).resign;
  }
}

/** The names of the members that have logged `what`. */
function namesIn(log: readonly string[], what: string): string[] {
  const entries = log.map((entry) => entry.split(" "));
  return entries.filter(([kind]) => kind === what).map(([, name]) => name!);
}

/** The members of a queue that must hold. */
function holdersOf(queue: readonly Member[]): Member[] {
  return queue.filter(({ role }, place) => {
    if (role === "permit") return place < 2;
    return place === 0 || queue.slice(0, place + 1).every((member) => member.role === "read");
  });
}

/** Every queue of one member of ours and two of theirs, in which each has one of the roles. */
function queuesOf(roles: readonly string[]): Member[][] {
  const casts = roles.flatMap((a) => roles.flatMap((b) => roles.map((c) => [a, b, c])));
  return casts.flatMap((cast) =>
    [0, 1, 2].map((ours) =>
      cast.map((role, place) => ({ role, name: place === ours ? "ours" : `theirs${place}` })),
    ),
  );
}

/** Whether the members can leave in this order: theirs leave as holders, and ours at any time. */
function canLeave(queue: readonly Member[], order: readonly Member[]): boolean {
  return order.every((member, step) => {
    const remaining = queue.filter((other) => order.indexOf(other) >= step);
    return isOurs(member) || holdersOf(remaining).includes(member);
  });
}

/** A reader of kazoo 2.8 that has to wait also waits for later writers, which wait for it. */
function deadlocksKazoo(queue: readonly Member[]): boolean {
  return queue.map(({ role }) => role).join() === "write,read,write" && !isOurs(queue[1]!);
}

/**
 * Checks that exactly the right members of a lock, a semaphore or an election hold after each step.
 * @param cast the roles that the members may have, joined by "+"
 */
export async function checkQueueOrders(libraries: Libraries, cast: string): Promise<void> {
  async function check(queue: readonly Member[], order: readonly Member[]): Promise<void> {
    const arrivals = queue.map(({ name, role }) => `${name}.${role}`);
    const scene = new Scene(libraries, `/${arrivals}-leaving-${order.map(({ name }) => name)}`);

    // A reader of kazoo 2.8 also waits for a later writer, if that writer arrives before the reader
    // has looked at the queue. So the next member arrives only when the holders have begun.
    for (const [place, member] of queue.entries()) {
      await scene.arrive(member);
      await scene.expectLogged("begin", holdersOf(queue.slice(0, place + 1)));
    }

    const haveHeld = new Set<Member>();
    let remaining = queue;
    for (const member of order) {
      for (const holder of holdersOf(remaining)) haveHeld.add(holder);
      await scene.expectLogged("begin", haveHeld);

      await (haveHeld.has(member) ? scene.finish(member) : scene.giveUp());
      remaining = remaining.filter((other) => other !== member);
    }
    await scene.ended();
  }

  const checks = queuesOf(cast.split("+"))
    .filter((queue) => libraries.library !== "kazoo" || !deadlocksKazoo(queue))
    .flatMap((queue) =>
      ORDERS.map((places) => places.map((place) => queue[place]!))
        .filter((order) => canLeave(queue, order))
        .map((order) => check(queue, order)),
    );
  expect(checks.length).toBeGreaterThanOrEqual(6);
  await Promise.all(checks);
}

/** Checks that no member gets out of a double barrier before the last one has ended its work. */
export async function checkBarrierOrders(libraries: Libraries): Promise<void> {
  // Theirs get the lowest and the highest UUIDs, so that a random one is below, between or above.
  const low = (last: number) => `00000000-0000-0000-0000-00000000000${last}`;
  const high = (last: number) => `ffffffff-ffff-ffff-ffff-fffffffffff${last}`;
  const groups = {
    below: ["ours", high(1), high(2)],
    between: [low(1), "ours", high(2)],
    above: [low(1), low(2), "ours"],
    "two-below": ["ours1", "ours2", high(1)],
    "two-above": [low(1), "ours1", "ours2"],
  };

  async function check(title: string, names: string[], order: number[]): Promise<void> {
    const scene = new Scene(libraries, `/${title}-leaving-${order}`);
    const members = names.map((name) => ({ name, role: "member" }));
    for (const member of members) {
      await scene.arrive(member);
      await scene.expectLogged("begin", member === members.at(-1) ? members : []);
    }

    for (const place of order) {
      await scene.expectLogged("leave", []);
      await scene.finish(members[place]!);
    }
    await scene.expectLogged("leave", members);
    await scene.ended();

    const steps = (await scene.log()).map((entry) => entry.split(" ")[0]);
    expect(steps.slice(3).join(), `${title} ${order}`).toBe("end,end,end,leave,leave,leave");
  }

  await Promise.all(
    Object.entries(groups).flatMap(([title, names]) =>
      ORDERS.map((order) => check(title, names, order)),
    ),
  );
}
