import { expect, test, vi } from "vitest";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import { ServerCounters } from "../../../common/telemetry/counters.ts";
import { ClientConnection } from "./client-connection.ts";
import { Connections } from "./connections.ts";
import { WordAnswers, type WordText } from "./word-answers.ts";

const SLICE = "x".repeat(65_536);
const CLOCK = { monotonicMs: () => 0, wallMs: () => 0 };
const ignore = (): void => {};

/** @param stopwatch by default, a turn has time for everything */
function answering(stopwatch = () => 0) {
  const connections = new Connections(new ServerCounters(0), ignore, 10_000, ignore);
  const logger = vi.fn();
  const words = new WordAnswers(connections, { stopwatch, logger });

  const ask = (socket: number, text: WordText): ClientConnection => {
    const connection = new ClientConnection(
      socket,
      { host: "h", port: 1 },
      [],
      1024,
      connections.outbox,
      CLOCK,
    );
    words.add(connection, text);
    return connection;
  };

  const turn = (): string[] => {
    const effects: Effects = [];
    connections.takeEffects(effects);
    const again = words.endTurn(0) ? ["again"] : [];
    connections.flush(effects, () => false);
    connections.takeEffects(effects);

    return [
      ...effects.map((it) => `${it.type.replace("socket.", "")} ${"socket" in it && it.socket}`),
      ...again,
    ];
  };

  return { connections, logger, ask, turn };
}

test("a short answer is sent in the turn of its word", () => {
  const { ask, turn } = answering();
  ask(1, ["im", "ok"]);
  expect(turn()).toEqual(["write 1", "close 1"]);
});

test("a turn answers as many words as it has time for", () => {
  let nowMs = 0;
  const { ask, turn } = answering(() => nowMs);
  function* takesThreeMs() {
    nowMs += 3;
    yield "imok";
  }
  const answered = () => turn().filter((effect) => effect.startsWith("write"));

  for (const socket of [1, 3, 5, 7, 9]) ask(socket, takesThreeMs());
  expect(answered()).toEqual(["write 1", "write 3", "write 5", "write 7"]);
  expect(answered()).toEqual(["write 9"]);
});

test("answers take turns, and a long one continues only when its last slice was sent", () => {
  const { ask, turn } = answering();
  const long = ask(1, [SLICE, "end"]);
  ask(3, ["imok"]);
  expect(turn()).toEqual([
    "pause 1",
    "pause 3",
    "write 1",
    "drain 1",
    "write 3",
    "close 3",
    "again",
  ]);
  expect(turn()).toEqual([]);
  long.drained([]);
  expect(turn()).toEqual(["write 1", "close 1"]);
});

test("the listing for a lost connection is closed", () => {
  const { connections, ask, turn } = answering();
  const text = (function* () {
    for (;;) yield SLICE;
  })();
  const connection = ask(1, text);
  turn();
  connections.step(connection, "LOST");
  expect(turn()).toEqual([]);
  expect(text.next().done).toBe(true);
});

test("an answer that waits for the host asks for no turn, and holds up no other answer", () => {
  const { ask, turn } = answering();
  ask(1, [null, null, "late"]);
  ask(3, ["imok"]);
  expect(turn()).toEqual(["pause 1", "pause 3", "write 3", "close 3"]);
  expect(turn()).toEqual(["write 1", "close 1"]);
});

test("an exception ends its answer, and is logged", () => {
  const { logger, ask, turn } = answering();
  function* broken() {
    yield "zk_version";
    throw new Error("a broken gauge");
  }
  ask(1, broken());

  expect(turn()).toEqual(["write 1", "close 1"]);
  expect(logger.mock.lastCall?.[0].data.error).toContain("a broken gauge");
});

test("the limit on the connections that a turn flushes holds back no answer", () => {
  const { ask, turn } = answering();
  for (let socket = 0; socket < 2000; socket++) ask(socket, ["imok"]);
  expect(turn().filter((effect) => effect.startsWith("write"))).toHaveLength(2000);
});
