/** Plays a crowd (crowd.ts) against real servers. It runs in the process of the load. */

import { readFileSync } from "node:fs";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { createSecureContext, type SecureContext } from "node:tls";
import { sleep } from "../../harness/processes/until.ts";
import {
  create,
  exists,
  getChildren,
  getData,
  multi,
  type RawRequest,
  remove,
  setData,
  setWatches2,
  sync,
} from "../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { ExistsResponse } from "../../src/common/protocol/records.ts";
import { type Case, type LoadReport, noLosses, type Target } from "./case.ts";
import { createsOfMany, EPHEMERAL, MIB, range } from "./costs/cost.ts";
import {
  type Background,
  type Crowd,
  describeCrowd,
  killsServer,
  type Requests,
  type Watches,
  wakesClients,
} from "./crowd.ts";
import { type Batch, batchOf, Session } from "./session.ts";

const CONTAINER_BYTES = 512 * MIB;

const SESSION_TIMEOUT_MS = 30_000;

/** Also for sessions that are meant to expire, because the check has to wait for that. */
const SHORT_SESSION_TIMEOUT_MS = 10_000;

/** During the preparation, only this many clients connect at the same time. */
const JOINING_AT_ONCE = 100;

const MAX_REQUESTS_OF_BATCH = 1000;
const LOCK_HELD_MS = 10;
const POLL_MS = 200;

/** The flag of a create request that lets the server number the node. */
const SEQUENTIAL = 2;

/** The node that the crowd reads and writes, and the one of the background. */
const VALUE = "/value";
const BUSY = "/busy";

/** The parents of the nodes that clients list, watch, own and create. */
const LIST = "/list";
const WATCHED = "/watched";
const MEMBERS = "/members";
const CREATED = "/created";

const LOCK = "/lock";
const TAKE_LOCK = batchOf([create(LOCK, { flags: EPHEMERAL })], ErrorCode.NODEEXISTS);
const WATCH_LOCK = batchOf([exists(LOCK, true)], ErrorCode.NONODE);
const RELEASE_LOCK = batchOf([remove(LOCK)]);

/** Its answer shows that the session is alive, and that its server knows of all earlier writes. */
const SYNC = batchOf([sync("/")]);

const WATCH_UNRELATED = batchOf([exists("/unrelated", true)], ErrorCode.NONODE);

export function caseOfCrowd(name: string, crowd: Crowd): Case {
  return {
    name,
    what: describeCrowd(crowd),
    servers: crowd.servers,
    ...(crowd.hasObserver && { servers: crowd.servers + 1, observer: crowd.servers + 1 }),
    syncMs: crowd.syncMs,
    cpuShare: crowd.cpuShare,
    settings: crowd.settings ?? [],
    ...(crowd.moment === "leader-fails" && { kills: "leader" }),
    ...(crowd.moment === "follower-fails" && { kills: "follower" }),
    ...(crowd.tls && { tls: true }),
    memoryLimit: { kind: "container", bytes: CONTAINER_BYTES },
    knownBug: crowd.knownBug,
    settleMs: 0,
    sendLoad: (target) => new CrowdLoad(crowd, target).run(),
  };
}

class CrowdLoad {
  readonly #crowd: Crowd;
  readonly #target: Target;
  readonly #losses = noLosses();
  readonly #timeoutMs: number;
  readonly #tls: SecureContext | undefined;

  /** The client ports of the servers that are not killed. */
  readonly #survivors: readonly number[];

  /** The sessions of the crowd and of all others in this process. */
  readonly #sessions: Session[] = [];

  /** Creates the nodes, and changes the watched ones. */
  readonly #owner: Session;

  /** What all clients send in the same way. */
  readonly #ephemerals: Batch | null;
  readonly #requests: Batch | null;
  #setWatches: Batch | null = null;

  #lockHandovers = 0;
  #isDone = false;

