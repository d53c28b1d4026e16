import { expect, test } from "vitest";
import { type Job, run, until, wait } from "./job.ts";
import type { StorageFailure } from "./storage-facts.ts";

const FAILURE = { code: "EIO", message: "broken", file: "log/log.1", offset: 0 };

function started(between: () => void = () => {}) {
  const seen: string[] = [];
  const answers: ((failure: StorageFailure | null) => void)[] = [];
  const operation = (name: string): Job =>
    wait((resume) => {
      seen.push(name);
      answers.push(resume);
    });

  function* job(): Job {
    try {
      yield* operation("write");
      between();
      yield* operation("rename");
    } finally {
      yield* operation("remove");
    }
  }

  const cancel = run(
    job(),
    () => seen.push("done"),
    ({ message }) => seen.push(message),
  );

  const finish = (): string[] => {
    for (const answer of answers) answer(null);
    return seen;
  };

  return { cancel, answers, finish };
}

test("a job ends with its last operation, or with one that fails", () => {
  expect(started().finish()).toEqual(["write", "rename", "remove", "done"]);
  const { answers, finish } = started();
  answers.shift()!(FAILURE);
  expect(finish()).toEqual(["write", "remove", "broken"]);
});

test("a cancelled job does not go on after the cleanup of a job that it has called", () => {
  const seen: string[] = [];
  const answers: (() => void)[] = [];
  const operation = (name: string): Job =>
    until((resume) => {
      seen.push(name);
      answers.push(resume);
    });

  function* inner(): Job {
    try {
      yield* operation("write");
    } finally {
      yield* operation("remove");
    }
  }

  function* outer(): Job {
    yield* inner();
    yield* operation("rename");
  }

  const ended = () => seen.push("ended");
  const cancel = run(outer(), ended, ended);
  cancel();
  for (const answer of answers) answer();

  expect(seen).toEqual(["write", "remove"]);
});

test("a cancelled job only cleans up, also if it has caused that itself", () => {
  const waiting = started();
  waiting.cancel();
  expect(waiting.finish()).toEqual(["write", "remove"]);
  const running = started(() => running.cancel());
  expect(running.finish()).toEqual(["write", "remove"]);
});
