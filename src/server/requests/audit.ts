/**
 * Audit events: one for each write of this server's clients after it was applied or refused, with
 * the fields of Apache ZooKeeper's audit log (org.apache.zookeeper.audit.AuditHelper). Reads,
 * logins and connections are not audited.
 *
 * A txn lacks some of the fields, so `Audit` remembers each write when it is submitted, and logs it
 * when its txn is applied. If this server will never see that txn, the result is `invoked`.
 */

import { type Acl, formatSessionId, type Id, type SessionId } from "../../../spec/vocabulary.ts";
import { reportProgress } from "../../common/progress.ts";
import { KeeperOpCode, OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import { escapeControls, shorten } from "../../common/untrusted-text.ts";
import type { WriteRequest } from "../sessions/upstream.ts";
import type { ApplyResult } from "../tree/apply-result.ts";
import type { AuditedCaller, ClientConnection } from "./connection/client-connection.ts";
import { saysSessionMoved } from "./write/txn-reply.ts";

/** One line of the audit log, with its fields in their order. Missing fields are omitted. */
export interface AuditEvent {
  readonly session?: string;
  readonly user: string;
  readonly ip?: string;
  readonly operation: string;
  readonly znode?: string | undefined;
  readonly znode_type?: string | undefined;
  readonly acl?: string | undefined;
  readonly result: "success" | "failure" | "invoked";
}

/**
 * What a request says and its txn may lack: a failed txn has no path, and the txn of a sequential
 * node does not say that it is one.
 */
interface SubmittedWrite {
  readonly caller: AuditedCaller;
  readonly cxid: number;
  readonly operation: string;
  readonly path: string | undefined;
  /** For a create: one of ZNODE_TYPES. */
  readonly type: string | undefined;
}

/** The audited opcodes, with their names in the log. */
const OPERATIONS: ReadonlyMap<number, string> = new Map<number, string>([
  [OpCode.create, "create"],
  [OpCode.create2, "create"],
  [OpCode.createContainer, "create"],
  [OpCode.createTTL, "create"],
  [OpCode.delete, "delete"],
  [OpCode.deleteContainer, "delete"],
  [OpCode.setData, "setData"],
  [OpCode.setACL, "setAcl"],
  [OpCode.multi, "multiOperation"],
  [OpCode.reconfig, "reconfig"],
  [KeeperOpCode.createIfNotExists, "create"],
  [KeeperOpCode.removeRecursive, "delete"],
  [KeeperOpCode.tryRemove, "delete"],
]);

/** The name of each CreateMode, by its flags. */
const ZNODE_TYPES = [
  "persistent",
  "ephemeral",
  "persistent_sequential",
  "ephemeral_sequential",
  "container",
  "persistent_with_ttl",
  "persistent_sequential_with_ttl",
];

/**
 * A multi may have tens of thousands of lines. In all but the first, the list of users is cut to
 * this many characters.
 */
const MAX_REPEATED_USER_LENGTH = 256;

/** Sizes of fields in a request's record. */
const INT_BYTES = 4;
const TTL_BYTES = 8;

/** Turns the writes of one server's clients into audit events. */
export class Audit {
  readonly #sink: (event: AuditEvent) => void;

  /** The user that runs this server, for events without a client. */
  readonly #serverUser: string;

  /**
   * The writes of each session that have no txn yet, oldest first. They are not kept with their
   * connection, because it may end before they are applied.
   */
  readonly #submitted = new Map<SessionId, SubmittedWrite[]>();

  constructor(sink: (event: AuditEvent) => void, serverUser: string) {
    this.#sink = sink;
    this.#serverUser = serverUser;
  }

  /** Logs the start or the stop of this server. */
  logServerEvent(operation: "serverStart" | "serverStop", result: "success" | "invoked"): void {
    this.abandon();
    this.#sink({ user: this.#serverUser, operation, result });
  }

  /** Called before a request is sent to the leader. Its body is used only during the call. */
  submitted(
    connection: ClientConnection,
    { sessionId, cxid, op, body, authInfo }: WriteRequest,
  ): void {
    const operation = OPERATIONS.get(op);
    if (operation === undefined) return;

    const write = {
      caller: callerOf(connection, authInfo),
      cxid,
      operation,
      path: pathIn(op, body),
      type: operation === "create" ? znodeTypeIn(op, body) : undefined,
    };

    const writes = this.#submitted.get(sessionId);
    if (writes === undefined) {
      this.#submitted.set(sessionId, [write]);
    } else {
      writes.push(write);
    }
  }

  /** Called for each applied txn, also for those of other servers' clients, which are ignored. */
  applied(txn: Txn, result: ApplyResult): void {
    const writes = this.#submitted.get(txn.sessionId);
    if (writes === undefined || txn.type === OpCode.closeSession) return;

    // A write that the session left behind on another server may have the cxid of one that it has
    // sent here.
    if (saysSessionMoved(txn)) return;

    const index = writes.findIndex(({ cxid }) => cxid === txn.cxid);
    if (index === -1) return;

    // Txns come in the order of their writes, so the txns of earlier writes will not come any more.
    for (let i = 0; i < index; i++) this.#logFromRequest(writes.shift()!, "invoked");
    this.#logApplied(writes.shift()!, txn, result);

    if (writes.length === 0) this.#submitted.delete(txn.sessionId);
  }

  /**
   * Logs the waiting writes as `invoked`: this server will not learn their outcome, which may be
   * part of a snapshot.
   */
  abandon(sessions: Iterable<SessionId> = this.#submitted.keys()): void {
    for (const session of sessions) {
      for (const write of this.#submitted.get(session) ?? []) {
        this.#logFromRequest(write, "invoked");
      }
      this.#submitted.delete(session);
    }
  }

  /** Logs a write with only the fields of its request. */
  #logFromRequest(
    { caller: { session, user, ip }, operation, path, type }: SubmittedWrite,
    result: "failure" | "invoked",
  ): void {
    this.#sink({ session, user, ip, operation, znode: path, znode_type: type, result });
  }

  #logApplied(write: SubmittedWrite, txn: Txn, result: ApplyResult): void {
    const { body } = txn;
    const hasFailed =
      body.type === OpCode.error ||
      result.err !== 0 ||
      result.results?.some(({ err }) => err !== 0) === true;

    if (hasFailed) {
      this.#logFromRequest(write, "failure");
      return;
    }

    if (result.results !== null) {
      this.#logMulti(write.caller, result.results);
      return;
    }

    // The txn's path includes the number of a sequential node.
    const { session, user, ip } = write.caller;
    this.#sink({
      session,
      user,
      ip,
      operation: OPERATIONS.get(body.type) ?? write.operation,
      znode: "path" in body ? body.path : write.path,
      znode_type: write.type,
      acl: body.type === OpCode.setACL ? body.acl.map(aclText).join(",") : undefined,
      result: "success",
    });
  }

  /** A successful multi has one event for each op that changes something. */
  #logMulti({ session, user, ip }: AuditedCaller, results: readonly ApplyResult[]): void {
    const shortenedUser = shorten(user, MAX_REPEATED_USER_LENGTH);
    let loggedUser = user;

    for (const { type, path } of results) {
      reportProgress();
      const operation = OPERATIONS.get(type);
      if (operation === undefined) continue;

      const znode = path ?? undefined;
      this.#sink({ session, user: loggedUser, ip, operation, znode, result: "success" });
      loggedUser = shortenedUser;
    }
  }

  /** Every server reports the ephemeral znodes that were deleted with a session. */
  sessionClosed(session: SessionId, paths: readonly string[]): void {
    this.abandon([session]);

    const operation = "ephemeralZNodeDeletionOnSessionCloseOrExpire";
    for (const znode of paths) {
      reportProgress();
      this.#sink({
        session: formatSessionId(session),
        user: this.#serverUser,
        operation,
        znode,
        result: "success",
      });
    }
  }
}

