/**
 * A leader of each kind starts from the same generated history, and learners with every last zxid
 * come to both.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { expect, test } from "vitest";
import { StorageHarness } from "../../harness/in-memory/storage-harness.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import type { ServerKind } from "../../harness/processes/launch.ts";
import { type Epoch, epochOf, formatZxid, makeZxid, type Zxid } from "../../spec/vocabulary.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import {
  LEARNER_PROTOCOL_VERSION,
  PacketType,
  packetName,
  QuorumPacketDecoder,
  writeQuorumPacket,
} from "../../src/common/protocol/quorum/quorum-packet.ts";
import type { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import { Random } from "../../src/testing/random.ts";

const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);

/** The history of this seed has no txn after its last snapshot. */
const ENDS_WITH_SNAPSHOT = 9153002;
const SEEDS = [...[0, 1, 2, 3].map((step) => FIRST_SEED + step), ENDS_WITH_SNAPSHOT];

const EPOCHS = [1, 2, 3, 4, 5] as Epoch[];
const LEARNERS = EPOCHS.flatMap((epoch) =>
  [0, 1, 2, 3, 4, 5].map((counter) => makeZxid(epoch, counter)),
);

/**
 * Txns before its last snapshot are only in the log, and those after it also in the leader's
 * memory.
 */
function history(random: Random): { disk: FakeDisk; lastZxid: Zxid | null } {
  const server = StorageHarness.fresh();
  let lastZxid: Zxid | null = null;

  for (const epoch of EPOCHS) {
    for (const kind of ["acceptedEpoch", "currentEpoch"] as const) {
      server.storage.epochs.writeEpoch(kind, epoch);
    }
    for (let counter = 1, count = random.int(0, 4); counter <= count; counter++) {
      lastZxid = makeZxid(epoch, counter);
      server.logDurably(lastZxid, lastZxid);
      if (random.chance(0.12)) server.takeSnapshot();
    }
  }

  server.settle();
  return { disk: server.disk, lastZxid };
}

/** What the leader sends before NEWLEADER: the kind, where a TRUNC cuts, and the txns. */
async function planFor(last: Zxid, port: number): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  const send = (type: number, zxid: number, ...words: number[]): void => {
    const writer = new JuteWriter();
    writeQuorumPacket(writer, type, zxid, Buffer.from(Int32Array.from(words).buffer).swap32());
    socket.write(writer.take());
  };

  send(PacketType.OBSERVERINFO, makeZxid(epochOf(last), 0), 0, 2, LEARNER_PROTOCOL_VERSION, 0, 0);

  const decoder = new QuorumPacketDecoder();
  const plan: string[] = [];
  for await (const chunk of socket) {
    decoder.push(chunk);
    for (let packet = decoder.next(); packet !== null; packet = decoder.next()) {
      const { type, zxid } = packet;
      if (type === PacketType.LEADERINFO) send(PacketType.ACKEPOCH, last, epochOf(last));
      if (type === PacketType.SNAP) return "SNAP";
      if (type === PacketType.NEWLEADER) return plan.join(" ");
      if (type === PacketType.DIFF || type === PacketType.TRUNC) plan.push(packetName(type));
      if (type === PacketType.TRUNC || type === PacketType.PROPOSAL) plan.push(formatZxid(zxid));
    }
  }

  throw new Error(`The leader has closed the connection of a learner at ${formatZxid(last)}.`);
}

async function plansOf(kind: ServerKind, disk: FakeDisk): Promise<Record<string, string>> {
  await using ensemble = await startEnsemble({
    servers: 2,
    observers: [2],
    kind,
    start: false,
    settings: ["standaloneEnabled=false", "snapshotSizeFactor=0"],
    seed: (dataDir) => {
      mkdirSync(join(dataDir, "version-2"), { recursive: true });
      for (const [name, bytes] of [...disk.files("log"), ...disk.files("snap")]) {
        writeFileSync(join(dataDir, "version-2", name), bytes);
      }
    },
  });

  const leader = ensemble.server(1);
  leader.start();
  await leader.serves();

  const plans: Record<string, string> = {};
  for (const last of LEARNERS) plans[formatZxid(last)] = await planFor(last, leader.ports.quorum);
  return plans;
}

test.skipIf(apacheClassPath === null).for(SEEDS)(
  `a leader chooses DIFF, TRUNC or SNAP as Apache's does (TEST_SEED=%i)${unless(apacheClassPath !== null, "Apache ZooKeeper")}`,
  async (seed) => {
    const { disk, lastZxid } = history(new Random(seed));
    const ours = await plansOf("zoetrope", disk);

    // With no txn after its snapshot, Apache's leader sends SNAP even to a learner that lacks
    // nothing. Ours must do what Apache's does without that snapshot.
    if (lastZxid !== null) disk.remove("snap", `snapshot.${lastZxid.toString(16)}`);
    expect(ours).toEqual(await plansOf("apache", disk));
  },
);
