import * as fc from "fast-check";
import { expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import { request } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";

/** Enough nodes for the read-ahead to be used. */
const NODES = 6000;

function stage() {
  const server = new StandaloneServer();
  const client = server.connect();
  for (let i = 0; i < NODES; i++) {
    client.send(request(i, ...op.create(`/n${i}`, { data: `data ${i}` })));
  }
  expect(server.database.tree.warmer.isWorthwhile).toBe(true);
  return server;
}

const path = fc.nat({ max: NODES + 50 }).map((i) => `/n${i}`);
const asked: fc.Arbitrary<op.RawRequest> = fc.oneof(
  path.map((p) => op.getData(p)),
  path.map((p) => op.exists(p)),
  path.map((p) => op.setData(p, "changed")),
  path.map((p) => op.remove(p)),
  fc.constantFrom(
    op.getData("/"),
    op.getData(""),
    op.ping,
    op.empty(OpCode.getData),
    op.cut(op.getData("/n1"), 2),
  ),
  fc.string({ maxLength: 300 }).map((text) => op.getData(text)),
);

test("requests in one chunk get the same answers as single ones", async () => {
  const ahead = stage();
  const single = stage();
  let xid = 1;

  await fc.assert(
    fc.property(fc.array(asked, { minLength: 1, maxLength: 250 }), fc.nat(200), (requests, cut) => {
      const frames = requests.map(([type, write]) => request(xid++, type, write));
      const bytes = Buffer.concat(frames);
      const a = ahead.connect();
      const b = single.connect();

      a.send(bytes.subarray(0, cut)).send(bytes.subarray(cut));
      for (const frame of frames) b.send(frame);

      expect(a.replies().map(({ xid, err, body }) => [xid, err, body.toString("hex")])).toEqual(
        b.replies().map(({ xid, err, body }) => [xid, err, body.toString("hex")]),
      );
    }),
    { numRuns: 60 },
  );
});

test("prefetching arbitrary bytes throws nothing and changes nothing", async () => {
  const { database } = stage();
  const before = database.digest;
  const { warmer } = database.tree;

  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 400 }), fc.nat(400), (bytes, at) => {
      warmer.announce(bytes, Math.min(at, bytes.length), bytes.length);
      warmer.warm();
    }),
  );

  const server = stage();
  await fc.assert(
    fc.property(
      fc.array(fc.oneof(fc.constantFrom(0, 0, 0, 1, 4, 16, 255), fc.nat(255)), {
        minLength: 130,
        maxLength: 600,
      }),
      (garbage) => {
        server.connect().send(Buffer.from(garbage));
      },
    ),
  );

  expect(database.digest).toEqual(before);
});