/** The path with which a request's record begins; undefined if it has none, or is invalid. */
function pathIn(op: number, body: Buffer): string | undefined {
  if (op === OpCode.reconfig) return "/zookeeper/config";
  if (op === OpCode.multi || body.length < INT_BYTES) return undefined;

  const end = INT_BYTES + body.readInt32BE(0);
  return end > INT_BYTES && end <= body.length ? body.toString("utf8", INT_BYTES, end) : undefined;
}

/** The flags of a create are at the end of its record, before the TTL if there is one. */
function znodeTypeIn(op: number, body: Buffer): string | undefined {
  const flagsAt = body.length - INT_BYTES - (op === OpCode.createTTL ? TTL_BYTES : 0);
  return flagsAt > 0 ? ZNODE_TYPES[body.readInt32BE(flagsAt)] : undefined;
}

/**
 * Caches the beginning of the last line, because the writes of one client often follow each other.
 */
let lastCaller: Pick<AuditEvent, "session" | "user" | "ip"> | null = null;
let lastBeginning = "";

/**
 * Formats a line like Apache: fields joined by tabs. This runs for every write, so it joins few
 * strings and escapes values only if necessary.
 */
export function auditLine(event: AuditEvent): string {
  const { znode, znode_type: type, acl } = event;
  const znodeField = znode === undefined ? "" : `\tznode=${escapeField(znode)}`;
  const typeField = type === undefined ? "" : `\tznode_type=${type}`;
  const upToResult =
    acl === undefined ? `${typeField}\tresult=` : `${typeField}\tacl=${escapeField(acl)}\tresult=`;

  return beginningOf(event) + event.operation + znodeField + upToResult + event.result;
}

