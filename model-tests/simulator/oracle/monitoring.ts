import { difference } from "../../../linearizability/server-rules/difference.ts";
import { formatSessionId } from "../../../spec/vocabulary.ts";
import { FourLetterWords } from "../../../src/server/admin/four-letter-words.ts";
import type { Server } from "../../../src/server/server.ts";
import { CONFIG_PATH } from "../../../src/server/tree/database.ts";
import type { Conversation } from "./conversation.ts";
import { hex, type Version } from "./facts.ts";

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
