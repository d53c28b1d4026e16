import type { Zxid } from "../../../../spec/vocabulary.ts";
import { reportProgress } from "../../../common/progress.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { Perms } from "../../../common/protocol/opcodes.ts";
import type { EventType } from "../../../common/protocol/watch-events.ts";
import { threshold } from "../../../common/threshold.ts";
import { checkAcl } from "../../tree/acl/acl.ts";
import { WatchTable } from "../../tree/watches/watch-table.ts";
import type { ServingOptions } from "../base/serving-options.ts";
import type { ClientConnection } from "../connection/client-connection.ts";
import { writeWatchEvent } from "../connection/reply.ts";

/** The zxid of an event for a change that a client missed, which no single txn has caused. */
const NO_CAUSE = -1;

/** Size of the buffers in which the events for clients that are behind are stored together. */
const SHARED_BYTES = threshold("shared events", 32_768, 100);

/** A client with more output than this in the current turn counts as being behind. */
const MUCH_OUTPUT_BYTES = threshold("much output", 4096, 1);

/**
 * Writes watch events to the output of client connections. An event is encoded once. It is copied
 * for the clients that keep up, and shared by those that are behind.
 *
 * A txn fires all its events while it is applied. So a client gets an event before any answer that
 * shows the change.
 *
 * Events pile up for a client that does not read them, until `ClientMemory` disconnects it.
 */
export class Notifications {
  readonly watches: WatchTable<ClientConnection>;

  readonly #options: ServingOptions;

  /** The current event, which is encoded once for all its watchers. */
  readonly #event = new JuteWriter();

  /** Events for clients that are behind: `#shared[0, #sharedEnd)`. They are never overwritten. */
  #shared: Buffer = Buffer.alloc(0);
  #sharedEnd = 0;

  /** Whether the current event has been appended to `#shared`. */
  #isShared = false;

  constructor(options: ServingOptions) {
    this.#options = options;
    this.watches = new WatchTable((watchers, type, path, zxid) =>
      this.#notify(watchers, type, path, zxid),
    );
  }

  /** A client that has reconnected missed this event. */
  missed(watcher: ClientConnection, type: EventType, path: string): void {
    this.#send(watcher, this.#encode(type, path, NO_CAUSE));
  }

  #notify(watchers: readonly ClientConnection[], type: EventType, path: string, zxid: Zxid): void {
    const { config, counters, database } = this.#options;
    const acl = config.skipAcl ? null : database.aclOfEvent(type, path);
    const event = this.#encode(type, path, zxid);
    counters.watchersReached[type - 1]?.add(watchers.length);

    for (const watcher of watchers) {
      reportProgress();

      // Only clients that may read the node are notified. Otherwise the event's path would reveal
      // that the node exists (CVE-2024-23944).
      if (acl !== null && !checkAcl(acl, Perms.READ, watcher.login.authInfo)) continue;

      this.#send(watcher, event);
      watcher.endMessage();
    }
  }

  #encode(type: EventType, path: string, zxid: number): Buffer {
    this.#event.reset();
    this.#isShared = false;
    writeWatchEvent(this.#event, type, path, zxid);
    return this.#event.bytes();
  }

  #send(watcher: ClientConnection, event: Buffer): void {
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
