/**
 * The recording in fixtures/ is what `createInspector` of `@statelyai/inspect` 0.7.1 sends for
 * `createActor(doorMachine)` and the same events.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { DOOR_EVENTS, DOOR_INPUT, doorMachine } from "../../../harness/fixtures/door.machine.ts";
import { ChartRunner } from "./chart-runner.ts";
import { Inspection } from "./inspection.ts";

type Message = {
  readonly type: string;
  readonly definition?: string;
  readonly [key: string]: unknown;
};

/** Ids and times differ between runs. */
function comparable(messages: readonly Message[]) {
  const actor = messages[0]?.["sessionId"];
  return messages.map(({ createdAt, name, definition, sessionId, rootId, ...rest }) => ({
    ...rest,
    ...(definition !== undefined && { definition: JSON.parse(definition) }),
    types: [typeof createdAt, typeof name, sessionId === actor, rootId === actor],
  }));
}

test("a chart's messages are those of Stately's own adapter", () => {
  const sent: Message[] = [];
  const inspection = new Inspection({
    server: 1,
    wallMs: () => 1000.5,
    send: (message) => sent.push(JSON.parse(JSON.stringify(message))),
    machines: { door: doorMachine },
  });

  const chart = new ChartRunner(doorMachine, {
    name: "door",
    input: DOOR_INPUT,
    perform: () => {},
    timer: () => {},
    unexpected: () => {},
  });
  chart.onTransition = (_, event, to) => inspection.step("door", to, chart, event);

  chart.start();
  for (const event of DOOR_EVENTS) chart.send(event);

  const recording = new URL("fixtures/stately-inspect-0.7.1.json", import.meta.url);
  expect(comparable(sent)).toEqual(comparable(JSON.parse(readFileSync(recording, "utf8"))));
});

test("a chart that ran before is introduced with its present state, once", () => {
  const sent: Message[] = [];
  const inspection = new Inspection({
    server: 3,
    wallMs: () => 0,
    send: (message) => sent.push(message as Message),
  });
  const content = { context: { sid: 2 }, done: false };

  inspection.actor("learner.8", "streaming", content);
  inspection.step("learner.8", "closed", { ...content, done: true }, { type: "LINK_CLOSED" });

  expect(sent.map(({ type, sessionId }) => `${type} ${sessionId}`)).toEqual([
    "@xstate.actor 3.learner.8",
    "@xstate.event 3.learner.8",
    "@xstate.snapshot 3.learner.8",
  ]);
  expect(sent[0]).toMatchObject({ name: "server 3: learner.8", snapshot: { value: "streaming" } });
  expect(sent[0]?.definition).toContain("FOLLOWERINFO");
  expect(sent[2]).toMatchObject({ snapshot: { status: "done", value: "closed" } });
});
