/**
 * The requests that ClickHouse Keeper adds to ZooKeeper's client protocol (ClickHouse's
 * ZooKeeperCommon.cpp). A server takes them only with `zoetrope.keeperExtensions`; see
 * docs/design/clients.md.
 */
import {
  bool,
  buffer,
  byte,
  clampedLong,
  type Field,
  int,
  sessionId,
  tag,
  uint32,
  ustring,
  vector,
} from "./jute/fields.ts";
import { type RecordOf, record } from "./jute/record.ts";
import { byType, type MultiOp, multiOpTypes } from "./multi.ts";
import { KeeperOpCode, OpCode } from "./opcodes.ts";
import { CheckVersionRequest, CreateRequest, GetDataRequest, Stat } from "./records.ts";

// ---- how a client learns of the extensions

/** The first request of each ClickHouse session is a getData of this path. */
export const FEATURE_FLAGS_PATH = "/keeper/feature_flags";

/** With the feature `max_request_size`, this node has that size in bytes, as a decimal number. */
export const MAX_REQUEST_SIZE_PATH = "/keeper/max_request_size";

/** Keeper's features (KeeperFeatureFlag). The index of each is the number of its flag. */
export const KEEPER_FEATURES = [
  "filtered_list",
  "multi_read",
  "check_not_exists",
  "create_if_not_exists",
  "remove_recursive",
  "multi_watches",
  "check_stat",
  "persistent_watches",
  "create_with_stats",
  "try_remove",
  "list_with_stat_and_data",
  "get_children_recursive",
  "create_ttl",
  "create_container",
  "max_request_size",
] as const;
export type KeeperFeature = (typeof KEEPER_FEATURES)[number];

/** The data of FEATURE_FLAGS_PATH: two bytes, in which flag 0 is the highest bit of the first. */
export function encodeFeatureFlags(features: readonly KeeperFeature[]): Buffer {
  let bits = 0;
  for (const feature of features) bits |= 0x8000 >>> KEEPER_FEATURES.indexOf(feature);
  return Buffer.from([bits >>> 8, bits & 0xff]);
}

// ---- requests

/** Which children a filtered list has. */
export const ListKind = { all: 0, persistent: 1, ephemeral: 2 } as const;

/** The Stat of a checkStat. In each field, -1 stands for any value. */
const ExpectedStat = record({
  czxid: clampedLong,
  mzxid: clampedLong,
  ctime: clampedLong,
  mtime: clampedLong,
  version: int,
  cversion: int,
  aversion: int,
  ephemeralOwner: sessionId,
  dataLength: int,
  numChildren: int,
  pzxid: clampedLong,
});
export type ExpectedStat = RecordOf<typeof ExpectedStat>;

const listFields = { ...GetDataRequest.fields, kind: byte };

/** `limit` is a number of nodes. */
const subtreeFields = { path: ustring, limit: uint32 };

/** The record of each request, with a `type` that takes no bytes. */
export const KeeperRequests = {
  filteredList: record({ type: tag(KeeperOpCode.filteredList), ...listFields }),
  checkNotExists: record({ type: tag(KeeperOpCode.checkNotExists), ...CheckVersionRequest.fields }),
  createIfNotExists: record({ type: tag(KeeperOpCode.createIfNotExists), ...CreateRequest.fields }),
  removeRecursive: record({ type: tag(KeeperOpCode.removeRecursive), ...subtreeFields }),
  checkStat: record({
    type: tag(KeeperOpCode.checkStat),
    ...CheckVersionRequest.fields,
    stat: ExpectedStat,
  }),
  tryRemove: record({ type: tag(KeeperOpCode.tryRemove), ...CheckVersionRequest.fields }),
  listWithData: record({
    type: tag(KeeperOpCode.listWithData),
    ...listFields,
    withStat: bool,
    withData: bool,
  }),
  listRecursive: record({ type: tag(KeeperOpCode.listRecursive), ...subtreeFields }),
} as const;

const changes = [
  KeeperRequests.checkNotExists,
  KeeperRequests.createIfNotExists,
  KeeperRequests.removeRecursive,
  KeeperRequests.checkStat,
  KeeperRequests.tryRemove,
] as const;

/** An op that Keeper allows in a multi, and Apache ZooKeeper does not. */
export type KeeperChange = RecordOf<(typeof changes)[number]>;

const keeperChangeTypes = byType<KeeperChange>(changes);

export const isKeeperChange = (type: number): boolean => keeperChangeTypes.has(type);

/** The records of all ops that a multi can have with the extensions, by opcode. */
export const keeperMultiTypes = new Map<number, Field<MultiOp | KeeperChange>>([
  ...multiOpTypes,
  ...keeperChangeTypes,
]);

const reads = [
  record({ type: tag(OpCode.exists), ...GetDataRequest.fields }),
  record({ type: tag(OpCode.getData), ...GetDataRequest.fields }),
  record({ type: tag(OpCode.getChildren), ...GetDataRequest.fields }),
  record({ type: tag(OpCode.getChildren2), ...GetDataRequest.fields }),
  KeeperRequests.filteredList,
  KeeperRequests.listWithData,
] as const;

/** An op that Keeper allows in a multiRead. Apache allows only getData and getChildren. */
export type KeeperRead = RecordOf<(typeof reads)[number]>;

/** The records of these ops, by opcode. */
export const keeperReadTypes: ReadonlyMap<number, Field<KeeperRead>> = byType<KeeperRead>(reads);

// ---- answers
//
// filteredList is answered like getChildren2, and createIfNotExists like create. The answers of the
// other changes are empty.

/** `stats` and `data` have one entry for each child, or none if they were not asked for. */
export const ListWithDataResponse = record({
  children: vector(ustring),
  stat: Stat,
  stats: vector(Stat),
  data: vector(buffer),
});

/** The whole paths of the descendants, level by level. */
export const ListRecursiveResponse = record({ paths: vector(ustring) });
