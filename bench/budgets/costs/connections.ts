/** Connections of clients and peers that send or read too little. */
import { connect } from "node:net";
import { bytesOf, create, setData } from "../../../model-tests/support/raw-requests.ts";
import { sleep } from "../../../model-tests/support/until.ts";
import { type Epoch, makeZxid, type ServerId } from "../../../spec/vocabulary.ts";
import { writeInitialMessage, writeNotification } from "../../../src/protocol/notification.ts";
import { ALMOST_MIB, type Cost, range } from "./cost.ts";

/** Server 3 introduces itself on the election port. */
const introduction = bytesOf((w) => writeInitialMessage(w, { sid: 3 as ServerId, addresses: ["127.0.0.1:1"] }));
/** Asks the other server for its vote. */
const question = bytesOf((w) => {
  const vote = { leader: 3 as ServerId, zxid: makeZxid(0, 0), electionEpoch: 1, peerEpoch: 0 as Epoch };
  writeNotification(w, { state: "LOOKING", vote, version: 2, config: "" });
});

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
    name: "election-port",
    what: "asks on the election port for 12 s and reads no answer",
    servers: 3,
    async ask({ electionPort }) {
      const socket = connect({ host: "127.0.0.1", port: electionPort });
      socket.on("error", () => {});
      socket.pause();
      socket.write(introduction);
      const many = Buffer.concat(Array(1000).fill(question));
      const endMs = performance.now() + 12_000;
      while (performance.now() < endMs && !socket.destroyed) {
        if (socket.writableNeedDrain) await sleep(1);
        else socket.write(many);
        await sleep(0);
      }
      socket.destroy();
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
      await client.ask([create("/a")]);
      process.kill(observerPid as number, "SIGSTOP");
      client.repeat(2000, setData("/a", Buffer.alloc(ALMOST_MIB)));
      await client.answered();
      process.kill(observerPid as number, "SIGCONT");
    },
  },
];
