/**
 * Cases of the check `crowds`, which tests that one client's expensive requests do not
 * harm others. In these cases monitoring commands have very much to list, or the server has very
 * many expired nodes to delete.
 */
import { once } from "node:events";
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

/** The length of a short answer, such as that of `wchs`, and of the metrics. */
const SUMMARY_BYTES = 40;
const METRICS_BYTES = 2000;

/**
 * Sends a four-letter word or an HTTP request. Only the start of the answer is kept.
 *
 * @throws Error if the answer has less than `minBytes`, or an HTTP status other than 200
 */
async function ask(port: number, text: string, minBytes: number): Promise<void> {
  const socket = connect({ host: "127.0.0.1", port });
  socket.write(text);

  let start = "";
  for await (const chunk of socket) start ||= (chunk as Buffer).toString("latin1", 0, 80);

  const isRefused = text.startsWith("GET") && !/^HTTP\S+ 200 /.test(start);
  if (isRefused || socket.bytesRead < minBytes) {
    throw new Error(
      `The answer to "${text.trim()}" is a refusal, or is incomplete. It has ${socket.bytesRead} ` +
        `of at least ${minBytes} bytes, and begins with ${JSON.stringify(start)}.`,
    );
  }
}

/**
 * Ends the preparation. Then sends each command as a four-letter word and to the AdminServer, and
 * finally asks for the metrics. Words and metrics are requested on `atOnce` connections each.
 */
async function monitor(
  target: Target,
  minBytesByWord: Readonly<Record<string, number>>,
  atOnce = 1,
): Promise<void> {
  const askAtOnce = (port: number, text: string, minBytes: number) =>
    Promise.all(range(atOnce).map(() => ask(port, text, minBytes)));

  await target.prepared();

  for (const [word, minBytes] of Object.entries(minBytesByWord)) {
    await askAtOnce(target.clientPort, word, minBytes);
    await ask(target.adminPort, `GET /commands/${word} HTTP/1.0\r\n\r\n`, minBytes);
  }
  await askAtOnce(target.metricsPort, "GET /metrics HTTP/1.0\r\n\r\n", METRICS_BYTES);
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
  ...Object.entries({ wchs: SUMMARY_BYTES, wchc: 11_000_000, wchp: 25_000_000 }).map(
    ([word, minBytes]): Cost => ({
      name: `million-${word}`,
      what: `asks for ${word} with a million watches`,
      http: true,
      async sendRequests(target, open) {
        await watchMillion(open);
        await monitor(target, { [word]: minBytes });
      },
    }),
  ),
  {
    name: "list-long-watches",
    what: "asks for wchc with 100 watched names of 1 MB of control characters",
    expects: { NONODE: 100 },
    async sendRequests(target, open) {
      for (const i of range(100)) {
        await (await open()).call([exists(`/${"\x01".repeat(ALMOST_MIB - i)}`, true)]);
      }
      await target.prepared();
      await ask(target.clientPort, "wchc", 100 * (ALMOST_MIB - 100));
    },
  },
  {
    name: "unread-lists",
    what: "asks 50 times for wchc with a million watches, and reads no answer",
    async sendRequests(target, open) {
      await watchMillion(open);
      await target.prepared();

      const asking = range(50).map(async () => {
        const socket = connect({ host: "127.0.0.1", port: target.clientPort });
        socket.on("error", () => {}).write("wchc");

        // Node receives the start of the answer by itself.
        await once(socket, "readable");
        if (socket.bytesRead === 0) throw new Error("The server did not answer wchc.");
      });
      await Promise.all(asking);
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
      await monitor(target, { dump: 1_800_000 });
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
      await monitor(target, { dump: 600 * ALMOST_MIB });
    },
  },
  {
    name: "list-connections",
    what: "asks 20 times at once for cons, stat, dump and mntr with 10,000 connections",
    http: true,
    async sendRequests(target, open) {
      for (const _ of range(100)) await Promise.all(range(100).map(open));
      await monitor(
        target,
        { cons: 1_000_000, stat: 400_000, dump: 150_000, mntr: METRICS_BYTES },
        20,
      );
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
      await monitor(target, { mntr: METRICS_BYTES });
    },
  },
  {
    name: "expired-nodes",
    what: "lets 300,000 TTL nodes expire, and 300 below a name of 1 MB",
    settings: CLEAN_UP,
    async sendRequests(target, open) {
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

      // The server looks for expired nodes once a minute, and then deletes them at a limited rate.
      const nodesBefore = await client.countNodes();
      while ((await client.countNodes()) > nodesBefore - 500) await sleep(200);
    },
  },
];
