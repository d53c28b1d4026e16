/**
 * Judges a snapshot file by itself (the rule SnapshotStandsAlone). A recovery would hide much that
 * can be wrong in it, because the replay of the log sets nodes and ACLs again. But a backup, a
 * purge or Apache ZooKeeper may leave the file without that help.
 *
 * The server's loader is not used here: it is under test, and it fixes what it reads.
 */
import { gunzipSync } from "node:zlib";
import { textOf } from "../../../harness/requests/expected-writes.ts";
import { difference } from "../../../linearizability/server-rules/difference.ts";
import { storedOwner } from "../../../linearizability/server-rules/replicas.ts";
import type { ModelNode } from "../../../spec/models/znode-tree.ts";
import type { Acl } from "../../../spec/vocabulary.ts";
import { buffer, long, sessionId } from "../../../src/common/protocol/jute/fields.ts";
import { JuteReader } from "../../../src/common/protocol/jute/jute-reader.ts";
import { aclList, type RecordOf, StatPersisted } from "../../../src/common/protocol/records.ts";
import { ADLER_START, adler32 } from "../../../src/server/persistence/adler32.ts";
import { decompressor } from "../../../src/server/persistence/snapshot/compression.ts";
import {
  readTrailer,
  SNAPSHOT_HEADER_BYTES,
  type Trailer,
} from "../../../src/server/persistence/snapshot/snapshot-format.ts";
import { OPEN_ACL_KEY } from "../../../src/server/tree/acl/acl-cache.ts";
import { CONFIG_PATH } from "../../../src/server/tree/database.ts";
import { hex, type Version } from "./facts.ts";
import { unlessMalformed } from "./messages.ts";

interface StoredNode extends RecordOf<typeof StatPersisted> {
  readonly data: string | null;

  /** undefined if the file's list of ACLs lacks the node's key. */
  readonly acl: readonly Acl[] | undefined;
}

interface Contents {
  readonly sessions: readonly string[];
  readonly nodes: readonly (readonly [path: string, node: StoredNode])[];
  readonly trailer: Trailer;
}

const OPEN_ACL: readonly Acl[] = [{ perms: 31, scheme: "world", id: "anyone" }];

/**
 * Describes the first thing that is wrong in the file; null if there is none.
 * @param first the version whose zxid is in the name of the file
 */
export function snapshotDifference(name: string, bytes: Buffer, first: Version): string | null {
  const contents = unlessMalformed(() => readContents(plainBytesOf(name, bytes)));
  if (contents === null) return "it cannot be read";

  const { sessions, nodes, trailer } = contents;
  if (!trailer.valid) return trailer.reason;

  // A snapshot is fuzzy: each node may be that of any txn that was applied while it was written.
  const versions = [first];
  const lastZxid = trailer.digest?.zxid ?? Number.POSITIVE_INFINITY;
  for (let at = first.next; at !== null && at.zxid <= lastZxid; at = at.next) versions.push(at);

  const expectedSessions = [...first.tree.sessions].map(([id, timeoutMs]) => `${id} ${timeoutMs}`);
  const wrong =
    difference({ sessions }, { sessions: expectedSessions }) ?? digestDifference(trailer, versions);
  if (wrong !== null) return wrong;

  const stored = new Map(nodes);
  if (stored.size < nodes.length) return "a node occurs twice";
  for (const [path, node] of stored) {
    const wrongInNode = path === CONFIG_PATH ? null : nodeDifference(path, node, versions);
    if (wrongInNode !== null) return wrongInNode;
  }

  // A node that was deleted and created again counts as new, and the replay creates it.
  for (const [path, { czxid }] of first.tree.nodes) {
    const hasStayed = () => versions.every(({ tree }) => tree.nodes.get(path)?.czxid === czxid);
    if (!stored.has(path) && hasStayed()) return `${path} is missing`;
  }
  return null;
}

function digestDifference({ digest }: Trailer & { valid: true }, versions: readonly Version[]) {
  const { zxid, txn } = versions.at(-1)!;
  if (digest === null) return null;
  if (digest.zxid !== zxid) return `its digest is of ${hex(digest.zxid)}, which does not follow`;

  return txn?.digest ? difference(digest, { digest: txn.digest }) : null;
}

function nodeDifference(path: string, node: StoredNode, versions: readonly Version[]) {
  const states = versions.flatMap(({ tree }) => tree.nodes.get(path) ?? []);
  if (states.length === 0) return `${path} exists`;
  if (node.acl === undefined) return `the ACL of ${path} is not in its list of ACLs`;

  // The list of ACLs is written first, so a node may keep an older ACL than its other fields show.
  const aclDiffers = ({ acl }: ModelNode) => difference(node, { acl });
  const restDiffers = (state: ModelNode) => {
    const { acl: _, children: __, owner: ___, ...fields } = state;
    return difference(node, { ...fields, ephemeralOwner: storedOwner(state) });
  };

  const differs = [aclDiffers, restDiffers].find((test) => states.every(test));
  return differs === undefined ? null : `of ${path}, ${differs(states[0]!)}`;
}

function plainBytesOf(name: string, bytes: Buffer): Buffer {
  if (name.endsWith(".gz")) return gunzipSync(bytes);

  const pieces: Buffer[] = [];
  const stream = decompressor((piece) => pieces.push(Buffer.from(piece)));
  stream.push(bytes);
  stream.end();
  return Buffer.concat(pieces);
}

/** The format is that of Apache's SerializeUtils.serializeSnapshot. */
function readContents(bytes: Buffer): Contents {
  const reader = new JuteReader(bytes, SNAPSHOT_HEADER_BYTES);
  const listOf = <T>(read: () => T) => Array.from({ length: reader.int() }, read);

  const sessions = listOf(() => `${sessionId.read(reader)} ${reader.int()}`);
  const acls = new Map(listOf(() => [long.read(reader), aclList.read(reader)]));

  // The root has the empty path, and "/" marks the end.
  const nodes: [string, StoredNode][] = [];
  for (let path = reader.ustring(); path !== "/"; path = reader.ustring()) {
    const data = textOf(buffer.read(reader));
    const key = long.read(reader);
    const acl = key === OPEN_ACL_KEY ? OPEN_ACL : (acls.get(key) as Acl[] | undefined);
    nodes.push([path || "/", { data, acl, ...StatPersisted.read(reader) }]);
  }

  const end = bytes.length - reader.remaining;
  const trailer = readTrailer(bytes.subarray(end), adler32(ADLER_START, bytes, 0, end));
  return { sessions, nodes, trailer };
}
