import { expect, test } from "vitest";
import type { Epoch, ServerId } from "../../../../spec/vocabulary.ts";
import type { Timers } from "../../../common/io/timers.ts";
import { LearnerAdmission } from "./learner-admission.ts";
import type { Introduction, LearnerHandler } from "./learner-handler.ts";

const SYNC_LIMIT_MS = 10_000;
const NOW_MS = 50_000;
const INTRODUCTION = { type: "FOLLOWERINFO", sid: 2, acceptedEpoch: 1 } as Introduction;

interface Connection {
  readonly streaming: boolean;
  readonly lastActivityMs: number;
}

/** What the leader does when a second connection introduces itself with the id of `older`. */
function actionsFor(older: Connection): string[] {
  const actions: string[] = [];
  const handlerOf = (name: string, sid: number | null, { streaming, lastActivityMs }: Connection) =>
    ({
      streaming,
      link: { lastActivityMs },
      chart: { done: false, context: { sid } },
      admit: () => actions.push(`admit ${name}`),
      refuse: () => actions.push(`refuse ${name}`),
      closed: () => actions.push(`close ${name}`),
    }) as unknown as LearnerHandler;

  const newer = handlerOf("newer", null, { streaming: false, lastActivityMs: NOW_MS });
  const learners = [handlerOf("older", INTRODUCTION.sid, older), newer];
  const timersWithoutDelay: Pick<Timers, "set"> = { set: (_id, _ms, onExpired) => onExpired() };

  new LearnerAdmission({
    self: 1 as ServerId,
    tickTimeMs: 2000,
    syncLimitMs: SYNC_LIMIT_MS,
    logger: () => {},
    timers: timersWithoutDelay as Timers,
    learners: () => learners,
    acceptedEpoch: () => 1 as Epoch,
    isVoter: () => true,
    ping: () => actions.push("ping"),
    nowMs: () => NOW_MS,
  }).introduced(newer, INTRODUCTION);

  return actions;
}

test("a learner in the broadcast phase keeps its id only if it answers a ping", () => {
  expect(actionsFor({ streaming: true, lastActivityMs: NOW_MS + 1 })).toEqual([
    "ping",
    "refuse newer",
  ]);
  expect(actionsFor({ streaming: true, lastActivityMs: NOW_MS })).toEqual([
    "ping",
    "close older",
    "admit newer",
  ]);
});

test("a learner that is being synchronized keeps its id until it has been silent for syncLimit", () => {
  const silentFor = (ms: number) => actionsFor({ streaming: false, lastActivityMs: NOW_MS - ms });

  expect(silentFor(SYNC_LIMIT_MS - 1)).toEqual(["refuse newer"]);
  expect(silentFor(SYNC_LIMIT_MS)).toEqual(["close older", "admit newer"]);
});
