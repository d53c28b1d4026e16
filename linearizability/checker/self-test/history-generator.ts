/**
 * Generates random legal histories, which the checker must accept. Random clients run against a
 * model of an ensemble (history-writer.ts): servers lag behind the leader, clients have several
 * operations in progress, connections break, and sessions expire. Everything depends on one seed.
 */
import { type Change, ZnodeTree } from "../../../spec/models/znode-tree.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import { Random } from "../../../src/testing/random.ts";
import type { Line, StatRecord } from "../../history/format.ts";
import {
  type Actor,
  type Answer,
  HistoryWriter,
  type PendingRequest,
  zxidAfter,
} from "./history-writer.ts";
import { drawRequests, type Knowledge, type Mix } from "./mixes.ts";
import { type ClientRequest, writeOfRequest } from "./requests.ts";

export interface GeneratorOptions {
  readonly seed: number;
  readonly servers?: number;
  readonly procs?: number;

  /** Maximum number of concurrent operations per client. */
  readonly pipeline?: number;

  /** Kinds of operations, their frequencies, and the number of znodes. */
  readonly mix: Mix;

  /** Probability per step that a connection breaks. */
  readonly breaks?: number;

  /** Probability that a session expires before its client has reconnected. */
  readonly expires?: number;

  /**
   * Whether a client that reconnects may be answered before its server has applied the writes of
   * its last connection. Apache ZooKeeper does that; Zoetrope does not.
   */
  readonly writesReturn?: boolean;

  /** Whether every client ends with a sync and reads. */
  readonly finalReads?: boolean;

  /**
   * A fault, with which the history may be invalid: reads and syncs see the tree of up to three
   * txns earlier.
   */
  readonly staleReads?: boolean;
}

const DEFAULTS = {
  servers: 3,
  procs: 3,
  pipeline: 2,
  breaks: 0,
  expires: 0,
  writesReturn: false,
  finalReads: false,
  staleReads: false,
};

interface Server {
  readonly id: number;
  readonly tree: ZnodeTree;
  /** Number of txns it has applied. */
  applied: number;
}

/** Produces one history, and the txns that its servers would have logged. */
export class LegalHistoryGenerator {
  readonly #options: Required<GeneratorOptions>;
  readonly #random: Random;
  readonly #writer: HistoryWriter;
  readonly #servers: readonly Server[];
  readonly #clients: readonly Client[];

  /** Passes each line to `emit` at once, so that a million of them need not be kept. */
  constructor(options: GeneratorOptions, emit: (line: Line) => void) {
    this.#options = { ...DEFAULTS, ...options };
    const { seed, servers, procs, staleReads } = this.#options;
    const random = new Random(seed);
    const writer = new HistoryWriter({ emit, lineUs: () => 1 + random.below(20) });
    const staleness = () => (staleReads ? random.below(4) : 0);

    this.#random = random;
    this.#writer = writer;
    this.#servers = Array.from({ length: servers }, (_, i) => ({
      id: i + 1,
      tree: new ZnodeTree(),
      applied: 0,
    }));
    this.#clients = Array.from(
      { length: procs },
      (_, i) => new Client(writer, writer.actor(i + 1), staleness),
    );
  }

  get txns(): readonly Txn[] {
    return this.#writer.txns;
  }

  /** Lets clients request this many operations, in addition to the preparation. */
  run(operations: number): void {
    const random = this.#random;
    const { mix, breaks, expires, pipeline, finalReads } = this.#options;

    for (const client of this.#clients) this.#connect(client, random.pick(this.#servers));
    for (const asked of mix.prepare) this.#complete(this.#clients[0]!, [asked]);

    // Random clients take steps until all operations are requested and none is in progress.
    let asked = 0;
    while (asked < operations || this.#clients.some(({ inProgress }) => inProgress > 0)) {
      const client = random.pick(this.#clients);
      if (client.server === null) {
        this.#stepDisconnected(client, expires);
      } else if (random.chance(breaks)) {
        client.disconnect(random);
      } else if (asked < operations && client.inProgress < pipeline && random.chance(0.4)) {
        asked++;
        if (client.planned.length === 0) {
          client.planned = drawRequests(random, mix, client, String(asked));
        }
        client.ask(client.planned.shift()!);
      } else {
        this.#stepConnected(client);
      }
    }

    // All clients reconnect, all servers catch up, and all messages arrive.
    for (const client of this.#clients)
      while (client.server === null) this.#stepDisconnected(client, 0);
    for (const server of this.#servers) while (this.#apply(server));
    for (const client of this.#clients) while (client.receive());

    if (finalReads) {
      this.#writer.line({ kind: "phase", t: this.#writer.now, phase: "final" });
      const reads: ClientRequest[] = [{ op: "sync", args: { path: "/" } }, ...(mix.final ?? [])];
      for (const client of this.#clients) this.#complete(client, reads);
    }

    this.#writer.end();
  }

  /** Lets one client send requests, and runs until all are answered. */
  #complete(client: Client, requests: readonly ClientRequest[]): void {
    for (const asked of requests) client.ask(asked);
    while (client.inProgress > 0) this.#stepConnected(client);
  }

  /**
   * One step of a client's connection: the server takes a request, applies a txn, or a message
   * arrives.
   */
  #stepConnected(client: Client): void {
    const roll = this.#random.below(5);
    // Applying is the rarest step, so that servers lag.
    if (roll === 0) {
      this.#apply(client.server!);
    } else if (roll < 3) {
      client.serve();
    } else {
      client.receive();
    }
  }

  /** The server applies the next txn, if there is one. */
  #apply(server: Server): boolean {
    const next = this.#writer.writes[server.applied];
    if (next === undefined) return false;

    server.tree.write(next.write, next.stamp);
    server.applied++;
    for (const client of this.#clients) if (client.server === server) client.applied(server);
    return true;
  }

  /**
   * One step of a disconnected client: a late write may arrive, its session may expire, and it may
   * reconnect to a server that is not behind it.
   */
  #stepDisconnected(client: Client, expires: number): void {
    const random = this.#random;

    // The leader may receive writes of the broken connection until the client has reconnected.
    const late = client.late.shift();
    if (late !== undefined && client.sessionOpen && random.chance(0.7)) {
      client.order(late);
    } else {
      client.late = [];
    }

    if (client.sessionOpen && random.chance(expires)) {
      this.#writer.expire(client.actor);
      client.sessionOpen = false;
    }

    if (random.chance(0.5)) return;
    const upToDate = this.#servers.filter(
      ({ applied }) => zxidAfter(applied) >= client.actor.lastZxid,
    );
    if (upToDate.length > 0) {
      this.#connect(client, random.pick(upToDate));
    } else {
      this.#apply(random.pick(this.#servers));
    }
  }

  #connect(client: Client, server: Server): void {
    if (!client.sessionOpen && client.actor.session !== 0n)
      this.#writer.notifyExpired(client.actor);
    this.#writer.connect(client.actor, server.id);

    // A server applies the creation of a new session before it answers.
    const needed = Math.max(
      client.actor.lastZxid,
      this.#options.writesReturn ? 0 : client.orderedZxid,
    );
    while (zxidAfter(server.applied) < needed) this.#apply(server);
    client.connected(server);
  }
}

