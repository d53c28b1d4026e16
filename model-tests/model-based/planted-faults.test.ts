/**
 * Verifies the generated tests: chart, guard or core is changed on one side only, and the
 * difference must be found. (For errors in a chart itself, see `npm run check -- mutants`.)
 */
import { afterEach, describe, expect, test, vi } from "vitest";
import type { AnyStateMachine } from "xstate";
import { peerMachine } from "../../spec/peer/peer.machine.ts";
import { makeZxid, type Zxid } from "../../spec/vocabulary.ts";
import { ZooKeeper } from "../../src/client/zookeeper.ts";
import { GetChildrenResponse } from "../../src/common/protocol/records.ts";
import { EpochFiles } from "../../src/server/persistence/epoch-files.ts";
import { LogWriter } from "../../src/server/persistence/log/log-writer.ts";
import { TxnLog } from "../../src/server/persistence/log/txn-log.ts";
import { Scrubber } from "../../src/server/persistence/scrubber.ts";
import { Snapshots } from "../../src/server/persistence/snapshot/snapshots.ts";
import { LeaderBroadcast } from "../../src/server/replication/leader/leader-broadcast.ts";
import { LeaderConnection } from "../../src/server/replication/links/leader-connection.ts";
import { CHARTS_UNDER_TEST } from "./charts-under-test.ts";
import { cover } from "./cover.ts";

async function firstMismatch(id: string, name: string, machine?: AnyStateMachine) {
  const chart = CHARTS_UNDER_TEST.find((it) => it.machine.id === id);
  const setting = chart?.settings.find((it) => it.name === name);
  if (!chart || !setting) throw new Error(`There is no chart ${id} with a setting "${name}".`);

  const { mismatches } = await cover(machine ?? chart.machine, setting, { first: true });

  // The earlier steps of the path went well, and must not satisfy a test by what they mention.
  const steps = mismatches[0]?.split(/\n(?= *\d+\. )/);
  return steps?.at(-1);
}

vi.setConfig({ testTimeout: 120_000 });

afterEach(() => {
  vi.restoreAllMocks();
});

describe("a changed guard is detected:", () => {
  test("a learner accepts an epoch older than its promise", async () => {
    const machine = peerMachine.provide({ guards: { epochAboveAccepted: () => true } });
    expect(await firstMismatch("peer", "a voter of three", machine)).toContain("LEADERINFO");
  });

  test("a leader counts the promise of a server with an empty disk", async () => {
    const machine = peerMachine.provide({
      guards: {
        isNewPromiseOfVoter: ({ event }) =>
          event.type === "EPOCH_ACKED" && event.voter && event.currentEpoch !== -1,
        // Among three voters, the rule for servers without data would hide the change.
        quorumAcceptedEpoch: ({ context }) =>
          context.acceptedEpoch === context.newEpoch && context.epochAcked.length > 0,
      },
    });
    expect(await firstMismatch("peer", "a voter of three", machine)).toContain("EPOCH_ACKED");
  });
});

describe("a changed core is detected:", () => {
  test("ACKEPOCH contains another history than the disk", async () => {
    const send = LeaderConnection.prototype.ackEpoch;
    vi.spyOn(LeaderConnection.prototype, "ackEpoch").mockImplementation(function (
      this: LeaderConnection,
      epoch,
      zxid,
    ) {
      send.call(this, epoch, (zxid - 1) as Zxid);
    });
    expect(await firstMismatch("peer", "a voter of three")).toContain("ACKEPOCH");
  });

  test("an ack has another zxid than the logged txn", async () => {
    const ack = LeaderConnection.prototype.ack;
    vi.spyOn(LeaderConnection.prototype, "ack").mockImplementation(function (
      this: LeaderConnection,
      zxid,
    ) {
      ack.call(this, zxid === makeZxid(3, 0) ? zxid : ((zxid + 1) as Zxid));
    });
    expect(await firstMismatch("peer", "a voter of three")).toContain("ACK");
  });

  test("a transfer fails, and the other followers do not get the successor's last txn", async () => {
    const { propose } = LeaderBroadcast.prototype;
    vi.spyOn(LeaderBroadcast.prototype, "propose").mockImplementation(function (
      this: LeaderBroadcast,
      proposal,
      except,
    ) {
      if (except === undefined) propose.call(this, proposal);
    });
    expect(await firstMismatch("leadership-transfer", "with two followers")).toContain(
      'Expected "proposal s2", but saw no "proposal" output.',
    );
  });

  test("an epoch is announced before it is on disk", async () => {
    vi.spyOn(EpochFiles.prototype, "write").mockImplementation((_kind, _epoch, _note, done) =>
      done(),
    );
    expect(await firstMismatch("peer", "a voter of three")).toBeDefined();
  });
});

describe("a changed storage is detected:", () => {
  const mismatch = () => firstMismatch("storage", "of a voter");

  test("a snapshot is not cancelled", async () => {
    vi.spyOn(Snapshots.prototype, "cancel").mockImplementation(() => {});
    expect(await mismatch()).toContain("snapshot has ended, but does disk.write");
  });

  test("the scrubber is not cancelled", async () => {
    vi.spyOn(Scrubber.prototype, "cancel").mockImplementation(() => {});
    expect(await mismatch()).toContain("scrub has ended, but does");
  });

  test("a learner goes on reading a log that is being replaced", async () => {
    vi.spyOn(TxnLog.prototype, "failReadings").mockImplementation(() => {});
    expect(await mismatch()).toContain('Expected "reading of the log has failed"');
  });

  test("the log keeps the txns after a leader's tree", async () => {
    vi.spyOn(LogWriter.prototype, "replaceHistory").mockImplementation(LogWriter.prototype.hold);
    expect(await mismatch()).toContain('Expected "log ends at 2", but saw "log ends at 3"');
  });
});

describe("a changed contender is detected:", () => {
  const mismatch = () => firstMismatch("contender", "for a lock");

  test("a holder's timers fire late", async () => {
    const { after } = ZooKeeper.prototype;
    vi.spyOn(ZooKeeper.prototype, "after").mockImplementation(function (
      this: ZooKeeper,
      delayMs,
      fire,
    ) {
      return after.call(this, delayMs + 1, fire);
    });
    expect(await mismatch()).toContain('Expected "clock shows');
  });

  test("a contender overlooks the node before its own", async () => {
    const { read } = GetChildrenResponse;
    vi.spyOn(GetChildrenResponse, "read").mockImplementation((reader) => ({
      children: read(reader).children.filter((name) => !name.startsWith("rival")),
    }));
    expect(await mismatch()).toContain('but saw "queue begins with the rival"');
  });

  test("a holder is not told that its session has expired", async () => {
    const { onState } = ZooKeeper.prototype;
    vi.spyOn(ZooKeeper.prototype, "onState").mockImplementation(function (
      this: ZooKeeper,
      listener,
    ) {
      return onState.call(this, (state) => state !== "Expired" && listener(state));
    });
    expect(await mismatch()).toContain("The inputs for SESSION_ENDED did not lead to that event.");
  });
});
