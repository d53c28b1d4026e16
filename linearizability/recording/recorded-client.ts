/**
 * A client that records all its operations, replies, watch events and connection changes in the
 * history of a run, in the order of the protocol. The methods of the ZooKeeper object are replaced
 * in place, so that recipes that use it are recorded too.
 *
 * As in Jepsen, an operation begins with an "invoke" line and ends with "ok", "fail" (it has not
 * taken effect) or "info" (its outcome is unknown).
 */

import type { Testbed } from "../../harness/processes/testbed.ts";
import { formatSessionId } from "../../spec/vocabulary.ts";
import {
  type ClientObserver,
  type ConnectionInfo,
  connect,
  ErrorCode,
  OpCode,
  type ReplyInfo,
  type RequestInfo,
  type WatchedEvent,
  type ZooKeeper,
  ZooKeeperError,
} from "../../src/client/index.ts";
import type { Logger } from "../../src/common/io/environment.ts";
import type { Random } from "../../src/testing/random.ts";
import type {
  Arguments,
  Connection,
  Line,
  Operation,
  Result,
  WatchEvent,
  Where,
} from "../history/format.ts";
import { CLIENT_OPERATIONS, type Run } from "./client-operations.ts";
import { KeeperRequestSender } from "./keeper-request-sender.ts";
import type { Recorder } from "./recorder.ts";

export interface RecordedClientOptions {
  readonly recorder: Recorder;

  /** A connect string. */
  readonly addresses: string;
  readonly timeoutMs: number;

  readonly random: Random;

  /** Whether the client accepts a server in read-only mode. */
  readonly readOnly: boolean;
  readonly cluster: Pick<Testbed, "network" | "clientRuntime" | "sandbox">;

  /** Whether its paths start above the sandbox's root, so that it can create that root. */
  readonly isOutside?: boolean;
}

/** A call of a method of the client. The observer learns of its request before the call returns. */
interface Call {
  readonly t: number;
  readonly op: Operation["op"];
  readonly args: Arguments;
  readonly result: (value: never) => Result;
  pending: Pending | null;
}

/** An operation without an answer. */
interface Pending {
  readonly id: number;

  /** Whether the client library has sent it by itself, so that no caller waits for it. */
  readonly isInternal: boolean;
  readonly call: Call | null;

  /** Connection and server to which it was sent; null while it waits for a connection. */
  sent: { readonly conn: number; readonly server: number } | null;

  /** Set when the reply has arrived and only its value is missing. */
  fill: ((outcome: { readonly value: unknown } | { readonly error: unknown }) => void) | null;
}

const EVENTS: Readonly<Partial<Record<WatchedEvent["type"], WatchEvent["type"]>>> = {
  NodeCreated: "created",
  NodeDeleted: "deleted",
  NodeDataChanged: "dataChanged",
  NodeChildrenChanged: "childrenChanged",
};

/** The requests that the client library sends by itself, by opcode. */
const INTERNAL_OPERATIONS: ReadonlyMap<number, Operation["op"]> = new Map([
  [OpCode.setWatches, "setWatches"],
  [OpCode.setWatches2, "setWatches"],
  [OpCode.closeSession, "closeSession"],
]);

const CODE_NAMES = new Map<number, string>([
  ...Object.entries(ErrorCode).map(([name, code]) => [code, name] as const),
  // Error of the client for operations after its end.
  [-116, "CLOSING"],
]);

/**
 * The client reconnects soon after a fault, but not too often if servers are overloaded: each
 * abandoned attempt leaves a session, which costs two txns.
 */
const BACKOFF = { firstMs: 20, maxMs: 2000 };

export class RecordedClient {
  readonly zk: ZooKeeper;

  /** Sends and records the requests of ClickHouse Keeper, which `zk` does not offer. */
  readonly keeper: KeeperRequestSender;

  /** The client's number in the history. */
  readonly proc: number;

  readonly #recorder: Recorder;
  readonly #serverOf: (address: string) => number;

  /**
   * By xid. The setWatches requests of the client library share one xid and are answered in order.
   */
  readonly #pending = new Map<number, Pending[]>();

  /** The call that is executing right now. */
  #call: Call | null = null;

  /** The call whose request has just failed, which the client may now make again. */
  #failed: Call | null = null;

  /** The operation whose reply has arrived last. */
  #answered: Pending | null = null;

  /** The prefix that the history has before each of the client's paths. */
  readonly #root: string;

  /** The id of the server of the current or last connection. */
  #server = 0;
  #vanished = false;

