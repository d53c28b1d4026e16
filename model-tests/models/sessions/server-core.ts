/**
 * Production's ClientService and Database of one follower. Its inputs are data from sockets, commits, and answers of
 * the leader.
 */

import { createHash } from "node:crypto";
import type { ServerId, SessionId } from "../../../spec/vocabulary.ts";
import { assert } from "../../../src/common/assert.ts";
import type { Effects } from "../../../src/common/io/inputs-and-effects.ts";
import { decodeTxn, type Txn } from "../../../src/common/protocol/txn.ts";
import { ServerCounters } from "../../../src/common/telemetry/counters.ts";
import { ClientService } from "../../../src/server/requests/client-service.ts";
import type { ServingConfig } from "../../../src/server/requests/serving-options.ts";
import type { Upstream, WriteRequest } from "../../../src/server/requests/upstream.ts";
import type { ApplyResult } from "../../../src/server/tree/apply-result.ts";
import type { Database } from "../../../src/server/tree/database.ts";
import { simCryptography } from "../../../src/testing/host/sim-cryptography.ts";
import { CONFIG, chartsWithoutTimers, FakeTime } from "../../../src/testing/support/standalone-server.ts";
import type { Core } from "./replayed-part.ts";

export const FIRST_EPOCH = 1;

export interface PlainRequest {
  readonly session: string;
  readonly cxid: number;
  readonly op: number;
  readonly body: string;
  readonly owner: number;
}

export type ServerEvent =
  | { readonly type: "accept"; readonly socket: number }
  | { readonly type: "data"; readonly socket: number; readonly hex: string }
  | { readonly type: "closed"; readonly socket: number }
  | { readonly type: "commit"; readonly hex: string }
  | { readonly type: "revalidated"; readonly session: string; readonly valid: boolean }
  /**
   * The role ends because the leader was lost. A new role begins when the server has applied its missing txns. Clients
   * stay connected meanwhile.
   */
  | { readonly type: "restart"; readonly epoch: number; readonly lacks: readonly string[] }
  /** Marks a txn as applied that was never applied. */
  | { readonly type: "skip"; readonly hex: string };

export type ServerOutput =
  | { readonly type: "write"; readonly socket: number; readonly hex: string }
  | { readonly type: "end"; readonly socket: number }
  | { readonly type: "submit"; readonly request: PlainRequest }
  | { readonly type: "revalidate"; readonly session: string; readonly timeout: number }
  | { readonly type: "touch"; readonly session: string; readonly timeout: number };

export interface ServerView {
  readonly zxid: number;
  readonly digest: string;
  readonly ownerless: readonly string[];
  readonly ephemerals: readonly string[];
  readonly sessions: readonly string[];
}

/** Allows a mutant to change how a committed txn is passed to the service. */
export type Hand = (service: ClientService, txn: Txn, result: ApplyResult) => void;

export interface ServerRules {
  readonly hand: Hand;
  readonly config: Partial<ServingConfig>;
}

export class ServerCore implements Core<ServerEvent, ServerOutput>, Upstream {
  readonly serverId: ServerId;
  readonly mode = "follower";
  readonly #database: Database;
  readonly #service: ClientService;
  readonly #hand: Hand;
  #outputs: ServerOutput[] = [];
  /** By socket: all answers of the leader with their zxid, which determine the service's state. */
  readonly #told = new Map<number, string[]>();
  #sessionsMade = 0;
  /** Calls of `revalidate`, which the service counts even after their connections have ended. */
  #unanswered = 0;
  /** Hash of all applied txns, since different txns may have had the same zxids. */
  #history = "";

