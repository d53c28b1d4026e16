import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { checkTraces } from "./check.ts";
import { TraceRecorder } from "./recorder.ts";
import { disk, Tampered, txn } from "./tampering.ts";

test("the trace of a standalone server is accepted, unless it applies a txn before the fsync", async () => {
  const recorder = new TraceRecorder();
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 1, traced: recorder.traced });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 1, 10_000);
  await ensemble.get(ensemble.client().create("/a"));

  const traces = recorder.sources();
  expect(checkTraces(traces).violation).toBeNull();

  const trace = new Tampered(traces[0]!);
  trace.move(trace.find(txn("apply", 1)), trace.find(disk("LOG_APPENDED", 1)));
  expect(checkTraces([trace.source()]).violation).toMatchObject({
    rule: "caused",
    expected: "LOG_APPENDED for this transaction first",
  });
});
