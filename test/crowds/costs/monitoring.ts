/**
 * Cases of the check `crowds`, which tests that one client's expensive requests do not
 * delay others. In these cases monitoring commands have very much to list, or the server has very
 * many expired nodes to delete.
 */
import { connect } from "node:net";
import { sleep } from "../../../harness/processes/until.ts";
import {
  create,
  createTtl,
  exists,
  remove,
  setWatches,
} from "../../../harness/wire/raw-requests.ts";
import type { TcpClient } from "../../../harness/wire/tcp-client.ts";
import type { Target } from "../case.ts";
import { ALMOST_MIB, type Cost, EPHEMERAL, range } from "./cost.ts";

type Open = () => Promise<TcpClient>;

/** The flag of a create request for a node with a time to live. */
const PERSISTENT_WITH_TTL = 5;

/** Enables TTL nodes, and makes the server look for expired ones once a minute. */
const CLEAN_UP = ["extendedTypesEnabled=true", "znode.container.checkIntervalMs=60000"];

/** Sends a text and discards the answer. */
function send(port: number, text: string): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port });
    socket.on("error", () => {}).on("close", () => resolve());
    socket.resume().write(text);
  });
}

/**
 * Ends the preparation. Then sends each command as a four-letter word and to the AdminServer, and
 * finally asks for the metrics. Words and metrics are requested on `atOnce` connections each.
 */
async function monitor(target: Target, words: readonly string[], atOnce = 1): Promise<void> {
  const sendAtOnce = (port: number, text: string) =>
    Promise.all(range(atOnce).map(() => send(port, text)));

  await target.prepared();

  for (const word of words) {
    await sendAtOnce(target.clientPort, word);
    await send(target.adminPort, `GET /commands/${word} HTTP/1.0\r\n\r\n`);
  }
  await sendAtOnce(target.metricsPort, "GET /metrics HTTP/1.0\r\n\r\n");
}

/** Sets a million watches on absent nodes, from four sessions. */
async function watchMillion(open: Open): Promise<void> {
  for (const at of range(4)) {
    const client = await open();
    for (const group of range(250)) {
      const paths = range(1000).map((i) => `/${at}/${group}/${i}`);
      await client.call([setWatches(0, [], paths, [])]);
    }
  }
}

export const MONITORING: readonly Cost[] = [
  ...["wchs", "wchc", "wchp"].map(
    (word): Cost => ({
      name: `million-${word}`,
      what: `asks for ${word} with a million watches`,
      http: true,
      async sendRequests(target, open) {
        await watchMillion(open);
        await monitor(target, [word]);
      },
    }),
  ),
  {
    name: "list-long-watches",
    what: "asks for wchc with 100 watched names of 1 MB of control characters",
    async sendRequests(target, open) {
      for (const i of range(100)) {
        await (await open()).call([exists(`/${"\x01".repeat(ALMOST_MIB - i)}`, true)]);
      }
      await target.prepared();
      await send(target.clientPort, "wchc");
    },
  },
  {
    name: "unread-lists",
    what: "asks 50 times for wchc with a million watches, and reads no answer",
    async sendRequests(target, open) {
      await watchMillion(open);
      await target.prepared();
      for (const _ of range(50)) {
        connect({ host: "127.0.0.1", port: target.clientPort })
          .on("error", () => {})
          .write("wchc");
      }
      await sleep(15_000);
    },
  },
  {
    name: "list-ephemerals",
    what: "asks for dump with 200,000 ephemeral nodes of one session",
    http: true,
    async sendRequests(target, open) {
      const client = await open();
      for (const group of range(200)) {
        await client.call(range(1000).map((i) => create(`/${group}-${i}`, { flags: EPHEMERAL })));
      }
      await monitor(target, ["dump"]);
    },
  },
  {
    name: "list-long-ephemerals",
    what: "asks for dump with 600 ephemeral nodes below a name of 1 MB",
    settings: ["zoetrope.maxEphemeralBytes=1000000000"],
    http: true,
    async sendRequests(target, open) {
      const client = await open();
      const parent = `/${"x".repeat(ALMOST_MIB)}`;
      await client.call([create(parent)]);
      for (const i of range(600)) {
        await client.call([create(`${parent}/${i}`, { flags: EPHEMERAL })]);
      }
      await monitor(target, ["dump"]);
    },
  },
  {
    name: "list-connections",
    what: "asks 20 times at once for cons, stat, dump and mntr with 10,000 connections",
    http: true,
    async sendRequests(target, open) {
      for (const _ of range(100)) await Promise.all(range(100).map(open));
      await monitor(target, ["cons", "stat", "dump", "mntr"], 20);
    },
  },
  {
    name: "long-namespaces",
    what: "asks for mntr after writes to 100 top-level names of 1 MB",
    http: true,
    async sendRequests(target, open) {
      const client = await open();
      for (const i of range(100)) {
        const path = `/${i}${"x".repeat(ALMOST_MIB)}`;
        await client.call([create(path), remove(path)]);
      }
      await monitor(target, ["mntr"]);
    },
  },
  {
    name: "expired-nodes",
    what: "lets 300,000 TTL nodes expire, and 300 below a name of 1 MB",
    settings: CLEAN_UP,
    async sendRequests(target, open) {
      // The server looks for expired nodes a minute after its start.
      const checked = sleep(65_000);

      const client = await open();
      const parent = `/${"x".repeat(ALMOST_MIB)}`;
      await client.call([create(parent)]);
      for (const i of range(300)) {
        await client.call([createTtl(`${parent}/${i}`, PERSISTENT_WITH_TTL, 1)]);
      }
      for (const group of range(300)) {
        await client.call(
          range(1000).map((i) => createTtl(`/${group}-${i}`, PERSISTENT_WITH_TTL, 1)),
        );
      }

      await target.prepared();
      await checked;
    },
  },
];