  constructor(crowd: Crowd, target: Target) {
    const { moment, operation, ephemerals = 0, sessionTimeoutMs = SESSION_TIMEOUT_MS } = crowd;
    const hasShortSessions = crowd.hasShortSessions || operation.kind === "expire";
    this.#crowd = crowd;
    this.#target = target;
    this.#timeoutMs = hasShortSessions ? SHORT_SESSION_TIMEOUT_MS : sessionTimeoutMs;
    this.#tls = secureContextOf(target);
    this.#survivors = target.clientPorts.filter(
      (port) => !killsServer(moment) || port !== target.clientPort,
    );
    this.#owner = this.#openSession(this.#survivors);

    const ownNode = create(`${MEMBERS}/`, { flags: EPHEMERAL | SEQUENTIAL });
    this.#ephemerals = ephemerals > 0 ? batchOf(Array(ephemerals).fill(ownNode)) : null;
    this.#requests = "count" in operation ? batchOfRequests(operation, VALUE) : null;
  }

  async run(): Promise<LoadReport> {
    const { moment, operation, background } = this.#crowd;
    const delays = monitorEventLoopDelay();
    delays.enable();

    await this.#createNodes();
    const joined = moment === "start" ? [] : await this.#joinCalmly();
    const readers = await this.#joinReaders();
    if (background) await this.#startBackground(background);

    // Apache ZooKeeper closes the connections of all servers when it loses its leader.
    const affected = moment === "leader-fails" ? this.#sessions : joined;
    if (killsServer(moment)) for (const session of affected) session.expectDisconnection();

    // Each client waits for its part of the moment, and then acts without waiting for the others.
    // One whose first handshake took too long is at another server, and is never disconnected.
    const { clientPort } = this.#target;
    const moved = killsServer(moment) ? joined.map((it) => it.untilAwayFrom(clientPort)) : [];
    const prepared = this.#target.prepared();
    const acting = range(this.#crowd.clients).map(async (index) => {
      await (moved[index] ?? prepared);
      await this.#act(joined[index] ?? (await this.#join(index)));
    });
    await prepared;
    await Promise.all([
      wakesClients(moment) && this.#changeWatchedNodes(),
      this.#readAtMoment(readers, joined[0]),
      ...acting,
    ]);

    if (operation.kind === "expire" || operation.kind === "close")
      await this.#untilMembersAreGone();
    this.#isDone = true;

    // A client learns that its session is lost only when it has connected again.
    await inGroups(this.#sessions, async (session) => {
      while (!session.hasEnded && (await session.send(SYNC)) === null);
    });

    const longestDelayMs = delays.max / 1e6;
    return { ...this.#losses, wasLate: longestDelayMs > this.#timeoutMs / 3, wrongResults: [] };
  }

  #openSession(ports: readonly number[]): Session {
    const session = new Session({
      ports,
      tls: this.#tls,
      timeoutMs: this.#timeoutMs,
      losses: this.#losses,
    });
    setInterval(() => session.ping(), this.#timeoutMs / 3);
    this.#sessions.push(session);
    return session;
  }

  async #createNodes(): Promise<void> {
    const { moment, operation, watches } = this.#crowd;

    const children = operation.kind === "getChildren" ? (operation.size ?? 0) : 0;
    const requests = [
      ...[BUSY, WATCHED, MEMBERS, CREATED].map((path) => create(path)),
      create(VALUE, { data: this.#value() }),
      ...createsOfMany(LIST, children),
    ];

    // One after another, hundreds of requests would take minutes on a slow disk.
    await inGroups(requests, (request) => this.#owner.send(batchOf([request])));

    if (watches) {
      const flags = moment === "session-end" ? EPHEMERAL : 0;
      const creates = watchedPaths(watches).map((path) => create(path, { flags }));
      await this.#owner.send(batchOf([multi(creates)]));
      this.#setWatches = batchOf([setWatchesOf(watches, this.#owner.lastZxid)]);
    }
  }

  /** The data of the node that the crowd reads. */
  #value(): Buffer {
    const { operation } = this.#crowd;
    return Buffer.alloc(operation.kind === "getData" ? (operation.size ?? 0) : 0);
  }

  #joinCalmly(): Promise<Session[]> {
    return inGroups(range(this.#crowd.clients), (index) => this.#join(index));
  }

  #joinReaders(): Promise<Session[]> {
    return inGroups(range(this.#crowd.readers ?? 0), async (index) => {
      const reader = this.#openSession(rotated(this.#survivors, index));
      await reader.send(WATCH_UNRELATED);
      return reader;
    });
  }

  /** If watches fire, the readers act when the first event arrives at `watcher`. */
  async #readAtMoment(readers: readonly Session[], watcher: Session | undefined): Promise<void> {
    if (wakesClients(this.#crowd.moment)) {
      while (watcher?.isConnected && watcher.events === 0) await sleep(1);
    }
    await Promise.all(readers.map((reader) => reader.send(WATCH_UNRELATED)));
  }

  /** Connects one client of the crowd, with its watches and its ephemeral nodes. */
  async #join(index: number): Promise<Session> {
    // If a server is killed, the whole crowd is at that server.
    const { moment, isAtOneFollower } = this.#crowd;
    const first = killsServer(moment) || isAtOneFollower ? [this.#target.clientPort] : [];
    const client = this.#openSession([...first, ...rotated(this.#survivors, index)]);
    await client.send(SYNC);

    client.setWatches = this.#setWatches;
    if (this.#setWatches) await client.send(this.#setWatches);
    if (this.#ephemerals) await client.send(this.#ephemerals);
    return client;
  }

  async #startBackground({ clients, kind, outstanding, watchers = 0 }: Background): Promise<void> {
    const batch = batchOfRequests({ kind, outstanding, count: outstanding, size: 1 }, BUSY);

    const watch = batchOf([setWatches2(0, [[], [], [], [], [BUSY]])]);
    await inGroups(range(watchers), (index) =>
      this.#openSession(rotated(this.#survivors, index)).send(watch),
    );

    const sessions = await inGroups(range(clients), async (index) => {
      const session = this.#openSession(rotated(this.#survivors, index));
      await session.send(SYNC);
      return session;
    });
    for (const session of sessions) {
      void sendWhile(session, { batch, outstanding }, () => !this.#isDone);
    }
  }

  /** Fires the watches of all clients, after a write to the node that they are going to read. */
  async #changeWatchedNodes(): Promise<void> {
    const { moment, watches } = this.#crowd;
    await this.#owner.send(batchOf([setData(VALUE, this.#value())]));
    if (moment === "session-end") return this.#owner.close();

    const changes = watchedPaths(watches!).map((path) =>
      watches!.kind === "children" ? remove(path) : setData(path, "changed"),
    );
    const batch = batchOf(moment === "multi" ? [multi(changes)] : changes);
    for (const _ of range(watches!.rounds ?? 1)) await this.#owner.send(batch);
  }

  /** The part of one client in the moment. */
  async #act(client: Session): Promise<void> {
    const { moment, watches } = this.#crowd;
    const { connections } = client;
    if (moment === "reconnect") client.reconnect();
    if (wakesClients(moment)) await client.untilEvents(1);

    await this.#operate(client);

    // A client that was disconnected may have missed events, and that loss is counted already.
    // One-time watches that have fired are not set again after a later disconnection.
    if (wakesClients(moment) && client.connections === connections) {
      client.setWatches = null;
      const { kind, nodes, rounds = 1 } = watches!;
      await client.untilEvents(kind === "children" ? 1 : nodes * rounds);
    }
  }

  async #operate(client: Session): Promise<void> {
    const { operation } = this.#crowd;
    switch (operation.kind) {
      case "nothing":
        await client.send(SYNC);
        return;
      case "close":
        return client.close();
      case "expire":
        await client.send(SYNC);
        return client.abandon();
      case "lock":
        return this.#competeForLock(client, operation.handovers);
      default: {
        const batch = this.#requests!;
        let batchesLeft = Math.ceil(operation.count / batch.count);
        return sendWhile(client, { ...operation, batch }, () => batchesLeft-- > 0);
      }
    }
  }

  /** The naive lock: whenever it is released, all clients that wait for it try again. */
  async #competeForLock(client: Session, handovers: number): Promise<void> {
    while (this.#lockHandovers < handovers) {
      const taken = await client.send(TAKE_LOCK);

      // The client may hold the lock without knowing it, and the others must not wait for ever.
      if (taken === null) return client.close();

      if (taken.err === 0) {
        this.#lockHandovers++;
        await sleep(LOCK_HELD_MS);
        if ((await client.send(RELEASE_LOCK)) === null) return client.close();
      } else {
        const eventsBefore = client.events;
        const found = await client.send(WATCH_LOCK);
        if (found?.err === 0) await client.untilEvents(eventsBefore + 1);
      }
    }
  }

  async #untilMembersAreGone(): Promise<void> {
    const session = this.#openSession(this.#survivors);
    const statOfMembers = batchOf([exists(MEMBERS)]);

    while (!session.hasEnded) {
      const reply = await session.send(statOfMembers);
      const stat = reply && ExistsResponse.read(new JuteReader(reply.body)).stat;
      if (stat?.numChildren === 0) return;
      await sleep(POLL_MS);
    }
  }
}

