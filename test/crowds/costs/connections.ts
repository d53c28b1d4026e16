/**
 * Cases of the check `crowds`, which tests that one client's expensive requests do not
 * harm others. In these cases a client or a peer misuses its connections: it sends too slowly,
 * floods a port, or does not read.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { sleep } from "../../../harness/processes/until.ts";
import { bytesOf, create, exists, setData } from "../../../harness/wire/raw-requests.ts";
import { type Epoch, makeZxid, type ServerId } from "../../../spec/vocabulary.ts";
import {
  writeInitialMessage,
  writeNotification,
} from "../../../src/common/protocol/quorum/notification.ts";
import {
  PacketType,
  writeQuorumPacket,
} from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { ALMOST_MIB, type Cost, range } from "./cost.ts";

/**
 * The first message on the election port, with the id of a server that is not in the ensemble. With
 * the id of a member, the real member would replace the connection at once.
 */
const introduction = bytesOf((writer) =>
  writeInitialMessage(writer, { sid: 9 as ServerId, addresses: ["127.0.0.1:1"] }),
);

/** The notification of a LOOKING server, which the receiver answers with its own vote. */
const questionWith = (config: string): Buffer =>
  bytesOf((writer) => {
    const vote = {
      leader: 3 as ServerId,
      zxid: makeZxid(0, 0),
      electionEpoch: 1,
      peerEpoch: 0 as Epoch,
    };
    writeNotification(writer, { state: "LOOKING", vote, version: 2, config });
  });

const question = questionWith("");

/**
 * Sends `first`, and then repeats `bytes` without reading. The server must accept the connection,
 * and must close it: otherwise the load does not finish.
 */
async function flood(port: number, bytes: Buffer, first = introduction): Promise<void> {
  const socket = connect({ host: "127.0.0.1", port });
  await once(socket, "connect");
  socket.on("error", () => {});
  socket.pause();
  socket.write(first);

  while (!socket.destroyed) {
    if (socket.writableNeedDrain) {
      await sleep(1);
    } else {
      socket.write(bytes);
    }
    await sleep(0);
  }
}

export const CONNECTIONS: readonly Cost[] = [
  {
    name: "first-frames",
    what: "1,500 connections send a first frame that never ends, a byte a second",
    expects: { disconnections: 1500 },
    async sendRequests({ clientPort }, _, tally) {
      const sockets = range(1500).map(() => connect({ host: "127.0.0.1", port: clientPort }));
      for (const socket of sockets) {
        socket.on("error", () => {}).resume();
        socket.on("connect", () => socket.on("close", () => tally.add("disconnections")));

        // The length of a frame of 1,023 bytes.
        socket.write(Buffer.from([0, 0, 0x03, 0xff]));
      }

      while (sockets.some((socket) => !socket.destroyed)) {
        for (const socket of sockets) if (!socket.destroyed) socket.write(Buffer.alloc(1));
        await sleep(1000);
      }
    },
  },
  {
    name: "sockets-close",
    what:
      "opens 10,000 sessions with a watch each, and its process ends, " +
      "so that all sockets close at once",
    expects: { NONODE: 10_000 },
    async sendRequests(_, open) {
      for (const _ of range(100)) {
        await Promise.all(range(100).map(async () => (await open()).call([exists("/none", true)])));
      }
    },
  },
  {
    name: "election-port",
    what: "asks on the election port and reads no answer",
    servers: 3,
    sendRequests: ({ electionPort }) =>
      flood(electionPort, Buffer.concat(Array(1000).fill(question))),
  },
  {
    name: "election-garbage",
    what: "sends messages of one byte on the election port",
    servers: 3,
    sendRequests: ({ electionPort }) =>
      flood(electionPort, Buffer.alloc(500_000, Buffer.from([0, 0, 0, 1, 0]))),
  },
  {
    name: "election-lists",
    what: "sends configurations of 500 KB on the election port",
    servers: 3,
    sendRequests({ electionPort }) {
      const list = range(17_000)
        .map((i) => `server.${i + 1}=h${i}:1:2\n`)
        .join("")
        .padEnd(500_000, "\n");
      return flood(
        electionPort,
        Buffer.concat([1, 2].map((version) => questionWith(`${list}version=${version}`))),
      );
    },
  },
  {
    name: "election-blanks",
    what: "sends a configuration with 60,000 blanks in a line on the election port",
    servers: 3,
    sendRequests: ({ electionPort }) =>
      flood(electionPort, questionWith(`server.1=a${" ".repeat(60_000)}b`)),
  },
  {
    name: "quorum-pings",
    what: "sends pings on the quorum port without introducing itself",
    servers: 3,
    sendRequests({ quorumPort }) {
      const ping = bytesOf((writer) => writeQuorumPacket(writer, PacketType.PING, 0, null, null));
      return flood(quorumPort, Buffer.concat(Array(20_000).fill(ping)), ping);
    },
  },
  {
    name: "silent-observer",
    what: "writes 2 GB while an observer reads nothing",
    servers: 3,
    observer: 3,
    settings: ["syncLimit=200"],
    async sendRequests({ observerPid }, open) {
      const client = await open();
      await client.call([create("/a")]);
      process.kill(observerPid as number, "SIGSTOP");

      // Encoding all writes at once could keep this process from pinging until its session ends.
      for (let batch = 0; batch < 20; batch++) {
        client.repeat(100, setData("/a", Buffer.alloc(ALMOST_MIB)));
        await client.answered(100);
      }
      await client.answered();
      process.kill(observerPid as number, "SIGCONT");
    },
  },
];
