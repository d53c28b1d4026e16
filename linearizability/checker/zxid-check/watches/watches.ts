/**
 * Rule 9 of docs/reference/checker-rules.md: a watch gets exactly one event for the first change
 * after it was set, of the right type, and before any reply that reflects the change.
 *
 * The check walks through the lines of the history, in the order in which the clients saw them, and
 * keeps each client's watches. The zxid check has already listed the changes of every watched path,
 * so each watch knows the zxid at which its next event is _due_. If a reply with that zxid or a
 * later one comes first, the watch is _overdue_: its event is either late or lost.
 *
 * `i` is the index of an operation in the history.
 */

import { least, range, sort } from "d3-array";
import type { Connection, WatchEvent } from "../../../history/format.ts";
import type { History, WithLine } from "../../../history/history.ts";
import { Op, Outcome } from "../../../history/operations.ts";
import { describeAcl, hex } from "../../findings/describe.ts";
import { clientDid, clientsRequest, describeChange, did, request } from "../../findings/phrases.ts";
import type { Findings, LeftOut, Property, Violation } from "../../findings/violation.ts";
import { lowerBound } from "../logs/merged-log.ts";
import type { Logins } from "../requests/logins.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { Watch, type WatchKind } from "./watch.ts";
import type { WatchedChange, WatchedChanges } from "./watched-changes.ts";

/** This many events per client are remembered to recognize duplicates. */
const MAX_RECENT_EVENTS = 64;

/** Its changes are not recorded, and neither are the reads that watch it. */
const CONFIG_PATH = "/zookeeper/config";

/** What a sentence calls each kind of watch, in front of its path. */
const WATCH_NAMES: Readonly<Record<WatchKind, string>> = {
  data: "watch on the data of",
  exist: "watch on the missing node",
  child: "watch on the children of",
  persistent: "persistent watch on",
  persistentRecursive: "recursive watch on",
};

const NEVER = Number.POSITIVE_INFINITY;

/** What is known of the servers. Versions of Apache ZooKeeper differ in both points. */
interface KnownServers {
  /** They send no event about a znode to a client that may not read it. */
  readonly checksAcls: boolean;

  /** They answer a removeWatches with NOWATCHER exactly if the client has no such watch. */
  readonly isZoetrope: boolean;
}

/**
 * Checks the watch events of all clients against the `changes` that the zxid check has collected.
 */
export function checkWatches(
  history: History,
  timeline: Timeline,
  changes: WatchedChanges,
  logins: Logins,
  findings: Findings,
  servers: KnownServers = { checksAcls: false, isZoetrope: false },
): void {
  new WatchCheck(history, timeline, changes, logins, findings, servers).run();
}

/** One client with its current connection. */
class Client {
  session = 0;

  /** 0 if it is unknown. */
  conn = 0;

  /** By kind and path. */
  readonly watches = new Map<string, Watch>();

  /** Roots of recursive watches that cannot be judged: any event below them may belong to them. */
  readonly unjudged = new Set<string>();

  /** Paths on which it may have other watches that cannot be judged. */
  readonly unjudgedPaths = new Set<string>();

  /** Whether it may have watches on any path that the history does not show. */
  hasUnknownWatches = false;

  /** Whether a new connection has only the watches that its setWatches requests name. */
  namesItsWatches = false;

  /** Whether the history says when its connections begin and end. */
  hasConnectionLines = false;

  /** Events that served several watches while these were set again. Each watch may get its own. */
  readonly mayRepeat = new Set<string>();

  /** Watches whose event has not arrived although it is overdue. */
  readonly overdue: Watch[] = [];

  /** Watches that it may have or not. Each can explain an event, but none is owed to it. */
  readonly possible = new Set<Watch>();

  /** Whether all its watches were set again on this connection and no reply has arrived yet. */
  catchingUp = false;

  /** The largest zxid in a reply. */
  lastZxid = 0;

  /** Zxid of the change that the last event on this connection reported. */
  lastEventZxid = 0;

