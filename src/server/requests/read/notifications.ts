import type { Acl, Zxid } from "../../../../spec/vocabulary.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { Perms } from "../../../common/protocol/opcodes.ts";
import type { EventType } from "../../../common/protocol/watch-events.ts";
import { threshold } from "../../../common/threshold.ts";
import { TimeSlice, TXN_SLICE_MS } from "../../../common/time-slice.ts";
import { checkAcl } from "../../tree/acl/acl.ts";
import { WatchTable } from "../../tree/watches/watch-table.ts";
import type { ClientConnection } from "../connection/client-connection.ts";
import { writeWatchEvent } from "../connection/reply.ts";
import type { ServingOptions } from "../serving-options.ts";

/** The zxid of an event for a change that a client missed, which no single txn has caused. */
const NO_CAUSE = -1;

/** Size of the buffers in which the events for clients that are behind are stored together. */
const SHARED_BYTES = threshold("shared events", 32_768, 100);

/** A client with more output than this in the current turn counts as being behind. */
const MUCH_OUTPUT_BYTES = threshold("much output", 4096, 1);

/** No txn is applied while more events than this wait behind those of the oldest txn. */
const MAX_LATER_EVENTS = threshold("postponed events", 4096, 1);

/** Catching up with more events than this takes longer than a small request. */
const FEW_EVENTS = threshold("few events", 16, 1);

/** A change whose watches have not been fired yet. */
interface PostponedEvent {
  readonly path: string;
  readonly type: EventType;
  readonly zxid: Zxid;

  /** The node's ACL at the time of the change; null if ACLs are ignored. */
  readonly acl: readonly Acl[] | null;
}

/**
 * Writes watch events to the output of client connections. An event is encoded once. It is copied
 * for the clients that keep up, and shared by those that are behind.
 *
 * One txn can fire a million watches. So events are fired only for a slice of each turn, and the
 * rest waits in a *backlog*. A client must get an event before any answer that shows the change,
 * and a watch must not fire for a change from before it was set. So before a client is answered,
 * it *catches up*: the backlog is fired for it alone, and later passes it by.
 *
 * Events do not wait for a client that does not read them. It is disconnected, and learns what it
 * has missed with setWatches when it reconnects.
 */
export class Notifications {
  readonly watches: WatchTable<ClientConnection>;

  readonly #options: ServingOptions;
  readonly #slice: TimeSlice;

  /** Whether this turn's time for events is used up. */
  #isSliceOver = false;

  /**
   * Postponed events are numbered. The backlog is those from `#firstWaiting` on, and `#postponed`
   * begins with the one whose number is `#firstKept`.
   */
  #postponed: PostponedEvent[] = [];
  #firstKept = 0;
  #firstWaiting = 0;

  /**
   * The postponed event that is being fired; null for an event of the txn that is being applied.
   */
  #firing: PostponedEvent | null = null;

  /** The current event, which is encoded once for all its watchers. */
  readonly #event = new JuteWriter();

  /** Events for clients that are behind: `#shared[0, #sharedEnd)`. They are never overwritten. */
  #shared: Buffer = Buffer.alloc(0);
  #sharedEnd = 0;

  /** Whether the current event has been appended to `#shared`. */
  #isShared = false;

  /** The clients to be disconnected at the end of the turn, each with the reason for the log. */
  readonly overflowed = new Map<ClientConnection, string>();

  constructor(options: ServingOptions) {
    this.#options = options;
    this.#slice = new TimeSlice(options.stopwatch, TXN_SLICE_MS);
    this.watches = new WatchTable(
      (watchers, type, path, zxid) => this.#notify(watchers, type, path, zxid),
      (path, type, zxid) => this.#postpone(path, type, zxid),
    );
  }

