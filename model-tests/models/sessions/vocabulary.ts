/** The settings and the messages of the searches `sessions`. */
import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import type { WriteRequest } from "../../../src/server/sessions/upstream.ts";

export const SESSION = 1n as SessionId;

/** A second session, whose client is at a server outside the model. Only the leader hears of it. */
export const BYSTANDER = 2n as SessionId;

/** Time passes in steps of half a tick, and the session has the shortest timeout: two ticks. */
export const STEP_MS = 1000;
export const TICK_MS = 2 * STEP_MS;
export const TIMEOUT_MS = 2 * TICK_MS;
export const SYNC_LIMIT_MS = 2 * TICK_MS;

/** What a client can write. A lock is an ephemeral znode. */
export type WriteKind = "set" | "lock" | "close";

/** The xid of a write is the number of its connection. */
export interface ModelTxn extends Txn {
  /** What the write has done; null for a failed one, and for any other txn. */
  readonly write: WriteKind | null;
}

/** From a learner to its leader. */
export type Upward =
  | { readonly type: "request"; readonly request: WriteRequest }
  | { readonly type: "revalidate"; readonly timeoutMs: number }
  | { readonly type: "report"; readonly timeoutMs: number | null; readonly isRenewal: boolean };

/** From a leader to a learner. A commit is of the next txn in the log. */
export type Downward =
  | { readonly type: "commit" }
  | { readonly type: "revalidated"; readonly isAlive: boolean }
  | { readonly type: "renewed"; readonly expiring: readonly SessionId[] | null };

/** Zxids are consecutive here, also across epochs. */
export const zxidAt = (index: number): Zxid => (index + 1) as Zxid;
