/**
 * Chooses among the addresses of a host name that stands for several servers, such as a headless
 * service in Kubernetes. Left to itself, Node would begin with the same address at each attempt,
 * even if that server accepts connections and does not serve.
 */
import dns, { type LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import { shuffled } from "../connection/connect-string.ts";

/** The addresses of one host name. */
export class Addresses {
  /** The addresses that this client has tried, the latest last. */
  #tried: string[] = [];

  /**
   * Returns a `lookup` function for `net.connect`, which resolves the name anew.
   * @param onResolved gets the number of servers that the name stands for
   */
  lookup(onResolved: (servers: number) => void): LookupFunction {
    return (host, options, done) =>
      dns.lookup(host, { ...options, all: true }, (error, found) => {
        if (error) {
          done(error, []);
          return;
        }

        // Addresses that the name no longer has are forgotten.
        this.#tried = this.#tried.filter((tried) => found.some(({ address }) => address === tried));

        const ordered = this.#inOrderOfPreference(found);
        const { address, family } = ordered[0]!;
        this.tried(address);

        const servers = found.filter((entry) => entry.family === family);
        onResolved(new Set(servers.map((entry) => entry.address)).size);

        if (options.all) {
          done(null, ordered);
        } else {
          done(null, address, family);
        }
      });
  }

  /**
   * The family (IPv4 or IPv6) that the resolver prefers comes first, because the other family names
   * the same servers again. Within a family, addresses that were never tried come first, in random
   * order, and then the one that was tried longest ago.
   */
  #inOrderOfPreference(found: readonly LookupAddress[]): LookupAddress[] {
    const familyRank = ({ family }: LookupAddress): number => (family === found[0]!.family ? 0 : 1);
    const recency = ({ address }: LookupAddress): number => this.#tried.indexOf(address);

    return shuffled(found, Math.random).sort(
      (a, b) => familyRank(a) - familyRank(b) || recency(a) - recency(b),
    );
  }

  /** Records an attempt to connect to this address. */
  tried(address: string): void {
    this.#tried = [...this.#tried.filter((other) => other !== address), address];
  }
}
