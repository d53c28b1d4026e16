/** Monitoring jobs that ask a server with much to list, and the server's own clean-up. */
import { connect } from "node:net";
import { sleep } from "../../../linearizability/cluster/until.ts";
import {
  create,
  createTtl,
  exists,
  remove,
  setWatches,
} from "../../../src/testing/support/raw-requests.ts";
import type { TcpClient } from "../../../src/testing/support/tcp-client.ts";
import { ALMOST_MIB, type Cost, EPHEMERAL, type Place, range } from "./cost.ts";

type Open = () => Promise<TcpClient>;

const PERSISTENT_WITH_TTL = 5;
const CLEAN_UP = ["extendedTypesEnabled=true", "znode.container.checkIntervalMs=60000"];

/** Sends a text and discards the answer. */
function send(port: number, text: string): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port });
    socket.on("error", () => {}).on("close", () => resolve());
    socket.resume().write(text);
  });
}

/** Asks for each command as a four-letter word and at the AdminServer, then for the metrics. */
async function monitor(place: Place, words: readonly string[], atOnce = 1): Promise<void> {
  const ask = (port: number, text: string) =>
    Promise.all(range(atOnce).map(() => send(port, text)));
  await place.prepared();
  for (const word of words) {
    await ask(place.clientPort, word);
    await send(place.adminPort, `GET /commands/${word} HTTP/1.0\r\n\r\n`);
  }
  await ask(place.metricsPort, "GET /metrics HTTP/1.0\r\n\r\n");
}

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
      async ask(place, open) {
        await watchMillion(open);
        await monitor(place, [word]);
      },
    }),
  ),
  {
    name: "list-long-watches",
    what: "asks for wchc with 100 watched names of 1 MB of control characters",
    async ask(place, open) {
      for (const i of range(100)) {
        await (await open()).call([exists(`/${"\x01".repeat(ALMOST_MIB - i)}`, true)]);
      }
      await place.prepared();
      await send(place.clientPort, "wchc");
    },
  },
  {
    name: "unread-lists",
    what: "asks 50 times for wchc with a million watches, and reads no answer",
    async ask(place, open) {
      await watchMillion(open);
      await place.prepared();
      for (const _ of range(50)) {
        connect({ host: "127.0.0.1", port: place.clientPort })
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
    async ask(place, open) {
      const client = await open();
      for (const group of range(200)) {
        await client.call(range(1000).map((i) => create(`/${group}-${i}`, { flags: EPHEMERAL })));
      }
      await monitor(place, ["dump"]);
    },
  },
  {
    name: "list-long-ephemerals",
    what: "asks for dump with 600 ephemeral nodes below a name of 1 MB",
    settings: ["zoetrope.maxEphemeralBytes=1000000000"],
    http: true,
    async ask(place, open) {
      const client = await open();
      const parent = `/${"x".repeat(ALMOST_MIB)}`;
      await client.call([create(parent)]);
      for (const i of range(600)) {
        await client.call([create(`${parent}/${i}`, { flags: EPHEMERAL })]);
      }
      await monitor(place, ["dump"]);
    },
  },
  {
    name: "list-connections",
    what: "asks 20 times at once for cons, stat, dump and mntr with 10,000 connections",
    http: true,
    async ask(place, open) {
      for (const _ of range(100)) await Promise.all(range(100).map(open));
      await monitor(place, ["cons", "stat", "dump", "mntr"], 20);
    },
  },
  {
    name: "long-namespaces",
    what: "asks for mntr after writes to 100 top-level names of 1 MB",
    http: true,
    async ask(place, open) {
      const client = await open();
      for (const i of range(100)) {
        const path = `/${i}${"x".repeat(ALMOST_MIB)}`;
        await client.call([create(path), remove(path)]);
      }
      await monitor(place, ["mntr"]);
    },
  },
  {
    name: "expired-nodes",
    what: "lets 300,000 TTL nodes expire, and 300 below a name of 1 MB",
    settings: CLEAN_UP,
    async ask(place, open) {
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
      await place.prepared();
      await checked;
    },
  },
];
