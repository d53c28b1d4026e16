import { expect, test } from "vitest";
import { exampleServer, memberConfig } from "../../../harness/in-memory/example-server-view.ts";
import { healthOf } from "./health.ts";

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
