/**
 * The *sources* are all the ways in which a server reads the world apart from its inputs. The
 * recorder notes their results, and the replay hands those out again. If a server gets another
 * source, it must be added here; `npm run check -- fault-injection` fails until it is.
 */
import type { AuthProvider } from "../../server/config/security/auth-providers.ts";
import type { ServerOptions } from "../../server/server.ts";

export const MONOTONIC_CLOCK = "monotonic clock";
export const WALL_CLOCK = "wall clock";

/** Returns the result of a source. `real` asks the world. */
export type Read = <T>(source: string, real: () => T) => T;

/** The same options, with each source read through `read`. */
export function readingThrough(options: ServerOptions, read: Read): ServerOptions {
  const { config, environment, stopwatch, cryptography, host } = options;
  const { maxSessions = () => Number.POSITIVE_INFINITY } = options;

  const source =
    <T>(name: string, real: () => T) =>
    (): T =>
      read(name, real);

  const providerThrough = (provider: AuthProvider): AuthProvider => ({
    scheme: provider.scheme,
    authenticate: (...args) => read(provider.scheme, () => provider.authenticate(...args)),
  });
  const providers = [...config.authProviders.values()].map(providerThrough);

  return {
    ...options,
    config: { ...config, authProviders: new Map(providers.map((it) => [it.scheme, it])) },
    environment: {
      monotonicMs: source(MONOTONIC_CLOCK, environment.monotonicMs),
      wallMs: source(WALL_CLOCK, environment.wallMs),
      random: source("random number", environment.random),
    },
    stopwatch: source("stop watch", stopwatch),
    maxSessions: source("most sessions", maxSessions),
    cryptography: {
      ...cryptography,
      randomBytes: (count) => read(`${count} random bytes`, () => cryptography.randomBytes(count)),
    },
    host: {
      listDataFiles: host.listDataFiles,
      environment: source("host environment", () => [...host.environment()]),
      dataFiles: source("data files", host.dataFiles),
      openFileDescriptors: source("open files", host.openFileDescriptors),
      maxFileDescriptors: source("most files", host.maxFileDescriptors),
      memory: source("host memory", host.memory),
    },
  };
}
