import { expect, test } from "vitest";
import {
  createBody,
  deleteBody,
  setDataBody,
  Txns,
} from "../../../../harness/fixtures/tree-txns.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import type { Txn } from "../../../common/protocol/txn.ts";
import { Database } from "../../tree/database.ts";
import { writeTxnReply } from "./txn-reply.ts";

/** The error follows the length, the xid and the zxid. */
const ERROR_OFFSET = 16;

function errorInReply(txn: Txn): number {
  const database = new Database();
  const writer = new JuteWriter();
  writeTxnReply(writer, txn, database.apply(txn));
  return writer.take().readInt32BE(ERROR_OFFSET);
}

test.for([
  { body: setDataBody("/missing", "x", 1), error: ErrorCode.NONODE },
  { body: deleteBody("/missing"), error: ErrorCode.NONODE },
  { body: createBody("/missing/child"), error: ErrorCode.NONODE },
  { body: createBody("/zookeeper"), error: ErrorCode.NODEEXISTS },
])(
  "a txn that does not fit this tree gets its error, alone or in a multi: %#",
  ({ body, error }) => {
    const txns = new Txns();
    expect(errorInReply(txns.of(body))).toBe(error);
    expect(errorInReply(txns.multi(createBody("/fits"), body))).toBe(error);
  },
);
