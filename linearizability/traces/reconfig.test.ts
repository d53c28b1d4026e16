import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { checkTraces } from "./check.ts";
import { TraceRecorder } from "./recorder.ts";

test("the traces of reconfigs are accepted, and a leader that hides its removal is noticed", async () => {
  const recorder = new TraceRecorder();
  const ensemble = new ScenarioEnsemble({
    seed: 1,
    servers: 4,
    config: "reconfigEnabled=true\nskipACL=yes",
    traced: recorder.traced,
  });

  ensemble.start();
  const allServe = async () => await ensemble.until(() => ensemble.serving().length === 4, 10_000);
  await allServe();

  const zk = ensemble.client({ servers: "s2:2181" });
  for (const change of [
    { joining: ["server.1=s1:2888:3888:observer;2181"] },
    { leaving: [`${ensemble.leader()?.id}`] },
  ]) {
    await ensemble.get(zk.reconfig(change));
    await ensemble.run(100);
    await allServe();
  }

  const traces = recorder.sources();
  expect(checkTraces(traces).violation).toBeNull();
  const text = traces.flatMap(({ lines }) => [...lines]).join("\n");
  for (const state of ["joint.proposed", "joint.removing", "removed", "stable.changingRole"]) {
    expect(text).toContain(`"reconfig","${state}"`);
  }
  const forged = traces.map(({ file, lines }) => ({
    file,
    lines: [...lines].map((line) => line.replace('"joint.removing"', '"joint.proposed"')),
  }));
  expect(checkTraces(forged).violation?.rule).toBe("chart-step");
});
