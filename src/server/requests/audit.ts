/**
 * Audit events: one for each write of this server's clients after it was applied or refused, with
 * the fields of Apache ZooKeeper's audit log (org.apache.zookeeper.audit.AuditHelper). Reads,
 * logins and connections are not audited.
 */

import { type Acl, formatSessionId, type Id, type SessionId } from "../../../spec/vocabulary.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import { escapeControls, shorten } from "../../common/untrusted-text.ts";
import type { ApplyResult } from "../tree/apply-result.ts";
import type { AuditedCaller, ClientConnection } from "./connection/client-connection.ts";
import type { WriteRequest } from "./upstream.ts";
import { saysSessionMoved } from "./write/txn-reply.ts";

/** In the order of the fields in a line; missing ones are omitted. */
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
 * Information from a request that its txn may lack: a failed txn has no path, and a sequential node
 * no flag.
 */
interface AskedWrite {
  readonly caller: AuditedCaller;
  readonly cxid: number;
  readonly operation: string;
  readonly path: string | undefined;
  readonly type: string | undefined;
}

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
]);

/** CreateMode by its flag. */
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
 * A multi may have tens of thousands of lines. Only the first one shows a longer list of users
 * completely.
 */
const LONGEST_REPEATED_USER = 256;

export class Audit {
  readonly #sink: (event: AuditEvent) => void;
  /** The user that runs this server, for events without a client. */
  readonly #self: string;
  /**
   * Writes without a txn yet, oldest first. They are kept here because their connection may end
   * before.
   */
  readonly #asked = new Map<SessionId, AskedWrite[]>();

  constructor(sink: (event: AuditEvent) => void, self: string) {
    this.#sink = sink;
    this.#self = self;
  }

  server(operation: "serverStart" | "serverStop", result: "success" | "invoked"): void {
    this.abandon();
    this.#sink({ user: this.#self, operation, result });
  }

  /** Called before a request is sent to the leader. Its body is used only during the call. */
  asked(connection: ClientConnection, { sessionId, cxid, op, body, authInfo }: WriteRequest): void {
    const operation = OPERATIONS.get(op);
    if (operation === undefined) return;
    // The flags are at the end, before the TTL if there is one.
    const at = body.length - (op === OpCode.createTTL ? 12 : 4);
    const type = operation === "create" && at > 0 ? ZNODE_TYPES[body.readInt32BE(at)] : undefined;
    const write = {
      caller: callerOf(connection, authInfo),
      cxid,
      operation,
      path: pathIn(op, body),
      type,
    };
    const writes = this.#asked.get(sessionId);
    if (writes === undefined) {
      this.#asked.set(sessionId, [write]);
    } else {
      writes.push(write);
    }
  }

  /** Called for applied txns, of whichever server's client. */
  applied(txn: Txn, result: ApplyResult): void {
    const writes = this.#asked.get(txn.sessionId);
    // A write that the session left behind on another server may have the cxid of one that it has
    // sent here.
    if (writes === undefined || txn.type === OpCode.closeSession || saysSessionMoved(txn)) return;
    const index = writes.findIndex(({ cxid }) => cxid === txn.cxid);
    if (index === -1) return;
    for (let i = 0; i < index; i++) this.#unwritten(writes.shift()!, "invoked");
    this.#written(writes.shift()!, txn, result);
    if (writes.length === 0) this.#asked.delete(txn.sessionId);
  }

  /**
   * Logs the waiting writes as `invoked`: this server will not learn their outcome, which may be
   * part of a snapshot.
   */
  abandon(sessions: Iterable<SessionId> = this.#asked.keys()): void {
    for (const session of sessions) {
      for (const write of this.#asked.get(session) ?? []) this.#unwritten(write, "invoked");
      this.#asked.delete(session);
    }
  }

  #unwritten(
    { caller: { session, user, ip }, operation, path, type }: AskedWrite,
    result: "failure" | "invoked",
  ): void {
    this.#sink({ session, user, ip, operation, znode: path, znode_type: type, result });
  }

