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

/** Events for changes that a client missed have no single txn as their cause. */
const NO_CAUSE = -1;
/** Events for clients that are behind are stored together in pieces of memory of this size. */
const SHARED_BYTES = threshold("shared events", 32_768, 100);
/** A client with more output than this in the present turn counts as behind. */
const MUCH_OUTPUT_BYTES = threshold("much output", 4096, 1);
const TOO_MANY_EVENTS =
  "writes have caused more watch events at once than fit into zoetrope.clientMemory";

type NotificationsConfig = Pick<ServingConfig, "skipAcl" | "clientMemoryBytes">;

/**
 * Sends watch events to clients. They cannot be held back: a client that does not read them is
 * disconnected, and catches up with setWatches later.
 */
export class Notifications {
  readonly #database: Database;
  readonly #counters: ServerCounters;
  readonly #config: NotificationsConfig;
  readonly #silence: (watcher: ClientConnection) => void;
  /** The present event, which is encoded once for all its watchers. */
  readonly #event = new JuteWriter();
  /** Events for clients that are behind. */
  #shared: Buffer = Buffer.alloc(0);
  #sharedEnd = 0;
  /** Whether the present event is the last one in `#shared`. */
  #isShared = false;
  /** Size of all events of this turn. One multi can cause gigabytes of them. */
  #bytesOfTurn = 0;
  /** To be disconnected at the end of the turn, each with the reason for the log. */
  readonly overflowed = new Map<ClientConnection, string>();

  /** `silence` removes the watches of a client that will be disconnected. */
  constructor(
    database: Database,
    counters: ServerCounters,
    config: NotificationsConfig,
    silence: (watcher: ClientConnection) => void,
  ) {
    this.#database = database;
    this.#counters = counters;
    this.#config = config;
    this.#silence = silence;
  }

  /** A txn that is being applied has caused an event for these clients. */
  changed(watchers: readonly ClientConnection[], type: EventType, path: string, zxid: Zxid): void {
    // Otherwise the path would reveal the node's existence to clients that may not read it
    // (CVE-2024-23944).
    const acl = this.#config.skipAcl ? null : this.#database.aclOfEvent(type, path);
    const event = this.#encoded(type, path, zxid);
    this.#counters.watchersReached[type - 1]?.add(watchers.length);
    for (let i = 0; i < watchers.length; i++) {
      const watcher = watchers[i]!;
      if (acl !== null && !checkAcl(acl, Perms.READ, watcher.login.authInfo)) continue;
      this.#send(watcher, event);
      watcher.written();
    }
  }

  /** A client that has reconnected missed this event. */
  missed(watcher: ClientConnection, type: EventType, path: string): void {
    this.#send(watcher, this.#encoded(type, path, NO_CAUSE));
  }

  /** Calls `disconnect` for each client in `overflowed`. */
  endTurn(disconnect: (watcher: ClientConnection, reason: string) => void): void {
    this.#bytesOfTurn = 0;
    if (this.overflowed.size === 0) return;
    for (const [watcher, reason] of this.overflowed) disconnect(watcher, reason);
    this.overflowed.clear();
  }

  #encoded(type: EventType, path: string, zxid: number): Buffer {
    this.#event.reset();
    this.#isShared = false;
    writeWatchEvent(this.#event, type, path, zxid);
    return this.#event.bytes();
  }

  #send(watcher: ClientConnection, event: Buffer): void {
    const hasMuch = watcher.outputOfTurn > MUCH_OUTPUT_BYTES.value;
    if (watcher.overflows || (hasMuch && this.#bytesOfTurn > this.#config.clientMemoryBytes)) {
      // The connection is closed later, because a txn is being applied.
      this.overflowed.set(
        watcher,
        watcher.overflows ? "it does not read its watch events" : TOO_MANY_EVENTS,
      );
      return this.#silence(watcher);
    }
    const { length } = event;
    // Otherwise every client that does not read would have its own copy of megabytes of events.
    if (hasMuch || watcher.writing) {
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
