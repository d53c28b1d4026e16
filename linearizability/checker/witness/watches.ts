/**
 * Rule 9 of docs/evidence/history-checker.md: a watch gets exactly one event for the first change
 * after it was set, of the right type, and before any reply that reflects the change.
 *
 * The check walks through the lines of the history, in the order in which the clients saw them, and
 * keeps each client's watches. The replay has already listed the changes of every watched path, so
 * each watch knows the zxid at which its next event is _due_. If a reply with that zxid or a later
 * one comes first, the watch is _overdue_: its event is either late or lost.
 *
 * `i` is the index of an operation in the history.
 */

import type { Connection, WatchEvent } from "../../history/format.ts";
import type { History, WithLine } from "../../history/history.ts";
import { Op, Outcome } from "../../history/operations.ts";
import { describeOp, hex } from "../describe.ts";
import type { Findings, Property } from "../violation.ts";
import { lowerBound } from "./merged-log.ts";
import type { Timeline } from "./timeline.ts";
import { Watch, type WatchKind } from "./watch.ts";
import type { WatchedChanges } from "./watched-changes.ts";

/** This many events per client are remembered to recognize duplicates. */
const MAX_RECENT_EVENTS = 64;

/** Checks the watch events of all clients against the `changes` that the replay has collected. */
export function checkWatches(
  history: History,
  timeline: Timeline,
  changes: WatchedChanges,
  findings: Findings,
): void {
  new WatchCheck(history, timeline, changes, findings).run();
}

/** One client with its current connection. */
class Client {
  session = 0;
  conn = 0;

  /** By kind and path. */
  readonly watches = new Map<string, Watch>();

  /** Roots of recursive watches that cannot be judged: any event below them may belong to them. */
  readonly unjudged = new Set<string>();

  /** Watches whose event has not arrived although it is overdue. */
  readonly overdue: Watch[] = [];

  /** Whether watches were set again on this connection and no reply has arrived yet. */
  catchingUp = false;

  /** The largest zxid in a reply. */
  lastZxid = 0;

  /** Zxid of the change that the last event on this connection reported. */
  lastEventZxid = 0;

  /** No watch is due before this zxid. */
  nextDue = Number.POSITIVE_INFINITY;

  /** The latest events, to distinguish a duplicate event from an invented one. */
  readonly recent: WatchEvent[] = [];
}

class WatchCheck {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #changes: WatchedChanges;
  readonly #findings: Findings;
  readonly #clients = new Map<number, Client>();

  constructor(history: History, timeline: Timeline, changes: WatchedChanges, findings: Findings) {
    this.#history = history;
    this.#timeline = timeline;
    this.#changes = changes;
    this.#findings = findings;
  }

  run(): void {
    const { operations, events, connections } = this.#history;

    // By line: the operation that was answered there, or -1.
    const ops = new Int32Array(this.#history.lines).fill(-1);
    for (let i = 0; i < operations.count; i++) {
      if (operations.completeLine[i]! >= 0 && operations.outcome[i] !== Outcome.info) {
        ops[operations.completeLine[i]!] = i;
      }
    }

    const clientLines = [...events, ...connections].sort((a, b) => a.line - b.line);
    let at = 0;
    for (let line = 0; line < ops.length; line++) {
      const i = ops[line]!;
      if (i >= 0) {
        this.#onReply(i, line);
      } else if (clientLines[at]?.line === line) {
        const clientLine = clientLines[at++]!;
        if (clientLine.kind === "event") {
          this.#onEvent(clientLine);
        } else {
          this.#onConnectionChange(clientLine);
        }
      }
    }

    for (const client of this.#clients.values()) this.#connectionOver(client);
  }

  /** Returns the state of a client, after bringing it up to this session and connection. */
  #client(proc: number, session: number, conn: number): Client {
    let client = this.#clients.get(proc);
    if (client === undefined) {
      client = new Client();
      this.#clients.set(proc, client);
    }

    // Watches belong to a session, so a new session starts without any.
    if (client.session !== session && session !== 0) {
      this.#connectionOver(client);
      client.watches.clear();
      client.session = session;
      client.conn = conn;
      client.lastZxid = 0;
      client.lastEventZxid = 0;
      client.catchingUp = false;
      client.nextDue = Number.POSITIVE_INFINITY;
    } else if (conn > client.conn) {
      this.#reconnected(client, conn, client.lastZxid);
    }
    return client;
  }

  // ---- connections

  #onConnectionChange({ proc, session, conn, state, lastZxidSeen }: WithLine<Connection>): void {
    const index = this.#history.operations.sessions.index(session);
    if (state === "connecting" || index === 0) return;

    const known = this.#clients.get(proc);
    if (
      (state === "connected" || state === "readOnly") &&
      known?.session === index &&
      conn > known.conn
    ) {
      this.#reconnected(known, conn, Math.max(known.lastZxid, lastZxidSeen ?? 0));
      return;
    }

    const client = this.#client(proc, index, conn);
    if (
      state === "disconnected" ||
      state === "expired" ||
      state === "closed" ||
      state === "vanished"
    ) {
      this.#connectionOver(client);
    }
    if (state === "expired" || state === "closed") client.watches.clear();
  }

