/**
 * Every record of ZooKeeper's client protocol, declared once, with the names of zookeeper.jute. A
 * declaration lists the fields in wire order; it provides `read`, `write` and the TypeScript type
 * (jute/record.ts).
 *
 * Buffers are views into the message that was read. A null `ustring` or vector is read as empty
 * where the difference has no meaning.
 */
import {
  bool,
  buffer,
  clampedLong,
  type Field,
  int,
  long,
  nullableUstring,
  sessionId,
  trailing,
  ustring,
  vector,
  zxid,
} from "./jute/fields.ts";
import { type RecordOf, record } from "./jute/record.ts";

export type { RecordOf } from "./jute/record.ts";

// ---- connection

/**
 * `readOnly` is null for clients before 3.4, which do not send it; the response to them omits it
 * too.
 */
export const ConnectRequest = record({
  protocolVersion: int,
  lastZxidSeen: zxid,
  /** The requested session timeout in ms. */
  timeOut: int,
  /** 0 asks for a new session. */
  sessionId: sessionId,
  passwd: buffer,
  readOnly: trailing(bool),
});

/** If `timeOut` and `sessionId` are 0, the server refuses the session. */
export const ConnectResponse = record({
  protocolVersion: int,
  timeOut: int,
  sessionId: sessionId,
  passwd: buffer,
  readOnly: trailing(bool),
});

/**
 * Precedes every request after the ConnectRequest. `type` is an OpCode; the reply repeats `xid`.
 */
export const RequestHeader = record({ xid: int, type: int });
export const ReplyHeader = record({ xid: int, zxid: zxid, err: int });
export const AuthPacket = record({ type: int, scheme: ustring, auth: buffer });
export const SaslRequest = record({ token: buffer });
export const SaslResponse = record({ token: buffer });
export const WatcherEvent = record({ type: int, state: int, path: ustring });
export const ErrorResponse = record({ err: int });

// ---- records within other records

export const IdRecord = record({ scheme: ustring, id: ustring });

/** One ACL may have thousands of entries, so it has a specialized `read` and `write`. */
export const AclRecord = record(
  { perms: int, scheme: ustring, id: ustring },
  {
    read: (reader) => ({
      perms: reader.int(),
      scheme: ustring.read(reader),
      id: ustring.read(reader),
    }),
    write: (writer, { perms, scheme, id }) => {
      writer.int(perms);
      writer.ustring(scheme);
      writer.ustring(id);
    },
  },
);
const aclVector = vector(AclRecord);

/** All permissions for everyone (ZooDefs.Ids.OPEN_ACL_UNSAFE), as a value and encoded. */
const OPEN_ACL: readonly RecordOf<typeof AclRecord>[] = [
  { perms: 31, scheme: "world", id: "anyone" },
];
const OPEN_ACL_BYTES = Buffer.from("000000010000001f00000005776f726c6400000006616e796f6e65", "hex");

/**
 * An access control list. It has the format of a vector, but saves memory in two cases. The open
 * ACL, which nearly all nodes have, is decoded to one shared list, because a multi may create ten
 * thousand nodes. An entry that is repeated, perhaps sixty thousand times, is decoded once.
 */
export const aclList: Field<readonly RecordOf<typeof AclRecord>[]> = {
  ...aclVector,
  read: (reader) => {
    if (reader.skipIfNext(OPEN_ACL_BYTES)) return OPEN_ACL;

    const entries: RecordOf<typeof AclRecord>[] = [];
    const count = reader.vectorCount();
    while (entries.length < count) {
      const from = reader.offset;
      const entry = AclRecord.read(reader);
      const to = reader.offset;
      entries.push(entry);

      while (entries.length < count && reader.skipIfRepeated(from, to)) entries.push(entry);
    }
    return entries;
  },
  write: (writer, acl) => {
    if (acl === OPEN_ACL) {
      writer.raw(OPEN_ACL_BYTES);
    } else {
      aclVector.write(writer, acl);
    }
  },
};

/**
 * The metadata of a znode as clients see it, in 68 bytes. Times are in ms since 1970. `cversion`
 * counts creations and deletions of children: it is twice the stored counter minus `numChildren`.
 */
export const Stat = record({
  czxid: zxid,
  mzxid: zxid,
  ctime: long,
  mtime: long,
  version: int,
  cversion: int,
  aversion: int,
  /** 0 unless the node is ephemeral. */
  ephemeralOwner: sessionId,
  dataLength: int,
  numChildren: int,
  pzxid: zxid,
});

