/**
 * The options of a client's connection (`ConnectionCore`). `connect` derives them from the
 * application's `ClientOptions`; tests and model checks pass their own.
 */
import type { SessionId } from "../../../spec/vocabulary.ts";
import type { Logger } from "../../common/io/environment.ts";
import type { ClientEnvironment, ClientIoEffect, ServerAddress } from "../io.ts";
import type { ClientObserver } from "../observer.ts";
import type { ClientLogin } from "../system/digest-login.ts";
import type { SessionState, WatchedEvent, Watcher } from "../watches.ts";
import type { Completions } from "./completions.ts";

/**
 * How long a client pauses between attempts to connect. Each pause is random, between 0 and a
 * ceiling that doubles with each failed attempt.
 */
export interface BackoffOptions {
  /** The ceiling in ms for the first pause after a connection is lost. Default 25. */
  readonly firstMs: number;
  /** The ceiling never grows beyond this many ms. Default 1000. */
  readonly maxMs: number;
}

/** What a client needs to continue a session that another client has opened. */
export interface SessionCredentials {
  /** The `sessionId` of the other client. */
  readonly id: SessionId;
  /** The `sessionPassword` of the other client. */
  readonly password: Buffer;
}

/** Settings of a connection, and the functions by which it reaches the rest of the client. */
export interface ConnectionCoreOptions {
  /** Servers in the order in which they are tried; at least one. */
  readonly servers: readonly ServerAddress[];

  /** Whether to try the servers in random order instead. */
  readonly shuffle?: boolean;

  /** The prefix of every path, such as "/app"; "" if there is none. */
  readonly chroot: string;

  /** The session timeout to ask for. */
  readonly timeoutMs: number;

  /** Whether to accept a server without a quorum. */
  readonly readOnly: boolean;

  /** A reply that is larger than this ends the connection. */
  readonly maxFrameBytes: number;

  readonly backoff: BackoffOptions;

  /** A session to continue instead of opening a new one. */
  readonly session: SessionCredentials | undefined;

  /** Starts a SASL login, on each new connection. Without it, the client does not log in. */
  readonly login?: (() => ClientLogin) | undefined;

  /** Whether the client gives up a session that no server has answered for 4/3 of its timeout. */
  readonly expiresLocally?: boolean;

  /** Whether a new session follows an expired one. */
  readonly renewsSession?: boolean;

  /** Whether all requests that were not sent wait for a connection, however long it takes. */
  readonly holdsRequests?: boolean;

  /** Settles the promises of requests. By default they are settled synchronously. */
  readonly completions?: Completions;

  /** Clocks and randomness. */
  readonly environment: ClientEnvironment;

  /** Carries out an action on a socket or a timer. */
  readonly perform: (effect: ClientIoEffect) => void;

  /** Passes a watch event to the application's watchers. */
  readonly deliver: (watchers: ReadonlySet<Watcher>, event: WatchedEvent) => void;

  /** Tells the application that the state of its session has changed. */
  readonly stateChanged: (state: SessionState) => void;

  readonly observer: ClientObserver | undefined;
  readonly logger: Logger;
}
