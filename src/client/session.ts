/** The session of a client: its state, how it begins and how it ends. */
import type { SessionId, Zxid } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { FUNCTION, requireOptions, requireType, WAIT_OPTIONS } from "./arguments.ts";
import type { Loop } from "./async-queue.ts";
import { AsyncQueue } from "./async-queue.ts";
import { type ClientPhase, SESSION_STATES } from "./connection/client-phase.ts";
import { type Completions, InOrder } from "./connection/completions.ts";
import { parseConnectString } from "./connection/connect-string.ts";
import type { ConnectionCore } from "./connection/connection-core.ts";
import { BadArguments, CLOSING, errorFor } from "./errors.ts";
import { awaitedBy, Limit, type WaitOptions } from "./limit.ts";
import type { SessionState, WatchedEvent, Watcher } from "./watches.ts";

export type StateListener = (state: SessionState) => void;

/** Callbacks from a core to its session. @internal */
export interface CoreHooks {
  readonly deliver: (watchers: ReadonlySet<Watcher>, event: WatchedEvent) => void;
  readonly stateChanged: (state: SessionState) => void;
  readonly completions: Completions;
}

const END_CODES: Partial<Record<SessionState, number>> = {
  Expired: ErrorCode.SESSIONEXPIRED,
  AuthFailed: ErrorCode.AUTHFAILED,
  Closed: CLOSING,
};

export abstract class Session implements AsyncDisposable {
  /** @internal */
  readonly core: ConnectionCore;
  /** @internal */
  readonly completions = new InOrder();
  readonly #listeners = new Set<StateListener>();
  readonly #ended = new AbortController();
  readonly #unfinished = new Set<Promise<unknown>>();

  /**
   * Applications call `connect` (index.ts); tests and simulators pass a core with their own I/O.
   * @internal
   */
  constructor(createCore: (hooks: CoreHooks) => ConnectionCore) {
    const { completions } = this;
    this.core = createCore({
      completions,
      deliver: (watchers, event) => {
        for (const watcher of watchers) completions.call(() => watcher(event));
      },
      stateChanged: (state) => {
        if (this.#isLast(state)) completions.call(() => this.#end(state));
        for (const listener of this.#listeners) {
          completions.call(() => this.#listeners.has(listener) && listener(state));
        }
      },
    });
    this.core.start();
  }

  #isLast(state: SessionState): boolean {
    return state === "Expired" ? !this.core.renews : state in END_CODES;
  }

  #end(state: SessionState): void {
    this.#ended.abort(errorFor(END_CODES[state] as number, null));
  }

  /**
   * Aborted when the client has ended for good. The reason is ClientClosed or AuthFailed, or
   * SessionExpired if `renewSession` is false.
   */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  get state(): ClientPhase {
    return this.core.phase;
  }

  /** 0n while there is no session. */
  get sessionId(): SessionId {
    return this.core.connection.sessionId;
  }

  /**
   * With the id and this password, another client can continue the session
   * (`ClientOptions.session`).
   */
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

  /** Number of connections that have served this client so far. */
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

  /**
   * Xid of the latest operation, by which a recorder relates a call to the events of its observer.
   */
  get lastXid(): number {
    return this.core.stream.lastXid;
  }

  /**
   * Replaces the list of servers, for example after a reconfig. If the present server is not in the
   * new list, the session continues on another one, and operations without an answer reject with
   * ConnectionLoss.
   * @param connectString as for `connect`; the chroot cannot change
   * @throws BadArguments if the connect string is invalid or has another chroot
   */
  updateServerList(connectString: string): void {
    const { servers, chroot } = parseConnectString(connectString);
    if (chroot !== "" && chroot !== this.chroot) {
      throw new BadArguments(
        null,
        `The chroot of a session cannot change from "${this.chroot}" to "${chroot}"`,
      );
    }
    this.core.updateServers(servers);
  }

  /** @returns a function that removes the listener */
  onState(listener: StateListener): () => void {
    requireType("listener", listener, FUNCTION);
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * The client's states, starting with the current one, without omissions. The last one is "Closed"
   * or "AuthFailed", or "Expired" if `renewSession` is false.
   *
   * ```ts
   * for await (const state of zk.states()) console.log(state);
   * ```
   */
  states(): Loop<SessionState> {
    const stop = this.onState((state) => tell(state));
    const inbox = new AsyncQueue<SessionState>(() => void stop(), awaitedBy(this));
    const tell = (state: SessionState): void => {
      inbox.push(state);
      if (!this.#isLast(state)) return;
      stop();
      inbox.end();
    };
    tell(SESSION_STATES[this.state]);
    return inbox;
  }

  /**
   * Resolves when a server serves the client, at once if one does. The client goes on trying after
   * a rejection.
   * @param options `timeoutMs` is by default the session timeout
   * @throws OperationTimeout that says for each server why it does not serve; the reason of `ended`
   */
  async connected(options: WaitOptions = {}): Promise<void> {
    requireOptions(options, WAIT_OPTIONS);
    const { signal, timeoutMs = this.sessionTimeoutMs } = options;
    if (this.core.serves && !this.ended.aborted) return;
    const arrived = this.core.awaitState();
    try {
      await this.served(new Limit(this, { signal, timeoutMs }));
    } finally {
      arrived();
    }
  }

  /** Like `connected`, without a time limit of its own. @internal */
  async served(limit: Limit): Promise<void> {
    let stop = (): void => {};
    const served = new Promise<void>((resolve) => {
      const look = (): void => void (this.core.serves && resolve());
      stop = this.onState(look);
      look();
    });
    try {
      await limit.race(served, null);
    } finally {
      stop();
    }
  }

  /**
   * Ends the session. If a server could be reached, its ephemeral nodes are deleted when this
   * resolves. Earlier operations are still answered; later ones reject with ClientClosed. Never
   * rejects. If `dequeue` is just taking an item or putting it back, the session stays open until
   * that is done, for at most a third of its timeout.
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
      // Holders of locks learn of the end before any server does.
      this.#end("Closed");
      if (this.#unfinished.size === 0) return this.core.close();
      this.core.refusesCalls = true;
      const cancel = this.after(this.sessionTimeoutMs / 3, () => this.core.close());
      void Promise.all(this.#unfinished).then(() => {
        cancel();
        this.core.close();
      });
    });
  }

  /** For work in the background that would lose data if the session ended before it. @internal */
  finishBeforeClose(work: Promise<unknown>): void {
    const forget = () => this.#unfinished.delete(finished);
    const finished: Promise<unknown> = work.then(forget, forget);
    this.#unfinished.add(finished);
  }

  /** `await using zk = connect(…)` closes it. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Time in ms since 1970 by the client's clock. */
  now(): number {
    return this.core.environment.wallMs();
  }

  /** Waits by the client's clock, which in a test is the ensemble's. */
  wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const arrived = this.core.addWait({
        untilMs: this.core.environment.monotonicMs() + ms,
        isSleep: true,
      });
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
