/**
 * Generated runs of the real client against servers in memory. The client reads, watches and writes
 * protected nodes, while another client changes them, and connections break at any frame. A run is
 * judged only by what the application sees.
 */
import { expect, test } from "vitest";
import { FaultyLink } from "../../harness/in-memory/faulty-link.ts";
import { TestEnsemble } from "../testing/index.ts";
import { Random } from "../testing/random.ts";
import type { Loop } from "./async-queue.ts";
import {
  CREATOR_ALL_ACL,
  NoNode,
  OpCode,
  type WatchedEvent,
  type ZooKeeper,
  type ZooKeeperError,
} from "./index.ts";
import { parentOf } from "./paths.ts";

const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);
const RUNS = Number(process.env["RECONNECTION_RUNS"] ?? 12);
const STEPS = 60;

/** A short pause between connections keeps the simulated time, and so the cost, small. */
const BACKOFF = { firstMs: 4, maxMs: 4 };

const ROOT = "/app";
const NODES = ["/a", "/a/x", "/a/y", "/b", "/b/x"];
const READS = ["exists", "getData", "getChildren", "getChildren2"] as const;
const PROTECTED = { acl: CREATOR_ALL_ACL };
const CONNECTION_ERRORS = ["ConnectionLoss", "SessionExpired"];

/** A watch on this node fills a setWatches request, so that further watches need a second one. */
const LONG_NODE = `/${"x".repeat(128 * 1024)}`;

interface Change {
  readonly type: "NodeCreated" | "NodeDataChanged" | "NodeDeleted";
  readonly path: string;
  readonly zxid: number;
}

/** An answered read, and the one-shot watch that it has set. */
interface Read {
  readonly call: number;
  readonly path: string;
  readonly watch: "data" | "creation" | "children" | "none";
  readonly zxid: number;

  /** Each event comes with the number of reads that were answered before it. */
  readonly events: readonly (WatchedEvent & { readonly readsBefore: number })[];
}

/** A watch of `addWatch`, or a loop of `watch`. */
interface LastingWatch {
  readonly path: string;
  readonly recursive: boolean;
  readonly loop?: Loop<WatchedEvent>;

  /** Each event comes with the number of changes that were begun before it. */
  readonly events: (WatchedEvent & { readonly changesBefore: number })[];
}

test.for(Array.from({ length: RUNS }, (_, index) => FIRST_SEED + index))(
  "no event or write is lost, repeated or reordered (replay: TEST_SEED=%i RECONNECTION_RUNS=1)",
  async (seed, t) => {
    const run = new Run(await TestEnsemble.for(t, { seed, clock: "manual" }));
    await run.begin();
    for (let step = 0; step < STEPS; step++) await run.step();
    await run.recover();

    expect(run.unexpectedErrors).toEqual([]);
    expect(run.unsettledCalls).toBe(0);
    expectLoopsAreCurrent(run);
    await expectWritesMatchOutcomes(run);
    await expectLastingWatchesWork(run);
    expectOneShotWatchesFiredInTime(run);
  },
);

// ---- the rules

/** After each change, a loop gets its event, or is told to read again. */
function expectLoopsAreCurrent({ lastingWatches, changes }: Run): void {
  for (const watch of lastingWatches) {
    if (watch.loop === undefined) continue;

    const missed = changes.filter((change, index) => {
      const expected = eventFor(watch, change);
      const later = watch.events.filter(({ changesBefore }) => changesBefore > index);
      const isReported = later.some((event) => event.type === "None" || format(event) === expected);
      return expected !== null && !isReported;
    });
    expect(missed, `changes that the loop on ${watch.path} has missed`).toEqual([]);
  }
}

/** Writes take effect at most once, in the order of the calls, and as their outcomes say. */
async function expectWritesMatchOutcomes({ owner, writes }: Run): Promise<void> {
  const names = await owner.getChildren(`${ROOT}/writes`);
  const applied = names
    .map((name) => name.split("-").map(Number) as [call: number, sequence: number])
    .sort(([, first], [, second]) => first - second)
    .map(([call]) => call);

  const expected = [...writes]
    .filter(([call, outcome]) =>
      outcome === "unknown" ? applied.includes(call) : outcome === "ok",
    )
    .map(([call]) => call);
  expect(applied, "the writes that took effect").toEqual(ascending(expected));
}

/** Changes every node. Each lasting watch must report the changes of its kind, and no others. */
async function expectLastingWatchesWork(run: Run): Promise<void> {
  const before = run.changes.length;
  for (const path of NODES) await run.change(path);
  await run.recover();

  for (const watch of run.lastingWatches) {
    const expected = run.changes.slice(before).flatMap((change) => eventFor(watch, change) ?? []);
    const reported = watch.events.filter(({ changesBefore }) => changesBefore > before).map(format);
    expect(new Set(reported), `events of the watch on ${watch.path}`).toEqual(new Set(expected));
  }
}

