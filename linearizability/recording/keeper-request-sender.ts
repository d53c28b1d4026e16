/**
 * Sends the requests of ClickHouse Keeper for a `RecordedClient`. The client library does not offer
 * them, so they are encoded here and put into the queue of its connection. There they keep their
 * order among its other requests. Arguments and results have the form of the history.
 */
import { Request } from "../../src/client/connection/request.ts";
import type { MultiResult, ZooKeeper } from "../../src/client/index.ts";
import { OPEN_ACL, toBytes } from "../../src/client/operations.ts";
import { withChroot, withoutChroot } from "../../src/client/replies.ts";
import { required } from "../../src/common/assert.ts";
import type { Field } from "../../src/common/protocol/jute/fields.ts";
import type { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import type { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import {
  type ExpectedStat,
  type KeeperChange,
  KeeperRequests,
  keeperMultiTypes,
  ListKind,
  ListWithDataResponse,
} from "../../src/common/protocol/keeper.ts";
import {
  type MultiOp,
  multiResultTypes,
  readParts,
  type MultiResult as WireResult,
  writeOps,
} from "../../src/common/protocol/multi.ts";
import { CreateFlags, KeeperOpCode, OpCode } from "../../src/common/protocol/opcodes.ts";
import { CreateResponse, GetChildren2Response } from "../../src/common/protocol/records.ts";
import type {
  FilteredListArgs,
  FilteredListResult,
  KeeperOperation,
  StatRecord,
  SubOperation,
  SubResult,
} from "../history/format.ts";
import { type Run, statRecord, subResult, text } from "./client-operations.ts";

/** The results of Keeper's ops have the form of a create's or a check's, and are read as those. */
const RESULT_TYPES = new Map<number, Field<WireResult>>([
  ...multiResultTypes,
  [KeeperOpCode.createIfNotExists, multiResultTypes.get(OpCode.create)!],
  [KeeperOpCode.tryRemove, multiResultTypes.get(OpCode.check)!],
  [KeeperOpCode.removeRecursive, multiResultTypes.get(OpCode.check)!],
  [KeeperOpCode.checkNotExists, multiResultTypes.get(OpCode.check)!],
  [KeeperOpCode.checkStat, multiResultTypes.get(OpCode.check)!],
]);

export class KeeperRequestSender {
  readonly #zk: ZooKeeper;
  readonly #run: Run;

  constructor(zk: ZooKeeper, run: Run) {
    this.#zk = zk;
    this.#run = run;
  }

  multi(ops: readonly KeeperOperation[]): Promise<unknown> {
    const wireOps = ops.map((op) => toWire(op, this.#zk.chroot));
    const send = () =>
      this.#send<readonly MultiResult[]>(
        OpCode.multi,
        (writer) => writeOps(writer, wireOps, keeperMultiTypes),
        (reader) => readParts(reader, RESULT_TYPES),
      );

    return this.#run("keeperMulti", { ops }, send, (results) => ({
      results: results.map(subResult),
    }));
  }

  /** Sends one of Keeper's ops as a request of its own. */
  alone(operation: Exclude<KeeperOperation, SubOperation>): Promise<unknown> {
    const { chroot } = this.#zk;
    const { op, args } = operation;
    const wireOp = toWire(operation, chroot);

    const read = (reader: JuteReader): SubResult =>
      op === "createIfNotExists"
        ? { path: withoutChroot(CreateResponse.read(reader).path, chroot) }
        : {};
    const send = () =>
      this.#send<SubResult>(
        wireOp.type,
        (writer) => required(keeperMultiTypes.get(wireOp.type), op).write(writer, wireOp),
        read,
      );

    if (op === "checkNotExists" || op === "checkStat") return this.#run(op, args, send, () => ({}));
    return this.#run("keeperMulti", { ops: [operation] }, send, (one) => ({ results: [one] }));
  }

  /** Sends a filteredList, or a listWithData if the children's Stats or data are wanted. */
  list(args: FilteredListArgs): Promise<FilteredListResult> {
    const { withStat = false, withData = false } = args;
    const path = withChroot(args.path, this.#zk.chroot);
    const fields = { path, watch: false, kind: ListKind[args.kind] };

    const sendPlain = () => {
      const type = KeeperOpCode.filteredList;
      const write = (writer: JuteWriter) =>
        KeeperRequests.filteredList.write(writer, { type, ...fields });
      return this.#send<FilteredListResult>(type, write, readPlainList);
    };

    const sendDetailed = () => {
      const type = KeeperOpCode.listWithData;
      const write = (writer: JuteWriter) =>
        KeeperRequests.listWithData.write(writer, { type, ...fields, withStat, withData });
      return this.#send<FilteredListResult>(type, write, readDetailedList);
    };

    const send = withStat || withData ? sendDetailed : sendPlain;
    return this.#run("filteredList", args, send, (result) => result);
  }

  #send<T>(
    op: number,
    write: (writer: JuteWriter) => void,
    read: (reader: JuteReader) => unknown,
  ): Promise<T> {
    const request = new Request(op, null);
    request.readBody = read;
    const promise = request.promise<T>();

    // Without a writer, the connection has already rejected the promise.
    const writer = this.#zk.core.open(request);
    if (writer !== null) {
      write(writer);
      this.#zk.core.seal(request);
    }
    return promise;
  }
}

function readPlainList(reader: JuteReader): FilteredListResult {
  const { children, stat } = GetChildren2Response.read(reader);
  return { children, stat: statRecord(stat) };
}

function readDetailedList(reader: JuteReader): FilteredListResult {
  const { children, stat, stats, data } = ListWithDataResponse.read(reader);
  return {
    children,
    stat: statRecord(stat),
    childStats: stats.map(statRecord),
    childData: data.map(text),
  };
}

function toWire({ op, args }: KeeperOperation, chroot: string): MultiOp | KeeperChange {
  const path = withChroot(args.path, chroot);

  switch (op) {
    case "create":
    case "createIfNotExists": {
      const type = op === "create" ? OpCode.create : KeeperOpCode.createIfNotExists;
      const { data, acl = OPEN_ACL, mode } = args;
      return { type, path, data: toBytes(data), acl, flags: CreateFlags[mode] };
    }

    case "setData":
      return { type: OpCode.setData, path, data: toBytes(args.data), version: args.version };
    case "delete":
    case "check":
      return { type: OpCode[op], path, version: args.version };
    case "tryRemove":
    case "checkNotExists":
      return { type: KeeperOpCode[op], path, version: args.version };
    case "removeRecursive":
      return { type: KeeperOpCode[op], path, limit: args.limit };
    case "checkStat":
      return { type: KeeperOpCode[op], path, version: args.version, stat: toExpected(args.stat) };
  }
}

/** On the wire, -1 stands for a field that is not compared. */
function toExpected({ ephemeralOwner = "-1", ...numbers }: Partial<StatRecord>): ExpectedStat {
  return {
    czxid: -1,
    mzxid: -1,
    pzxid: -1,
    ctime: -1,
    mtime: -1,
    version: -1,
    cversion: -1,
    aversion: -1,
    dataLength: -1,
    numChildren: -1,
    ...numbers,
    ephemeralOwner: BigInt.asIntN(64, BigInt(ephemeralOwner)),
  } as ExpectedStat;
}
