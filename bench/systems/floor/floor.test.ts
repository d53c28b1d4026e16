import { expect, test } from "vitest";
import { connect } from "../../../src/client/index.ts";
import { floor, startSystem } from "../system.ts";

test("the floor replicates writes, and a read waits for the writes of its session", async () => {
  await using ensemble = await startSystem(floor(), { servers: 3 });
  const [first, second, leader] = ensemble.ports.map((port) => connect(`127.0.0.1:${port}`));
  const values = [10, 300_000, 0, 2000].map((bytes, at) => Buffer.alloc(bytes, at + 1));

  for (const writer of [first!, leader!]) {
    await writer.setData("/node", "created");
    const reads = values.map(async (value) => {
      const [, { data }] = await Promise.all([
        writer.setData("/node", value),
        writer.getData("/node"),
      ]);
      return data;
    });
    expect(await Promise.all(reads)).toEqual(values);
  }

  await second!.setData("/other", "after all that");
  expect((await second!.getData("/node")).data).toEqual(values.at(-1));
  await Promise.all([first, second, leader].map((zk) => zk!.close()));
});
