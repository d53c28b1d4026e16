/** What the introductory pictures say in words must be what the charts and the run do. */
import { expect, test } from "vitest";
import { electionMachine } from "../../../spec/election/election.machine.ts";
import { peerMachine } from "../../../spec/peer/peer.machine.ts";
import { makeZxid } from "../../../spec/vocabulary.ts";
import { isWithin } from "../../../src/web/viewer/chart-data.ts";
import { drawnChart } from "../chart-model.ts";
import { stateAt } from "../figures.ts";
import { HOSTS, simulateFailover } from "./failover.ts";
import { PHASES, stepsByPhase } from "./phases.ts";

const failover = await simulateFailover();

test.for(["leading", "following", "observing"])("the phases are the states of %s", (role) => {
  const states = Object.keys(peerMachine.root.states[role]?.states ?? {});
  expect(PHASES.map(({ name }) => name)).toEqual(["election", ...states]);
});

test("the guards between the phases are those by which the leader goes on", () => {
  const guardsInto = (machine: Parameters<typeof drawnChart>[0], state: string) =>
    drawnChart(machine, {})
      .edges.filter(({ from, to }) => to === state && !isWithin(from, state))
      .flatMap(({ transitions }) => transitions.map(({ guard }) => guard));

  expect(PHASES.flatMap(({ endsWhen }) => endsWhen?.guard ?? [])).toEqual([
    ...guardsInto(electionMachine, "looking.finalizing"),
    ...guardsInto(peerMachine, "leading.synchronization"),
    ...guardsInto(peerMachine, "leading.broadcast"),
  ]);
});

test("the guard before COMMIT is the one that the handler of ACK checks", () => {
  const { hot } = stateAt(drawnChart(peerMachine, {}).root, "leading.broadcast");
  const guard = hot.find(({ trigger }) => trigger === "ACK")?.checks;
  expect(PHASES.at(-1)?.sendsWhen).toEqual({ guard, packet: "COMMIT" });
});

test("the follower has missed the write 1.3, and gives its vote to the smaller id", () => {
  expect(failover.before[HOSTS.leader]?.lastZxid).toBe(makeZxid(1, 3));
  expect(failover.before[HOSTS.follower]?.lastZxid).toBe(makeZxid(1, 2));

  const votes = failover.steps.flatMap((step) =>
    step.kind === "vote" && step.from === HOSTS.follower ? step.vote.leader : [],
  );
  expect(votes).toEqual([2, 1]);
});

test("each phase has its packets", () => {
  const packets = stepsByPhase(failover).map(({ steps }) =>
    steps.flatMap((step) => (step.kind === "packet" ? step.name : [])).join(" "),
  );

  expect(packets).toEqual([
    "",
    "FOLLOWERINFO LEADERINFO ACKEPOCH",
    "DIFF PROPOSAL COMMIT NEWLEADER ACK",
    "UPTODATE ACK REQUEST PROPOSAL ACK COMMIT",
  ]);
});
