/**
 * Cases of the check `crowds`, which tests that one client's expensive requests do not
 * harm others. These cases are reads that have long answers or need long searches.
 */

import { sleep } from "../../../harness/processes/until.ts";
import {
  closeSession,
  create,
  exists,
  getChildren,
  getData,
  multi,
  plain,
  type RawRequest,
} from "../../../harness/wire/raw-requests.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { ALMOST_MIB, type Cost, createMany, EPHEMERAL, range } from "./cost.ts";

export const READS: readonly Cost[] = [
  {
    name: "ephemerals",
    what: "owns 20,000 ephemeral nodes and pipelines 1,000 getEphemerals of a path without any",
    async sendRequests(_, open) {
      const client = await open();
      await createMany(client, "/mine", 20_000, EPHEMERAL);
      client.repeat(1000, plain(OpCode.getEphemerals, "/none"));
      await client.answered();
    },
  },
  {
    name: "multi-read",
    what:
      "reads one node of 1 MB 50,000 times in one request, " +
      "then 15 times in each of 100 requests",

    // The first answer would exceed zoetrope.maxListBytes.
    expects: { CONNECTIONLOSS: 1 },
    async sendRequests(_, open) {
      const client = await open();
      await client.call([create("/big", { data: Buffer.alloc(ALMOST_MIB) })]);
      const reads = (count: number): RawRequest =>
        multi(Array(count).fill(getData("/big")), OpCode.multiRead);
      await client.call([reads(50_000)]);
      client.repeat(100, reads(15));
      await client.answered();
    },
  },
  {
    name: "multi-list",
    what: "lists a child with a name of 1 MB 50,000 times in one request",

    // The answer would exceed zoetrope.maxListBytes.
    expects: { CONNECTIONLOSS: 1 },
    async sendRequests(_, open) {
      const client = await open();
      await client.call([create("/a"), create(`/a/${"x".repeat(ALMOST_MIB)}`)]);
      await client.call([multi(Array(50_000).fill(getChildren("/a")), OpCode.multiRead)]);
    },
  },
  {
    name: "multi-readers",
    what: "60 clients each read 15 MB with one short request, at the same time",
    async sendRequests(_, open) {
      const clients = await Promise.all(range(60).map(open));
      await clients[0]?.call([create("/big", { data: Buffer.alloc(ALMOST_MIB) })]);
      const reads = multi(Array(15).fill(getData("/big")), OpCode.multiRead);
      await Promise.all(clients.map((client) => client.call([reads])));
    },
  },
  {
    name: "listing",
    what: "50 clients list 500,000 children",
    async sendRequests(_, open) {
      await createMany(await open(), "/many", 500_000);
      const clients = await Promise.all(range(50).map(open));
      await Promise.all(clients.map((client) => client.call([getChildren("/many")])));
    },
  },
  {
    name: "long-children",
    what: "50 clients list 30 children with names of 1 MB",
    async sendRequests(_, open) {
      const clients = await Promise.all(range(50).map(open));
      for (const i of range(30)) await clients[0]?.call([create(`/${i}${"x".repeat(ALMOST_MIB)}`)]);
      await Promise.all(clients.map((client) => client.call([getChildren("/")])));
    },
  },
  {
    name: "long-ephemerals",
    what: "asks for 1,000 ephemeral nodes below a name of 1 MB, lists them, and ends its session",

    // The session reaches zoetrope.maxEphemeralBytes with 33 nodes.
    expects: { NONODE: 1, BADARGUMENTS: 1000 - 33 },
    async sendRequests(_, open) {
      const client = await open();
      const parent = `/${"x".repeat(ALMOST_MIB)}`;
      await client.call([create(parent), exists("/none", true)]);
      for (const i of range(1000)) {
        await client.call([create(`${parent}/${i}`, { flags: EPHEMERAL })]);
      }
      await client.call([plain(OpCode.getEphemerals, "/")]);
      await client.call([closeSession]);
    },
  },
  {
    name: "unread-answers",
    what: "50 clients each ask for 1,000 answers of 1 MB and do not read for 5 s",
    async sendRequests(_, open) {
      const clients = await Promise.all(range(50).map(open));
      await clients[0]?.call([create("/big", { data: Buffer.alloc(ALMOST_MIB) })]);
      for (const client of clients) {
        client.socket.pause();
        client.repeat(1000, getData("/big"));
      }
      await sleep(5000);

      // The server must go on where it has stopped. These answers exceed what it had sent by then.
      for (const client of clients) {
        client.socket.resume();
        await client.answered(980);
        client.drop();
      }
    },
  },
  {
    name: "counting",
    what:
      "pipelines getAllChildrenNumber on a tree of 100,000 nodes: " +
      "10,000 of the root, 200 of a subtree, and 200 more behind a write",
    async sendRequests(_, open) {
      const client = await open();
      await createMany(client, "/many", 100_000);
      client.repeat(10_000, plain(OpCode.getAllChildrenNumber, "/"));
      await client.answered();

      const counts = range(200).map(() => plain(OpCode.getAllChildrenNumber, "/many"));
      await client.call(counts);

      // Reads that wait for a write all become ready at the same moment.
      await client.call([create("/other"), ...counts]);
    },
  },
  {
    name: "pipeline",
    what: "keeps 10,000 reads outstanding for 10 s",
    async sendRequests(_, open) {
      const client = await open();
      await client.call([create("/a", { data: Buffer.alloc(100) })]);
      const endMs = performance.now() + 10_000;
      while (performance.now() < endMs) {
        client.repeat(10_000, getData("/a"));
        await client.answered();
      }
    },
  },
];
