/**
 * A model of a ZooKeeper service that writes histories, for the tests of the checker. Its caller
 * decides what happens next: a client sends a request, the leader orders it, and the answer arrives
 * or is lost. The writer computes the answers and the txns with the reference tree, and records the
 * lines. `script.ts` drives it from fixed scripts, and `history-generator.ts` at random.
 */

import { txnBodyOf } from "../../../harness/fixtures/model-txns.ts";
import {
  type ClientStat,
  type Outcome,
  type Stamp,
  type Write,
  ZnodeTree,
} from "../../../spec/models/znode-tree.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import { formatSessionId, makeZxid, type SessionId } from "../../../spec/vocabulary.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import { makeTxn } from "../../../src/common/protocol/txn.ts";
import {
  HISTORY_FORMAT,
  HISTORY_VERSION,
  type Line,
  type Result,
  type StatRecord,
  type WatchEvent,
  type Where,
} from "../../history/format.ts";
import { type ClientRequest, writeOfRequest } from "./requests.ts";

export const STARTED_AT = 1_700_000_000_000;
const EPOCH = 1;
const TIMEOUT_MS = 6000;

/** A request in progress. */
export interface PendingRequest {
  readonly id: number;
  readonly xid: number;
  readonly actor: Actor;
  readonly conn: number;
  readonly asked: ClientRequest;

  /** 0 until the leader has ordered it. */
  zxid: number;
  outcome: Outcome | null;
}

/** The reply to a request, before it has arrived. */
export interface Answer {
  readonly zxid: number;
  readonly err: string | null;
  readonly res: Result | null;
}

interface WriterOptions {
  /** Receives the lines instead of `lines`. */
  readonly emit?: (line: Line) => void;

  /** The time between two lines. */
  readonly lineUs?: () => number;
}

/** A client, with its session and its connection. */
export class Actor {
  readonly proc: number;
  session = 0n as SessionId;

  /** The previous session, after its client was notified of its end. */
  former = 0n as SessionId;

  /** The server to which it is connected; 0 if none. */
  server = 0;
  conn = 0;
  xid = 0;
  lastZxid = 0;
  readonly waiting: PendingRequest[] = [];

  constructor(proc: number) {
    this.proc = proc;
  }
}

export class HistoryWriter {
  readonly lines: Line[] = [];
  readonly txns: Txn[] = [];

  /** The write of each txn, so that the tree at any zxid can be rebuilt. */
  readonly writes: { readonly write: Write; readonly stamp: Stamp }[] = [];

  readonly #actors = new Map<number, Actor>();
  readonly #leader = new ZnodeTree();
  readonly #emit: (line: Line) => void;
  readonly #lineUs: () => number;

  #t = 0;
  #count = 0;
  #ids = 0;
  #sessions = 0;
  #faults = 0;

  constructor({ emit = (line) => this.lines.push(line), lineUs = () => 1000 }: WriterOptions = {}) {
    this.#emit = emit;
    this.#lineUs = lineUs;
    this.line({
      kind: "header",
      format: HISTORY_FORMAT,
      version: HISTORY_VERSION,
      startedAt: STARTED_AT,
    });
  }

  /** The current time in µs. */
  get now(): number {
    return this.#t;
  }

  /** The zxid of the last txn. */
  get last(): number {
    return zxidAfter(this.txns.length);
  }

  actor(proc: number): Actor {
    let actor = this.#actors.get(proc);
    if (actor === undefined) {
      actor = new Actor(proc);
      this.#actors.set(proc, actor);
    }
    return actor;
  }

  /** The tree of a server that has applied the txns up to `zxid`. */
  tree(zxid: number): ZnodeTree {
    if (zxid >= this.last) return this.#leader;
    const tree = new ZnodeTree();
    for (const { write, stamp } of this.writes) if (stamp.zxid <= zxid) tree.write(write, stamp);
    return tree;
  }

  wait(ms: number): void {
    this.#t += ms * 1000;
  }

