/**
 * `node main.ts ZOO_CFG` runs a server of _the floor_: the least that three Node processes must do
 * for create, setData and getData. It has no elections, sessions, ACLs, watches, snapshots or
 * limits, so no real server can reach it. It shows what the machine, the disk and Node allow.
 */
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import {
  sharedBufferServer,
  sharedBufferSocket,
} from "../../../src/host/net/shared-receive-buffer.ts";
import type { Link } from "./link.ts";
import { Replica } from "./replica.ts";

/** This server leads for ever. */
const LEADER = 3;
const HOST = "127.0.0.1";

const config = readFileSync(process.argv[2]!, "utf8");
const setting = (pattern: RegExp): string => pattern.exec(config)![1]!;
const dataDir = setting(/^dataDir=(.*)$/m);
const clientPort = Number(setting(/^clientPort=(\d+)$/m));
const leaderPort = Number(setting(new RegExp(`^server\\.${LEADER}=.*?:(\\d+)`, "m")));
const id = Number(readFileSync(join(dataDir, "myid"), "utf8"));

mkdirSync(join(dataDir, "version-2"), { recursive: true });
const replica = new Replica(id, join(dataDir, "version-2", "floor"));
const links = new WeakMap<Socket, Link>();
const receive = (socket: Socket, chunk: Buffer): void => links.get(socket)!.receive(chunk);

/** Resolves when both followers have connected. */
async function lead(): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  let followers = 0;

  const accept = (socket: Socket): void => {
    links.set(socket, replica.addFollower(socket));
    if (++followers === 2) resolve();
  };
  sharedBufferServer(accept, receive).listen(leaderPort, HOST);
  await promise;
}

async function follow(): Promise<void> {
  for (;;) {
    const socket = sharedBufferSocket(receive).connect(leaderPort, HOST);
    try {
      await once(socket, "connect");
      links.set(socket.setNoDelay(true), replica.follow(socket));
      return;
    } catch {
      // The leader does not listen yet.
      await setTimeout(100);
    }
  }
}

/** The bench asks for a server's role with the four-letter word srvr. */
function serve(socket: Socket, chunk: Buffer): void {
  if (!links.has(socket) && chunk.toString("latin1", 0, 4) === "srvr") {
    socket.end(`Mode: ${id === LEADER ? "leader" : "follower"}\n`);
  } else {
    links.getOrInsertComputed(socket, addClient).receive(chunk);
  }
}

const addClient = (socket: Socket): Link => replica.addClient(socket);

process.once("SIGTERM", () => process.exit(0));
await (id === LEADER ? lead() : follow());
sharedBufferServer((socket) => socket.on("error", () => {}), serve).listen(clientPort, HOST);
