/**
 * Compares a server's znodes and sessions with the reference tree (spec/models). Each function
 * describes the first difference, or returns null if there is none.
 */
import { textOf } from "../../harness/requests/expected-writes.ts";
import type { ModelNode, ZnodeTree } from "../../spec/models/znode-tree.ts";
import { formatSessionId, type SessionId } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../src/common/protocol/txn.ts";
import { CONFIG_PATH, type Database } from "../../src/server/tree/database.ts";
import { CONTAINER_OWNER, ttlOwner } from "../../src/server/tree/ephemeral-owner.ts";
import { difference } from "./difference.ts";

/** Compares what this txn has just changed: a znode, or the list of sessions. */
export function differenceAfter(
  database: Database,
  model: ZnodeTree,
  { body }: Txn,
): string | null {
  if ("path" in body) return nodeDifference(database, model, body.path);

  const changesSessions = body.type === OpCode.createSession || body.type === OpCode.closeSession;
  return changesSessions ? sessionDifference(database, model) : null;
}

/** Compares one znode. The configuration is skipped, because each server writes its own. */
function nodeDifference({ tree }: Database, model: ZnodeTree, path: string): string | null {
  const node = tree.get(path);
  const expected = model.nodes.get(path);
  if (path === CONFIG_PATH || node === expected) return null;
  if (node === undefined || expected === undefined) {
    return `${path} ${expected ? "is missing" : "exists"}`;
  }

  const found = Object.assign(tree.stat(node), {
    data: textOf(tree.data(node)),
    acl: tree.acl(node),
    children: tree.numChildren(node),
    owner: tree.ephemeralOwner(node),
  });
  const wrong = difference(found, {
    ...expected,
    children: expected.children.size,
    owner: storedOwner(expected),
  });
  return wrong && `of ${path}, ${wrong}`;
}

/** Compares all znodes of the model, and the sessions with their ephemeral nodes. */
export function treeDifference(database: Database, model: ZnodeTree): string | null {
  for (const path of model.nodes.keys()) {
    const wrong = nodeDifference(database, model, path);
    if (wrong !== null) return wrong;
  }

  return sessionDifference(database, model) ?? ephemeralDifference(database, model);
}

function sessionDifference(database: Database, model: ZnodeTree): string | null {
  const timeoutIn = ({ sessions }: Database | ZnodeTree, id: SessionId) =>
    sessions.has(id) ? `open with a timeout of ${sessions.get(id)} ms` : "closed";

  for (const id of [...database.sessions.keys(), ...model.sessions.keys()] as SessionId[]) {
    if (database.sessions.get(id) === model.sessions.get(id)) continue;
    return (
      `session ${formatSessionId(id)} is ${timeoutIn(database, id)}, ` +
      `but should be ${timeoutIn(model, id)}`
    );
  }
  return null;
}

/** A server deletes a session's znodes by its own list of them. */
function ephemeralDifference(database: Database, model: ZnodeTree): string | null {
  const owned = (tree: Database | ZnodeTree) => ({
    ephemerals: [...tree.sessions.keys()].flatMap((id) => tree.ephemeralsOf(id)),
  });
  return difference(owned(database), owned(model));
}

/** The `ephemeralOwner` that a server stores: a session, or a code for containers and TTLs. */
export function storedOwner({ owner }: ModelNode): bigint {
  if (owner === null || typeof owner === "bigint") return owner ?? 0n;
  return owner === "container" ? CONTAINER_OWNER : ttlOwner(owner.ttlMs);
}
