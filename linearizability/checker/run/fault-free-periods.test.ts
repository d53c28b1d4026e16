import { expect, test } from "vitest";
import type { History } from "../../history/history.ts";
import { Op, Outcome } from "../../history/operations.ts";
import { type FaultPeriod, timesWithoutWrites } from "./fault-free-periods.ts";

/** Each operation is answered at its time, and was invoked just before. */
function historyOf(
  ...rows: readonly (readonly [op: number, outcome: number, at: number])[]
): History {
  const column = (value: (row: (typeof rows)[number]) => number) => Float64Array.from(rows, value);
  const [op, outcome, completed] = [0, 1, 2].map((at) => column((row) => row[at]!));
  return {
    connections: [],
    operations: {
      count: rows.length,
      op,
      outcome,
      completed,
      invoked: column((row) => row[2] - 1),
    },
  } as never;
}

const band = (from: number, to: number): FaultPeriod => ({
  from,
  to,
  fault: "",
  nemesis: "",
  detail: "",
});
const write = (at: number) => [Op.setData, Outcome.ok, at] as const;

test("the time without writes is the longest gap of each fault, in which reads and failed writes do not count", () => {
  const rest = [[Op.getData, Outcome.ok, 40] as const, [Op.setData, Outcome.info, 50] as const];
  const history = historyOf(
    write(5),
    write(12),
    ...rest,
    write(82),
    write(90),
    write(104),
    write(110),
  );

  expect(timesWithoutWrites(history, [band(10, 20), band(100, 100)], 112)).toEqual([70, 14]);
  expect(timesWithoutWrites(history, [band(1, 2), band(13, 14)], 112)).toEqual([70, 70]);
});

test("an outage counts in full for a fault in which no client could even send a write", () => {
  const history = historyOf(write(5), write(33), write(34));
  const bands = [band(6, 8), band(15, 15), band(24, 26)];
  expect(timesWithoutWrites(history, bands, 40)).toEqual([28, 28, 28]);

  const reconnecting = { ...historyOf(write(5)), connections: [{ state: "resuming", t: 9 }] };
  expect(timesWithoutWrites(reconnecting as never, bands, 40)).toEqual([35, 35, 35]);
});

test("it lasts until the end if no write succeeds, and is unknown if nobody writes", () => {
  expect(
    timesWithoutWrites(historyOf([Op.setData, Outcome.info, 50]), [band(10, 20)], 100),
  ).toEqual([90]);
  expect(timesWithoutWrites(historyOf(write(5)), [band(10, 20)], 100)).toEqual([null]);
});
