/** A client's connection in the searches `sessions`: no bytes, and at most one write. */
import type { SessionConnection } from "../../../src/server/sessions/gate-options.ts";
import { Lease } from "../../../src/server/sessions/lease.ts";
import { accessTable } from "../../../src/server/sessions/write-access.ts";
import { SESSION, type WriteKind } from "./vocabulary.ts";

const REMOTE = Object.freeze({ host: "client", port: 0 });

export class ModelConnection implements SessionConnection {
  /** The client numbers its connections from 1. */
  readonly socket: number;
  readonly remote = REMOTE;
  readonly sessionId = SESSION;
  readonly lease = new Lease();
  timeoutMs: number;
  createsSession = false;
  writeAccess = accessTable.initial;
  appliedMoves = 0;
  lastActiveMs: number;
  lastReplyMs = 0;

  phase: "awaitingSession" | "served" | "closed" = "awaitingSession";
  awaitsMove = false;

  /** The write that is not answered yet. */
  write: { readonly kind: WriteKind; isSubmitted: boolean } | null = null;

  /** Whether a write has arrived with the ConnectRequest, and is not read yet. */
  hasUnreadWrite = false;

  /** The most urgent part of the unsent output. */
  output: "ping" | "event" | "response" | null = null;

  /** Whether the client has got its ConnectResponse in time to use this connection. */
  wasUsed = false;

  /** Whether the kernel may still be sending output that was meant for the owner of a lock. */
  wasAnsweredAsOwner = false;

  constructor(socket: number, timeoutMs: number, nowMs: number) {
    this.socket = socket;
    this.timeoutMs = timeoutMs;
    this.lastActiveMs = nowMs;
  }

  get awaitsSession(): boolean {
    return this.phase === "awaitingSession";
  }

  get isServed(): boolean {
    return this.phase === "served";
  }

  get isOpening(): boolean {
    return this.awaitsSession || this.awaitsMove;
  }

  get isBusy(): boolean {
    return this.write !== null || this.awaitsMove;
  }

  get hasOnlyPingReply(): boolean {
    return this.output === "ping";
  }

  get hasUnsentReply(): boolean {
    return this.output === "ping" || this.output === "response";
  }

  /** Forgets what no longer matters, so that more states are equal. */
  close(): void {
    this.phase = "closed";
    this.awaitsMove = false;
    this.write = null;
    this.hasUnreadWrite = false;
    this.output = null;
    this.wasAnsweredAsOwner = false;
    this.writeAccess = accessTable.initial;
    this.appliedMoves = 0;
    this.lastReplyMs = 0;
    if (!this.lease.isListed) this.lastActiveMs = 0;
    Object.assign(this.lease, { fromMs: 0, reportedMs: 0, withholdsOutput: false });
  }
}