/** A watch fires once, after its own reply, and before any reply that reflects the change. */
function expectOneShotWatchesFiredInTime({ reads, changes }: Run): void {
  const calls = reads.map(({ call }) => call);
  expect(calls, "the order of the replies").toEqual(ascending(calls));

  for (const [index, read] of reads.entries()) {
    const name = `the ${read.watch} watch of call ${read.call} on ${read.path}`;
    const causes = changes.filter((change) => change.zxid > read.zxid && triggers(change, read));
    const [event, ...repeated] = read.events;
    expect(repeated, `further events of ${name}`).toEqual([]);

    if (event !== undefined && event.type !== "None") {
      expect(causes, `the causes of the event of ${name}`).not.toEqual([]);
      expect(event.path, name).toBe(read.path);
      expect(event.readsBefore, `replies before the event of ${name}`).toBeGreaterThan(index);
    }

    const lastReadBefore = reads[(event?.readsBefore ?? reads.length) - 1]!;
    const missed = causes.filter(({ zxid }) => zxid <= lastReadBefore.zxid);

    // No server can report a node that came and went while the client was disconnected.
    const cameAndWent = read.watch === "creation" && missed.at(-1)?.type === "NodeDeleted";
    if (!cameAndWent) expect(missed, `changes that ${name} has missed`).toEqual([]);
  }
}

function triggers(change: Change, { watch, path }: Read): boolean {
  if (watch === "none") return false;
  if (watch !== "children") return change.path === path;
  return changesChildren(change, path) || (change.type === "NodeDeleted" && change.path === path);
}

/** The event by which a lasting watch reports a change; null if the change does not concern it. */
function eventFor({ path, recursive }: LastingWatch, change: Change): string | null {
  if (change.path === path) return format(change);
  if (recursive) return change.path.startsWith(`${path}/`) ? format(change) : null;
  return changesChildren(change, path) ? `NodeChildrenChanged ${path}` : null;
}

function changesChildren({ type, path }: Change, parent: string): boolean {
  return type !== "NodeDataChanged" && parentOf(path) === parent;
}

const format = ({ type, path }: Change | WatchedEvent): string => `${type} ${path}`;
const ascending = (numbers: readonly number[]): number[] => numbers.toSorted((a, b) => a - b);

// ---- the runs

/** Takes random steps, and records what the application sees. */
class Run {
  readonly zk: ZooKeeper;

  /** The other client, which has no faults. */
  readonly owner: ZooKeeper;

  readonly changes: Change[] = [];
  readonly reads: Read[] = [];
  readonly writes = new Map<number, "ok" | "failed" | "unknown">();
  readonly lastingWatches = new Set<LastingWatch>();
  readonly unexpectedErrors: string[] = [];
  unsettledCalls = 0;

  readonly #ensemble: TestEnsemble;
  readonly #random: Random;
  readonly #link: FaultyLink;
  readonly #existing = new Set<string>();

  /** What the client puts before the names in NODES: the root, unless that is its chroot. */
  readonly #prefix: string;

  /** The zxids of the replies to reads whose promises have not settled yet. */
  readonly #replyZxids: number[] = [];

  #calls = 0;
  #changesBegun = 0;

