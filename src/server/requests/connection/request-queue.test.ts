import { expect, test } from "vitest";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { PendingRequest, RequestQueue } from "./request-queue.ts";

test("a queue counts the bytes of all its requests, and those of its reads apart", () => {
  const queue = new RequestQueue();
  const counts = () => ({ all: queue.chargeBytes, reads: queue.readBytes });
  const push = (op: number, bytes: number) =>
    queue.push(new PendingRequest(1, op, 0, Buffer.alloc(bytes), 0, bytes));

  push(OpCode.setData, 100);
  push(OpCode.getData, 10);
  push(OpCode.sync, 1);
  expect(counts()).toEqual({ all: 111, reads: 10 });

  queue.shift();
  expect(counts()).toEqual({ all: 11, reads: 10 });
  queue.shift();
  expect(counts()).toEqual({ all: 1, reads: 0 });
  queue.shift();
  expect(counts()).toEqual({ all: 0, reads: 0 });
});
