import { expect, test } from "vitest";
import { StandaloneServer } from "../../../../harness/in-memory/standalone-server.ts";
import { type RawClient, type Reply, request } from "../../../../harness/wire/raw-client.ts";
import * as op from "../../../../harness/wire/raw-requests.ts";
import { JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { Stat } from "../../../common/protocol/records.ts";

const COUNT = 5000;

function withManyChildren(): { server: StandaloneServer; client: RawClient } {
  const server = new StandaloneServer();
  const client = server.connect();
  client.one(...op.create("/many"));
  client.one(...op.multi(Array.from({ length: COUNT }, (_, i) => op.create(`/many/${i}`))));
  return { server, client };
}

function namesOf({ body }: Reply): { names: Set<string>; reader: JuteReader } {
  const reader = new JuteReader(body);
  const names = new Set(Array.from({ length: reader.int() }, () => reader.ustring() as string));
  return { names, reader };
}

test("thousands of children are listed as they are after each change", () => {
  const { client } = withManyChildren();
  const list = (): Set<string> => namesOf(client.one(...op.getChildren("/many"))).names;
  const names = new Set(Array.from({ length: COUNT }, (_, i) => `${i}`));
  expect(list()).toEqual(names);
  client.one(...op.create("/many/new"));
  expect(list()).toEqual(names.add("new"));
  client.one(...op.remove("/many/7"));
  names.delete("7");
  expect(list()).toEqual(names);
});

test("getChildren2 adds the node's Stat to a long list, and later requests are answered as usual", () => {
  const { client } = withManyChildren();
  for (let time = 0; time < 2; time++) {
    const { names, reader } = namesOf(client.one(OpCode.getChildren2, op.getChildren("/many")[1]));
    expect(names.size).toBe(COUNT);
    expect(Stat.read(reader)).toMatchObject({ numChildren: COUNT, cversion: COUNT });
    expect(reader.remaining).toBe(0);
    expect(client.one(...op.getData("/many")).err).toBe(0);
  }
});

test("clients that list the same children share the memory of the answer", () => {
  const { server } = withManyChildren();
  const [first, second] = [server.connect(), server.connect()].map((client) => {
    client.send(request(1, ...op.getChildren("/many")));
    return client.received.reduce((a, b) => (a.length > b.length ? a : b));
  });
  expect(first!.length).toBeGreaterThan(COUNT * 5);
  expect(first!.buffer).toBe(second!.buffer);
});
