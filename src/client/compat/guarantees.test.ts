/** What programs on the old clients rely on: their one session, versions, ACLs and order. */
import { once } from "node:events";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { TestEnsemble } from "../../testing/index.ts";
import { NoAuth } from "../index.ts";
import { ACL, CreateMode, createClient } from "./node-zookeeper-client.ts";
import ZooKeeper from "./zookeeper.ts";

const DATA = Buffer.from("data");

/** The outcome of a call with a callback: "ok", or its error as text. */
function outcomeOf(call: (done: (error: unknown) => void) => void): Promise<string> {
  return promisify(call)().then(() => "ok", String);
}

test("both clients keep their session through a long outage, and never begin another", async (t) => {
  const ensemble = await TestEnsemble.for(t, { clock: "manual" });
  const client = createClient(ensemble.connectString, { sessionTimeout: 4000 });
  const native = new ZooKeeper({ connect: ensemble.connectString, timeout: 4000 });
  await outcomeOf((done) => client.create("/a", CreateMode.EPHEMERAL_SEQUENTIAL, done));
  await native.create("/b", "", ZooKeeper.constants.ZOO_EPHEMERAL_SEQUENTIAL);

  ensemble.kill(1);
  await ensemble.advance(0);
  const waiting = outcomeOf((done) => client.create("/waiting", done));
  await ensemble.advance("6 s");
  ensemble.restart(1);
  await ensemble.advance("2 s");
  expect(await waiting).toBe("ok");
  expect(await native.pathExists("/waiting")).toBe(true);

  const ended = Promise.all([once(client, "expired"), once(native, "close")]);
  await ensemble.expire(client.getSessionId().readBigInt64BE() as SessionId);
  await ensemble.expire(BigInt(`0x${native.client_id}`) as SessionId);
  await ensemble.advance("1 s");
  await ended;
  expect(await outcomeOf((done) => client.create("/late", done))).toContain("CONNECTION_LOSS");
  await expect(native.create("/late", "", 0)).rejects.toThrow("expired");
  expect(Object.keys(await ensemble.tree())).toEqual(["/waiting"]);
});

test("node-zookeeper-client passes on ACLs and versions, and repeats no write unasked", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  const client = createClient(ensemble.connectString);
  client.addAuthInfo("digest", Buffer.from("ann:secret"));
  await outcomeOf((done) => client.mkdirp("/a", ACL.CREATOR_ALL_ACL, done));
  await expect(ensemble.connect().getData("/a")).rejects.toBeInstanceOf(NoAuth);

  await outcomeOf((done) => client.setData("/a", DATA, done));
  const outdated = await Promise.all([
    outcomeOf((done) => client.setData("/a", DATA, 0, done)),
    outcomeOf((done) => client.remove("/a", 0, done)),
    outcomeOf((done) => client.removeRecursive("/a", 0, done)),
    outcomeOf((done) => client.setACL("/a", ACL.OPEN_ACL_UNSAFE, 1, done)),
    outcomeOf((done) => client.transaction().check("/a", 0).commit(done)),
    outcomeOf((done) => client.transaction().setData("/a", DATA, 0).commit(done)),
    outcomeOf((done) => client.transaction().remove("/a", 0).commit(done)),
  ]);
  expect(outdated).toEqual(outdated.map(() => "Exception: BAD_VERSION[-103]"));

  ensemble.slowDisk(1, 100);
  const lost = outcomeOf((done) => client.create("/b", done));
  await ensemble.advance(1);
  await ensemble.drop(client.getSessionId().readBigInt64BE() as SessionId);
  await ensemble.advance("2 s");
  expect(await lost).toContain("CONNECTION_LOSS");
});

test("zookeeper passes on ACLs and versions", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  const client = new ZooKeeper(ensemble.connectString);
  const readOnly = [{ perms: 1, scheme: "world", auth: "anyone" }];
  await client.create("/a", "", 0);
  await client.set("/a", "", 0);

  await expect(client.set("/a", "", 0)).rejects.toThrow("-103");
  await expect(client.delete_("/a", 0)).rejects.toThrow("-103");
  await expect(client.set_acl("/a", 1, readOnly)).rejects.toThrow("-103");
  await client.set_acl("/a", 0, readOnly);
  await expect(client.set("/a", "", 1)).rejects.toThrow("-102");
});

test("both clients call a watcher after its own reply, and before that of the change", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  const calls: string[] = [];
  const note = (name: string) => () => void calls.push(name);

  const client = createClient(ensemble.connectString);
  client.exists("/a", note("event"), note("read"));
  client.create("/a", note("write"));
  await ensemble.advance(0);
  expect(calls.splice(0)).toEqual(["read", "event", "write"]);

  const native = new ZooKeeper(ensemble.connectString);
  native.aw_exists("/b", note("event"), note("read"));
  native.a_create("/b", "", 0, note("write"));
  await ensemble.advance(0);
  expect(calls).toEqual(["read", "event", "write"]);
});
