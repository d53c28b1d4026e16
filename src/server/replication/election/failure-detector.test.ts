import { expect, test } from "vitest";
import type { Heartbeat } from "../../../common/protocol/quorum/heartbeat.ts";
import { FailureDetector } from "./failure-detector.ts";

/**
 * After heartbeats with these gaps, in beats of 100 ms: how many beats it takes until the server is
 * silent.
 */
function limitAfter(gaps: readonly number[], beatMs = 100): number {
  const detector = new FailureDetector(100);
  for (const gap of gaps) {
    for (let beat = 0; beat < gap; beat++) detector.beat();
    detector.received({ beatMs } as Heartbeat);
  }
  let beats = 0;
  for (; !detector.isSilent; beats++) detector.beat();
  return beats;
}

test("a server is silent after five beats, however late its heartbeats were before", () => {
  expect(limitAfter([1, 1])).toBe(5);
  expect(limitAfter([1, 4, 750, 1])).toBe(5);
});

test("a server that beats more slowly gets five of its own beats", () => {
  expect(limitAfter([1], 400)).toBe(20);
});

/** Whether a server is unsteady after a silence of 20 beats, in which its connection has ended. */
function isUnsteadyAfterSilence(...disconnectedAt: readonly number[]): boolean {
  const detector = new FailureDetector(100);
  for (let beat = 0; beat < 20; beat++) {
    if (disconnectedAt.includes(beat)) detector.disconnected();
    detector.beat();
  }
  detector.received({ beatMs: 100 } as Heartbeat);
  return detector.isUnsteady;
}

test("a server that has paused is unsteady, also if its connection was replaced meanwhile", () => {
  expect(isUnsteadyAfterSilence()).toBe(true);
  expect(isUnsteadyAfterSilence(6)).toBe(true);
  expect(isUnsteadyAfterSilence(6, 19)).toBe(true);
});

test("a server whose connection ended at once is not unsteady, even if attempts to connect fail", () => {
  expect(isUnsteadyAfterSilence(0)).toBe(false);
  expect(isUnsteadyAfterSilence(0, 6, 11)).toBe(false);
});

test("after a pause of any length, a server is unsteady for five beats", () => {
  const detector = new FailureDetector(100);
  for (let beat = 0; beat < 50; beat++) detector.beat();
  detector.received({ beatMs: 100 } as Heartbeat);

  let beats = 0;
  for (; detector.isUnsteady; beats++) detector.beat();
  expect(beats).toBe(5);
  expect(detector.takePauseMs()).toBe(5000);
  expect(detector.takePauseMs()).toBe(0);
});
