/**
 * The part of a server that serves clients, without I/O and without replication, for unit tests. It
 * has the real ClientService, Prepare, SessionAuthority and Database. In place of the ensemble (the
 * service's "upstream"), it commits writes itself: at once, or when the test says so. Its clients
 * send raw bytes.
 */
import { type ServerId, type SessionId, ZERO_ZXID, type Zxid } from "../../spec/vocabulary.ts";
import { assert } from "../../src/common/assert.ts";
import { ChartRunners, type Charts } from "../../src/common/charts/chart-runners.ts";
import type { Environment, LogMessage } from "../../src/common/io/environment.ts";
import type { Effect, Effects } from "../../src/common/io/inputs-and-effects.ts";
import { Timers } from "../../src/common/io/timers.ts";
import { decodeTxn, type Txn } from "../../src/common/protocol/txn.ts";
import { ServerCounters } from "../../src/common/telemetry/counters.ts";
import type { Stopwatch } from "../../src/common/time-slice.ts";
import { BUDGET_DEFAULTS, LIMIT_DEFAULTS } from "../../src/server/config/keys/limit-keys.ts";
import type { Audit } from "../../src/server/requests/audit.ts";
import type { ServingConfig } from "../../src/server/requests/base/serving-options.ts";
import { ClientService } from "../../src/server/requests/client-service.ts";
import { Prepare } from "../../src/server/requests/write/prepare.ts";
import { SessionAuthority } from "../../src/server/sessions/authority.ts";
import type { SessionTracker } from "../../src/server/sessions/session-tracker.ts";
import type {
  ActiveSession,
  AuthorityLink,
  Upstream,
  WriteRequest,
} from "../../src/server/sessions/upstream.ts";
import { Database } from "../../src/server/tree/database.ts";
import { simCryptography } from "../../src/testing/host/sim-cryptography.ts";
import { RawClient } from "../wire/raw-client.ts";

/** The settings of the server, unless a test overrides them. */
export const CONFIG: ServingConfig = {
  ...BUDGET_DEFAULTS,
  ...LIMIT_DEFAULTS,
  maxClientCnxns: 0,
  leaderServes: true,
  syncLimitTicks: 5,
  suspectAfterMs: 2000,
  tickTimeMs: 2000,
  localSessionsEnabled: false,
  localSessionsUpgradingEnabled: false,
  sessionSecret: null,
  minSessionTimeoutMs: 4000,
  maxSessionTimeoutMs: 40_000,
  juteMaxBuffer: 0xfffff,
  juteMaxBufferExtra: null,
  enforceQuota: false,
  extendedTypesEnabled: false,
  keeperExtensions: false,
  digestEnabled: true,
  skipAcl: false,
  digestLogins: true,
  digestAlgorithm: "sha1",
  superDigest: null,
  ensembleNames: null,
  saslUsers: null,
  kerberos: null,
  saslSuperUsers: [],
  aclSchemes: ["digest", "ip"],
  authProviders: new Map(),
  x509SuperUser: null,
  enforcedAuthSchemes: [],
  allowSaslFailedClients: false,
};

/** A clock that moves only when the test changes `ms`. */
class FakeTime implements Environment {
  ms = 1_700_000_000_000;

  monotonicMs(): number {
    return this.ms;
  }

  wallMs(): number {
    return Math.floor(this.ms);
  }

  random(): number {
    return 0.5;
  }
}

/** For a service whose clock stands still. An event that a chart does not expect is an error. */
export const chartsWithoutTimers = (): Charts =>
  new ChartRunners({
    timers: new Timers(() => {}),
    stepped: () => {},
    unexpected: (chart, state, event) =>
      assert(
        false,
        `The statechart ${chart} gets no event ${event} while it is in the state ${state}.`,
      ),
  });

/** A submitted request that waits for `commit`. */
interface Waiting {
  /** null for a sync. */
  readonly txn: Txn | null;
}

/** The server, and the upstream of its own service. */
export class StandaloneServer implements Upstream, AuthorityLink {
  readonly authority = this;
  readonly asksQuorum = true;
  readonly time = new FakeTime();
  readonly database: Database;
  prepare!: Prepare;
  readonly counters = new ServerCounters(0);
  readonly service: ClientService;
  readonly logMessages: LogMessage[] = [];
  /** The events that the session chart did not expect. */
  readonly unexpected: string[] = [];
  readonly serverId = 1 as ServerId;
  mode: Upstream["mode"] = "standalone";

