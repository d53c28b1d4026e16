/**
 * Verifies the generated tests: chart, guard or core is changed on one side only, and the
 * difference must be found. (For errors in a chart itself, see `npm run check:model-mutants`.)
 */
import { afterEach, describe, expect, test, vi } from "vitest";
import type { AnyStateMachine } from "xstate";
import { peerMachine } from "../../spec/peer/peer.machine.ts";
import { makeZxid, type Zxid } from "../../spec/vocabulary.ts";
import { EpochFiles } from "../../src/server/persistence/epoch-files.ts";
import { LeaderBroadcast } from "../../src/server/replication/leader/leader-broadcast.ts";
import { LeaderConnection } from "../../src/server/replication/leader-connection.ts";
import { CHARTS_UNDER_TEST, settingOf } from "./charts-under-test.ts";
import { cover } from "./cover.ts";

function firstMismatch(id: string, setting: string, machine?: AnyStateMachine): string | undefined {
  const chart = CHARTS_UNDER_TEST.find((it) => it.machine.id === id);
  if (chart === undefined) throw new Error(`There is no chart ${id}.`);
  const options = { first: true, ...(machine === undefined ? {} : { machine }) };
  return cover(chart, [settingOf(chart, setting)], options).mismatches[0];
}

vi.setConfig({ testTimeout: 120_000 });

afterEach(() => {
  vi.restoreAllMocks();
});

describe("a changed guard is detected:", () => {
  test("a learner accepts an epoch older than its promise", () => {
    const machine = peerMachine.provide({ guards: { epochAboveAccepted: () => true } });
    expect(firstMismatch("peer", "a voter of three", machine)).toContain("LEADERINFO");
  });

  test("a leader counts the promise of a server with an empty disk", () => {
    const machine = peerMachine.provide({
      guards: {
        isNewPromiseOfVoter: ({ event }) =>
          event.type === "EPOCH_ACKED" && event.voter && event.currentEpoch !== -1,
      },
    });
    expect(firstMismatch("peer", "a voter of three", machine)).toContain("EPOCH_ACKED");
  });
});

describe("a changed core is detected:", () => {
  test("ACKEPOCH contains another history than the disk", () => {
    const send = LeaderConnection.prototype.ackEpoch;
    vi.spyOn(LeaderConnection.prototype, "ackEpoch").mockImplementation(function (
      this: LeaderConnection,
      epoch,
      zxid,
    ) {
      send.call(this, epoch, (zxid - 1) as Zxid);
    });
    expect(firstMismatch("peer", "a voter of three")).toContain("ACKEPOCH");
  });

  test("an ack has another zxid than the logged txn", () => {
    const ack = LeaderConnection.prototype.ack;
    vi.spyOn(LeaderConnection.prototype, "ack").mockImplementation(function (
      this: LeaderConnection,
      zxid,
    ) {
      ack.call(this, zxid === makeZxid(3, 0) ? zxid : ((zxid + 1) as Zxid));
    });
    expect(firstMismatch("peer", "a voter of three")).toContain("ACK");
  });

  test("a transfer fails, and the other followers do not get the successor's last txn", () => {
    const { propose } = LeaderBroadcast.prototype;
    vi.spyOn(LeaderBroadcast.prototype, "propose").mockImplementation(function (
      this: LeaderBroadcast,
      proposal,
      except,
    ) {
      if (except === undefined) propose.call(this, proposal);
    });
    expect(firstMismatch("leadership-transfer", "with two followers")).toContain(
      'proposal: "", expected "s2"',
    );
  });

  test("an epoch is announced before it is on disk", () => {
    vi.spyOn(EpochFiles.prototype, "write").mockImplementation((_kind, _epoch, _note, done) =>
      done(),
    );
    expect(firstMismatch("peer", "a voter of three")).toBeDefined();
  });
});