  /** `database`: an empty one, used only by this core. */
  constructor(id: number, rules: ServerRules, database: Database) {
    this.#database = database;
    this.serverId = id as ServerId;
    this.#hand = rules.hand;
    this.#service = new ClientService({
      charts: chartsWithoutTimers(),
      database: this.#database,
      environment: new FakeTime(),
      cryptography: simCryptography,
      report: ({ level, message }) => assert(level !== "error", message),
      config: { ...CONFIG, ...rules.config },
      counters: new ServerCounters(0),
      fourLetterWord: () => null,
      audit: null,
    });
    this.#service.chart.start();
    this.#service.open(this, FIRST_EPOCH);
  }

  step(event: ServerEvent): readonly ServerOutput[] {
    this.#outputs = [];
    const effects: Effects = [];
    this.#note(event);
    this.#take(event, effects);
    this.#service.flush(effects);
    for (const effect of effects) {
      if (effect.type === "socket.write") {
        for (const hex of framesOf(effect.bytes)) this.#outputs.push({ type: "write", socket: effect.socket, hex });
      } else if (effect.type === "socket.close" || effect.type === "socket.destroy") {
        this.#outputs.push({ type: "end", socket: effect.socket });
      }
    }
    return this.#outputs;
  }

  view(): string {
    const database = this.#database;
    const ownerless: string[] = [];
    const ephemerals: string[] = [];
    for (const id of database.ephemeralOwners()) {
      ephemerals.push(...database.ephemeralsOf(id).map((path) => `${path} ${id.toString(16)}`));
      if (!database.sessions.has(id)) ownerless.push(...database.ephemeralsOf(id));
    }
    const { hi, lo } = database.digest as { hi: number; lo: number };
    const sessions = [...database.sessions.keys()].map((id) => id.toString(16)).sort();
    const seen: ServerView = {
      zxid: database.lastProcessedZxid,
      digest: `${hi}.${lo} ${sessions}`,
      ownerless,
      ephemerals: ephemerals.sort(),
      sessions,
    };
    return JSON.stringify([seen, this.serverId, this.#history, this.#sessionsMade, this.#unanswered, [...this.#told]]);
  }

  #take(event: ServerEvent, effects: Effects): void {
    const service = this.#service;
    switch (event.type) {
      case "accept":
        return service.accepted(event.socket, { host: "client", port: event.socket }, null, effects);
      case "data":
        return service.data(event.socket, Buffer.from(event.hex, "hex"), effects);
      case "closed":
        return service.closed(event.socket, effects);
      case "commit":
        return this.#commit(event.hex);
      case "skip":
        this.#database.lastProcessedZxid = decodeTxn(Buffer.from(event.hex, "hex")).zxid;
        return;
      case "revalidated":
        return service.revalidated(sessionOf(event.session), event.valid);
      case "restart":
        service.suspend(Number.POSITIVE_INFINITY);
        for (const hex of event.lacks) this.#commit(hex);
        service.open(this, event.epoch);
    }
  }

  #commit(hex: string): void {
    const txn = decodeTxn(Buffer.from(hex, "hex"));
    this.#history = chained(this.#history, hex);
    this.#hand(this.#service, txn, this.#database.apply(txn));
  }

  #note(event: ServerEvent): void {
    const { lastProcessedZxid } = this.#database;
    if (event.type === "restart")
      for (const socket of this.#told.keys()) this.#noteAt(socket, `restart ${event.epoch} ${lastProcessedZxid}`);
    if (event.type === "restart") this.#unanswered = 0;
    if (event.type === "revalidated") this.#unanswered--;
    // Nothing else remains of a connection that has ended.
    if (event.type === "closed") this.#told.delete(event.socket);
    // The order of other messages relative to the leader's answer matters.
    if (event.type === "revalidated")
      for (const socket of this.#told.keys())
        this.#noteAt(socket, `${event.session} ${event.valid} ${lastProcessedZxid}`);
    if (event.type === "accept") this.#noteAt(event.socket, "accept");
    if (event.type === "data") this.#noteAt(event.socket, `${event.hex} ${lastProcessedZxid}`);
  }

  #noteAt(socket: number, text: string): void {
    const told = this.#told.get(socket);
    if (told === undefined) this.#told.set(socket, [text]);
    else told.push(text);
  }

  // ---- Upstream

  submit({ sessionId, cxid, op, body, owner }: WriteRequest): void {
    if (cxid === 0) this.#sessionsMade++;
    const request = { session: sessionId.toString(16), cxid, op, body: body.toString("hex"), owner };
    this.#outputs.push({ type: "submit", request });
  }

  /** Only timers call these two. */
  checkSession(): void {}
  keepAlive(): void {}

  /** The clock of these servers stands still, so no lease runs out. */
  renew(): void {
    this.#service.renewed();
  }

  sync(): void {
    assert(false, "No script of these models syncs.");
  }

  revalidate(sessionId: SessionId, timeout: number): void {
    this.#unanswered++;
    this.#outputs.push({ type: "revalidate", session: sessionId.toString(16), timeout });
  }

  touch(sessionId: SessionId, timeout: number): void {
    this.#outputs.push({ type: "touch", session: sessionId.toString(16), timeout });
  }
}

export function sessionOf(hex: string): SessionId {
  return BigInt(`0x${hex}`) as SessionId;
}

/** Extends the hash of a list by one element. */
export function chained(before: string, next: string): string {
  return createHash("sha1").update(before).update(next).digest("hex").slice(0, 16);
}

export function framesOf(bytes: Buffer): string[] {
  const frames: string[] = [];
  for (let at = 0; at < bytes.length; ) {
    const end = at + 4 + bytes.readInt32BE(at);
    frames.push(bytes.toString("hex", at, end));
    at = end;
  }
  return frames;
}
