/** What the mapping makes of emptied servers, in cases that random runs rarely reach. */
import { expect, test } from "vitest";
import { makeZxid, ZERO_ZXID } from "../../spec/vocabulary.ts";
import { EMPTY } from "./abstract-state/histories.ts";
import { interpret, smallStructure } from "./abstract-state/interpretation.ts";
import { State } from "./abstract-state/state.ts";
import { Actor } from "./actor.ts";
import { ZabMapping } from "./zab-mapping.ts";

/** Three new servers. `reports` has each wrong step and each broken assumption. */
function ensemble() {
  const structure = smallStructure([0, 1, 2]);
  const { histories } = structure;
  const state = new State(interpret(structure));
  const reports: string[] = [];
  const report = (text: string) => reports.push(text);
  const judge = { taken: () => {}, wrong: (_: string, reason: string) => report(reason) };

  const disks = new Map<number, { acceptedEpoch: number; currentEpoch: number }>();
  const diskOf = (id: number) => disks.get(id) ?? { acceptedEpoch: 0, currentEpoch: 0 };
  const server = (id: number) => new ZabMapping(new Actor(id, state, judge), histories, report);
  const store = (id: number, epochs: object) => {
    disks.set(id, { ...diskOf(id), ...epochs });
    server(id).diskChanged({ ...diskOf(id), history: EMPTY }, "none");
  };

  const promise = (s: number, l: number, e: number) => {
    server(s).sendsInfo(l, diskOf(s).acceptedEpoch);
    store(s, { acceptedEpoch: e });
    server(s).sendsAckEpoch(l, e, diskOf(s).currentEpoch, ZERO_ZXID);
  };

  const synchronize = (s: number, l: number, e: number) => {
    if (s !== l) server(l).sendsPlan("DIFF", e, s, EMPTY);
    store(s, { currentEpoch: e });
    server(s).sendsAck(e, makeZxid(e, 0));
  };

  return {
    reports,
    promise,
    synchronize,
    accept: (id: number, e: number) => store(id, { acceptedEpoch: e }),
    wipe(id: number) {
      disks.delete(id);
      server(id).losesDisk();
    },
    lead(l: number, e: number, followers: number[]) {
      store(l, { acceptedEpoch: e });
      for (const s of followers) promise(s, l, e);
      server(l).leads(e, followers, EMPTY, { beginsAnew: followers.length === 2 });
      if (reports.length === 0) for (const s of [l, ...followers]) synchronize(s, l, e);
    },
  };
}

test("an emptied server may rejoin the epoch that it has promised before", () => {
  const { reports, lead, wipe, promise, synchronize } = ensemble();
  lead(1, 1, [2, 3]);
  wipe(2);
  promise(2, 1, 1);
  synchronize(2, 1, 1);
  lead(2, 2, [3]);

  expect(reports).toEqual([]);
});

test("an emptied server may forget an epoch that nobody has won", () => {
  const { reports, lead, wipe, accept, promise, synchronize } = ensemble();
  lead(1, 1, [2, 3]);
  accept(2, 2);
  wipe(2);
  promise(2, 1, 1);
  synchronize(2, 1, 1);

  expect(reports).toEqual([]);
});

test("it is a wrong step if two emptied servers begin an epoch", () => {
  const { reports, lead, wipe } = ensemble();
  lead(1, 1, [2, 3]);
  wipe(2);
  wipe(3);
  lead(2, 1, [3]);

  expect(reports[0]).toContain('needs "the servers outside w are no quorum');
});

test("a new start after the loss of all disks leaves the proof, and is no wrong step", () => {
  const { reports, lead, wipe } = ensemble();
  lead(1, 1, [2, 3]);
  for (const id of [1, 2, 3]) wipe(id);
  lead(2, 1, [1, 3]);

  expect(reports).toEqual(["an ensemble began anew without witnesses"]);
});

test("an emptied server that synchronizes with a replaced leader leaves the proof", () => {
  const { reports, lead, wipe, promise, synchronize } = ensemble();
  lead(1, 1, [2, 3]);
  lead(2, 2, [3]);
  wipe(3);
  promise(3, 1, 1);
  synchronize(3, 1, 1);

  expect(reports[0]).toBe("an emptied server went back to an epoch that it had forgotten");
});