  /** Writes the postponed events of this client. To be called before each of its answers. */
  catchUp(client: ClientConnection): void {
    const end = this.#endOfBacklog;
    if (this.#firstWaiting === end) return;

    for (let number = end - this.#lagOf(client); number < end; number++) {
      const { path, type, zxid, acl } = this.#eventAt(number);
      if (this.watches.fireFor(client, path, type)) {
        this.#sendIfAllowed(client, this.#encode(type, path, zxid), acl);
      }
    }
    client.nextEvent = end;
  }

  /** Whether `catchUp` may take long for this client. */
  isFarBehind(client: ClientConnection): boolean {
    const lag = this.#lagOf(client);
    if (lag <= FEW_EVENTS.value) return false;

    // Looking at an event is much quicker than sending it, and a bystander has few watches.
    return lag > MAX_LATER_EVENTS.value || this.watches.mayGetMoreThan(client, FEW_EVENTS.value);
  }

  /** Whether further txns should wait, so that writers cannot get ever further ahead of events. */
  get isBacklogFull(): boolean {
    const probe = this.#endOfBacklog - 1 - MAX_LATER_EVENTS.value;
    if (probe <= this.#firstWaiting) return false;

    return this.#eventAt(probe).zxid !== this.#eventAt(this.#firstWaiting).zxid;
  }

  /** Fires postponed events for the rest of this turn's slice. Returns whether some are left. */
  continueBacklog(): boolean {
    if (this.#postponed.length === 0) return false;

    const hasCaughtUp = (client: ClientConnection) => client.nextEvent > this.#firstWaiting;
    for (; this.#firstWaiting < this.#endOfBacklog && !this.#slice.isOver(); this.#firstWaiting++) {
      const event = this.#eventAt(this.#firstWaiting);
      this.#firing = event;
      this.watches.fire(event.path, event.type, event.zxid, hasCaughtUp);
    }
    this.#firing = null;

    // Removing the fired events copies the others, so it is done only when those are fewer.
    const fired = this.#firstWaiting - this.#firstKept;
    if (2 * fired >= this.#postponed.length) {
      this.#postponed = this.#postponed.slice(fired);
      this.#firstKept = this.#firstWaiting;
    }

    return this.#postponed.length > 0;
  }

  /** A client that has reconnected missed this event. */
  missed(watcher: ClientConnection, type: EventType, path: string): void {
    this.#send(watcher, this.#encode(type, path, NO_CAUSE));
  }

  /** Calls `disconnect` for each client in `overflowed`. */
  endTurn(disconnect: (watcher: ClientConnection, reason: string) => void): void {
    this.#slice.renew();
    this.#isSliceOver = false;
    if (this.overflowed.size === 0) return;

    for (const [watcher, reason] of this.overflowed) disconnect(watcher, reason);
    this.overflowed.clear();
  }

  get #endOfBacklog(): number {
    return this.#firstKept + this.#postponed.length;
  }

  #eventAt(number: number): PostponedEvent {
    return this.#postponed[number - this.#firstKept] as PostponedEvent;
  }

  /** The number of postponed events that may concern this client. */
  #lagOf(client: ClientConnection): number {
    const lag = this.#endOfBacklog - Math.max(this.#firstWaiting, client.nextEvent);
    return lag > 0 && this.watches.bytesOf(client) > 0 ? lag : 0;
  }

  /** A txn that is being applied has caused an event. Returns false if it can be fired now. */
  #postpone(path: string, type: EventType, zxid: Zxid): boolean {
    if (!this.#isSliceOver && this.#firstWaiting === this.#endOfBacklog) return false;

    // A watch that is set later is not for this change, so an event without watches is dropped.
    if (this.watches.isWatched(path, type)) {
      this.#postponed.push({ path, type, zxid, acl: this.#currentAcl(type, path) });
    }
    return true;
  }

  /** The ACL for an event of the txn that is being applied. */
  #currentAcl(type: EventType, path: string): readonly Acl[] | null {
    const { config, database } = this.#options;
    return config.skipAcl ? null : database.aclOfEvent(type, path);
  }

  #notify(watchers: readonly ClientConnection[], type: EventType, path: string, zxid: Zxid): void {
    const acl = this.#firing === null ? this.#currentAcl(type, path) : this.#firing.acl;
    const event = this.#encode(type, path, zxid);
    this.#options.counters.watchersReached[type - 1]?.add(watchers.length);

    for (let i = 0; i < watchers.length; i++) this.#sendIfAllowed(watchers[i]!, event, acl);
    this.#isSliceOver = this.#slice.isOver();
  }

  /**
   * Only clients that may read the node are notified. Otherwise the event's path would reveal that
   * the node exists (CVE-2024-23944).
   */
  #sendIfAllowed(watcher: ClientConnection, event: Buffer, acl: readonly Acl[] | null): void {
    if (acl !== null && !checkAcl(acl, Perms.READ, watcher.login.authInfo)) return;

    this.#send(watcher, event);
    watcher.endMessage();
  }

  #encode(type: EventType, path: string, zxid: number): Buffer {
    this.#event.reset();
    this.#isShared = false;
    writeWatchEvent(this.#event, type, path, zxid);
    return this.#event.bytes();
  }

  #send(watcher: ClientConnection, event: Buffer): void {
    if (watcher.isOverflowing) {
      // The connection is closed later, because a txn may be being applied.
      this.overflowed.set(watcher, "it does not read its watch events");
      this.watches.removeWatcher(watcher);
      return;
    }

    // Clients that are behind share one copy. Otherwise each client that does not read would have
    // its own copy of megabytes of events.
    const { length } = event;
    const hasMuchOutput = watcher.unflushedBytes > MUCH_OUTPUT_BYTES.value;
    if (hasMuchOutput || watcher.hasBacklog || length > SHARED_BYTES.value) {
      if (!this.#isShared) this.#share(event);
      watcher.share(this.#shared, this.#sharedEnd - length, this.#sharedEnd);
    } else {
      watcher.output().raw(event);
    }

    this.#options.counters.watchesFired++;
    this.#options.counters.packetsSent++;
    watcher.counters.sent++;
  }

  /** Appends the event to the shared buffer. A full buffer lives on until its events are sent. */
  #share(event: Buffer): void {
    if (this.#shared.length - this.#sharedEnd < event.length) {
      this.#shared = Buffer.allocUnsafeSlow(Math.max(SHARED_BYTES.value, event.length));
      this.#sharedEnd = 0;
    }

    this.#shared.set(event, this.#sharedEnd);
    this.#sharedEnd += event.length;
    this.#isShared = true;
  }
}