  /** Whether to apply each txn as soon as it is prepared; otherwise `commit` applies them. */
  immediate = true;

  /**
   * Whether questions about sessions are answered automatically; otherwise the test calls
   * `service.sessions.revalidated`.
   */
  revalidates = true;

  /** Decides where turns end. Unless a test replaces it, every turn has time for everything. */
  stopwatch: Stopwatch = () => 0;

  /** The zxid of the last txn that was prepared. */
  zxid = ZERO_ZXID;

  /** Entries that a log would contain. */
  readonly entries: Buffer[] = [];

  readonly #settings: ServingConfig;
  #sessions!: SessionAuthority;
  #waiting: Waiting[] = [];
  #nextSocket = 1;
  readonly #clients = new Map<number, StandaloneClient>();

  /** With `opens` false, the service does not serve until the test calls `service.open`. */
  constructor(
    config: Partial<ServingConfig> = {},
    audit: Audit | null = null,
    charts = chartsWithoutTimers(),
    opens = true,
  ) {
    const settings = { ...CONFIG, ...config };
    this.database = new Database({
      digest: settings.digestEnabled,
      extendedTypes: settings.extendedTypesEnabled,
    });

    this.#settings = settings;
    this.service = new ClientService({
      charts,
      database: this.database,
      environment: this.time,
      stopwatch: () => this.stopwatch(),
      cryptography: simCryptography,
      generatedSecret: () => ({ key: null, isForNewSessions: false }),
      logger: (logMessage) => this.logMessages.push(logMessage),
      config: settings,
      counters: this.counters,
      fourLetterWord: (word) => (word === "ruok" ? "imok" : null),
      audit,
    });

    this.#lead();
    this.service.chart.start();
    if (opens) this.service.open(this);
  }

  get tracker(): SessionTracker {
    return this.#sessions.tracker;
  }

