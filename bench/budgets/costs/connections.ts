/** Connections of clients and peers that send or read too little. */
import { connect } from "node:net";
import { sleep } from "../../../linearizability/cluster/until.ts";
import { type Epoch, makeZxid, type ServerId } from "../../../spec/vocabulary.ts";
import {
  writeInitialMessage,
  writeNotification,
} from "../../../src/common/protocol/quorum/notification.ts";
import {
  PacketType,
  writeQuorumPacket,
} from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { bytesOf, create, exists, setData } from "../../../src/testing/support/raw-requests.ts";
import { ALMOST_MIB, type Cost, range } from "./cost.ts";

/**
 * A new server introduces itself on the election port. A member would take its connection back at
 * once.
 */
const introduction = bytesOf((w) =>
  writeInitialMessage(w, { sid: 9 as ServerId, addresses: ["127.0.0.1:1"] }),
);
/** Asks the other server for its vote. */
const questionWith = (config: string): Buffer =>
  bytesOf((w) => {
    const vote = {
      leader: 3 as ServerId,
      zxid: makeZxid(0, 0),
      electionEpoch: 1,
      peerEpoch: 0 as Epoch,
    };
    writeNotification(w, { state: "LOOKING", vote, version: 2, config });
  });
const question = questionWith("");

/** Repeats the bytes for 12 s, or until the server closes the connection. Reads nothing. */
async function flood(port: number, bytes: Buffer, first = introduction): Promise<void> {
  const socket = connect({ host: "127.0.0.1", port });
  socket.on("error", () => {});
  socket.pause();
  socket.write(first);
  const endMs = performance.now() + 12_000;
  while (performance.now() < endMs && !socket.destroyed) {
    if (socket.writableNeedDrain) {
      await sleep(1);
    } else {
      socket.write(bytes);
    }
    await sleep(0);
  }
  socket.destroy();
}

export const CONNECTIONS: readonly Cost[] = [
  {
    name: "first-frames",
    what: "1,500 connections send a first frame that never ends, a byte a second",
    async ask({ clientPort }) {
      const sockets = range(1500).map(() => connect({ host: "127.0.0.1", port: clientPort }));
      for (const socket of sockets) {
        socket.on("error", () => {});
        socket.write(Buffer.from([0, 0, 0x03, 0xff]));
      }
      for (let second = 0; second < 13; second++) {
        await sleep(1000);
        for (const socket of sockets) if (!socket.destroyed) socket.write(Buffer.alloc(1));
      }
      for (const socket of sockets) socket.destroy();
    },
  },
  {
    name: "sockets-close",
    what:
      "opens 10,000 sessions with a watch each, and its process ends, " +
      "so that all sockets close at once",
    budget: {
      ms: 500,
      because: "the kernel reports sockets in order, and it and Node need some 30 µs to close each",
    },
    async ask(_, open) {
      for (const _ of range(100)) {
        await Promise.all(range(100).map(async () => (await open()).call([exists("/none", true)])));
      }
    },
  },
  {
    name: "election-port",
    what: "asks on the election port for 12 s and reads no answer",
    servers: 3,
    atFollower: true,
    ask: ({ electionPort }) => flood(electionPort, Buffer.concat(Array(1000).fill(question))),
  },
  {
    name: "election-garbage",
    what: "sends messages of one byte on the election port for 12 s",
    servers: 3,
    atFollower: true,
    ask: ({ electionPort }) =>
      flood(electionPort, Buffer.alloc(500_000, Buffer.from([0, 0, 0, 1, 0]))),
  },
  {
    name: "election-lists",
    what: "sends configurations of 500 KB on the election port for 12 s",
    servers: 3,
    atFollower: true,
    ask({ electionPort }) {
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
    atFollower: true,
    ask: ({ electionPort }) =>
      flood(electionPort, questionWith(`server.1=a${" ".repeat(60_000)}b`)),
  },
  {
    name: "quorum-pings",
    what: "sends pings on the quorum port for 12 s without introducing itself",
    servers: 3,
    ask({ quorumPort }) {
      const ping = bytesOf((w) => writeQuorumPacket(w, PacketType.PING, 0, null, null));
      return flood(quorumPort, Buffer.concat(Array(20_000).fill(ping)), ping);
    },
  },
  {
    name: "silent-observer",
    what: "writes 2 GB while an observer reads nothing",
    servers: 3,
    observer: 3,
    settings: ["syncLimit=200"],
    async ask({ observerPid }, open) {
      const client = await open();
      await client.call([create("/a")]);
      process.kill(observerPid as number, "SIGSTOP");
      client.repeat(2000, setData("/a", Buffer.alloc(ALMOST_MIB)));
      await client.answered();
      process.kill(observerPid as number, "SIGCONT");
    },
  },
];
