/**
 * Sends the requests of ClickHouse Keeper for a `RecordedClient`. The client library does not offer
 * them, so they are encoded here and put into the queue of its connection. There they keep their
 * order among its other requests. Arguments have the form of the history. The answers are only
 * recorded, and not returned.
 */
import { Request } from "../../src/client/connection/request.ts";
import type { ZooKeeper } from "../../src/client/index.ts";
import { OPEN_ACL, toBytes } from "../../src/client/operations.ts";
import { withChroot } from "../../src/client/replies.ts";
import { required } from "../../src/common/assert.ts";
import type { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import {
  type ExpectedStat,
  type KeeperChange,
  KeeperRequests,
  keeperMultiTypes,
  ListKind,
} from "../../src/common/protocol/keeper.ts";
import { type MultiOp, writeOps } from "../../src/common/protocol/multi.ts";
import { CreateFlags, KeeperOpCode, OpCode } from "../../src/common/protocol/opcodes.ts";
import type {
  FilteredListArgs,
  KeeperOperation,
  StatRecord,
  SubOperation,
} from "../history/format.ts";

export class KeeperRequestSender {
  readonly #zk: ZooKeeper;

  constructor(zk: ZooKeeper) {
    this.#zk = zk;
  }

  multi(ops: readonly KeeperOperation[]): Promise<void> {
    const wireOps = ops.map((op) => toWire(op, this.#zk.chroot));
    return this.#send(OpCode.multi, (writer) => writeOps(writer, wireOps, keeperMultiTypes));
  }

  /** Sends one of Keeper's ops as a request of its own. */
  alone(operation: Exclude<KeeperOperation, SubOperation>): Promise<void> {
    const wireOp = toWire(operation, this.#zk.chroot);
    const record = required(keeperMultiTypes.get(wireOp.type), operation.op);
    return this.#send(wireOp.type, (writer) => record.write(writer, wireOp));
  }

  /** Sends a filteredList, or a listWithData if the children's Stats or data are wanted. */
  list(args: FilteredListArgs): Promise<void> {
    const { withStat = false, withData = false } = args;
    const path = withChroot(args.path, this.#zk.chroot);
    const fields = { path, watch: false, kind: ListKind[args.kind] };

    if (withStat || withData) {
      const type = KeeperOpCode.listWithData;
      return this.#send(type, (writer) =>
        KeeperRequests.listWithData.write(writer, { type, ...fields, withStat, withData }),
      );
    }

    const type = KeeperOpCode.filteredList;
    return this.#send(type, (writer) =>
      KeeperRequests.filteredList.write(writer, { type, ...fields }),
    );
  }

  #send(op: number, write: (writer: JuteWriter) => void): Promise<void> {
    const request = new Request(op, null);

    // The library looks for errors among the results of a multi. It is given none to look at.
    request.readBody = () => [];
    const promise = request.promise<void>();

    // Without a writer, the connection has already rejected the promise.
    const writer = this.#zk.core.open(request);
    if (writer !== null) {
      write(writer);
      this.#zk.core.seal(request);
    }
    return promise;
  }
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
