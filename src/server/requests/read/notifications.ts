import type { Zxid } from "../../../../spec/vocabulary.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { Perms } from "../../../common/protocol/opcodes.ts";
import type { EventType } from "../../../common/protocol/watch-events.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import { threshold } from "../../../common/threshold.ts";
import { checkAcl } from "../../tree/acl/acl.ts";
import type { Database } from "../../tree/database.ts";
import type { ClientConnection } from "../connection/client-connection.ts";
import { writeWatchEvent } from "../connection/reply.ts";
import type { ServingConfig } from "../serving-options.ts";

/** The zxid of an event for a change that a client missed, which no single txn has caused. */
const NO_CAUSE = -1;

/** Size of the buffers in which the events for clients that are behind are stored together. */
const SHARED_BYTES = threshold("shared events", 32_768, 100);

/** A client with more output than this in the current turn counts as being behind. */
const MUCH_OUTPUT_BYTES = threshold("much output", 4096, 1);

const TOO_MANY_EVENTS =
  "writes have caused more watch events at once than fit into zoetrope.clientMemory";

type NotificationsConfig = Pick<ServingConfig, "skipAcl" | "clientMemoryBytes">;

/**
 * Writes watch events to the output of client connections. An event is encoded once. It is copied
 * for the clients that keep up, and shared by those that are behind.
 *
 * Unlike a request, an event cannot be made to wait, because its txn is applied in any case. So a
 * client that does not read its events is disconnected, and catches up with setWatches when it
 * reconnects.
 */
export class Notifications {
  readonly #database: Database;
  readonly #counters: ServerCounters;
  readonly #config: NotificationsConfig;
  readonly #removeWatches: (watcher: ClientConnection) => void;

  /** The current event, which is encoded once for all its watchers. */
  readonly #event = new JuteWriter();

  /** Events for clients that are behind: `#shared[0, #sharedEnd)`. They are never overwritten. */
  #shared: Buffer = Buffer.alloc(0);
  #sharedEnd = 0;

  /** Whether the current event has been appended to `#shared`. */
  #isShared = false;

  /** Size of all events in this turn of the event loop. One multi can cause gigabytes of them. */
  #bytesOfTurn = 0;

  /** The clients to be disconnected at the end of the turn, each with the reason for the log. */
  readonly overflowed = new Map<ClientConnection, string>();

  /** `removeWatches` is called for a client that will be disconnected, to stop its events. */
  constructor(
    database: Database,
    counters: ServerCounters,
    config: NotificationsConfig,
    removeWatches: (watcher: ClientConnection) => void,
  ) {
    this.#database = database;
    this.#counters = counters;
    this.#config = config;
    this.#removeWatches = removeWatches;
  }

  /** A txn that is being applied has caused an event for these clients. */
  changed(watchers: readonly ClientConnection[], type: EventType, path: string, zxid: Zxid): void {
    // Only clients that may read the node are notified. Otherwise the event's path would reveal
    // that the node exists (CVE-2024-23944).
    const acl = this.#config.skipAcl ? null : this.#database.aclOfEvent(type, path);
    const event = this.#encode(type, path, zxid);
    this.#counters.watchersReached[type - 1]?.add(watchers.length);

    for (let i = 0; i < watchers.length; i++) {
      const watcher = watchers[i]!;
      if (acl !== null && !checkAcl(acl, Perms.READ, watcher.login.authInfo)) continue;

      this.#send(watcher, event);
      watcher.endMessage();
    }
  }

  /** A client that has reconnected missed this event. */
  missed(watcher: ClientConnection, type: EventType, path: string): void {
    this.#send(watcher, this.#encode(type, path, NO_CAUSE));
  }

  /** Calls `disconnect` for each client in `overflowed`. */
  endTurn(disconnect: (watcher: ClientConnection, reason: string) => void): void {
    this.#bytesOfTurn = 0;
    if (this.overflowed.size === 0) return;

    for (const [watcher, reason] of this.overflowed) disconnect(watcher, reason);
    this.overflowed.clear();
  }

  #encode(type: EventType, path: string, zxid: number): Buffer {
    this.#event.reset();
    this.#isShared = false;
    writeWatchEvent(this.#event, type, path, zxid);
    return this.#event.bytes();
  }

  #send(watcher: ClientConnection, event: Buffer): void {
    const hasMuchOutput = watcher.unflushedBytes > MUCH_OUTPUT_BYTES.value;
    const isTurnFull = this.#bytesOfTurn > this.#config.clientMemoryBytes;

    if (watcher.isOverflowing || (hasMuchOutput && isTurnFull)) {
      // The connection is closed later, because a txn is being applied.
      const reason = watcher.isOverflowing ? "it does not read its watch events" : TOO_MANY_EVENTS;
      this.overflowed.set(watcher, reason);
      this.#removeWatches(watcher);
      return;
    }

    // Clients that are behind share one copy. Otherwise each client that does not read would have
    // its own copy of megabytes of events.
    const { length } = event;
    if (hasMuchOutput || watcher.hasBacklog) {
      if (!this.#isShared) this.#share(event);
      watcher.share(this.#shared, this.#sharedEnd - length, this.#sharedEnd);
    } else {
      watcher.output().raw(event);
    }

    this.#bytesOfTurn += length;
    this.#counters.watchesFired++;
    this.#counters.packetsSent++;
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
