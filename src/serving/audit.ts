/**
 * Audit events: one for each write of this server's clients after it was applied or refused, with the fields of Apache
 * ZooKeeper's audit log (org.apache.zookeeper.audit.AuditHelper). Reads, logins and connections are not audited.
 */

import { type Acl, formatSessionId, type Id, type SessionId } from "../../spec/vocabulary.ts";
import { OpCode } from "../protocol/opcodes.ts";
import type { Txn } from "../protocol/txn.ts";
import { shorten } from "../runtime/shorten.ts";
import type { ApplyResult } from "../tree/apply-result.ts";
import type { ClientConnection } from "./client-connection.ts";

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

/** Information from a request that its txn may lack: a failed txn has no path, and a sequential node no flag. */
export interface AskedWrite {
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

/** A multi may have tens of thousands of lines. Only the first one shows a longer list of users completely. */
const LONGEST_REPEATED_USER = 256;

export class Audit {
  readonly #sink: (event: AuditEvent) => void;
  /** The user that runs this server, for events without a client. */
  readonly #self: string;

  constructor(sink: (event: AuditEvent) => void, self: string) {
    this.#sink = sink;
    this.#self = self;
  }

  server(operation: "serverStart" | "serverStop", result: "success" | "invoked"): void {
    this.#sink({ user: this.#self, operation, result });
  }

  /** The request's record is `bytes[start, end)`, which is valid only during the call. */
  asked(op: number, bytes: Buffer, start: number, end: number): AskedWrite | null {
    if (!OPERATIONS.has(op) || op === OpCode.multi || end - start < 4) return null;
    const pathEnd = start + 4 + bytes.readInt32BE(start);
    const path = pathEnd > start + 4 && pathEnd <= end ? bytes.toString("utf8", start + 4, pathEnd) : undefined;
    if (OPERATIONS.get(op) !== "create") return { path, type: undefined };
    // The flags are at the end, before the TTL if there is one.
    const at = end - (op === OpCode.createTTL ? 12 : 4);
    return { path, type: at > start ? ZNODE_TYPES[bytes.readInt32BE(at)] : undefined };
  }

  /** Called when a write of this server's client has become a txn. */
  written(connection: ClientConnection, op: number, asked: AskedWrite | null, txn: Txn, result: ApplyResult): void {
    const operation = OPERATIONS.get(op);
    if (operation === undefined) return;
    const who = callerOf(connection);
    const { body } = txn;
    const { session, user, ip } = who;
    const failed = body.type === OpCode.error || result.err !== 0 || result.results?.some(({ err }) => err !== 0);
    if (failed === true)
      this.#sink({ session, user, ip, operation, znode: asked?.path, znode_type: asked?.type, result: "failure" });
    else if (result.results !== null) {
      const repeated = shorten(user, LONGEST_REPEATED_USER);
      let shown = user;
      for (const each of result.results) {
        const part = OPERATIONS.get(each.type);
        if (part === undefined) continue;
        this.#sink({ session, user: shown, ip, operation: part, znode: each.path ?? undefined, result: "success" });
        shown = repeated;
      }
    } else {
      const acl = body.type === OpCode.setACL ? body.acl.map(aclText).join(",") : undefined;
      const znode = operation === "reconfig" ? "/zookeeper/config" : (result.path ?? asked?.path);
      this.#sink({ session, user, ip, operation, znode, znode_type: asked?.type, acl, result: "success" });
    }
  }

  /** Every server reports the ephemeral znodes that were deleted with a session. */
  sessionClosed(session: SessionId, paths: readonly string[]): void {
    const operation = "ephemeralZNodeDeletionOnSessionCloseOrExpire";
    for (const znode of paths)
      this.#sink({ session: formatSessionId(session), user: this.#self, operation, znode, result: "success" });
  }
}

/** Caches the beginning of the last line, because the writes of one client often follow each other. */
let lastCaller: Pick<AuditEvent, "session" | "user" | "ip"> | null = null;
let lastBeginning = "";

/**
 * Formats a line like Apache: fields joined by tabs. This runs for every write, so it joins few strings and escapes
 * values only if necessary.
 */
export function auditLine(event: AuditEvent): string {
  const { znode, znode_type: type, acl } = event;
  const node = znode === undefined ? "" : `\tznode=${oneField(znode)}`;
  const rest = type === undefined ? "" : `\tznode_type=${type}`;
  const end = acl === undefined ? `${rest}\tresult=` : `${rest}\tacl=${oneField(acl)}\tresult=`;
  return beginningOf(event) + event.operation + node + end + event.result;
}

function beginningOf({ session, user, ip }: AuditEvent): string {
  if (lastCaller?.user === user && lastCaller.session === session && lastCaller.ip === ip) return lastBeginning;
  const from = session === undefined ? "" : `session=${session}\t`;
  lastBeginning = `${from}user=${oneField(user)}${ip === undefined ? "" : `\tip=${ip}`}\toperation=`;
  lastCaller = { ...(session === undefined ? {} : { session }), user, ...(ip === undefined ? {} : { ip }) };
  return lastBeginning;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: the expression searches for control characters
const CONTROLS = /[\x00-\x1f\x7f-\x9f\u2028\u2029]/g;

/** Escapes tabs and line breaks, so that a name cannot imitate other fields. */
function oneField(text: string): string {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code < 0x20 || (code > 0x7e && (code < 0xa0 || code > 0x2027))) return text.replace(CONTROLS, escaped);
  }
  return text;
}

function escaped(character: string): string {
  return JSON.stringify(character).slice(1, -1);
}

/** A client's fields in the audit log; cached with its connection until its next login. */
export interface AuditedCaller {
  readonly session: string;
  readonly user: string;
  readonly ip: string;
  readonly ids: readonly Id[];
}

function callerOf(connection: ClientConnection): AuditedCaller {
  const { audited, authInfo: ids } = connection;
  if (audited !== null && audited.ids === ids) return audited;
  const { sessionId, remote } = connection;
  const caller = { session: formatSessionId(sessionId), user: usersOf(ids), ip: remote.host, ids };
  connection.audited = caller;
  return caller;
}

/** Names from digest logins without their hashes, then the address. */
function usersOf(ids: readonly Id[]): string {
  const name = ({ scheme, id }: Id): string => (scheme === "digest" ? (id.split(":")[0] ?? id) : id);
  return [...ids.filter(({ scheme }) => scheme !== "ip"), ...ids.filter(({ scheme }) => scheme === "ip")]
    .map(name)
    .join(",");
}

/** ACL in the format of ZKUtil.aclToString: `digest:bob:hash=:cdrwa`. */
function aclText({ perms, scheme, id }: Acl): string {
  const letters = [..."rwcda"].filter((_, bit) => (perms & (1 << bit)) !== 0);
  return `${scheme}:${id}:${[..."cdrwa"].filter((letter) => letters.includes(letter)).join("")}`;
}