/** A client, together with the server's side of its connection. */
class Client implements Knowledge {
  readonly actor: Actor;
  readonly versions = new Map<string, number>();
  queue: readonly string[] = [];

  /** Operations that it asks for next. */
  planned: ClientRequest[] = [];

  /** Writes of a broken connection that are still on their way to the leader. */
  late: PendingRequest[] = [];

  /** The zxid of its last request that the leader has ordered. */
  orderedZxid = 0;

  sessionOpen = false;
  server: Server | null = null;

  readonly #writer: HistoryWriter;
  readonly #staleness: () => number;

  /** Requests that the server has not answered. */
  #unanswered: PendingRequest[] = [];

  /** Replies and events in transit to the client. */
  #inbox: (() => void)[] = [];

  /** The watches that the server has for this connection, as "kind path". */
  readonly #serverWatches = new Set<string>();

  /** The watches that the client knows it has set, which it sets again after a reconnection. */
  readonly #clientWatches = new Set<string>();

  constructor(writer: HistoryWriter, actor: Actor, staleness: () => number) {
    this.#writer = writer;
    this.actor = actor;
    this.#staleness = staleness;
  }

  get inProgress(): number {
    return this.actor.waiting.length;
  }

  ask(asked: ClientRequest): void {
    this.#unanswered.push(this.#writer.ask(this.actor, asked));
  }

  // ---- the connection

  /** Sets the watches again. The server reports the changes that they have missed. */
  connected(server: Server): void {
    if (!this.sessionOpen) this.#clientWatches.clear();
    this.sessionOpen = true;
    this.server = server;
    this.late = [];

    for (const watch of this.#clientWatches) {
      const [kind, path] = watch.split(" ") as [string, string];
      const node = server.tree.nodes.get(path);
      if ((kind === "data" || kind === "child") && node === undefined) {
        this.#event("deleted", path, -1);
      } else if (kind === "data" && node!.mzxid > this.actor.lastZxid) {
        this.#event("dataChanged", path, -1);
      } else if (kind === "exist" && node !== undefined) {
        this.#event("created", path, -1);
      } else if (kind === "child" && node!.pzxid > this.actor.lastZxid) {
        this.#event("childrenChanged", path, -1);
      } else {
        this.#serverWatches.add(`${kind === "exist" ? "data" : kind} ${path}`);
      }
    }
  }

