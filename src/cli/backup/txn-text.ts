/** Describes in words what a txn changes, node by node. `zoetrope inspect` prints these texts. */
import type { Acl, SessionId } from "../../../spec/vocabulary.ts";
import { errorName } from "../../common/protocol/error-codes.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn, TxnBody } from "../../common/protocol/txn.ts";
import { isSessionMove, isStartTxn } from "../../common/protocol/txn.ts";

/** What a txn did to one node. */
export interface NodeChange {
  readonly action: "created" | "changed" | "deleted" | "ACL set";
  readonly path: string;
  /** For example `5 bytes "hello"`; may be empty. */
  readonly details: string;
  /** Only for a created node. */
  readonly isEphemeral?: boolean;
}

const MAX_SHOWN_BYTES = 40;

/** Empty for txns that change no node, such as failed requests and new sessions. */
function changesOf({ body }: Txn): readonly NodeChange[] {
  if (body.type !== OpCode.multi) return changesOfOperation(body);

  const hasFailed = body.txns.some((operation) => operation.type === OpCode.error);
  return hasFailed ? [] : body.txns.flatMap((operation) => changesOfOperation(operation));
}

/** One line for the whole txn. */
export function describeTxn(txn: Txn): string {
  const { body } = txn;
  if (body.type === OpCode.createSession) return `session begins, timeout ${body.timeOut} ms`;
  if (isStartTxn(txn)) return "a standalone server begins to write";
  if (isSessionMove(txn)) return "session moves to a new connection";
  if (body.type === OpCode.error) return `failed with ${errorName(body.err)}`;

  const changes = changesOf(txn).map(
    ({ action, path, details }) => `${action} ${path}${details === "" ? "" : ` (${details})`}`,
  );
  if (body.type === OpCode.closeSession) return ["session ends", ...changes].join("; ");
  return changes.length === 0 ? "multi that failed" : changes.join("; ");
}

function changesOfOperation(body: TxnBody): readonly NodeChange[] {
  switch (body.type) {
    case OpCode.create:
    case OpCode.create2: {
      const kind = body.ephemeral ? "ephemeral, " : "";
      return [
        {
          action: "created",
          path: body.path,
          details: `${kind}${dataText(body.data)}`,
          isEphemeral: body.ephemeral,
        },
      ];
    }

    case OpCode.createContainer:
      return [{ action: "created", path: body.path, details: `container, ${dataText(body.data)}` }];

    case OpCode.createTTL:
      return [
        {
          action: "created",
          path: body.path,
          details: `TTL ${body.ttl} ms, ${dataText(body.data)}`,
        },
      ];

    case OpCode.delete:
    case OpCode.deleteContainer:
      return [{ action: "deleted", path: body.path, details: "" }];

    case OpCode.setData:
    case OpCode.reconfig:
      return [
        {
          action: "changed",
          path: body.path,
          details: `version ${body.version}, ${dataText(body.data)}`,
        },
      ];

    case OpCode.setACL:
      return [{ action: "ACL set", path: body.path, details: aclText(body.acl) }];

    case OpCode.closeSession:
      return (body.paths ?? []).map((path) => ({
        action: "deleted",
        path,
        details: "its session ended",
      }));

    default:
      return [];
  }
}

/** The size of a node's data and, if the data is printable text, its beginning. */
export function dataText(data: Buffer | null): string {
  if (data === null) return "no data";

  const size = `${data.length} bytes`;
  const text = data.toString("utf8", 0, MAX_SHOWN_BYTES);
  const isPrintable = data.length > 0 && !/[\p{Cc}\ufffd]/u.test(text);
  if (!isPrintable) return size;

  const ellipsis = data.length > MAX_SHOWN_BYTES ? "…" : "";
  return `${size} ${JSON.stringify(text)}${ellipsis}`;
}

/** Formats an ACL as zkCli accepts it: `world:anyone:rwcda`. */
export function aclText(acl: readonly Acl[]): string {
  return acl.map(({ scheme, id, perms }) => `${scheme}:${id}:${permsText(perms)}`).join(",");
}

function permsText(perms: number): string {
  return [..."rwcda"].filter((_, bit) => (perms & (1 << bit)) !== 0).join("");
}

/**
 * Follows one node through successive txns. The end of a session deletes its ephemeral nodes,
 * whether the txn lists them or not.
 */
export class NodeHistory {
  readonly #path: string;
  /** The session that owns the node, while the node exists and is ephemeral. */
  #owner: SessionId | null = null;

  constructor(path: string) {
    this.#path = path;
  }

  /** What the txn does to this node. Must be called for each txn in order. */
  changes(txn: Txn): readonly NodeChange[] {
    const listed = changesOf(txn).filter(({ path }) => path === this.#path);
    const endsOwner = txn.type === OpCode.closeSession && txn.sessionId === this.#owner;
    const changes: readonly NodeChange[] =
      endsOwner && listed.length === 0
        ? [{ action: "deleted", path: this.#path, details: "its session ended" }]
        : listed;

    for (const { action, isEphemeral } of changes) {
      if (action === "created") this.#owner = isEphemeral === true ? txn.sessionId : null;
      if (action === "deleted") this.#owner = null;
    }
    return changes;
  }
}
