/**
 * Compares a simulated server with the reference tree (spec/models): its znodes and sessions, and
 * its answers to the four-letter words. Each function describes the first difference, or returns
 * null if there is none.
 */

import { textOf } from "../../../harness/requests/expected-writes.ts";
import type { ModelNode, ZnodeTree } from "../../../spec/models/znode-tree.ts";
import { formatSessionId } from "../../../spec/vocabulary.ts";
import { FourLetterWords } from "../../../src/server/admin/four-letter-words.ts";
import type { Server } from "../../../src/server/server.ts";
import { CONFIG_PATH, type Database } from "../../../src/server/tree/database.ts";
import { CONTAINER_OWNER, ttlOwner } from "../../../src/server/tree/ephemeral-owner.ts";
import type { Conversation } from "./conversation.ts";
import { hex, type Version } from "./facts.ts";
import { difference } from "./messages.ts";

/** The node that the operation "wrong tree" changes. The clients of such a run leave it alone. */
export const SPOILED_PATH = "/zookeeper";

/** Compares one znode. The configuration is skipped, because each server writes its own. */
export function nodeDifference({ tree }: Database, model: ZnodeTree, path: string): string | null {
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

  const owned = (tree: Database | ZnodeTree) => ({
    sessions: [...tree.sessions].map(
      ([id, timeoutMs]) => `${formatSessionId(id)} (${timeoutMs} ms)`,
    ),
    ephemerals: [...tree.sessions.keys()].flatMap((id) => tree.ephemeralsOf(id)),
  });
  return difference(owned(database), owned(model));
}

/**
 * Compares the four-letter words of a server that has answered every request. `conversations` are
 * all of its client connections.
 */
export function monitoringDifference(
  server: Server,
  version: Version,
  conversations: readonly Conversation[],
  { voters, hadWrongTree }: { voters: number; hadWrongTree: boolean },
): string | null {
  const { nodes, sessions } = version.tree;
  const words = new FourLetterWords(server);
  const ask = (word: string) => words.answer(word, Buffer.alloc(0))!;

  const ephemerals = [...nodes].flatMap(([path, { owner }]) =>
    typeof owner === "bigint" ? [path] : [],
  );

  // For each connection, the paths that it watches.
  const watched = (...kinds: (keyof Conversation["watches"]["paths"])[]) =>
    conversations.map(({ watches }) => [
      ...new Set(kinds.flatMap((kind) => [...watches.paths[kind]])),
    ]);
  const ofData = watched("data", "persistent", "persistentRecursive");
  const paths = [...new Set(ofData.flat())];

  const sizes = [...nodes].map(([path, { data }]) =>
    Buffer.byteLength(path + ((path === CONFIG_PATH ? server.database.configText : data) ?? "")),
  );

  const metrics = Array.from(ask("mntr").matchAll(/^zk_(\w+)\t(\d+)$/gm), ([, key, value]) => [
    key,
    Number(value),
  ]);

  // Until its first txn, a leader shows the beginning of its epoch.
  const epochZxid =
    server.view.mode() === "leader" ? server.member.peer.context.newEpoch * 2 ** 32 : 0;
  const listed = (word: string) => ask(word).match(/(?<=^\t?)\/.*$/gm) ?? [];

  return difference(
    {
      mntr: Object.fromEntries(metrics),
      srvr: { zxid: /^Zxid: (.*)/m.exec(ask("srvr"))?.[1] },
      isro: ask("isro"),
      dump: listed("dump"),
      wchc: listed("wchc"),
      wchp: listed("wchp"),
      wchs: ask("wchs"),
      cons: ask("cons").match(/(?<=sid=)\w+/g) ?? [],
    },
    {
      mntr: {
        // Apache counts the root twice.
        znode_count: nodes.size + 1,
        ephemerals_count: ephemerals.length,
        global_sessions: sessions.size,
        approximate_data_size: sizes.reduce((a, b) => a + b),
        watch_count: ofData.flat().length + watched("children", "persistent").flat().length,
        num_alive_connections: conversations.length,
        outstanding_requests: 0,
        ...(!hadWrongTree && { digest_mismatches_count: 0 }),
        ...(server.view.mode() === "leader" && {
          // A server that a reconfig has removed may still follow, and is counted too.
          synced_followers: voters - 1 + (server.view.leader()?.syncedNonVotingFollowers ?? 0),
        }),
      },
      srvr: { zxid: hex(Math.max(version.zxid, epochZxid)) },
      isro: "rw",
      dump: ephemerals,
      wchc: ofData.flat(),
      wchp: paths,
      wchs:
        `${ofData.filter((own) => own.length > 0).length} connections watching ${paths.length} ` +
        `paths\nTotal watches:${ofData.flat().length}\n`,
      cons: conversations.flatMap(({ handshake: { session } }) =>
        session === null ? [] : [formatSessionId(session.id)],
      ),
    },
  );
}

/** The `ephemeralOwner` that a server stores: a session, or a code for containers and TTLs. */
export function storedOwner({ owner }: ModelNode): bigint {
  if (owner === null || typeof owner === "bigint") return owner ?? 0n;
  return owner === "container" ? CONTAINER_OWNER : ttlOwner(owner.ttlMs);
}