  /** The line of that event. */
  lastEventLine = -1;

  /** No watch is due before this zxid. */
  nextDue = Number.POSITIVE_INFINITY;

  /** The latest events, to distinguish a duplicate event from an invented one. */
  readonly recent: WithLine<WatchEvent>[] = [];
}

class WatchCheck {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #changes: WatchedChanges;
  readonly #logins: Logins;
  readonly #findings: Findings;
  readonly #servers: KnownServers;
  readonly #clients = new Map<number, Client>();

  /** The overdue watches whose event never came. */
  readonly #lost: Watch[] = [];

  /** The clients that no proxy has recorded, but a recorder inside them. */
  readonly #recordedWithin: ReadonlySet<number>;

  constructor(
    history: History,
    timeline: Timeline,
    changes: WatchedChanges,
    logins: Logins,
    findings: Findings,
    servers: KnownServers,
  ) {
    this.#servers = servers;
    this.#history = history;
    this.#timeline = timeline;
    this.#changes = changes;
    this.#logins = logins;
    this.#findings = findings;

    const attempts = history.connections.filter(({ state }) => state === "connecting");
    this.#recordedWithin = new Set(attempts.map(({ proc }) => proc));
  }

  run(): void {
    const { operations, events, connections } = this.#history;

    // By line: the operation that has ended there, or whose request matters by itself; else -1.
    const ops = new Int32Array(this.#history.lines).fill(-1);
    for (const i of range(operations.count)) {
      if (operations.completeLine[i]! >= 0) ops[operations.completeLine[i]!] = i;
      if (operations.op[i] === Op.setWatches || this.#hasTimedOut(i)) {
        ops[operations.invokeLine[i]!] = i;
      }
    }

    const clientLines = [...events, ...connections].sort((a, b) => a.line - b.line);
    let at = 0;
    for (let line = 0; line < ops.length; line++) {
      const i = ops[line]!;
      if (i >= 0) {
        this.#onOperation(i, line);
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

    // A loss is certain only at the end of its connection, but the earliest ones must be kept.
    const lost = sort(this.#lost, (watch) => operations.completeLine[watch.overdueBy]);
    for (const watch of lost) this.#reportLost(watch);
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
      client.possible.clear();
      client.session = session;
      client.conn = conn;
      client.lastZxid = 0;
      client.lastEventZxid = 0;
      client.catchingUp = false;
      client.nextDue = Number.POSITIVE_INFINITY;
    } else if (client.conn === 0) {
      client.conn = conn;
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
    const isConnected = state === "connected" || state === "readOnly";
    if (isConnected && known?.session === index && (conn === 0 || conn > known.conn)) {
      this.#reconnected(known, conn, Math.max(known.lastZxid, lastZxidSeen ?? 0));
      return;
    }

    const client = this.#client(proc, index, conn);
    client.hasConnectionLines = true;
    if (state === "resuming") {
      this.#connectionOver(client);
      client.namesItsWatches = true;
      client.catchingUp = false;
      client.lastEventZxid = 0;
      client.watches.clear();
    }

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
    for (const watch of client.overdue) this.#lost.push(watch);
    client.overdue.length = 0;
  }

  /**
   * On a new connection the client sets its watches again, relative to the last zxid it has seen.
   */
  #reconnected(client: Client, conn: number, relativeZxid: number): void {
    this.#connectionOver(client);
    client.conn = conn;
    client.lastEventZxid = 0;
    if (client.namesItsWatches) return;

    client.catchingUp = client.watches.size > 0;
    client.nextDue = Number.NEGATIVE_INFINITY;
    for (const watch of client.watches.values()) watch.setAgain(relativeZxid);
  }

  /** A client that names its watches has sent a setWatches. */
  #restore(client: Client, i: number): void {
    const { relativeZxid, watches } = this.#history.operations.extra[i]!.restored!;
    if (relativeZxid === undefined || watches === undefined) {
      client.hasUnknownWatches = true;
      return;
    }

    for (const [kind, paths] of Object.entries(watches) as [WatchKind, readonly string[]][]) {
      for (const path of paths) {
        // The server compares such a watch with the tree, and may fire it for an older change.
        if (client.watches.has(`${kind} ${path}`) || this.#isStale(kind, path, relativeZxid)) {
          this.#leaveOut(client, kind, path, "restored watch");
        } else {
          this.#setWatch(client, i, kind, path, relativeZxid)?.setAgain(relativeZxid);
        }
      }
    }
  }

  /** Whether a watch of this kind cannot have been waiting at this zxid. */
  #isStale(kind: WatchKind, path: string, zxid: number): boolean {
    if (kind.startsWith("persistent") || this.#changes.hidden !== null) return false;

    const isOwn = (change: WatchedChange) =>
      change.zxid <= zxid && change.kind !== "childrenChanged";
    const last = this.#changes.of(path).findLast(isOwn);
    const exists = last === undefined ? path === "/" : last.kind !== "deleted";
    return exists === (kind === "exist");
  }

  // ---- requests and replies

  #onOperation(i: number, line: number): void {
    const { outcome, invokeLine, proc, session, conn, err } = this.#history.operations;
    const isRequest = line === invokeLine[i];
    if (!isRequest && outcome[i] !== Outcome.info) {
      this.#onReply(i, line);
      return;
    }

    if (isRequest && this.#hasTimedOut(i)) {
      this.#onTimedOut(this.#client(proc[i]!, session[i]!, 0), i);
      return;
    }

    // A client that is recorded from within must set all its watches again, and no others.
    const hasLists = this.#history.operations.extra[i]!.restored?.watches !== undefined;
    const client =
      isRequest && hasLists ? this.#client(proc[i]!, session[i]!, 0) : this.#clients.get(proc[i]!);
    if (client === undefined || client.session !== session[i]) return;

    const isTrusted = client.namesItsWatches || (hasLists && !this.#recordedWithin.has(proc[i]!));
    if (isRequest && isTrusted) this.#restore(client, i);

    // Where nothing else tells of a new connection, a setWatches or a lost connection does.
    const showsReconnection = isRequest ? !client.catchingUp : err[i] === "CONNECTIONLOSS";
    if (showsReconnection && conn[i] === 0 && !client.hasConnectionLines) {
      this.#reconnected(client, 0, client.lastZxid);
    }
  }

  /** Whether a request that sets or removes a watch got no answer, but kept its connection. */
  #hasTimedOut(i: number): boolean {
    const { op, watch, outcome, err } = this.#history.operations;
    const isAboutWatch = watch[i] === 1 || op[i] === Op.addWatch || op[i] === Op.removeWatches;
    return isAboutWatch && outcome[i] === Outcome.info && err[i] !== "CONNECTIONLOSS";
  }

  /** Such a request may take effect at any time after it was sent, or never. */
  #onTimedOut(client: Client, i: number): void {
    const { op, path, extra } = this.#history.operations;
    if (op[i] === Op.removeWatches) {
      for (const watch of this.#remove(client, i)) client.possible.add(watch);
      return;
    }

    const isList = op[i] === Op.getChildren || op[i] === Op.filteredList;
    const kind = (extra[i]!.watches ?? (isList ? "child" : "data")) as WatchKind;
    const changes = this.#changesFor(kind, path[i]!);
    client.possible.add(new Watch(kind, path[i]!, i, changes, client.lastZxid));
  }

  #changesFor(kind: WatchKind, path: string): readonly WatchedChange[] {
    return kind === "persistentRecursive" ? this.#changes.below(path) : this.#changes.of(path);
  }

