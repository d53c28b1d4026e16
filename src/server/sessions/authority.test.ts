/** The searches `sessions` have one session, so they cannot check what depends on their number. */
import { expect, test } from "vitest";
import type { ServerId, SessionId } from "../../../spec/vocabulary.ts";
import { SessionAuthority } from "./authority.ts";

/** The confirmation after this many sessions have expired, and their clients were heard again. */
function confirmationAfter(count: number) {
  let nowMs = 0;
  const ids = Array.from({ length: count }, (_, index) => BigInt(index + 1) as SessionId);
  const sessions = new Map(ids.map((id) => [id, 4000]));

  const authority = new SessionAuthority(
    {
      self: 1 as ServerId,
      tickTimeMs: 2000,
      floorMs: () => 0,
      database: { sessions, ephemeralOwners: () => [], ephemeralsOf: () => [] },
      gate: { revalidated() {}, renewed() {}, hasLocalSessions: false },
      environment: { monotonicMs: () => nowMs, wallMs: () => nowMs, random: () => 0 },
      counters: { sessionsExpired: 0 },
      logger() {},
      unexpected: (...about) => expect.fail(about.join(" ")),
    },
    {
      mode: "leader",
      mayPropose: true,
      hasRoom: true,
      inOrder: (task) => task(),
      propose: () => null,
      afterQuorum: (complete) => complete(),
      afterCommit() {},
      watchPings: () => () => true,
    },
  );

  for (; nowMs <= 5000; nowMs += 1000) {
    authority.tick();
    authority.expireDue();
  }
  for (const id of ids) authority.touch(id, 4000);

  let named: readonly SessionId[] | null | undefined;
  authority.confirm((expiring) => {
    named = expiring;
  });
  return { ids, named };
}

test("a confirmation names all expiring sessions that were reported", () => {
  const { ids, named } = confirmationAfter(256);
  expect(named).toEqual(ids);
});

test("a confirmation that cannot name all of them has no list, so that it proves none alive", () => {
  expect(confirmationAfter(257).named).toBeNull();
});
