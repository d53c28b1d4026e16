import { expect, test, vi } from "vitest";
import { ProgramFaults } from "./program-faults.ts";

function connectionOf(session: string, timeoutMs: number) {
  return { session, timeoutMs, server: 1, clientPort: 50_000, reset: vi.fn(), silence: vi.fn() };
}

function creating(faults: ProgramFaults, mode: "ephemeral" | "persistent") {
  return (path: string) => faults.losesAnswerTo({ op: "create", args: { path, data: null, mode } });
}

test("each kind of write loses one answer, even if it is repeated only after the fault", () => {
  const faults = new ProgramFaults();
  const loses = creating(faults, "persistent");
  expect(loses("/members/1")).toBe(false);

  faults.loseAnswers();
  expect(["/jobs/1", "/jobs/2"].map(loses)).toEqual([true, false]);

  faults.spareNewKinds();
  expect(["/members/2", "/members/2"].map(loses)).toEqual([true, false]);
  expect(["/jobs/3", "/done"].map(loses)).toEqual([false, false]);
});

test("a registration loses its answer at the start, and again after the first expiry", () => {
  const faults = new ProgramFaults();
  const loses = creating(faults, "ephemeral");

  faults.loseAnswers();
  expect(["/members/1", "/members/1"].map(loses)).toEqual([true, false]);

  faults.spareNewKinds();
  expect(["/members/1", "/members/1"].map(loses)).toEqual([true, false]);
});

test("a create with its missing parents loses one answer, that of the node itself", () => {
  const faults = new ProgramFaults();
  const loses = creating(faults, "persistent");
  faults.loseAnswers();

  faults.refused(
    { op: "create", args: { path: "/a/b/c", data: "", mode: "persistent" } },
    "NONODE",
  );
  expect(["/a", "/a/b", "/a/b/c", "/other"].filter(loses)).toEqual(["/a/b/c", "/other"]);
});

test("a session counts while it reconnects, but not after its close", () => {
  const faults = new ProgramFaults();
  const connection = connectionOf("0x1", 3_600_000);

  faults.connected(connection);
  faults.disconnected(connection);
  expect(faults.sessions()).toMatchObject([{ session: "0x1" }]);

  faults.answered("0x1", { op: "closeSession", args: {} }, {});
  expect(faults.sessions()).toEqual([]);
});

test("a frequent write does not use up the lost answer of a rare one", () => {
  const faults = new ProgramFaults();
  const loses = (path: string, version: number) =>
    faults.losesAnswerTo({ op: "setData", args: { path, data: "", version } });
  faults.loseAnswers();

  expect(loses("/shard1", -1)).toBe(true);
  expect(loses("/shard2", -1), "another of a few nodes").toBe(true);
  expect(loses("/shard1", 4), "with a condition").toBe(true);
  expect(loses("/shard1", 5), "the retry").toBe(false);
});

test("the owner of a contended node is cut off before an older member of a group", () => {
  const faults = new ProgramFaults();
  for (const session of ["0x1", "0x2"]) faults.connected(connectionOf(session, 1));
  const create = (path: string, mode: "ephemeral" | "ephemeralSequential") =>
    ({ op: "create", args: { path, data: null, mode } }) as const;

  faults.answered("0x1", create("/members/", "ephemeralSequential"), {});
  faults.answered("0x2", create("/leader", "ephemeral"), {});
  faults.answered("0x1", create("/leader", "ephemeral"), null);
  expect(faults.victim()).toMatchObject({ session: "0x2", owns: "/leader" });
});

test("each kind of write loses one request, and its retry gets through", () => {
  const faults = new ProgramFaults();
  const create = { op: "create", args: { path: "/job", data: null, mode: "persistent" } } as const;
  faults.losesAnswerTo(create);
  expect(faults.losesRequest(create)).toBe(false);

  faults.loseRequests();
  expect([create, create].map((it) => faults.losesRequest(it))).toEqual([true, false]);
});

test("a confined session loses its connection to another server, and others keep theirs", () => {
  const faults = new ProgramFaults();
  const confined = connectionOf("0x1", 1);
  const other = connectionOf("0x2", 1);
  faults.connected(confined);
  faults.connected(other);

  faults.confine([["0x1", [2]]]);

  expect(confined.reset).toHaveBeenCalled();
  expect(other.reset).not.toHaveBeenCalled();
  expect([1, 2].map((server) => faults.admits("0x1", server))).toEqual([false, true]);
});