  constructor(ensemble: TestEnsemble) {
    this.#ensemble = ensemble;
    this.owner = ensemble.connect();
    this.#random = new Random(ensemble.seed);

    const chroot = this.#random.pick(["", ROOT]);
    this.#prefix = chroot === "" ? ROOT : "";

    this.#link = new FaultyLink(ensemble.connectString + chroot, {
      backoff: BACKOFF,
      holdsRequests: this.#random.chance(0.3),
      observer: {
        replied: ({ op, zxid }) => {
          if (zxid > 0 && READS.some((read) => OpCode[read] === op)) this.#replyZxids.push(zxid);
        },
      },
    });
    this.zk = this.#link.zk;
  }

  async begin(): Promise<void> {
    await this.owner.addAuth("digest", "owner:secret");
    await this.owner.create(`${ROOT}/writes`, null, { ...PROTECTED, parents: true });
    for (const node of NODES.slice(0, 2)) await this.change(node);

    // Only one of the identities gives access, so the client must restore all of them.
    for (const user of this.#random.shuffled(["owner", "guest"])) {
      await this.zk.addAuth("digest", `${user}:secret`);
    }

    if (this.#random.chance(0.5)) this.#read(LONG_NODE, "exists");
    await this.#ensemble.advance(0);
  }

  async step(): Promise<void> {
    const random = this.#random;
    const node = random.pick(NODES);
    const actions = {
      read: () => this.#read(node, random.pick(READS)),
      write: () => this.#write(),
      change: () => this.change(node),
      addWatch: () => this.#addWatch(node),
      beginLoop: () => void this.#loop(node),
      endLoop: () => this.#endLoop(),
      hold: () => this.#link.hold(),
      outage: () => this.#outage(),
      restore: () => this.#restore(),
      expire: () => this.zk.sessionId !== 0n && this.#ensemble.expire(this.zk.sessionId),
    };

    const action = random.weighted({
      read: 30,
      write: 8,
      change: 10,
      addWatch: 2,
      beginLoop: 3,
      endLoop: 2,
      hold: 4,
      outage: 5,
      restore: 14,
      expire: 0.5,
    });
    await actions[action]();
  }

  /** Ends all faults, and lets the client see the latest state. */
  async recover(): Promise<void> {
    this.#link.breakAfter(Number.POSITIVE_INFINITY);
    this.#link.restore();
    await this.#ensemble.advance(4 * BACKOFF.maxMs);
    expect(this.zk.state).toBe("connected");

    this.#read("/writes", "exists");
    await this.#ensemble.advance(0);
  }

  /** Lets the other client create, write or delete the node, or create its missing parent. */
  async change(node: string): Promise<void> {
    const parent = parentOf(node);
    if (parent !== "/" && !this.#existing.has(parent)) return this.change(parent);

    const hasChildren = [...this.#existing].some((other) => parentOf(other) === node);
    let type: Change["type"];
    this.#changesBegun++;

    if (!this.#existing.has(node)) {
      type = "NodeCreated";
      this.#existing.add(node);
      await this.owner.create(ROOT + node, null, PROTECTED);
    } else if (hasChildren || this.#random.chance(0.5)) {
      type = "NodeDataChanged";
      await this.owner.setData(ROOT + node, null);
    } else {
      type = "NodeDeleted";
      this.#existing.delete(node);
      await this.owner.delete(ROOT + node);
    }

    this.changes.push({ type, path: this.#prefix + node, zxid: this.owner.lastZxid });
  }

  async #outage(): Promise<void> {
    this.#link.takeDown();
    await this.change(this.#random.pick(NODES));
  }

  /** Often the connection breaks again, while the client is still restoring its state. */
  async #restore(): Promise<void> {
    if (this.#random.chance(0.5)) this.#link.breakAfter(this.#random.int(1, 6));
    this.#link.restore();
    await this.#ensemble.advance(2 * BACKOFF.maxMs);
  }

  #read(node: string, method: (typeof READS)[number]): void {
    const call = this.#calls++;
    const path = this.#prefix + node;
    const retry = this.#random.chance(0.5);
    const events: Read["events"][number][] = [];

    const answered = (watch: Read["watch"]): void => {
      this.reads.push({ call, path, watch, events, zxid: this.#replyZxids.shift()! });
    };
    const operations = retry ? this.zk.with({ retry }) : this.zk;
    const reply: Promise<unknown> = operations[method](path, (event) =>
      events.push({ ...event, readsBefore: this.reads.length }),
    );

    const watch = method.startsWith("getChildren") ? "children" : "data";
    reply.then(
      (result) => answered(result === null ? "creation" : watch),
      (error) => error instanceof NoNode && answered("none"),
    );
    this.#track(reply, retry ? ["NoNode"] : ["NoNode", ...CONNECTION_ERRORS]);
  }

  #write(): void {
    const call = this.#calls++;
    const operations = this.#random.pick([this.zk, this.zk.with({ retry: true })]);
    const reply = operations.create(`${this.#prefix}/writes/${call}-`, null, { sequential: true });

    reply.then(
      () => this.writes.set(call, "ok"),
      (error: ZooKeeperError) => this.writes.set(call, error.outcomeUnknown ? "unknown" : "failed"),
    );
    this.#track(reply, CONNECTION_ERRORS);
  }

  #addWatch(node: string): void {
    const recursive = this.#random.chance(0.5);
    const watch: LastingWatch = { path: this.#prefix + node, recursive, events: [] };
    const watcher = (event: WatchedEvent): void => {
      watch.events.push({ ...event, changesBefore: this.#changesBegun });
      if (event.state === "Expired") this.lastingWatches.delete(watch);
    };

    const reply = this.zk.addWatch(watch.path, watcher, { recursive });
    const added = reply.then(() => this.lastingWatches.add(watch));
    this.#track(added, CONNECTION_ERRORS);
  }

  async #loop(node: string): Promise<void> {
    const path = this.#prefix + node;
    const recursive = this.#random.chance(0.5);
    const loop = this.zk.watch(path, { recursive });
    const events: LastingWatch["events"] = [];

    this.lastingWatches.add({ path, recursive, loop, events });
    for await (const event of loop) events.push({ ...event, changesBefore: this.#changesBegun });
  }

  async #endLoop(): Promise<void> {
    const watch = [...this.lastingWatches].find(({ loop }) => loop !== undefined);
    if (watch === undefined) return;

    this.lastingWatches.delete(watch);
    await watch.loop?.return();
  }

  #track(call: Promise<unknown>, allowedErrors: readonly string[]): void {
    this.unsettledCalls++;
    void call
      .catch((error: Error) => {
        if (!allowedErrors.includes(error.name)) this.unexpectedErrors.push(String(error));
      })
      .finally(() => this.unsettledCalls--);
  }
}
