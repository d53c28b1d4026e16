/**
 * Lets an application reach an in-memory test ensemble just by its connect string. The ensemble
 * (src/testing) registers its host names here with its runtime, which is its simulated network and
 * clock. `connect` looks the names up before it uses the real network.
 */
import type { ClientRuntime, ServerAddress } from "./io.ts";

// The registry is global, because a test may have several copies of the client.
const KEY = Symbol.for("zoetrope.runtimes");
// biome-ignore lint/style/noRestrictedGlobals: all copies of the client share the registry
const globals = globalThis as { [KEY]?: Map<string, WeakRef<ClientRuntime>> };
globals[KEY] ??= new Map();

/**
 * The references are weak, so that an ensemble that a test forgets to stop is garbage-collected.
 */
const runtimesByHost = globals[KEY];

/** Unregisters the names of a runtime that has been garbage-collected. */
const finalizer = new FinalizationRegistry<() => void>((unregister) => unregister());

/**
 * Makes clients of these host names use the runtime.
 * @returns a function that unregisters the names
 */
export function registerRuntime(hosts: readonly string[], runtime: ClientRuntime): () => void {
  const reference = new WeakRef(runtime);
  for (const host of hosts) runtimesByHost.set(host, reference);

  const unregister = (): void => unregisterHosts(hosts, reference);
  finalizer.register(runtime, unregister, reference);

  return () => {
    finalizer.unregister(reference);
    unregister();
  };
}

/** The runtime that is registered for any of these servers; undefined if they are real ones. */
export function runtimeOf(servers: readonly ServerAddress[]): ClientRuntime | undefined {
  if (runtimesByHost.size === 0) return undefined;

  for (const { host } of servers) {
    const runtime = runtimesByHost.get(host)?.deref();
    if (runtime !== undefined) return runtime;
  }
  return undefined;
}

function unregisterHosts(hosts: readonly string[], reference: WeakRef<ClientRuntime>): void {
  for (const host of hosts) {
    // A later ensemble may have taken the name over.
    if (runtimesByHost.get(host) === reference) runtimesByHost.delete(host);
  }
}