  #written(asked: AskedWrite, txn: Txn, result: ApplyResult): void {
    const { body } = txn;
    const { session, user, ip } = asked.caller;
    const failed =
      body.type === OpCode.error ||
      result.err !== 0 ||
      result.results?.some(({ err }) => err !== 0);
    if (failed === true) {
      this.#unwritten(asked, "failure");
    } else if (result.results !== null) {
      const repeated = shorten(user, LONGEST_REPEATED_USER);
      let shown = user;
      for (const each of result.results) {
        const part = OPERATIONS.get(each.type);
        if (part === undefined) continue;
        this.#sink({
          session,
          user: shown,
          ip,
          operation: part,
          znode: each.path ?? undefined,
          result: "success",
        });
        shown = repeated;
      }
    } else {
      const acl = body.type === OpCode.setACL ? body.acl.map(aclText).join(",") : undefined;
      const operation = OPERATIONS.get(body.type) ?? asked.operation;
      const znode = "path" in body ? body.path : asked.path;
      this.#sink({
        session,
        user,
        ip,
        operation,
        znode,
        znode_type: asked.type,
        acl,
        result: "success",
      });
    }
  }

  /** Every server reports the ephemeral znodes that were deleted with a session. */
  sessionClosed(session: SessionId, paths: readonly string[]): void {
    this.abandon([session]);
    const operation = "ephemeralZNodeDeletionOnSessionCloseOrExpire";
    for (const znode of paths) {
      this.#sink({
        session: formatSessionId(session),
        user: this.#self,
        operation,
        znode,
        result: "success",
      });
    }
  }
}

function pathIn(op: number, body: Buffer): string | undefined {
  if (op === OpCode.reconfig) return "/zookeeper/config";
  if (op === OpCode.multi || body.length < 4) return undefined;
  const end = 4 + body.readInt32BE(0);
  return end > 4 && end <= body.length ? body.toString("utf8", 4, end) : undefined;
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
  const node = znode === undefined ? "" : `\tznode=${oneField(znode)}`;
  const rest = type === undefined ? "" : `\tznode_type=${type}`;
  const end = acl === undefined ? `${rest}\tresult=` : `${rest}\tacl=${oneField(acl)}\tresult=`;
  return beginningOf(event) + event.operation + node + end + event.result;
}

function beginningOf({ session, user, ip }: AuditEvent): string {
  if (lastCaller?.user === user && lastCaller.session === session && lastCaller.ip === ip) {
    return lastBeginning;
  }
  const from = session === undefined ? "" : `session=${session}\t`;
  lastBeginning = `${from}user=${oneField(user)}${ip === undefined ? "" : `\tip=${ip}`}\toperation=`;
  lastCaller = {
    ...(session === undefined ? {} : { session }),
    user,
    ...(ip === undefined ? {} : { ip }),
  };
  return lastBeginning;
}

/** Escapes tabs, line breaks and other controls, so that a name cannot imitate other fields. */
function oneField(text: string): string {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code < 0x20 || code > 0x7e) return escapeControls(text.replace(/[\t\n\r]/g, escaped));
  }
  return text;
}

function escaped(character: string): string {
  return JSON.stringify(character).slice(1, -1);
}

function callerOf(connection: ClientConnection, ids: readonly Id[]): AuditedCaller {
  const { audited } = connection;
  if (audited !== null && audited.ids === ids) return audited;
  const { sessionId, remote } = connection;
  const caller = { session: formatSessionId(sessionId), user: usersOf(ids), ip: remote.host, ids };
  connection.audited = caller;
  return caller;
}

/** Names from digest logins without their hashes, then the address. */
export function usersOf(ids: readonly Id[]): string {
  const name = ({ scheme, id }: Id): string =>
    scheme === "digest" ? (id.split(":")[0] ?? id) : id;
  return [
    ...ids.filter(({ scheme }) => scheme !== "ip"),
    ...ids.filter(({ scheme }) => scheme === "ip"),
  ]
    .map(name)
    .filter((user) => user !== "")
    .join(",");
}

/** ACL in the format of ZKUtil.aclToString: `digest:bob:hash=:cdrwa`. */
function aclText({ perms, scheme, id }: Acl): string {
  const letters = [..."rwcda"].filter((_, bit) => (perms & (1 << bit)) !== 0);
  return `${scheme}:${id}:${[..."cdrwa"].filter((letter) => letters.includes(letter)).join("")}`;
}
