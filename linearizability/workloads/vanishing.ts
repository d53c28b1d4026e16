/**
 * The workload "vanishing", which is part of every run: one client after the other creates an
 * ephemeral node and disappears for good, so its session must expire. Half of the clients also lose
 * their connections, like a killed process. The others just fall silent, like a machine without
 * power.
 */
import { attempt, prepare, type Workload, type WorkloadContext } from "./workload-context.ts";

const ROOT = "/vanished";
const TIMEOUT_MS = 1500;
const EVERY_MS = 8000;

export const vanishing: Workload = {
  name: "vanishing",
  about: "clients create an ephemeral node and disappear without closing their session",
  perSecond: 0,
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    for (let count = 0; context.running; count++) {
      await vanish(context, { silently: count % 2 === 0 });
      await context.sleep(EVERY_MS);
    }
  },
};

async function vanish(
  context: WorkloadContext,
  { silently }: { silently: boolean },
): Promise<void> {
  const links = await context.openLinks();
  const client = context.open(context.random("vanishing"), {
    timeoutMs: TIMEOUT_MS,
    addresses: links.addresses,
  });

  await attempt(() => client.zk.connected());
  await attempt(() => client.zk.create(`${ROOT}/c${client.proc}`, null, { ephemeral: true }));
  if (!client.alive) return links.close();

  links.cutOff();
  client.vanish();
  context.forget(client);
  if (!silently) await links.close();
}