  /** Events that are still overdue at the end of a connection were lost. */
  #connectionOver(client: Client): void {
    for (const watch of client.overdue) this.#reportLost(watch);
    client.overdue.length = 0;
  }

  /**
   * On a new connection the client sets its watches again, relative to the last zxid it has seen.
   */
  #reconnected(client: Client, conn: number, relativeZxid: number): void {
    this.#connectionOver(client);
    client.conn = conn;
    client.catchingUp = client.watches.size > 0;
    client.lastEventZxid = 0;
    client.nextDue = Number.NEGATIVE_INFINITY;
    for (const watch of client.watches.values()) watch.setAgain(relativeZxid);
  }

  // ---- replies

  #onReply(i: number, line: number): void {
    const { operations } = this.#history;
    const zxid = operations.zxid[i]!;
    if (zxid <= 0) return;
    const client = this.#client(operations.proc[i]!, operations.session[i]!, operations.conn[i]!);

    // An answer on an earlier connection that was recorded late provides no information about this
    // one.
    if (operations.conn[i]! < client.conn) return;

    if (zxid < client.lastEventZxid) this.#reportOlderReply(i, client, line);
    if (client.catchingUp) {
      this.#caughtUp(client, zxid, i);
    } else if (zxid >= client.nextDue) {
      this.#checkDue(client, zxid, i);
    }

    client.lastZxid = Math.max(client.lastZxid, zxid);
    this.#register(client, i, zxid);
  }

  /** Sets or removes the watches that an answered request asks for. */
  #register(client: Client, i: number, zxid: number): void {
    const { operations } = this.#history;
    const ok = operations.outcome[i] === Outcome.ok;

    switch (operations.op[i]!) {
      case Op.getData:
        if (ok) this.#setWatch(client, i, "data", zxid);
        return;
      case Op.exists:
        if (ok || operations.err[i] === "NONODE") {
          this.#setWatch(client, i, ok ? "data" : "exist", zxid);
        }
        return;
      case Op.getChildren:
        if (ok) this.#setWatch(client, i, "child", zxid);
        return;
      case Op.addWatch:
        if (ok) this.#setWatch(client, i, operations.extra[i]!.watches as WatchKind, zxid);
        return;
      case Op.removeWatches:
        if (ok) this.#remove(client, i);
        return;
      case Op.closeSession:
        client.watches.clear();
        // Changes by the close itself need not be reported.
        for (const watch of client.overdue) if (watch.due < zxid) this.#reportLost(watch);
        client.overdue.length = 0;
    }
  }

  #setWatch(client: Client, i: number, kind: WatchKind, zxid: number): void {
    const { operations } = this.#history;
    if (operations.watch[i] !== 1 && operations.op[i] !== Op.addWatch) return;
    const path = operations.path[i]!;
    const key = `${kind} ${path}`;

    // A second registration has no effect: there is one event for both.
    if (client.watches.has(key)) return;
    if (!this.#changes.isCertain(path, kind === "persistentRecursive")) {
      if (kind === "persistentRecursive") client.unjudged.add(path === "/" ? "/" : `${path}/`);
      return;
    }

    const changes =
      kind === "persistentRecursive" ? this.#changes.below(path) : this.#changes.of(path);
    const watch = new Watch(kind, path, i, changes, zxid);
    client.watches.set(key, watch);
    client.nextDue = Math.min(client.nextDue, watch.due);
  }

  #remove(client: Client, i: number): void {
    const { operations } = this.#history;
    const type = operations.extra[i]!.watches;
    for (const [key, watch] of client.watches) {
      if (watch.path !== operations.path[i]) continue;
      const table = watch.kind === "child" ? "children" : "data";
      if (type === "any" || type === table) client.watches.delete(key);
    }
  }

  /** All changes up to this reply's zxid must have been reported before it. */
  #checkDue(client: Client, zxid: number, i: number): void {
    client.nextDue = Number.POSITIVE_INFINITY;
    for (const [key, watch] of client.watches) {
      if (watch.due <= zxid) {
        watch.overdueBy = i;
        client.overdue.push(watch.asOverdue());
        if (watch.isPersistent) {
          watch.skipTo(zxid);
        } else {
          client.watches.delete(key);
        }
      }
      client.nextDue = Math.min(client.nextDue, watch.due);
    }
  }

  /**
   * Handles the first reply of a new connection. The watches were set again before it, at a zxid up
   * to this one.
   */
  #caughtUp(client: Client, zxid: number, i: number): void {
    client.catchingUp = false;
    for (const watch of client.watches.values()) watch.caughtUp(zxid);
    this.#checkDue(client, zxid, i);
  }

  // ---- events

  #onEvent(event: WithLine<WatchEvent>): void {
    const index = this.#history.operations.sessions.index(event.session);
    const client = this.#client(event.proc, index, event.conn);
    if (event.conn < client.conn) return;

    if (!this.#changes.isCertain(event.path, false) || this.#matchOverdue(client, event)) return;

    // One event can serve several watches. It reports the earliest change that any of them awaits.
    let matched = Number.POSITIVE_INFINITY;
    for (const watch of client.watches.values()) {
      matched = Math.min(matched, watch.match(event, client.catchingUp));
    }
    if (matched === Number.POSITIVE_INFINITY) {
      if ([...client.unjudged].some((below) => `${event.path}/`.startsWith(below))) return;
      this.#reportUnexpected(client, event);
      return;
    }

    for (const [key, watch] of client.watches) {
      if (watch.match(event, client.catchingUp) !== matched) continue;
      if (watch.isPersistent) {
        watch.advance();
      } else {
        client.watches.delete(key);
      }
    }

    this.#checkOrder(client, event, matched);
    client.recent.push(event);
    if (client.recent.length > MAX_RECENT_EVENTS) client.recent.shift();
  }

  /**
   * Reports an event that arrives after a reply that reflects its change. Returns whether it did.
   */
  #matchOverdue(client: Client, event: WithLine<WatchEvent>): boolean {
    const at = client.overdue.findIndex(
      (watch) => watch.match(event, false) !== Number.POSITIVE_INFINITY,
    );
    if (at < 0) return false;

    const [watch] = client.overdue.splice(at, 1);
    this.#report(
      "W1 event before reply",
      "event after the reply that reflects it",
      event.line,
      watch!.due,
      event.path,
      {
        ops: [watch!.overdueBy, watch!.op, ...this.#causeOf(watch!.due)],
        summary:
          `${this.#describe(watch!.overdueBy)} came before the event ${describeEvent(event)}, ` +
          `though its zxid reflects that change at ${hex(watch!.due)}.`,
      },
    );
    return true;
  }

  /** Events must come in the order of their changes, and not before the change was requested. */
  #checkOrder(client: Client, event: WithLine<WatchEvent>, zxid: number): void {
    if (!client.catchingUp && zxid < client.lastEventZxid) {
      this.#report("W2 events in order", "events out of order", event.line, zxid, event.path, {
        ops: this.#causeOf(zxid),
        summary:
          `${describeEvent(event)} reports the change at ${hex(zxid)}, but came after an ` +
          `event for the change at ${hex(client.lastEventZxid)}.`,
      });
    }

    client.lastEventZxid = Math.max(client.lastEventZxid, zxid);
    const [writer] = this.#causeOf(zxid);
    if (writer !== undefined && event.t < this.#history.operations.invoked[writer]!) {
      this.#report(
        "C6 reads return only written values",
        "event from the future",
        event.line,
        zxid,
        event.path,
        {
          ops: [writer],
          summary:
            `${describeEvent(event)} came before the write that ` +
            `caused it was sent: ${this.#describe(writer)}.`,
        },
      );
    }
  }

  /** Reports a reply that is older than a change that an event has already reported. */
  #reportOlderReply(i: number, client: Client, line: number): void {
    this.#report(
      "W2 events in order",
      "reply from before an event",
      line,
      client.lastEventZxid,
      undefined,
      {
        ops: [i, ...this.#causeOf(client.lastEventZxid)],
        summary:
          `${this.#describe(i)} has zxid ${hex(this.#history.operations.zxid[i]!)}, after an ` +
          `event on this connection had reported the change at ${hex(client.lastEventZxid)}.`,
      },
    );
  }

  /** Reports an event that no watch expects: of the wrong type, a duplicate, or without a watch. */
  #reportUnexpected(client: Client, event: WithLine<WatchEvent>): void {
    const same = ({ type, path, zxid }: WatchEvent) =>
      type === event.type && path === event.path && (zxid === event.zxid || zxid < 0);
    const watching = [...client.watches.values()].filter((watch) => watch.concerns(event));
    const ops = watching.map(({ op }) => op);
    const { line, zxid, path } = event;

    // An event with its zxid can be recognised as a duplicate, even if a persistent watch is still
    // waiting.
    if (watching.length > 0 && !(zxid > 0 && client.recent.some(same))) {
      const due = watching[0]!.due;
      const expected = watching[0]!.describeNext();
      this.#report("W5 events have the correct type", "event of the wrong kind", line, zxid, path, {
        ops: [...ops, ...this.#causeOf(due)],
        summary:
          `${describeEvent(event)} came, but what happened first ` +
          `after the watch was set is ${expected}.`,
      });
    } else if (client.recent.some(same)) {
      this.#report("W3 one event per change", "event told twice", line, zxid, path, {
        ops,
        summary: `${describeEvent(event)} came again, though no new watch had been set.`,
      });
    } else {
      this.#report("W3 one event per change", "event without a watch", line, zxid, path, {
        ops,
        summary: `${describeEvent(event)} came, though no watch waits for it.`,
      });
    }
  }

  /** Reports an overdue watch whose event never came. */
  #reportLost(watch: Watch): void {
    const { completeLine } = this.#history.operations;
    this.#report(
      "W4 no lost event",
      "lost event",
      completeLine[watch.overdueBy]!,
      watch.due,
      watch.path,
      {
        ops: [watch.overdueBy, watch.op, ...this.#causeOf(watch.due)],
        summary:
          `${this.#describe(watch.overdueBy)} reflects ${watch.describeNext()}, but the ` +
          `watch set by ${this.#describe(watch.op)} never fired.`,
      },
    );
  }

  #report(
    property: Property,
    anomaly: string,
    line: number,
    zxid: number,
    path: string | undefined,
    { ops, summary }: { readonly ops: readonly number[]; readonly summary: string },
  ): void {
    const where = path === undefined ? {} : { path };
    this.#findings.add({
      property,
      rule: "9 watches",
      anomaly,
      summary,
      ops,
      line,
      zxid,
      ...where,
    });
  }

  /**
   * The operation that caused the change at `zxid`, as a list that is empty if it was not recorded.
   */
  #causeOf(zxid: number): number[] {
    const { zxids, op } = this.#timeline;
    const row = lowerBound(zxids, zxid);
    return zxids[row] === zxid && op[row]! >= 0 ? [op[row]!] : [];
  }

  #describe(i: number): string {
    return describeOp(this.#history.operations, i);
  }
}

function describeEvent({ proc, type, path }: WatchEvent): string {
  return `p${proc}: event ${type} ${path}`;
}