  /** The invalid answer that the client has just reported, if any. */
  #broken: string | null = null;

  constructor(options: RecordedClientOptions) {
    const { recorder, addresses, timeoutMs, random, readOnly, cluster } = options;
    const { chroot = "", root = "" } = cluster.sandbox ?? {};
    this.#root = options.isOutside ? "" : root;
    this.#recorder = recorder;
    this.#serverOf = (address) => cluster.network.serverOf(address);
    this.proc = recorder.nextProc();

    const observer: ClientObserver = {
      requested: (request) => this.#requested(request),
      replied: (reply) => this.#replied(reply),
      ignored: (outcome) => this.#answered?.fill?.(outcome),
      notified: (event, zxid, connection) => this.#notified(event, zxid, connection),
      stateChanged: (state, connection) => this.#stateChanged(state, connection),
    };

    const given = cluster.clientRuntime(addresses);
    const runtime = { ...given, environment: { ...given.environment, random: random.next } };
    const logger: Logger = ({ level, message, data }) => {
      if (level === "error") this.#broken = String(data?.["reason"] ?? message);
    };

    // In the history, a client has exactly one session. It learns of its expiry only from the
    // servers, because the checker judges what they say.
    const oneSession = { renewSession: false, localExpiry: false };
    this.zk = connect(addresses + chroot + this.#root, {
      ...oneSession,
      sessionTimeoutMs: timeoutMs,
      readOnly,
      runtime,
      observer,
      logger,
      backoff: BACKOFF,
    });

