/**
 * Cases of the check `crowds`, which tests that one client's expensive requests do not
 * harm others. These cases are writes that change or search a large part of the tree.
 */

import { collidingNames } from "../../../harness/fixtures/colliding-names.ts";
import { sleep } from "../../../harness/processes/until.ts";
import {
  addWatch,
  check,
  create,
  multi,
  remove,
  setData,
} from "../../../harness/wire/raw-requests.ts";
import { AddWatchMode, OpCode } from "../../../src/common/protocol/opcodes.ts";
import { type Cost, createMany, EPHEMERAL, range } from "./cost.ts";

export const WRITES: readonly Cost[] = [
  {
    name: "multis",
    what:
      "pipelines multis of a megabyte: " +
      "100 of 40,000 checks, 20 of 10,000 creates and as many deletes",
    async sendRequests(_, open) {
      const client = await open();
      await client.call([create("/a")]);
      client.repeat(100, multi(Array(40_000).fill(check("/a"))));
      await client.answered();

      const names = range(10_000).map((i) => `/a/${i}`);
      const make = multi(names.map((name) => create(name)));
      const clear = multi(names.map((name) => remove(name)));
      for (const _ of range(20)) client.pipeline([make, clear]);
      await client.answered();
    },
  },
  {
    name: "equal-crc",
    what: "creates and deletes 40,000 paths with the same CRC-32",
    async sendRequests(_, open) {
      const client = await open();
      const paths = collidingNames(40_000).map((name) => `/${name}`);
      for (const change of [create, remove]) {
        for (let from = 0; from < paths.length; from += 2000) {
          await client.call([multi(paths.slice(from, from + 2000).map((path) => change(path)))]);
        }
      }
    },
  },
  {
    name: "deep-paths",
    what:
      "makes a path of 3,000 levels, watches its top recursively, " +
      "and writes at its bottom 20,000 times",
    expects: { events: 20_000 },
    async sendRequests(_, open) {
      const client = await open();
      let path = "";
      for (const _ of range(3000)) {
        path += "/d";
        client.pipeline([create(path)]);
      }
      await client.answered();

      await client.call([addWatch("/d", AddWatchMode.persistentRecursive)]);
      client.repeat(20_000, setData(path, ""));
      await client.answered();
    },
  },
  {
    name: "session-end",
    what: "closes a session that owns 200,000 ephemeral nodes",
    async sendRequests(_, open) {
      const client = await open();
      await createMany(client, "/mine", 200_000, EPHEMERAL);
      await client.call([[OpCode.closeSession, () => {}]]);
    },
  },
  {
    name: "many-sessions",
    what: "abandons 10,000 sessions with a node each, thousands of which expire together",
    sessionTimeoutMs: 10_000,
    async sendRequests(_, open) {
      const counter = await open();
      const nodesBefore = await counter.countNodes();

      for (const group of range(100)) {
        const opened = await Promise.all(range(100).map(open));
        const createNodes = (path: string) => [
          create(path),
          create(`${path}/e`, { flags: EPHEMERAL }),
        ];
        await Promise.all(opened.map((client, i) => client.call(createNodes(`/${group}-${i}`))));
        for (const client of opened) client.drop();
      }

      // When all sessions have expired, only the parents of their nodes are left.
      while ((await counter.countNodes()) > nodesBefore + 10_000) await sleep(200);
    },
  },
  {
    name: "quota-recount",
    what: "sets and removes the quota of 100,000 nodes 2,000 times in one multi",

    // The multi would count too many nodes. The single requests are accepted.
    expects: { BADARGUMENTS: 1 },
    async sendRequests(_, open) {
      const client = await open();
      await client.call([create("/many"), ...range(100_000).map((i) => create(`/many/${i}`))]);
      const stats = "/zookeeper/quota/many/zookeeper_stats";
      await client.call([create("/zookeeper/quota/many")]);
      await client.call([multi(range(2000).flatMap(() => [create(stats), remove(stats)]))]);
      await client.call(range(500).flatMap(() => [create(stats), remove(stats)]));
    },
  },
  {
    name: "nested-quotas",
    what: "sets quotas on 10 nested nodes in one multi, which have 100,000 nodes below them",
    async sendRequests(_, open) {
      const client = await open();
      const paths = range(10).map((depth) => "/a".repeat(depth + 1));
      await client.call(paths.flatMap((path) => [create(path), create(`/zookeeper/quota${path}`)]));
      await createMany(client, `${paths.at(-1)}/many`, 100_000);

      const stats = paths.map((path) => `/zookeeper/quota${path}/zookeeper_stats`);
      const setAll = multi(stats.map((path) => create(path)));
      const removeAll = multi(stats.map((path) => remove(path)));
      await client.call(range(10).flatMap(() => [setAll, removeAll]));
    },
  },
  {
    name: "quota-text",
    what: "tries to give a quota a text of 1 MB as its limits, and writes below it",
    settings: ["enforceQuota=true"],

    // The server refuses such a text, so that it need not parse it for each write.
    expects: { BADARGUMENTS: 1 },
    async sendRequests(_, open) {
      const client = await open();
      const quota = "/zookeeper/quota/a";
      await client.call([create("/a"), create(quota), create(`${quota}/zookeeper_stats`)]);
      await client.call([create(`${quota}/zookeeper_limits`, { data: "a=1,".repeat(250_000) })]);
      await client.call(range(100).map((i) => create(`/a/${i}`)));
    },
  },
];
