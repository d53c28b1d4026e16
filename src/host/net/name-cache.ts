/**
 * Resolves the host names of other servers, so that an ensemble survives an outage of DNS: if a
 * lookup fails or takes long, the last known addresses are used. A lookup of the system cannot be
 * cancelled and occupies a thread, so only one runs for each name at a time.
 *
 * ENOTFOUND is a failure like any other. It does not show that the name is gone: glibc reports the
 * answer of the last service in nsswitch.conf, such as myhostname, also after a SERVFAIL of DNS.
 */
import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";

/** How long a connection waits for fresh addresses if older ones are known. */
const MAX_WAIT_MS = 100;

type Resolve = (
  host: string,
  done: (error: NodeJS.ErrnoException | null, addresses: LookupAddress[]) => void,
) => void;

/** Answers one caller with the known addresses, or with this error if there are none. */
type Answer = (error: NodeJS.ErrnoException | null) => void;

const askSystem: Resolve = (host, done) => {
  const { lookup } = process.getBuiltinModule("node:dns/promises");
  lookup(host, { all: true }).then(
    (addresses) => done(null, addresses),
    (error) => done(error, []),
  );
};

/** @returns a function for the option `lookup` of a socket */
export function cachingLookup(resolve: Resolve = askSystem): LookupFunction {
  const known = new Map<string, LookupAddress[]>();

  /** For each lookup in progress, the callers that have no answer yet. */
  const waiting = new Map<string, Set<Answer>>();

  return (host, { all }, callback) => {
    const callers = waiting.get(host) ?? new Set();
    const answer: Answer = (error) => {
      // Both the timer and the lookup call this function, and the first of them answers.
      const wasWaiting = callers.delete(answer);
      if (!wasWaiting) return;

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
    if (known.has(host)) setTimeout(answer, MAX_WAIT_MS, null).unref();
    if (waiting.has(host)) return;

    waiting.set(host, callers);
    resolve(host, (error, addresses) => {
      waiting.delete(host);
      if (error === null) {
        // Java connects to the IPv4 address, and listens there. So that one is tried first.
        known.set(
          host,
          addresses.toSorted((a, b) => a.family - b.family),
        );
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

/** All addresses of a host, through the same cache. */
export function addressesOfServer(host: string): Promise<readonly LookupAddress[]> {
  return new Promise((resolve, reject) =>
    lookUpServer(host, { all: true }, (error, addresses) =>
      error ? reject(error) : resolve(addresses as LookupAddress[]),
    ),
  );
}