    const run: Run = (op, args, call, result) => this.#run(op, args, call, result);
    for (const wrap of CLIENT_OPERATIONS) wrap(this.zk, run);
    this.keeper = new KeeperRequestSender(this.zk, run);
  }

  /** Whether the session is neither expired nor closed. */
  get alive(): boolean {
    const { state } = this.zk;
    return (
      state === "connecting" ||
      state === "connected" ||
      state === "readOnly" ||
      state === "disconnected"
    );
  }

  /**
   * Simulates a client whose process or machine is gone: servers receive nothing from it any more,
   * and nothing is recorded. Call it after its connections were blocked for good, when no operation
   * is in progress.
   */
  vanish(): void {
    const { sessionId } = this.zk;
    this.#recorder.write({
      kind: "conn",
      t: this.#recorder.now(),
      proc: this.proc,
      session: formatSessionId(sessionId),
      conn: 0,
      server: this.#server,
      state: "vanished",
    });
    this.#vanished = true;
    void this.zk.close();
  }

  /** Makes a call, and tells the observer's callbacks which operation its request belongs to. */
  #run<T>(
    op: Operation["op"],
    args: Arguments,
    call: () => Promise<T>,
    result: (value: T) => Result,
  ): Promise<T> {
    const outer = this.#call;
    const current: Call = { t: this.#recorder.now(), op, args, result, pending: null };
    this.#call = current;
    let promise: Promise<T>;
    try {
      promise = call();
    } finally {
      this.#call = outer;
    }

    // The client refused the call without sending a request.
    if (current.pending === null) return promise;

    // Registered first, so that the answer is recorded before the application reacts to it.
    promise.then(
      (value) => current.pending?.fill?.({ value }),
      (error: unknown) => current.pending?.fill?.({ error }),
    );
    return promise;
  }

  // ---- callbacks of the observer

  #requested({ xid, op, sessionId, generation, server }: RequestInfo): void {
    if (this.#vanished) return;
    const call = this.#call ?? this.#failed;
    this.#failed = null;

    const internal = INTERNAL_OPERATIONS.get(op);
    const isInternal = internal !== undefined;
    const name = internal ?? call?.op;
    if (name === undefined) throw new Error(`A request with opcode ${op} that nobody called`);

    const id = this.#recorder.nextId();
    const internalArgs = internal === "setWatches" ? { relativeZxid: this.zk.lastZxid } : {};
    const args = isInternal ? internalArgs : call!.args;

    // The first request of a call begins with the call; a repeated one begins now.
    const t = !isInternal && call!.pending === null ? call!.t : this.#recorder.now();
    const isSentAtOnce = isInternal || this.zk.state === "connected";
    const sent = isSentAtOnce ? { conn: generation, server: this.#serverOf(server) } : null;

    const pending: Pending = { id, isInternal, call, sent, fill: null };

    const waiting = this.#pending.get(xid);
    if (waiting === undefined) {
      this.#pending.set(xid, [pending]);
    } else {
      waiting.push(pending);
    }
    if (!isInternal) call!.pending = pending;

    const where = this.#where({ sessionId, generation, server });
    this.#recorder.write({
      kind: "invoke",
      t,
      id,
      xid,
      ...where,
      op: name,
      args: below(this.#root, args),
    });
  }

  #replied({ xid, sessionId, generation, server, err, zxid }: ReplyInfo): void {
    if (this.#vanished) return;
    const waiting = this.#pending.get(xid);
    const pending = waiting?.shift();
    if (waiting === undefined || pending === undefined) {
      throw new Error(`A reply to ${xid}, which was not asked`);
    }
    if (waiting.length === 0) this.#pending.delete(xid);

    const { id } = pending;
    const answered = this.#where({ sessionId, generation, server });
    const completion = { t: this.#recorder.now(), id, xid, zxid };

    if (zxid < 0) {
      this.#failed = pending.call;

      // There is no reply. A request that was never sent has not taken effect; for all others this
      // is unknown. OPERATIONTIMEOUT means that it was withdrawn before it was sent.
      const sent = err === ErrorCode.OPERATIONTIMEOUT ? null : pending.sent;
      const where =
        sent === null ? answered : { ...answered, conn: sent.conn, server: sent.server };
      const kind = sent === null ? "fail" : "info";
      this.#recorder.write({ kind, ...completion, ...where, err: errorName(err) });
      return;
    }

    if (err !== ErrorCode.OK) {
      this.#recorder.write({ kind: "fail", ...completion, ...answered, err: errorName(err) });
      return;
    }

    // The value comes only with the call's promise, but the line must keep its place in the order.
    const fill = this.#recorder.reserve();
    const ok = (res: Result): void =>
      fill({ kind: "ok", ...completion, ...answered, res: below(this.#root, res) });
    if (pending.isInternal) {
      ok({});
      return;
    }

    this.#answered = pending;
    pending.fill = (outcome) => {
      pending.fill = null;
      if ("value" in outcome) {
        ok(pending.call!.result(outcome.value as never));
      } else {
        fill({ kind: "fail", ...completion, ...answered, ...failure(outcome.error) } as Line);
      }
    };
  }

  #notified(event: WatchedEvent, zxid: number, connection: ConnectionInfo): void {
    const type = EVENTS[event.type];
    if (type === undefined || event.path === null) return;
    const where = this.#where(connection);
    this.#recorder.write({
      kind: "event",
      t: this.#recorder.now(),
      ...where,
      type,
      ...below(this.#root, { path: event.path }),
      zxid,
    });
  }

  #stateChanged(state: string, connection: ConnectionInfo): void {
    if (state === "closing" || this.#vanished) return;
    const where = this.#where(connection);
    const line: Connection = {
      kind: "conn",
      t: this.#recorder.now(),
      ...where,
      state: state as Connection["state"],
    };

    if (state !== "connected") {
      this.#recorder.write(this.#broken === null ? line : { ...line, broken: this.#broken });
      this.#broken = null;
      return;
    }

    const { sessionTimeoutMs: timeoutMs, lastZxid: lastZxidSeen } = this.zk;
    this.#recorder.write({ ...line, timeoutMs, lastZxidSeen });

    // All waiting requests are sent now.
    for (const waiting of this.#pending.values()) {
      for (const pending of waiting) pending.sent ??= { conn: where.conn, server: where.server };
    }
  }

  /** The fields that say on which session, connection and server something has happened. */
  #where({ sessionId, generation, server }: ConnectionInfo): Where {
    if (server !== "") this.#server = this.#serverOf(server);
    const session = formatSessionId(sessionId);
    return { proc: this.proc, session, conn: generation, server: server === "" ? 0 : this.#server };
  }
}

/** Puts `root` before each field `path`, at any depth. */
function below<T>(root: string, value: T): T {
  if (root === "") return value;
  return JSON.parse(JSON.stringify(value), (key, field) =>
    key === "path" ? root + field.replace(/^\/$/, "") : field,
  );
}

function errorName(code: number): string {
  return CODE_NAMES.get(code) ?? String(code);
}

/** The fields of a "fail" line. A failed multi also has the error of each of its operations. */
function failure(error: unknown): {
  readonly err: string;
  readonly res?: { readonly results: readonly string[] };
} {
  if (!(error instanceof ZooKeeperError)) throw error;
  const err = errorName(error.code);
  return error.results === null ? { err } : { err, res: { results: error.results.map(errorName) } };
}