/** The fields that name the caller, up to `operation=`. */
function beginningOf({ session, user, ip }: AuditEvent): string {
  if (lastCaller?.user === user && lastCaller.session === session && lastCaller.ip === ip) {
    return lastBeginning;
  }

  const sessionField = session === undefined ? "" : `session=${session}\t`;
  const ipField = ip === undefined ? "" : `\tip=${ip}`;
  lastBeginning = `${sessionField}user=${escapeField(user)}${ipField}\toperation=`;
  lastCaller = {
    ...(session === undefined ? {} : { session }),
    user,
    ...(ip === undefined ? {} : { ip }),
  };

  return lastBeginning;
}

/** Escapes tabs, line breaks and other controls, so that a name cannot imitate other fields. */
function escapeField(text: string): string {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    const isPrintableAscii = code >= 0x20 && code <= 0x7e;
    if (!isPrintableAscii) return escapeControls(text.replace(/[\t\n\r]/g, escapeCharacter));
  }
  return text;
}

/** A tab becomes the two characters `\t`, and so on. */
function escapeCharacter(character: string): string {
  return JSON.stringify(character).slice(1, -1);
}

/** The client's fields. They are cached with its connection until its identities change. */
function callerOf(connection: ClientConnection, ids: readonly Id[]): AuditedCaller {
  const { auditedCaller } = connection;
  if (auditedCaller !== null && auditedCaller.ids === ids) return auditedCaller;

  const { sessionId, remote } = connection;
  const caller = { session: formatSessionId(sessionId), user: usersOf(ids), ip: remote.host, ids };
  connection.auditedCaller = caller;
  return caller;
}

/** The `user` field: the names of all identities, with the address last. */
export function usersOf(ids: readonly Id[]): string {
  const logins = ids.filter(({ scheme }) => scheme !== "ip");
  const addresses = ids.filter(({ scheme }) => scheme === "ip");

  return [...logins, ...addresses]
    .map(nameOf)
    .filter((name) => name !== "")
    .join(",");
}

/** A digest identity is `name:hash`, and the hash must not be logged. */
function nameOf({ scheme, id }: Id): string {
  return scheme === "digest" ? (id.split(":")[0] ?? id) : id;
}

/** ACL in the format of ZKUtil.aclToString: `digest:bob:hash=:cdrwa`. */
function aclText({ perms, scheme, id }: Acl): string {
  // The order of the permissions' bits differs from the order in which they are printed.
  const granted = [..."rwcda"].filter((_, bit) => (perms & (1 << bit)) !== 0);
  const letters = [..."cdrwa"].filter((letter) => granted.includes(letter)).join("");

  return `${scheme}:${id}:${letters}`;
}