  /** Breaks the connection. Some messages still arrive, and some writes still reach the leader. */
  disconnect(random: Random): void {
    for (let arrive = random.below(this.#inbox.length + 1); arrive > 0; arrive--) this.receive();
    // One of those messages may have ended the session.
    if (this.server === null) return;

    const unsent = this.#unanswered.filter(
      ({ zxid, asked }) => zxid === 0 && writeOfRequest(asked) !== null,
    );
    this.late = unsent.slice(0, random.below(unsent.length + 1));

    this.#writer.lose(this.actor);
    this.#writer.fault("cut", [], `The connection of p${this.actor.proc} breaks.`);
    this.#disconnected();
  }

  #disconnected(): void {
    this.#unanswered = [];
    this.#inbox = [];
    this.#serverWatches.clear();
    this.planned = [];
    this.server = null;
  }

  // ---- the server

  /** Passes the next write or sync to the leader, after answering what it can. */
  serve(): void {
    this.#answer();
    const next = this.#unanswered.find(({ zxid, asked }) => zxid === 0 && needsLeader(asked));
    if (next !== undefined && this.sessionOpen) this.order(next);
  }

  order(asking: PendingRequest): void {
    this.#writer.order(asking);
    this.orderedZxid = asking.zxid;
    if (asking.asked.op === "closeSession") this.sessionOpen = false;
  }

  /** The server has applied a txn: events come before the replies that waited for it. */
  applied({ tree, applied }: Server): void {
    for (const change of tree.changes) {
      if (this.#triggers(change)) this.#event(change.kind, change.path, zxidAfter(applied));
    }
    this.#answer();
  }

  /** Answers requests in their order, until one has to wait for a txn. */
  #answer(): void {
    const { tree, applied } = this.server!;
    while (this.sessionOpen || this.#unanswered.some(({ asked }) => asked.op === "closeSession")) {
      const [head] = this.#unanswered;
      if (
        head === undefined ||
        (needsLeader(head.asked) && (head.zxid === 0 || head.zxid > zxidAfter(applied)))
      ) {
        return;
      }

      this.#unanswered.shift();
      const seen = Math.max(1, applied - this.#staleness());
      const answer = this.#writer.answerAt(
        head,
        zxidAfter(seen),
        seen === applied ? tree : undefined,
      );

      const watch = watchOf(head.asked, answer);
      if (watch !== null) this.#serverWatches.add(watch.replace(/^exist /, "data "));
      this.#inbox.push(() => {
        this.#writer.deliver(head, answer);
        if (watch !== null) this.#clientWatches.add(watch);
        this.#learn(head.asked, answer);
      });
    }
  }

  /** Whether the change fires a watch; uses up those that fire once. */
  #triggers({ kind, path }: Change): boolean {
    let fires = this.#serverWatches.has(`persistent ${path}`);
    for (const used of firedBy(kind))
      fires = this.#serverWatches.delete(`${used} ${path}`) || fires;

    if (fires || kind === "childrenChanged") return fires;
    for (let root = path; root !== ""; root = root.slice(0, root.lastIndexOf("/"))) {
      if (this.#serverWatches.has(`persistentRecursive ${root}`)) return true;
    }
    return false;
  }

  // ---- messages to the client

  /** The next message arrives. Returns false if there is none. */
  receive(): boolean {
    const message = this.#inbox.shift();
    message?.();
    return message !== undefined;
  }

  #event(type: Change["kind"], path: string, zxid: number): void {
    this.#inbox.push(() => {
      this.#writer.event(this.actor, type, path, zxid);
      for (const used of firedBy(type)) this.#clientWatches.delete(`${used} ${path}`);
    });
  }

  #learn({ op, args }: ClientRequest, { res }: Answer): void {
    const { path } = args as { path?: string };
    const { stat, children } = (res ?? {}) as { stat?: StatRecord; children?: readonly string[] };
    if (path !== undefined && stat !== undefined) this.versions.set(path, stat.version);
    if (path === "/q" && children !== undefined) this.queue = children;
    if (op === "closeSession") this.#disconnected();
  }
}

function needsLeader(asked: ClientRequest): boolean {
  return asked.op === "sync" || writeOfRequest(asked) !== null;
}

/** The watch that a request with this answer has set, as client libraries record it. */
function watchOf({ op, args }: ClientRequest, { err }: Answer): string | null {
  const { path, watch, mode } = args as { path?: string; watch?: boolean; mode?: string };
  if (op === "addWatch") return `${mode} ${path}`;
  if (watch !== true) return null;
  if (err !== null) return op === "exists" ? `exist ${path}` : null;
  return `${op === "getChildren" ? "child" : "data"} ${path}`;
}

/** The kinds of one-time watches that an event uses up. */
function firedBy(type: Change["kind"]): readonly string[] {
  if (type === "childrenChanged") return ["child"];
  return type === "deleted" ? ["data", "exist", "child"] : ["data", "exist"];
}
