/**
 * Resolves the names of other servers without depending on the name service: if it fails or takes
 * long, the last known addresses are used. The system's resolver cannot be cancelled and occupies a
 * thread, so each name is asked once at a time.
 */
import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";

/** How long a connection waits for fresh addresses if older ones are known. */
const PATIENCE_MS = 100;

type Resolve = (
  host: string,
  done: (error: NodeJS.ErrnoException | null, addresses: LookupAddress[]) => void,
) => void;

const askSystem: Resolve = (host, done) =>
  void process
    .getBuiltinModule("node:dns/promises")
    .lookup(host, { all: true })
    .then(
      (addresses) => done(null, addresses),
      (error) => done(error, []),
    );

/** @returns a function for the option `lookup` of a socket */
export function cachingLookup(resolve: Resolve = askSystem): LookupFunction {
  const known = new Map<string, LookupAddress[]>();
  const waiting = new Map<string, Set<(error: NodeJS.ErrnoException | null) => void>>();
  return (host, { all }, callback) => {
    const callers = waiting.get(host) ?? new Set();
    const answer = (error: NodeJS.ErrnoException | null): void => {
      if (!callers.delete(answer)) return;
      const addresses = known.get(host) ?? [];
      const [first] = addresses;
      if (first === undefined) {
        callback(error, []);
      } else if (all) {
        callback(null, addresses);
      } else {
        callback(null, first.address, first.family);
      }
    };
    callers.add(answer);
    if (known.has(host)) setTimeout(answer, PATIENCE_MS, null).unref();
    if (waiting.has(host)) return;
    waiting.set(host, callers);
    resolve(host, (error, addresses) => {
      waiting.delete(host);
      if (error === null) {
        known.set(host, addresses);
      }
      // The name service says that the name is gone. Its address may be given to another machine.
      else if (error.code === "ENOTFOUND") {
        known.delete(host);
      }
      for (const caller of [...callers]) caller(error);
    });
  };
}

/**
 * Shared by the ports between servers: a name that an election has resolved is known when a learner
 * connects.
 */
export const lookUpServer = cachingLookup();

export function addressesOfServer(host: string): Promise<readonly LookupAddress[]> {
  return new Promise((resolve, reject) =>
    lookUpServer(host, { all: true }, (error, addresses) =>
      error ? reject(error) : resolve(addresses as LookupAddress[]),
    ),
  );
}