  /** Creates the objects of a new role. */
  #lead(): void {
    const options = {
      self: this.serverId,
      tickTimeMs: this.#settings.tickTimeMs,
      floorMs: () => 0,
      database: this.database,
      gate: this.service.sessions,
      environment: this.time,
      counters: this.counters,
      logger: () => {},
      unexpected: (_: string, state: string, event: string) => {
        this.unexpected.push(`${event} in ${state}`);
      },
    };
    this.#sessions = new SessionAuthority(options, {
      mode: "standalone",
      mayPropose: true,
      hasRoom: true,
      inOrder: (task) => task(),
      propose: (request) => {
        this.submit(request);
        return this.zxid;
      },
      afterQuorum: (complete) => complete(),
      afterCommit: (complete) => complete(),
      watchPings: () => () => true,
    });
    this.prepare = new Prepare(this.database, this.tracker, this.#settings, this.time);
  }

  // ---- Upstream: what the service asks of the ensemble

  get preparesKeeperWrites(): boolean {
    return this.prepare.takesKeeperOps;
  }

  submit(request: WriteRequest): void {
    this.zxid = (this.zxid + 1) as Zxid;
    const { entry } = this.prepare.prepare(request, this.zxid, this.time.wallMs());
    this.entries.push(entry);
    this.#waiting.push({ txn: decodeTxn(entry) });
    if (this.immediate) this.commit();
  }

  sync(_request: WriteRequest): void {
    this.#waiting.push({ txn: null });
    if (this.immediate) this.commit();
  }

  revalidate(sessionId: SessionId, timeoutMs: number): void {
    if (this.revalidates) this.#sessions.revalidate(sessionId, timeoutMs);
  }

  keepAlive(sessions: readonly ActiveSession[]): void {
    this.#sessions.keepAlive(sessions);
  }

  renew(): void {
    this.#sessions.renew();
  }

  touch(sessionId: SessionId, timeoutMs: number): boolean {
    return this.#sessions.touch(sessionId, timeoutMs);
  }

  // ---- what the test does in place of the ensemble

  /** Commits submitted writes: all, or the oldest `count`. */
  commit(count = Number.POSITIVE_INFINITY): void {
    for (let done = 0; done < count; done++) {
      const next = this.#waiting.shift();
      if (next === undefined) return;

      if (next.txn === null) {
        this.service.synced();
      } else {
        this.apply(next.txn);
      }
    }
  }

  /** Applies a committed txn, and lets the service answer its client. */
  apply(txn: Txn): void {
    this.#sessions.committed(txn);
    const result = this.database.apply(txn);
    assert(
      this.database.agreesWith(txn.digest),
      `After transaction ${txn.zxid}, the tree has the digest that was computed when the ` +
        "transaction was prepared.",
    );

    this.prepare.records.applied(txn.zxid);
    this.service.committed(txn, result);
  }

  /** Advances the clock and closes expired sessions. */
  pass(ms: number): void {
    this.time.ms += ms;
    while (this.tracker.mayHaveDue(this.time.ms)) this.tracker.expireNext(this.time.ms);
    this.endTurn();
  }

  /**
   * Serving ends and starts again: submitted writes are committed, but their clients get no answer.
   */
  restartRole(): void {
    const effects: Effects = [];
    this.service.close(effects);
    this.perform(effects);

    for (const { txn } of this.#waiting) {
      if (txn !== null) this.database.apply(txn);
    }
    this.#waiting = [];

    this.#lead();
    this.service.open(this);
  }

  // ---- sockets

  /** A new connection that has not sent anything. */
  accept(host = "127.0.0.1"): StandaloneClient {
    const socket = this.#nextSocket;
    this.#nextSocket += 2;
    const client = new StandaloneClient(this, socket);
    this.#clients.set(socket, client);

    const effects: Effects = [];
    this.service.accepted(socket, { host, port: 50_000 + socket }, null, effects);
    this.perform(effects);
    return client;
  }

  /** A client with an established session. */
  connect(timeOut = 10_000): StandaloneClient {
    const client = this.accept();
    client.connect({ timeOut });
    return client;
  }

  /** Passes an input to the service and ends the turn. */
  turn(input: (effects: Effects) => void): void {
    const effects: Effects = [];
    input(effects);
    this.perform(effects);
    this.endTurn();
  }

  /** Ends the turn of the event loop, at which the service writes its collected output. */
  endTurn(): void {
    const effects: Effects = [];
    this.service.flush(effects);
    this.perform(effects);
  }

  /** Passes the effects on sockets to their clients, and ignores all others. */
  perform(effects: Effects): void {
    for (const effect of effects) {
      if ("socket" in effect) this.#clients.get(effect.socket)?.perform(effect);
    }
  }
}

/** The raw client at a socket of this server: each of its actions is a turn of the server. */
export class StandaloneClient extends RawClient {
  readonly server: StandaloneServer;
  readonly socket: number;

  /** Whether the server has stopped reading, and whether it waits for `drain`. */
  paused = false;
  drainAsked = false;

  constructor(server: StandaloneServer, socket: number) {
    super((bytes) =>
      server.turn((effects) => {
        const lent = Buffer.from(bytes);
        server.service.data(socket, lent, effects);
        // Overwriting the chunk reveals code that keeps it without copying it.
        lent.fill(0xa5);
      }),
    );
    this.server = server;
    this.socket = socket;
  }

  /** The client closes the connection. */
  hangUp(): void {
    this.closed = true;
    this.server.turn((effects) => this.server.service.closed(this.socket, effects));
  }

  /** Tells the server that everything it has written so far has been sent. */
  drain(): void {
    this.drainAsked = false;
    this.server.turn((effects) => this.server.service.drained(this.socket, effects));
  }

  /** Records what the server does to this client's socket. */
  perform(effect: Effect): void {
    switch (effect.type) {
      case "socket.write":
        assert(!this.closed, "Nothing is written to a closed socket.");
        this.received.push(effect.bytes);
        return;

      case "socket.drain":
        this.drainAsked = true;
        return;

      case "socket.pause":
        this.paused = true;
        return;

      case "socket.resume":
        this.paused = false;
        return;

      case "socket.close":
      case "socket.destroy":
        this.closed = true;
        this.server.service.closed(this.socket, []);
    }
  }
}
