/** Options of a client's connection, fixed when it is created. */
import type { SessionId } from "../../../spec/vocabulary.ts";
import type { Logger } from "../../common/io/environment.ts";
import type { ClientEnvironment, ClientIoEffect, ServerAddress } from "../io.ts";
import type { ClientObserver } from "../observer.ts";
import type { ClientLogin } from "../system/digest-login.ts";
import type { SessionState, WatchedEvent, Watcher } from "../watches.ts";
import type { Completions } from "./completions.ts";

export interface BackoffOptions {
  /**
   * Upper limit in ms of the delay before the second connection attempt. It doubles with each
   * attempt.
   */
  readonly firstMs: number;
  readonly longestMs: number;
}

export interface SessionCredentials {
  readonly id: SessionId;
  readonly password: Buffer;
}

export interface ConnectionCoreOptions {
  /** Servers in the order in which they are tried; at least one. */
  readonly servers: readonly ServerAddress[];
  /** Whether to try them in random order instead. */
  readonly shuffle?: boolean;
  readonly chroot: string;
  readonly timeoutMs: number;
  /** Whether to accept a server without a quorum. */
  readonly readOnly: boolean;
  readonly maxFrameBytes: number;
  readonly backoff: BackoffOptions;
  /** Session to continue instead of opening a new one. */
  readonly session: SessionCredentials | undefined;
  /** Starts a SASL login on each new connection; undefined: no login. */
  readonly login?: (() => ClientLogin) | undefined;
  /** Whether the client gives up a session that no server has answered for 4/3 of its timeout. */
  readonly expiresLocally?: boolean;
  /** Whether a new session follows an expired one. */
  readonly renews?: boolean;
  /** Whether all requests that were not sent wait for a connection, however long it takes. */
  readonly holdsRequests?: boolean;
  /** Default: requests are settled at once. */
  readonly completions?: Completions;
  readonly environment: ClientEnvironment;
  readonly perform: (effect: ClientIoEffect) => void;
  readonly deliver: (watchers: ReadonlySet<Watcher>, event: WatchedEvent) => void;
  readonly stateChanged: (state: SessionState) => void;
  readonly observer: ClientObserver | undefined;
  readonly logger: Logger;
}
