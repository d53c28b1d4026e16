/**
 * Registry of host names that stand for simulated environments. An application connects to an
 * in-memory ensemble (src/testing) just by using its address.
 */
import type { ClientRuntime, ServerAddress } from "./io.ts";

const KEY = Symbol.for("zoetrope.worlds");
// biome-ignore lint/style/noRestrictedGlobals: all copies of the client in a process share the registry
const shared = globalThis as { [KEY]?: Map<string, WeakRef<ClientRuntime>> };
shared[KEY] ??= new Map();
/** Weak references: an environment that is no longer used is garbage-collected. */
const worlds = shared[KEY];

/** @returns a function that unregisters the names */
export function registerRuntime(hosts: readonly string[], runtime: ClientRuntime): () => void {
  const reference = new WeakRef(runtime);
  for (const host of hosts) worlds.set(host, reference);
  const release = (): void => forget(hosts, reference);
  collected.register(runtime, release, reference);
  return () => {
    collected.unregister(reference);
    release();
  };
}

export function runtimeOf(servers: readonly ServerAddress[]): ClientRuntime | undefined {
  if (worlds.size === 0) return undefined;
  for (const { host } of servers) {
    const runtime = worlds.get(host)?.deref();
    if (runtime !== undefined) return runtime;
  }
  return undefined;
}

const collected = new FinalizationRegistry<() => void>((release) => release());

function forget(hosts: readonly string[], reference: WeakRef<ClientRuntime>): void {
  for (const host of hosts) if (worlds.get(host) === reference) worlds.delete(host);
}