  /** Opens a new session if there is none; otherwise reconnects the current one. */
  connect(actor: Actor, server = 1): void {
    if (actor.session === 0n) {
      this.#sessions++;
      actor.session = (0x0100000000000000n + BigInt(this.#sessions)) as SessionId;
      actor.conn = 0;
      actor.xid = 0;
      actor.lastZxid = 0;
      this.#commit({ op: "createSession", timeoutMs: TIMEOUT_MS }, actor.session, 0);
    }

    actor.conn++;
    actor.server = server;
    this.recordConnection(actor, "connected", {
      timeoutMs: TIMEOUT_MS,
      lastZxidSeen: actor.lastZxid,
    });

    // The server that serves the session has applied its creation.
    if (actor.lastZxid === 0) actor.lastZxid = this.last;
  }

  /** The client sends a request, after connecting if necessary. */
  ask(actor: Actor, asked: ClientRequest): PendingRequest {
    if (actor.server === 0) this.connect(actor);

    const pending = {
      id: ++this.#ids,
      xid: ++actor.xid,
      actor,
      conn: actor.conn,
      asked,
      zxid: 0,
      outcome: null,
    };
    actor.waiting.push(pending);

    const { op, args } = asked;
    this.line({
      kind: "invoke",
      t: this.#tick(),
      id: pending.id,
      xid: pending.xid,
      ...whereOf(actor),
      op,
      args,
    });
    return pending;
  }

  /** The leader orders a write or processes a sync. */
  order(pending: PendingRequest): void {
    const write = writeOfRequest(pending.asked);
    if (write === null) {
      pending.zxid = this.last;
      return;
    }

    pending.outcome = this.#commit(write, pending.actor.session, pending.xid);
    pending.zxid = this.last;
  }

  /**
   * Computes the answer and delivers it. A read sees the tree at zxid `at`, by default the latest.
   */
  answer(pending: PendingRequest, at = this.last): Line {
    return this.deliver(pending, this.answerAt(pending, at));
  }

  /**
   * The answer of a server that has applied the txns up to `at`. `tree`: its tree, if the caller
   * has it.
   */
  answerAt(pending: PendingRequest, at: number, tree?: ZnodeTree): Answer {
    if (writeOfRequest(pending.asked) === null) {
      return { zxid: at, ...readOf(pending.asked, tree ?? this.tree(at)) };
    }

    if (pending.zxid === 0) this.order(pending);
    const { zxid, asked, outcome } = pending;
    const err =
      outcome!.err ?? outcome!.results?.find((result) => result.err !== null)?.err ?? null;
    return { zxid, err, res: err === null ? resultOf(asked, outcome!) : null };
  }

  /** The answer arrives at the client. */
  deliver(pending: PendingRequest, { zxid, err, res }: Answer): Line {
    const { actor, id, xid, asked } = pending;
    actor.waiting.splice(actor.waiting.indexOf(pending), 1);
    actor.lastZxid = Math.max(actor.lastZxid, zxid);

    const common = { t: this.#tick(), id, xid, zxid, ...whereOf(actor) };
    if (err !== null) {
      const results = pending.outcome?.results?.map((result) => result.err ?? "OK");
      return this.line({
        kind: "fail",
        ...common,
        err,
        ...(results === undefined ? {} : { res: { results } }),
      });
    }

    const line = this.line({ kind: "ok", ...common, res: res! });
    if (asked.op === "closeSession") this.#endSession(actor, "closed");
    return line;
  }

  /** Breaks the connection, so that the results of the requests in progress remain unknown. */
  lose(actor: Actor, why = "CONNECTIONLOSS"): void {
    this.#abandon(actor, why, "disconnected");
  }

  /** The leader expires a session. Its client does not know yet. */
  expire(actor: Actor): void {
    this.#commit({ op: "closeSession" }, actor.session === 0n ? actor.former : actor.session, 0);
  }

  /** The client is notified that its session has expired. */
  notifyExpired(actor: Actor): void {
    this.#endSession(actor, "expired");
  }

  event(actor: Actor, type: WatchEvent["type"], path: string, zxid = this.last): Line {
    return this.line({ kind: "event", t: this.#tick(), ...whereOf(actor), type, path, zxid });
  }

  digest(server: number, digest: string, zxid = this.last): Line {
    return this.line({ kind: "digest", t: this.#tick(), server, zxid, digest });
  }

  fault(nemesis: string, targets: readonly number[], detail = ""): void {
    const fault = `${nemesis}#${++this.#faults}`;
    this.line({ kind: "fault", t: this.#t, fault, nemesis, action: "point", targets, detail });
  }

  /** Records a change in the state of a client's connection. */
  recordConnection(
    actor: Actor,
    state: "connected" | "disconnected" | "expired" | "closed",
    facts: { readonly timeoutMs?: number; readonly lastZxidSeen?: number },
  ): void {
    this.line({ kind: "conn", t: this.#tick(), ...whereOf(actor), state, ...facts });
  }

  /** Ends the history. Requests that are in progress get no completion. */
  end(): Line[] {
    this.line({ kind: "end", t: this.#tick(), lines: this.#count + 1 });
    return this.lines;
  }

  line<T extends Line>(line: T): T {
    this.#count++;
    this.#emit(line);
    return line;
  }

  #tick(): number {
    this.#t += this.#lineUs();
    return this.#t;
  }

  #abandon(actor: Actor, err: string, state: "disconnected" | "expired" | "closed"): void {
    for (const { id, xid } of actor.waiting.splice(0)) {
      this.line({ kind: "info", t: this.#tick(), id, xid, zxid: -1, ...whereOf(actor), err });
    }
    this.recordConnection(actor, state, {});
    actor.server = 0;
  }

  #endSession(actor: Actor, state: "expired" | "closed"): void {
    this.#abandon(actor, "SESSIONEXPIRED", state);
    actor.former = actor.session;
    actor.session = 0n as SessionId;
  }

  #commit(write: Write, session: SessionId, cxid: number): Outcome {
    const stamp = {
      session,
      zxid: zxidAfter(this.txns.length + 1),
      time: STARTED_AT + Math.floor(this.#t / 1000),
    };
    const owned = write.op === "closeSession" ? this.#leader.ephemeralsOf(session) : [];
    const outcome = this.#leader.write(write, stamp);

    this.writes.push({ write, stamp });
    this.txns.push(
      makeTxn(
        session,
        cxid,
        stamp.zxid as Zxid,
        stamp.time,
        txnBodyOf(write, outcome, { owned }),
        null,
      ),
    );

    return outcome;
  }
}

/** The zxid of a server that has applied this many txns. */
export function zxidAfter(txns: number): number {
  return txns === 0 ? 0 : makeZxid(EPOCH, txns);
}

function readOf({ op, args }: ClientRequest, tree: ZnodeTree): Omit<Answer, "zxid"> {
  if (op === "sync" || op === "addWatch" || op === "removeWatches") return { err: null, res: {} };

  const { path } = args as { path: string };
  const node = tree.nodes.get(path);
  if (node === undefined) return { err: "NONODE", res: null };

  const stat = statRecord(tree.stat(path)!);
  if (op === "exists") return { err: null, res: { stat } };
  if (op === "getChildren") return { err: null, res: { children: tree.children(path), stat } };
  return { err: null, res: op === "getACL" ? { acl: node.acl, stat } : { data: node.data, stat } };
}

/** The result of a successful write. */
function resultOf(asked: ClientRequest, outcome: Outcome): Result {
  const stat = outcome.stat === undefined ? {} : { stat: statRecord(outcome.stat) };
  switch (asked.op) {
    case "create":
      return { path: outcome.path ?? asked.args.path, ...stat };
    case "setData":
    case "setACL":
      return stat as Result;
    case "multi":
      return {
        results: (outcome.results ?? []).map(({ path, stat: after }) => ({
          ...(path === undefined ? {} : { path }),
          ...(after === undefined ? {} : { stat: statRecord(after) }),
        })),
      };
    default:
      return {};
  }
}

export function statRecord(stat: ClientStat): StatRecord {
  return { ...stat, ephemeralOwner: formatSessionId(stat.ephemeralOwner as SessionId) };
}

function whereOf({ proc, session, conn, server }: Actor): Where {
  return { proc, session: formatSessionId(session), conn, server };
}
