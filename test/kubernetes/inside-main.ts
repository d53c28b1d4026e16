/** Runs the scenarios that its arguments name. node.sh starts it when the node is ready. */

import { randomUUID } from "node:crypto";
import { createVolumes, kubectl, serveNames } from "./cluster.ts";
import { Release } from "./release.ts";
import { SCENARIOS } from "./scenarios.ts";

/** No volume is used twice, so these are enough for all scenarios together. */
const VOLUMES = 60;

async function passes(name: string): Promise<boolean> {
  const release = new Release(name);
  console.log(name);

  try {
    await SCENARIOS[name]!(release);
    return true;
  } catch (error) {
    console.log(`FAIL ${name}: ${(error as Error).stack}`);
    console.log(await kubectl("get pods --output=wide"));
    console.log(await kubectl(`logs --selector=app=${name} --prefix --tail=40 --ignore-errors`));
    return false;
  } finally {
    await release.uninstall();
  }
}

serveNames();
await createVolumes(VOLUMES);
await kubectl(`create secret generic sessions --from-literal=session-secret=${randomUUID()}`);

for (const name of process.argv.slice(2)) {
  if (!(await passes(name))) process.exitCode = 1;
}