function secureContextOf({ certificates }: Target): SecureContext | undefined {
  if (certificates === null) return undefined;

  const own = readFileSync(certificates.client);
  return createSecureContext({ ca: readFileSync(certificates.authority), cert: own, key: own });
}

/** As many of the requests as a client sends at once. `path` is the node with the value. */
function batchOfRequests(requests: Requests, path: string): Batch {
  const { kind, outstanding, size = 0, watch, behind } = requests;
  const requestAt: Record<Requests["kind"], (index: number) => RawRequest> = {
    exists: (index) => exists(`/absent/${index}`, watch),
    getData: () => getData(path, watch),
    getChildren: () => getChildren(LIST, watch),
    setData: () => setData(path, Buffer.alloc(size)),
    create: () => create(`${CREATED}/`, { flags: EPHEMERAL | SEQUENTIAL }),
    multi: () => multi(Array(size).fill(create(`${CREATED}/`, { flags: SEQUENTIAL }))),
  };

  const indexes = range(Math.min(outstanding, MAX_REQUESTS_OF_BATCH));
  const first = { sync: sync("/"), create: create(`${LIST}/`, { flags: SEQUENTIAL }) };
  const batch = [...(behind ? [first[behind]] : []), ...indexes.map(requestAt[kind])];
  return batchOf(batch, kind === "exists" ? ErrorCode.NONODE : 0);
}