/**
 * The metadata of a znode in a snapshot, in 60 bytes. `cversion` is the stored counter. Special
 * values of `ephemeralOwner` mark container and TTL nodes.
 */
export const StatPersisted = record({
  czxid: zxid,
  mzxid: zxid,
  ctime: long,
  mtime: long,
  version: int,
  cversion: int,
  aversion: int,
  ephemeralOwner: sessionId,
  pzxid: zxid,
});

// ---- writes

/** Also the request of create2 and createContainer. */
export const CreateRequest = record({ path: ustring, data: buffer, acl: aclList, flags: int });

/** `ttl` is in ms. */
export const CreateTTLRequest = record({
  path: ustring,
  data: buffer,
  acl: aclList,
  flags: int,
  ttl: clampedLong,
});

export const CreateResponse = record({ path: ustring });
/** Response to create2, createContainer and createTTL. */
export const Create2Response = record({ path: ustring, stat: Stat });

export const DeleteRequest = record({ path: ustring, version: int });

/** This request is frequent, so it has a specialized `read`, which is faster. */
export const SetDataRequest = record(
  { path: ustring, data: buffer, version: int },
  {
    read: (reader) => ({
      path: ustring.read(reader),
      data: reader.buffer(),
      version: reader.int(),
    }),
  },
);
export const SetDataResponse = record({ stat: Stat });

/** `version` is compared with the node's `aversion`. */
export const SetACLRequest = record({ path: ustring, acl: aclList, version: int });
export const SetACLResponse = record({ stat: Stat });

/** Occurs only inside a multi. */
export const CheckVersionRequest = record({ path: ustring, version: int });

/** Answered with a GetDataResponse. A null list was not given, which differs from an empty one. */
export const ReconfigRequest = record({
  joiningServers: nullableUstring,
  leavingServers: nullableUstring,
  newMembers: nullableUstring,
  curConfigId: clampedLong,
});

/** Forwarded by a learner to its leader when a client opens a session. */
export const CreateSessionRequest = record({ timeOut: int });

// ---- reads

export const ExistsRequest = record({ path: ustring, watch: bool });
export const ExistsResponse = record({ stat: Stat });
export const GetDataRequest = record({ path: ustring, watch: bool });
export const GetDataResponse = record({ data: buffer, stat: Stat });
export const GetACLRequest = record({ path: ustring });
export const GetACLResponse = record({ acl: aclList, stat: Stat });

/** Also the request of getChildren2. */
export const GetChildrenRequest = record({ path: ustring, watch: bool });
export const GetChildrenResponse = record({ children: vector(ustring) });
export const GetChildren2Response = record({ children: vector(ustring), stat: Stat });
export const SyncRequest = record({ path: ustring });
export const SyncResponse = record({ path: ustring });

/** Null, blank and "/" select all ephemeral nodes of the session. */
export const GetEphemeralsRequest = record({ prefixPath: nullableUstring });
export const GetEphemeralsResponse = record({ ephemerals: vector(ustring) });
export const GetAllChildrenNumberRequest = record({ path: ustring });
export const GetAllChildrenNumberResponse = record({ totalNumber: int });

export const ClientInfo = record({ authScheme: ustring, user: ustring });
export const WhoAmIResponse = record({ clientInfo: vector(ClientInfo) });

// ---- watches

export const AddWatchRequest = record({ path: ustring, mode: int });

/** `type` is a WatcherType. */
export const CheckWatchesRequest = record({ path: ustring, type: int });
export const RemoveWatchesRequest = record({ path: ustring, type: int });

/**
 * A client that has reconnected registers its watches again. `relativeZxid` is the last zxid that
 * it has seen, so that the server can report the changes that it has missed.
 */
export const SetWatches = record({
  relativeZxid: zxid,
  dataWatches: vector(ustring),
  existWatches: vector(ustring),
  childWatches: vector(ustring),
});

export const SetWatches2 = record({
  relativeZxid: zxid,
  dataWatches: vector(ustring),
  existWatches: vector(ustring),
  childWatches: vector(ustring),
  persistentWatches: vector(ustring),
  persistentRecursiveWatches: vector(ustring),
});

// ---- multi (see multi.ts)

export const MultiHeader = record({ type: int, done: bool, err: int });

// ---- ensemble

/**
 * Data of FOLLOWERINFO and OBSERVERINFO. Old peers send 8 bytes (no protocolVersion) or 12 (no
 * configVersion).
 */
export const LearnerInfo = record({
  serverid: long,
  protocolVersion: trailing(int),
  configVersion: trailing(long),
});
