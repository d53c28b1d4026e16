import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isQuorum, type QuorumConfig } from "../../../../spec/quorum.ts";
import type { ServerId, SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { makeTxn } from "../../../common/protocol/txn.ts";
import { Database } from "../../tree/database.ts";
import { DEFAULT_STORAGE_CONFIG } from "../storage-facts.ts";
import { SnapshotSchedule, turnOf } from "./snapshot-schedule.ts";

const ids = (...numbers: number[]) => numbers as ServerId[];

/** When the server writes its next slice, if it has ended one at `wallMs`. */
function nextSliceMs(quorum: QuorumConfig, self: ServerId, wallMs: number): number {
  const environment = { wallMs: () => wallMs, monotonicMs: () => 0, random: () => 0 };
  const schedule = new SnapshotSchedule(DEFAULT_STORAGE_CONFIG, environment, new Database(), {
    txns: 0,
    bytes: 0,
  });
  return wallMs + schedule.pauseMs(turnOf(quorum, self));
}

const QUORUMS: QuorumConfig[] = [
  { voters: ids(1, 2, 3) },
  { voters: ids(9, 4, 30, 7) },
  { voters: ids(1, 2, 3, 4, 5) },
  { voters: ids(1, 2, 3, 4, 5, 6, 7) },
  { voters: ids(1, 2, 3, 4, 5, 6, 7, 8, 9), groups: [ids(1, 2, 3), ids(4, 5, 6), ids(7, 8, 9)] },
  { voters: ids(1, 2, 3), also: [{ voters: ids(3, 4, 5) }] },
];

test("the voters that write slices in the same second leave a quorum undisturbed, and none waits long", async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom(...QUORUMS),
      fc.array(fc.nat(3000), { minLength: 9, maxLength: 9 }),
      (quorum, endedMs) => {
        const slices = quorum.voters.map((id, at) => ({
          id,
          atMs: nextSliceMs(quorum, id, endedMs[at]!),
        }));
        for (const [at, { atMs }] of slices.entries()) {
          const writing = slices.filter(
            (other) => Math.floor(other.atMs / 1000) === Math.floor(atMs / 1000),
          );
          expect(isQuorum(quorum, (id) => !writing.some((slice) => slice.id === id))).toBe(true);
          expect(atMs - endedMs[at]!).toSatisfy((pauseMs: number) => pauseMs > 0 && pauseMs < 3100);
        }
      },
    ),
  );
});

test("a snapshot is due after few txns if they have many operations", () => {
  const database = new Database();
  const log = { txns: 0, bytes: 0 };
  const environment = { wallMs: () => 0, monotonicMs: () => 0, random: () => 0 };
  const schedule = new SnapshotSchedule(DEFAULT_STORAGE_CONFIG, environment, database, log);

  const txns = Array(10_000).fill({ type: OpCode.check, path: "/", version: -1 });
  while (!schedule.isDue && log.txns < 100) {
    database.apply(
      makeTxn(0n as SessionId, 0, ++log.txns as Zxid, 0, { type: OpCode.multi, txns }, null),
    );
  }
  expect(log.txns).toBe(50);

  schedule.chooseThresholds();
  expect(schedule.isDue).toBe(false);
});

test("a standalone server and an observer never wait for a turn", () => {
  for (let wallMs = 0; wallMs < 3000; wallMs += 7) {
    expect(nextSliceMs({ voters: ids(1) }, 1 as ServerId, wallMs)).toBe(wallMs + 4);
    expect(nextSliceMs({ voters: ids(1, 2, 3) }, 4 as ServerId, wallMs)).toBe(wallMs + 4);
  }
});