/** Keeps `outstanding` requests unanswered. `wantsMore` is asked once before each batch. */
async function sendWhile(
  session: Session,
  { batch, outstanding }: { readonly batch: Batch; readonly outstanding: number },
  wantsMore: () => boolean,
): Promise<void> {
  const loops = range(Math.ceil(outstanding / batch.count)).map(async () => {
    while (!session.hasEnded && wantsMore()) await session.send(batch);
  });
  await Promise.all(loops);
}

function watchedPaths({ nodes }: Watches): string[] {
  return range(nodes).map((index) => `${WATCHED}/${index}`);
}

/** The request that sets all watches of a client that has seen the tree at `zxid`. */
function setWatchesOf(watches: Watches, zxid: number): RawRequest {
  const { kind } = watches;
  return setWatches2(zxid, [
    kind === "data" ? watchedPaths(watches) : [],
    [],
    kind === "children" ? [WATCHED] : [],
    kind === "persistent" ? watchedPaths(watches) : [],
    kind === "recursive" ? [WATCHED] : [],
  ]);
}

/** The same ports, beginning with another one for each index. */
function rotated(ports: readonly number[], index: number): number[] {
  return ports.map((_, at) => ports[(at + index) % ports.length]!);
}

/** Maps the items a few at a time, so that this work is not itself a crowd. */
async function inGroups<Item, Result>(
  items: readonly Item[],
  map: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let from = 0; from < items.length; from += JOINING_AT_ONCE) {
    results.push(...(await Promise.all(items.slice(from, from + JOINING_AT_ONCE).map(map))));
  }
  return results;
}
