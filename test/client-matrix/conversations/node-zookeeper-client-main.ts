/** The conversation of the matrix (see ../README.md), with the original node-zookeeper-client. */

import assert from "node:assert/strict";
import { once } from "node:events";
import zookeeper, { type Client, type Event } from "node-zookeeper-client";
import {
  HOME,
  LARGE,
  nextEvent,
  PIPELINED_VALUES,
  runSteps,
  SERVER,
  SESSION_TIMEOUT_MS,
} from "./steps.ts";

const { PERSISTENT, EPHEMERAL_SEQUENTIAL } = zookeeper.CreateMode;
const WATCHED = `${HOME}/watched`;
const changeWhileAway = nextEvent<Event>();

let zk: Client;
let sessionId: string;

async function openSession(): Promise<Client> {
  const client = zookeeper.createClient(SERVER, { sessionTimeout: SESSION_TIMEOUT_MS });
  client.connect();
  await once(client, "connected");
  return client;
}

/** Makes a promise of a call with a callback. */
function call<T>(start: (done: (error: unknown, result?: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    start((error, result) => (error ? reject(error) : resolve(result as T)));
  });
}

function create(client: Client, path: string, value: string, mode = PERSISTENT): Promise<string> {
  return call((done) => client.create(path, Buffer.from(value), mode, done));
}

function write(path: string, value: string): Promise<unknown> {
  return call((done) => zk.setData(path, Buffer.from(value), done));
}

async function expectValue(path: string, expected: string): Promise<void> {
  assert.equal(String(await call((done) => zk.getData(path, done))), expected);
}

async function expectEvent(event: Promise<Event>, expected: string): Promise<void> {
  const { name, path } = await event;
  assert.equal(`${name} ${path}`, expected);
}

await runSteps({
  async connect() {
    zk = await openSession();
    await expectValue(HOME, "home");
  },

  async watches() {
    const creation = nextEvent<Event>();
    await call((done) => zk.getChildren(HOME, creation.watcher, done));
    await create(zk, WATCHED, "first");
    await expectEvent(creation.event, `NODE_CHILDREN_CHANGED ${HOME}`);

    for (let round = 0; round < 10; round++) {
      const change = nextEvent<Event>();
      await call((done) => zk.getData(WATCHED, change.watcher, done));
      await write(WATCHED, "again");
      await expectEvent(change.event, `NODE_DATA_CHANGED ${WATCHED}`);
    }
  },

  async pipeline() {
    const path = await create(zk, `${HOME}/pipeline`, "");
    await Promise.all(
      PIPELINED_VALUES.flatMap((value) => [write(path, value), expectValue(path, value)]),
    );
  },

  async "large-values"() {
    const path = await create(zk, `${HOME}/large`, LARGE);
    await Promise.all(Array.from({ length: 3 }, () => expectValue(path, LARGE)));
  },

  async multi() {
    const path = `${HOME}/multi`;
    const accepted = zk.transaction().create(path).setData(path, Buffer.from("set"), 0);
    await call((done) => accepted.commit(done));

    const refused = zk.transaction().remove(path, -1).check(HOME, 7);
    await assert.rejects(
      call((done) => refused.commit(done)),
      { name: "BAD_VERSION" },
    );
    await expectValue(path, "set");
  },

  async "set-watch"() {
    sessionId = zk.getSessionId().toString("hex");
    await call((done) => zk.getData(WATCHED, changeWhileAway.watcher, done));
  },

  async reconnection() {
    await expectEvent(changeWhileAway.event, `NODE_DATA_CHANGED ${WATCHED}`);
    await expectValue(WATCHED, "changed");
    assert.equal(zk.getSessionId().toString("hex"), sessionId);
  },

  async lock() {
    const rival = await openSession();
    const prefix = `${await create(zk, `${HOME}/lock`, "")}/n-`;
    const held = await create(zk, prefix, "", EPHEMERAL_SEQUENTIAL);
    assert.equal(await create(rival, prefix, "", EPHEMERAL_SEQUENTIAL), `${prefix}0000000001`);

    const release = nextEvent<Event>();
    await call((done) => rival.getData(held, release.watcher, done));
    await call((done) => zk.remove(held, done));
    await expectEvent(release.event, `NODE_DELETED ${held}`);
    rival.close();
  },

  async close() {
    zk.close();
    await once(zk, "disconnected");
  },
});
