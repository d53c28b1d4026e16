/** The session of a client: its state, how it begins and how it ends. */
import type { SessionId, Zxid } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { type ClientPhase, SESSION_STATES } from "./connection/client-phase.ts";
import { parseConnectString } from "./connection/connect-string.ts";
import type { ConnectionCore } from "./connection/connection-core.ts";
import { BadArguments, CLOSING, errorFor } from "./errors.ts";
import { sessionStates } from "./events.ts";
import type { SessionState, WatchedEvent, Watcher } from "./watches.ts";

export type StateListener = (state: SessionState) => void;

/** Callbacks from a core to its session. */
export interface CoreHooks {
  readonly deliver: (watchers: ReadonlySet<Watcher>, event: WatchedEvent) => void;
  readonly stateChanged: (state: SessionState) => void;
}

export abstract class Session implements AsyncDisposable {
  /** @internal */
  protected readonly core: ConnectionCore;
  readonly #listeners = new Set<StateListener>();

  /**
   * Applications call `connect` (index.ts); tests and simulators pass a core with their own I/O.
   * @internal
   */
  constructor(createCore: (hooks: CoreHooks) => ConnectionCore) {
    this.core = createCore({
      // Delivered as microtasks, like promises, so that the application sees events and replies in the order of the
      // protocol.
      deliver: (watchers, event) => {
        for (const watcher of watchers) queueMicrotask(() => watcher(event));
      },
      stateChanged: (state) => {
        for (const listener of this.#listeners) queueMicrotask(() => listener(state));
      },
    });
    this.core.start();
  }

  get state(): ClientPhase {
    return this.core.phase;
  }

  /** 0n until the session exists. */
  get sessionId(): SessionId {
    return this.core.connection.sessionId;
  }

  /** With the id and this password, another client can continue the session (`ClientOptions.session`). */
  get sessionPassword(): Buffer {
    return this.core.password;
  }

  /** The timeout granted by the server in ms. */
  get sessionTimeoutMs(): number {
    return this.core.sessionTimeoutMs;
  }

  /** "host:port"; "" while there is no connection. */
  get server(): string {
    return this.core.connection.server;
  }

  /** Number of connections that have served this session so far. */
  get generation(): number {
    return this.core.connection.generation;
  }

  get chroot(): string {
    return this.core.stream.chroot;
  }

  /** Zxid of the latest reply. */
  get lastZxid(): Zxid {
    return this.core.stream.lastZxid;
  }

  /** Xid of the latest operation, by which a recorder relates a call to the events of its observer. */
  get lastXid(): number {
    return this.core.stream.lastXid;
  }

  /**
   * Replaces the list of servers, for example after a reconfig. If the present server is not in the new list, the
   * session continues on another one, and operations without an answer reject with ConnectionLoss.
   * @param connectString as for `connect`; the chroot cannot change
   * @throws BadArguments if the connect string is invalid or has another chroot
   */
  updateServerList(connectString: string): void {
    const { servers, chroot } = parseConnectString(connectString);
    if (chroot !== "" && chroot !== this.chroot)
      throw new BadArguments(null, `The chroot of a session cannot change from "${this.chroot}" to "${chroot}"`);
    this.core.updateServers(servers);
  }

  /** @returns a function that removes the listener */
  onState(listener: StateListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * The session's states, starting with the current one, without omissions. After the last one ("Expired", "AuthFailed"
   * or "Closed"), create a new client.
   *
   * ```ts
   * for await (const state of zk.states()) console.log(state);
   * ```
   */
  states(): AsyncIterableIterator<SessionState> & AsyncDisposable {
    return sessionStates(this, SESSION_STATES[this.state]);
  }

  /** Resolves when a server serves the session, at once if one does; rejects if the session has ended. */
  connected(): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (): boolean => {
        const { state } = this;
        if (state === "connected" || state === "readOnly") resolve();
        else if (state === "expired") reject(errorFor(ErrorCode.SESSIONEXPIRED, null));
        else if (state === "authFailed") reject(errorFor(ErrorCode.AUTHFAILED, null));
        else if (state === "closing" || state === "closed") reject(errorFor(CLOSING, null));
        else return false;
        return true;
      };
      if (settle()) return;
      const arrived = this.core.awaitState();
      const stop = this.onState(() => {
        if (!settle()) return;
        stop();
        arrived();
      });
    });
  }

  /**
   * Ends the session. If a server could be reached, its ephemeral nodes are deleted when this resolves. Earlier
   * operations are still answered; later ones reject with ClientClosed. Never rejects.
   */
  close(): Promise<void> {
    return new Promise((resolve) => {
      if (this.state === "closed") {
        resolve();
        return;
      }
      const arrived = this.core.awaitState();
      const stop = this.onState((state) => {
        if (state !== "Closed") return;
        stop();
        arrived();
        resolve();
      });
      this.core.close();
    });
  }

  /** `await using zk = connect(…)` closes it. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Time in ms since 1970 by the client's clock. */
  now(): number {
    return this.core.wallMs();
  }

  /** Waits by the client's clock, which in a test is the ensemble's. */
  wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const arrived = this.core.awaitState();
      this.core.timers.after(ms, () => {
        arrived();
        resolve();
      });
    });
  }

  /** Calls back after a time by the client's clock. @returns a function that cancels it */
  after(ms: number, callback: () => void): () => void {
    return this.core.timers.after(ms, callback);
  }
}