  #onReply(i: number, line: number): void {
    const { operations } = this.#history;
    const zxid = operations.zxid[i]!;
    if (zxid <= 0) return;
    const client = this.#client(operations.proc[i]!, operations.session[i]!, operations.conn[i]!);

    // An answer on an earlier connection that was recorded late provides no information about this
    // one.
    if (isEarlier(operations.conn[i]!, client)) return;

    if (zxid < client.lastEventZxid) this.#reportOlderReply(i, client, line);
    if (client.catchingUp || operations.op[i] === Op.setWatches) {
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
    const setWatch = (kind: WatchKind): void => {
      const path = operations.path[i]!;
      if (operations.watch[i] === 1 || operations.op[i] === Op.addWatch) {
        this.#setWatch(client, i, kind, path, zxid);
      }
    };

    switch (operations.op[i]!) {
      case Op.getData:
        if (ok) setWatch("data");
        return;
      case Op.exists:
        if (ok || operations.err[i] === "NONODE") setWatch(ok ? "data" : "exist");
        return;
      case Op.getChildren:
      case Op.filteredList:
        if (ok) setWatch("child");
        return;
      case Op.addWatch:
        if (ok) setWatch(operations.extra[i]!.watches as WatchKind);
        return;
      case Op.removeWatches:
        this.#onRemoval(client, i);
        return;
      case Op.closeSession:
        // Apache ZooKeeper keeps the watches until the connection closes, which is a moment later.
        if (this.#servers.isZoetrope) client.watches.clear();

        // Changes by the close itself need not be reported.
        for (const watch of client.overdue) if (watch.due < zxid) this.#lost.push(watch);
        client.overdue.length = 0;
    }
  }

  /** Returns the new watch; undefined if there is one already, or if it cannot be judged. */
  #setWatch(
    client: Client,
    i: number,
    kind: WatchKind,
    path: string,
    zxid: number,
  ): Watch | undefined {
    const key = `${kind} ${path}`;
    const isRecursive = kind === "persistentRecursive";

    // A second registration has no effect: there is one event for both. But if a setWatches is
    // still on its way, each may get an event of its own.
    const known = client.watches.get(key);
    if (known?.isCatchingUp) this.#leaveOut(client, kind, path, "restored watch");
    if (known !== undefined) return undefined;

    // left-out.ts counts these.
    if (!this.#changes.isCertain(path, isRecursive)) {
      if (isRecursive) client.unjudged.add(belowOf(path));
      return undefined;
    }

    // A client gets no event about a znode that it may not read.
    const changes = this.#changesFor(kind, path);
    const mayReadAll = this.#changes
      .aclsOf(changes)
      .every((acl) => (acl === undefined ? !this.#logins.exist : this.#logins.mayRead(i, acl)));
    if (!mayReadAll || path === CONFIG_PATH) {
      this.#leaveOut(client, kind, path, "forbidden watch");
      return undefined;
    }

    const watch = new Watch(kind, path, i, changes, zxid);
    client.watches.set(key, watch);
    client.nextDue = Math.min(client.nextDue, watch.due);
    return watch;
  }

  /** Stops judging a watch: it may get any event, or none. */
  #leaveOut(client: Client, kind: WatchKind, path: string, why: LeftOut): void {
    client.watches.delete(`${kind} ${path}`);
    this.#findings.leaveOut(path === CONFIG_PATH ? "config watch" : why);

    if (kind === "persistentRecursive") {
      client.unjudged.add(belowOf(path));
    } else {
      client.unjudgedPaths.add(path);
    }
  }

  /** Handles the answer to a removeWatches, which also says whether the server had the watch. */
  #onRemoval(client: Client, i: number): void {
    const { operations } = this.#history;
    const path = operations.path[i]!;
    const isOk = operations.outcome[i] === Outcome.ok;
    if (!isOk && operations.err[i] !== "NOWATCHER") return;

    const isJudged =
      this.#servers.isZoetrope &&
      !client.hasUnknownWatches &&
      !client.unjudgedPaths.has(path) &&
      !client.unjudged.has(belowOf(path)) &&
      this.#changes.isCertain(path, true) &&
      ![...client.possible].some((watch) => watch.path === path);
    if (!isOk && !isJudged) return;

    const [removed] = this.#remove(client, i);
    if (!isJudged || isOk === (removed !== undefined)) return;

    const truth = removed
      ? `it had a ${WATCH_NAMES[removed.kind]} ${path}, which had not fired`
      : "it had no such watch, so the response should have been NOWATCHER";
    const line = operations.completeLine[i]!;
    const zxid = operations.zxid[i]!;
    this.#report("W3 one event per change", "wrong answer about a watch", line, zxid, path, {
      ops: removed ? [i, removed.op] : [i],
      summary: `${clientDid(operations, i)}. But ${truth}.`,
    });
  }

  /** Applies a removeWatches, and returns the watches that it has removed. */
  #remove(client: Client, i: number): Watch[] {
    const { operations } = this.#history;
    const type = operations.extra[i]!.watches;
    const isOfOneShot = type === "data" || type === "children";
    const removed: Watch[] = [];

    for (const [key, watch] of client.watches) {
      const { path, kind, isPersistent } = watch;
      if (path !== operations.path[i]) continue;

      const table = kind === "child" ? "children" : "data";
      if (type === "any" || type === (isPersistent ? kind : table)) {
        client.watches.delete(key);
        removed.push(watch);
      } else if (isPersistent && isOfOneShot && !this.#servers.isZoetrope) {
        // Before 3.9, these types remove a part of a persistent watch too.
        this.#leaveOut(client, kind, path, "partly removed watch");
      }
    }
    return removed;
  }

  /** All changes up to this reply's zxid must have been reported before it. */
  #checkDue(client: Client, zxid: number, i: number): void {
    client.nextDue = Number.POSITIVE_INFINITY;
    for (const [key, watch] of client.watches) {
      if (watch.isCatchingUp) continue;

      if (watch.due <= zxid) {
        watch.overdueBy = i;
        const overdue = watch.asOverdue();
        client.overdue.push(overdue);
        if (watch.isPersistent) {
          watch.skipTo(zxid);
        } else {
          // The client still waits, so it may rightly get the event of a later change.
          client.watches.delete(key);
          client.possible.add(overdue);
        }
      }
      client.nextDue = Math.min(client.nextDue, watch.due);
    }
  }

  /**
   * Handles the reply to a setWatches, or the first reply of a new connection. The watches were set
   * again before it, at a zxid up to this one.
   */
  #caughtUp(client: Client, zxid: number, i: number): void {
    const knowsAllChanges = this.#changes.hidden === null;
    const { op, outcome } = this.#history.operations;
    const wasRefused = outcome[i] === Outcome.fail;

    for (const watch of client.watches.values()) {
      const isNamed = op[watch.op] === Op.setWatches;
      if (!watch.isCatchingUp || (isNamed && watch.op !== i)) continue;

      watch.caughtUp(zxid, { knowsAllChanges });
      if (isNamed && wasRefused) this.#leaveOut(client, watch.kind, watch.path, "restored watch");
    }

    client.catchingUp = false;
    this.#checkDue(client, zxid, i);
  }

  // ---- events

  #onEvent(event: WithLine<WatchEvent>): void {
    const index = this.#history.operations.sessions.index(event.session);
    const client = this.#client(event.proc, index, event.conn);
    if (isEarlier(event.conn, client) || event.path === CONFIG_PATH) return;

    if (this.#servers.checksAcls) this.#checkPermission(event);
    if (!this.#changes.isCertain(event.path, false) || this.#matchOverdue(client, event)) return;

    // One event can serve several watches. It reports the earliest change that any of them awaits.
    const watches = [...client.watches.values()].filter((watch) => watch.concerns(event));
    if (isRepeatedByRestore(client, event, watches)) return;

    const matched = Math.min(NEVER, ...watches.map((watch) => watch.match(event)));

    // Any watch may be served by an event whose cause is not known.
    const hasKnownCause = this.#hasKnownCause(client, event);
    const served = watches.filter(
      (watch) => !hasKnownCause || (matched < NEVER && watch.match(event) === matched),
    );
    if (served.length === 0) {
      if (hasUnjudgedCause(client, event)) return;

      const possible = [...client.possible].find((watch) =>
        hasKnownCause ? watch.mayReport(event) : watch.concerns(event),
      );
      if (possible !== undefined) {
        if (!possible.isPersistent) client.possible.delete(possible);
      } else if (client.hasUnknownWatches) {
        this.#findings.leaveOut("event");
      } else {
        this.#reportUnexpected(client, event);
      }
      return;
    }

    const isCatchingUp = served.some((watch) => watch.isCatchingUp);
    if (isCatchingUp && served.length > 1) client.mayRepeat.add(`${event.type} ${event.path}`);

    for (const watch of served) {
      if (!watch.isPersistent) {
        client.watches.delete(`${watch.kind} ${watch.path}`);
      } else if (watch.match(event) < NEVER) {
        watch.advance();
      }
    }

    if (hasKnownCause) this.#checkOrder(client, event, matched, { isCatchingUp });
    client.recent.push(event);
    if (client.recent.length > MAX_RECENT_EVENTS) client.recent.shift();
  }

  /** An event tells of a znode, so it needs the permission to read that znode (CVE-2024-23944). */
  #checkPermission(event: WithLine<WatchEvent>): void {
    const { proc, line, zxid, path } = event;
    const acls = this.#changes.reportedBy(event).map(({ acl }) => acl);
    const isForbidden = (acl: (typeof acls)[number]) =>
      acl !== undefined && this.#logins.mayNeverRead(proc, line, acl);
    if (acls.length === 0 || !acls.every(isForbidden)) return;

    this.#report("C11 ACLs decide access", "event without permission", line, zxid, path, {
      ops: this.#causeOf(zxid),
      blamesLine: true,
      summary:
        `${describeEvent(event)}. But the ACL of ${path} was ${describeAcl(acls[0]!)}, which ` +
        "does not let that client read it.",
    });
  }

  /** Whether the event must stem from a recorded change, and from a watch that is judged. */
  #hasKnownCause(client: Client, { zxid, path }: WatchEvent): boolean {
    const { hidden } = this.#changes;
    if (zxid >= 0) return !hidden?.has(zxid);
    return hidden === null && !client.hasUnknownWatches && !client.unjudgedPaths.has(path);
  }

  /**
   * Reports an event that arrives after a reply that reflects its change. Returns whether it did.
   */
  #matchOverdue(client: Client, event: WithLine<WatchEvent>): boolean {
    const at = client.overdue.findIndex((watch) => watch.match(event) < NEVER);
    if (at < 0) return false;

    const [watch] = client.overdue.splice(at, 1);
    client.possible.delete(watch!);
    this.#report(
      "W1 event before reply",
      "event after the reply that reflects it",
      event.line,
      watch!.due,
      event.path,
      {
        ops: [watch!.overdueBy, watch!.op, ...this.#causeOf(watch!.due)],
        summary:
          `${this.#describeOverdue(watch!)} But the event came only after that response. It must ` +
          "come first.",
      },
    );
    return true;
  }

  /** Events must come in the order of their changes, and not before the change was requested. */
  #checkOrder(
    client: Client,
    event: WithLine<WatchEvent>,
    zxid: number,
    { isCatchingUp }: { readonly isCatchingUp: boolean },
  ): void {
    if (!isCatchingUp && zxid < client.lastEventZxid) {
      this.#report("W2 events in order", "events out of order", event.line, zxid, event.path, {
        ops: [...this.#causeOf(zxid), ...this.#causeOf(client.lastEventZxid)],
        blamesLine: true,
        eventLines: [client.lastEventLine],
        summary:
          `${describeEvent(event)}, by transaction ${hex(zxid)}. But it had already received the ` +
          `event of a later change, ${hex(client.lastEventZxid)}. Events must come in the order ` +
          "of the changes.",
      });
    }

    if (zxid >= client.lastEventZxid) client.lastEventLine = event.line;
    client.lastEventZxid = Math.max(client.lastEventZxid, zxid);
    const [writer] = this.#causeOf(zxid);
    if (writer !== undefined && event.t < this.#history.operations.invoked[writer]!) {
      const restored = isCatchingUp
        ? " The client had just restored this watch on a new connection (setWatches)."
        : "";
      this.#report(
        "C6 reads return only written values",
        "event from the future",
        event.line,
        zxid,
        event.path,
        {
          ops: [writer],
          blamesLine: true,
          summary:
            `${describeEvent(event)}. But no such change had been requested yet: the next one, ` +
            `${clientsRequest(this.#history.operations, writer)}, was sent only later.${restored}`,
        },
      );
    }
  }

  /** Reports a reply that is older than a change that an event has already reported. */
  #reportOlderReply(i: number, client: Client, line: number): void {
    const { operations } = this.#history;
    this.#report(
      "W2 events in order",
      "reply from before an event",
      line,
      client.lastEventZxid,
      undefined,
      {
        ops: [i, ...this.#causeOf(client.lastEventZxid)],
        eventLines: [client.lastEventLine],
        summary:
          `Client ${operations.proc[i]} got a watch event for transaction ` +
          `${hex(client.lastEventZxid)}. Then it ${did(operations, i)}. But that response is ` +
          `from an older state, the one after ${hex(operations.zxid[i]!)}.`,
      },
    );
  }

  /** Reports an event that no watch expects: of the wrong type, a duplicate, or without a watch. */
  #reportUnexpected(client: Client, event: WithLine<WatchEvent>): void {
    const same = ({ type, path, zxid }: WatchEvent) =>
      type === event.type && path === event.path && (zxid === event.zxid || zxid < 0);
    const { line, zxid, path } = event;
    const watching = [...client.watches.values()].filter(
      (watch) => watch.concerns(event) || (watch.path === path && watch.due === zxid),
    );
    const ops = watching.map(({ op }) => op);

    // An event with its zxid can be recognised as a duplicate, even if a persistent watch is still
    // waiting.
    if (watching.length > 0 && !(zxid > 0 && client.recent.some(same))) {
      const watch = least(watching, ({ due }) => due)!;
      if (zxid >= watch.due && watch.mayReport(event)) {
        this.#reportSkipped(client, watch, event);
      } else {
        this.#reportWrongEvent(watch, event);
      }
    } else if (client.recent.some(same)) {
      this.#report("W3 one event per change", "event told twice", line, zxid, path, {
        blamesLine: true,
        eventLines: [client.recent.findLast(same)!.line],
        ops,
        summary:
          `${describeEvent(event)}. But it had received that event before, and no watch was ` +
          "waiting for a second one.",
      });
    } else {
      const earlier = client.recent.findLast((other) => other.path === path);
      const usedUp = earlier
        ? ` It had already received an event that ${describeChange(earlier)}.`
        : "";
      this.#report("W3 one event per change", "event without a watch", line, zxid, path, {
        blamesLine: true,
        eventLines: earlier ? [earlier.line] : [],
        ops,
        summary:
          `${describeEvent(event)}. But it had no watch that waited for such an ` +
          `event.${usedUp}`,
      });
    }
  }

  /** Reports an event that is true, although that of an earlier change should have come first. */
  #reportSkipped(client: Client, watch: Watch, event: WithLine<WatchEvent>): void {
    const { line, zxid, path, proc, conn } = event;
    const late = this.#history.events.find(
      (other) =>
        other.line > line && other.proc === proc && other.conn === conn && watch.isNext(other),
    );

    const [property, anomaly, fate] = late
      ? (["W2 events in order", "events out of order", "came only afterwards"] as const)
      : (["W4 no lost event", "skipped event", "never came on that connection"] as const);
    this.#report(property, anomaly, line, zxid, path, {
      ops: [watch.op, ...this.#causeOf(watch.due), ...this.#causeOf(zxid)],
      blamesLine: true,
      eventLines: late ? [late.line] : [],
      summary:
        `${describeEvent(event)} (transaction ${hex(zxid)}). But it had a ` +
        `${WATCH_NAMES[watch.kind]} ${watch.path}, and before that change, ` +
        `${watch.describeNext()}. The event for the earlier change ${fate}.`,
    });

    // The watch goes on from here, so that the correct events after this one are not blamed.
    if (late) client.mayRepeat.add(`${late.type} ${late.path}`);
    while (watch.due <= zxid && !watch.isNext(event)) watch.advance();
    watch.advance();
    if (!watch.isPersistent) client.watches.delete(`${watch.kind} ${watch.path}`);
  }

  /** Reports an event that is not the one for which this watch waits. */
  #reportWrongEvent(watch: Watch, event: WithLine<WatchEvent>): void {
    const { line, zxid, path } = event;
    const got = `${describeEvent(event)}${zxid > 0 ? ` (transaction ${hex(zxid)})` : ""}.`;

    this.#report("W5 events have the correct type", "event of the wrong kind", line, zxid, path, {
      ops: [watch.op, ...this.#causeOf(watch.due)],
      blamesLine: true,
      summary:
        watch.due === NEVER
          ? `${got} But its watch had no change to report.`
          : `${got} But the next change for its watch was that ${watch.describeNext()}.`,
    });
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
        summary: `${this.#describeOverdue(watch)} But the event never came on that connection.`,
      },
    );
  }

  #report(
    property: Property,
    anomaly: string,
    line: number,
    zxid: number,
    path: string | undefined,
    facts: Pick<Violation, "ops" | "summary" | "blamesLine" | "eventLines">,
  ): void {
    const where = path === undefined ? {} : { path };
    this.#findings.add({
      property,
      rule: "9 watches",
      anomaly,
      ...facts,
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

  /** Sentences that tell why the event of this watch was due. */
  #describeOverdue(watch: Watch): string {
    const { operations } = this.#history;
    const { op, conn, proc } = operations;
    const reply = watch.overdueBy;
    const change = watch.describeNext();
    const name = `${WATCH_NAMES[watch.kind]} ${watch.path}`;
    const watched = `Client ${proc[reply]} had a ${name} when ${change}.`;

    if (op[reply] === Op.setWatches) {
      return (
        `${watched} The client reconnected and restored its watch, so the server had to ` +
        "report that change before it confirmed the watch."
      );
    }

    const hasReconnected = op[watch.op] === Op.setWatches || conn[watch.op] !== conn[reply];
    const reconnection = hasReconnected
      ? " The client has reconnected since it set that watch."
      : "";
    return (
      `${watched}${reconnection} The event was due before the response to its later ` +
      `${request(operations, reply)}, because the server had applied the change by then.`
    );
  }
}

/** Whether a line is about a connection that its client has left. */
function isEarlier(conn: number, client: Client): boolean {
  return conn > 0 && conn < client.conn;
}

/** Whether a watch that is not judged can explain this event. */
function hasUnjudgedCause(client: Client, { type, path }: WatchEvent): boolean {
  return (
    client.unjudgedPaths.has(path) ||
    [...client.unjudged].some((below) => `${path}/`.startsWith(below)) ||
    client.mayRepeat.delete(`${type} ${path}`)
  );
}

/**
 * Whether this is the second event of a setWatches for one change. A persistent watch that is being
 * restored could explain it too, but only by a later change, for which it is owed no event yet.
 */
function isRepeatedByRestore(
  client: Client,
  event: WatchEvent,
  watches: readonly Watch[],
): boolean {
  const isOwed = watches.some((watch) => !watch.isPersistent || !watch.isCatchingUp);
  return event.zxid < 0 && !isOwed && client.mayRepeat.delete(`${event.type} ${event.path}`);
}

/** The text with which all paths below this one begin. */
function belowOf(path: string): string {
  return path === "/" ? "/" : `${path}/`;
}

function describeEvent(event: WatchEvent): string {
  return `Client ${event.proc} got a watch event which says that ${describeChange(event)}`;
}
