import { expect, test } from "vitest";
import { exampleServer } from "../../../harness/in-memory/example-server-view.ts";
import { ScenarioEnsemble } from "../../../harness/in-memory/scenario-ensemble.ts";
import {
  MAX_NAMESPACES,
  NamespaceSizes,
  OTHER_NAMESPACES,
} from "../../common/telemetry/counters.ts";
import { exposition } from "./exposition.ts";
import { FourLetterWords } from "./four-letter-words.ts";
import { metricsOf } from "./metrics.ts";

test("write sizes are counted by the first element of the path", async () => {
  const ensemble = new ScenarioEnsemble({
    seed: 1,
    servers: 1,
    config: "4lw.commands.whitelist=*",
  });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 1, 5000);

  const zk = ensemble.client();
  await ensemble.get(zk.create("/app", "12345"));
  await ensemble.get(zk.create("/app/node", "1"));
  await ensemble.get(zk.create("/application"));
  await ensemble.get(zk.delete("/app/node"));

  const { server } = ensemble.server(1);
  const lines = new FourLetterWords(server!).answer("mntr", Buffer.alloc(0))!.split("\n");
  const found = lines.filter((line) => /^zk_(cnt|sum)_.*_per_namespace/.test(line));
  expect(found).toEqual([
    "zk_cnt_app_write_per_namespace\t3",
    `zk_sum_app_write_per_namespace\t${4 + 5 + 9 + 1 + 9}`,
    "zk_cnt_application_write_per_namespace\t1",
    "zk_sum_application_write_per_namespace\t12",
  ]);

  expect([...exposition(metricsOf(server!.view))]).toContain(
    'write_per_namespace_count{key="application",} 1.0\n',
  );
});

test("the number of namespaces is limited", () => {
  const sizes = new NamespaceSizes();
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 3 * MAX_NAMESPACES; i++) sizes.add(`/n${i}/a`, i);
  }
  const counts = Array.from(sizes.entries(), ([name, { count }]) => [name, count]);
  expect(counts.length).toBe(MAX_NAMESPACES + 1);
  expect(counts.slice(0, 2)).toEqual([
    ["n0", 2],
    ["n1", 2],
  ]);
  expect(counts.at(-1)).toEqual([OTHER_NAMESPACES, 4 * MAX_NAMESPACES]);
});

test("a very long name is counted with the others", () => {
  const sizes = new NamespaceSizes();
  for (const length of [255, 256]) sizes.add(`/${"x".repeat(length)}/a`, 1);
  expect(Array.from(sizes.entries(), ([name]) => name)).toEqual([
    "x".repeat(255),
    OTHER_NAMESPACES,
  ]);
});

test("Telegraf can parse every line of mntr, also that of the other namespaces", () => {
  const { view, actions } = exampleServer("leader");
  const sizes = view.counters.writeSizes as NamespaceSizes;
  sizes.add(`/${"x".repeat(256)}`, 1);

  const answer = new FourLetterWords({ view, actions }).answer("mntr", Buffer.alloc(0))!;
  expect(answer).toContain("zk_cnt___other_write_per_namespace\t1\n");
  for (const line of answer.trimEnd().split("\n")) expect(line).toMatch(/^zk_\w[\w.-]*\s+[\w.-]+/);
});
