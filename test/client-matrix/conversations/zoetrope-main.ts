/** The conversation of the matrix (see ../README.md), with Zoetrope's own client. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { connect, type WatchedEvent, type ZooKeeper } from "../../../src/client/index.ts";
import { acquireLock } from "../../../src/client/recipes/index.ts";
import {
  HOME,
  LARGE,
  nextEvent,
  PIPELINED_VALUES,
  runSteps,
  SERVER,
  SESSION_TIMEOUT_MS,
} from "./steps.ts";

const WATCHED = `${HOME}/watched`;
const changeWhileAway = nextEvent<WatchedEvent>();

let zk: ZooKeeper;
let sessionId: ZooKeeper["sessionId"];

function openSession(): ZooKeeper {
  const isOn = (variable: string) => process.env[variable] === "yes";
  const secret = (file: string) => readFileSync(`${process.env["MATRIX_SECRETS"]}/${file}`);
  const tls = {
    ca: secret("authority.pem"),
    cert: secret("client.crt"),
    key: secret("client.key"),
  };

  return connect(SERVER, {
    sessionTimeoutMs: SESSION_TIMEOUT_MS,
    readOnly: isOn("MATRIX_READ_ONLY"),
    ...(isOn("MATRIX_TLS") && { tls }),
    ...(isOn("MATRIX_SASL") && { sasl: { username: "bob", password: "secret" } }),
  });
}

async function expectValue(path: string, expected: string): Promise<void> {
  assert.equal(String((await zk.getData(path)).data), expected);
}

async function expectEvent(event: Promise<WatchedEvent>, expected: string): Promise<void> {
  const { type, path } = await event;
  assert.equal(`${type} ${path}`, expected);
}

await runSteps({
  async connect() {
    zk = openSession();
    await expectValue(HOME, "home");
  },

  async watches() {
    const creation = nextEvent<WatchedEvent>();
    await zk.getChildren(HOME, creation.watcher);
    await zk.create(WATCHED, "first");
    await expectEvent(creation.event, `NodeChildrenChanged ${HOME}`);

    for (let round = 0; round < 10; round++) {
      const change = nextEvent<WatchedEvent>();
      await zk.getData(WATCHED, change.watcher);
      await zk.setData(WATCHED, "again");
      await expectEvent(change.event, `NodeDataChanged ${WATCHED}`);
    }
  },

  async pipeline() {
    const path = await zk.create(`${HOME}/pipeline`);
    await Promise.all(
      PIPELINED_VALUES.flatMap((value) => [zk.setData(path, value), expectValue(path, value)]),
    );
  },

  async "large-values"() {
    const path = await zk.create(`${HOME}/large`, LARGE);
    await Promise.all(Array.from({ length: 3 }, () => expectValue(path, LARGE)));
  },

  async multi() {
    const path = `${HOME}/multi`;
    await zk.transaction().create(path, "created").setData(path, "set").commit();

    const refused = zk.transaction().delete(path).check(HOME, 7).commit();
    await assert.rejects(refused, { name: "BadVersion" });
    await expectValue(path, "set");
  },

  async "set-watch"() {
    sessionId = zk.sessionId;
    await zk.getData(WATCHED, (event) => {
      if (event.type !== "None") changeWhileAway.watcher(event);
    });
  },

  async reconnection() {
    await expectEvent(changeWhileAway.event, `NodeDataChanged ${WATCHED}`);
    await expectValue(WATCHED, "changed");
    assert.equal(zk.sessionId, sessionId);
  },

  async lock() {
    const path = `${HOME}/lock`;
    await using rival = openSession();
    const held = await acquireLock(zk, path);

    const queued = nextEvent<WatchedEvent>();
    await zk.getChildren(path, queued.watcher);
    const wanted = acquireLock(rival, path);
    assert.equal(await Promise.race([wanted, queued.event.then(() => "waits")]), "waits");

    await held.release();
    await (await wanted).release();
  },

  close: () => zk.close(),

  async "read-only"() {
    zk = openSession();
    await expectValue(HOME, "home");
    await expectValue(`${HOME}/large`, LARGE);
    await assert.rejects(zk.setData(HOME, "refused"), { name: "NotReadOnly" });
  },
});
