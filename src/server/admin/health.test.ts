import { expect, test } from "vitest";
import { exampleServer, memberConfig } from "../../../harness/in-memory/example-server-view.ts";
import { healthOf } from "./health.ts";
import type { ServerView } from "./view.ts";

test("a server that is not ready reports its state and the servers that it cannot reach", () => {
  const { view } = exampleServer(null, memberConfig);
  const { ready, live } = healthOf({
    ...view,
    unreachable: () => memberConfig.servers.slice(1, 2),
  });
  expect(ready.ok).toBe(false);
  expect(live.ok).toBe(true);
  expect(ready.why).toMatch(
    /^in state looking for 3\.5 s\. LOOKING: .* Not connected to: server 2 \(127\.0\.0\.1:\d+\)\.$/,
  );
});

const { view: healthy } = exampleServer("leader", memberConfig);
const suspecting = (changes: object) => ({
  suspicion: () => ({ ...healthy.suspicion(), ...changes }),
});

test.for<[string, Partial<ServerView>, "ready" | "not ready", RegExp]>([
  ["no problem", {}, "ready", /^$/],
  ["a stop", { isStopping: () => true }, "not ready", /^ It is stopping[^.]*\.$/],
  ["a hung disk", suspecting({ hasDiskFailed: true }), "not ready", /^ Its disk hangs\.$/],
  [
    "a full disk",
    { ...suspecting({ hasDiskFailed: true }), diskIsFull: () => true },
    "ready",
    /^ Its disk is full[^.]*\.$/,
  ],
  ["removed files", { lacksFiles: () => true }, "not ready", /^ Its files have been removed/],
  ["damage", { damage: () => "a hole" }, "ready", /^ It has no vote .*: a hole$/],
  ["empty peers", suspecting({ withoutHistory: [2, 3] }), "ready", /^ These .*: server 2, 3\.$/],
])("a serving server with %s reports just that", ([, changes, readiness, problems]) => {
  const { ready } = healthOf({ ...healthy, ...changes });
  const state = healthOf(healthy).ready.why;

  expect(state).toBe("in state leading.broadcast for 3.5 s. Serving.");
  expect(ready.why.replace(state, "")).toMatch(problems);
  expect(ready.ok ? "ready" : "not ready").toBe(readiness);
});
