/**
 * Cases of the check `crowds`, which tests that one client's expensive requests do not
 * harm others. These cases set many watches or watches on long paths, or cause many watch events.
 */

import { similarText } from "../../../harness/fixtures/colliding-names.ts";
import {
  addWatch,
  create,
  exists,
  multi,
  setData,
  setWatches,
} from "../../../harness/wire/raw-requests.ts";
import { AddWatchMode } from "../../../src/common/protocol/opcodes.ts";
import { ALMOST_MIB, type Cost, range } from "./cost.ts";

export const WATCHES: readonly Cost[] = [
  {
    name: "long-names",
    what: "watches 3,000 names of 1 MB",

    // The connection reaches zoetrope.watchMemory.
    expects: { NONODE: { min: 250, max: 260 }, disconnections: 1 },
    async sendRequests(_, open) {
      const client = await open();
      for (const i of range(3000)) {
        if (client.closed) return;
        await client.call([exists(`/${i}${"x".repeat(ALMOST_MIB)}`, true)]);
      }
    },
  },
  {
    name: "equal-names",
    what: "watches 3,500 names of 17 KB that differ only at the end",
    async sendRequests(_, open) {
      const client = await open();
      for (const group of range(70)) {
        const paths = range(50).map((i) => `/${similarText(group * 50 + i)}`);
        await client.call([setWatches(0, [], paths, [])]);
      }
    },
  },
  {
    name: "set-watches",
    what: "pipelines 50 setWatches with 60,000 paths each",

    // The nodes do not exist, so each watch fires at once.
    expects: { events: 50 * 60_000 },
    async sendRequests(_, open) {
      const client = await open();
      const paths = range(60_000).map((i) => `/w/${i}`);
      client.repeat(50, setWatches(0, paths, [], []));
      await client.answered();
    },
  },
  {
    name: "watchers-leave",
    what: "5 clients with 400,000 watches each leave at the same time",
    async sendRequests(_, open) {
      const clients = await Promise.all(range(5).map(open));
      for (const [at, client] of clients.entries()) {
        for (const group of range(40)) {
          const paths = range(10_000).map((i) => `/${at}/${group}/${i}`);
          await client.call([setWatches(0, [], paths, [])]);
        }
      }
    },
  },
  {
    name: "recursive-lengths",
    what: "has recursive watches on paths of 10,000 different lengths, and pipelines 20,000 writes",
    async sendRequests(_, open) {
      const client = await open();
      await client.call(
        range(10_000).map((i) => addWatch(`/x${"x".repeat(i)}`, AddWatchMode.persistentRecursive)),
      );
      await client.call([create("/a"), multi(Array(2000).fill(setData("/a", "")))]);
      client.repeat(20_000, setData("/a", ""));
      await client.answered();
    },
  },
  {
    name: "recursive-levels",
    what: "watches each of 3,000 levels of a path recursively, and writes at its bottom",
    expects: { events: 5 * 100 },
    async sendRequests(_, open) {
      const client = await open();
      const paths = range(3000).map((i) => "/d".repeat(i + 1));
      await client.call(paths.map((path) => create(path)));
      await client.call(paths.map((path) => addWatch(path, AddWatchMode.persistentRecursive)));
      client.repeat(5, multi(Array(100).fill(setData(paths.at(-1) as string, ""))));
      await client.answered();
    },
  },
  {
    name: "unread-events",
    what: "50 clients watch 500 nodes with names of 1 KB and never read; each changes 100 times",

    // The watchers share one copy of the 50 MB of events, so none of them is disconnected.
    expects: { events: { min: 0, max: 50 * 20_000 } },
    async sendRequests(_, open) {
      const writer = await open();
      const paths = range(500).map((i) => `/${i}${"x".repeat(1000)}`);
      for (const path of paths) await writer.call([create(path)]);

      const clients = await Promise.all(range(50).map(open));
      for (const client of clients) {
        await client.call(paths.map((path) => addWatch(path, AddWatchMode.persistent)));
        client.socket.pause();
      }

      for (const _ of range(100)) await writer.call(paths.map((path) => setData(path, "")));
    },
  },
  {
    name: "multi-events",
    what: "60 clients watch a node that one multi changes 10,000 times",
    expects: { events: 60 * 5 * 10_000 },
    async sendRequests(_, open) {
      const writer = await open();
      await writer.call([create("/a")]);
      for (const _ of range(60)) {
        await (await open()).call([addWatch("/a", AddWatchMode.persistent)]);
      }
      writer.repeat(5, multi(Array(10_000).fill(setData("/a", ""))));
      await writer.answered();
    },
  },
];
