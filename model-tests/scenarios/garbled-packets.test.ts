/**
 * No input from outside reaches an assertion. Servers work and restart while some of their packets
 * to each other are lost, repeated or changed. Zab promises nothing about the data then, but no
 * server may throw.
 */
import { expect, onTestFinished, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import { PacketType } from "../../src/common/protocol/quorum/quorum-packet.ts";
import { PacketLink } from "../../src/server/replication/links/packet-link.ts";
import { Server } from "../../src/server/server.ts";
import { Random } from "../../src/testing/random.ts";

type Packet = readonly [type: number, zxid: number, data: Buffer | null];

const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);
const SEEDS = testSeeds(Number(process.env["GARBLED_SEEDS"] ?? 60), FIRST_SEED);
const SETTINGS = [
  "",
  "observerMasterPort=2191",
  "reconfigEnabled=true",
  "commitLogCount=2",
  "readonlymode.enabled=true",
];

/** Until the test ends. A spy would keep the arguments of every call. */
function replace<T, Key extends keyof T>(target: T, key: Key, value: T[Key]): void {
  const original = target[key];
  target[key] = value;
  onTestFinished(() => {
    target[key] = original;
  });
}

function flipped(bytes: Buffer, random: Random): Buffer {
  const copy = Buffer.from(bytes);
  if (copy.length > 0) copy[random.below(copy.length)]! ^= random.pick([1, 2, 16, 128, 255]);
  return copy;
}

/** What is sent in place of a packet. `earlier`: any packet that any server has sent. */
function garbled(packet: Packet, earlier: Packet, random: Random): readonly Packet[] {
  const [type, zxid, data] = packet;
  const otherZxid = random.pick([-1, 0, zxid - 1, zxid + 1, zxid + 2 ** 32, earlier[1]]);
  const otherType = random.pick(Object.values(PacketType));

  return random.pick<readonly Packet[]>([
    [],
    [packet, packet],
    [earlier, packet],
    [[otherType, zxid, data]],
    [[otherType, otherZxid, null], packet],
    [[type, otherZxid, data]],
    [[type, zxid, earlier[2]]],
    [[type, zxid, data?.subarray(0, random.below(data.length + 1)) ?? null]],
    [[type, zxid, data && flipped(data, random)]],
  ]);
}

/** @returns a function that tells how many packets have been garbled */
function garblePackets(random: Random): () => number {
  const share = random.pick([0.01, 0.03, 0.1]);
  const sent: Packet[] = [];
  let count = 0;

  for (const method of ["send", "sendBulk"] as const) {
    const send: PacketLink["send"] = PacketLink.prototype[method];
    replace(
      PacketLink.prototype,
      method,
      function (this: PacketLink, ...[type, zxid, data = null, ids]: Parameters<typeof send>) {
        const packet: Packet = [type, zxid, data && Buffer.from(data)];
        if (type !== PacketType.PING) sent.push(packet);
        if (!random.chance(share)) return send.call(this, ...packet, ids);
        count++;
        for (const other of garbled(packet, random.pick(sent), random)) {
          send.call(this, ...other, ids);
        }
      },
    );
  }

  return () => count;
}

/** Votes, heartbeats, snapshots and requests get flipped bits. @returns what the servers throw */
function garbleBytes(random: Random): unknown[] {
  const thrown: unknown[] = [];
  const { step } = Server.prototype;
  replace(Server.prototype, "step", function (this: Server, input, effects) {
    const isHit = input.type === "SOCKET_DATA" && random.chance(0.003);
    try {
      step.call(this, isHit ? { ...input, chunk: flipped(input.chunk, random) } : input, effects);
    } catch (error) {
      thrown.push(error);
    }
  });
  return thrown;
}

test.each(SEEDS)("no server throws (repeat with TEST_SEED=%i GARBLED_SEEDS=1)", async (seed) => {
  const random = new Random(seed);
  const count = garblePackets(random);
  const thrown = garbleBytes(random);
  const config = `preAllocSize=16\nsnapCount=40\n${random.pick(SETTINGS)}`;

  const ensemble = new ScenarioEnsemble({
    seed,
    servers: 3,
    observers: 1,
    tickTimeMs: 200,
    config,
  });
  ensemble.start();
  const clients = ensemble.servers.map(({ name }) => ensemble.client({ servers: `${name}:2181` }));

  for (let round = 0; round < 150; round++) {
    const zk = random.pick(clients);
    const path = random.pick(["/a", "/a/b", "/c"]);
    const request = random.pick<() => Promise<unknown>>([
      () => zk.create(path, "x", { ephemeral: random.chance(0.5) }),
      () => zk.setData(path, "y"),
      () => zk.delete(path),
      () => zk.sync(path),
    ]);
    request().catch(() => {});

    const server = random.pick(ensemble.servers);
    if (server.server === null) {
      server.start();
    } else if (random.chance(0.05)) {
      server.crash({ losesPower: false });
    }

    await ensemble.run(random.pick([1, 5, 100]));
    if (thrown.length > 0) throw thrown[0];
  }

  expect(count()).toBeGreaterThan(0);
});
