/**
 * Chooses among the addresses of a name that stands for several servers, such as a headless service
 * in Kubernetes.
 */
import dns, { type LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import { shuffled } from "../connection/connect-string.ts";

export class Addresses {
  /** The addresses that this client has tried, the latest last. */
  #tried: string[] = [];

  /**
   * For `net.connect`. It resolves the name anew, and begins with the address that was tried
   * longest ago, or with any that was never tried. The resolver's preferred family comes first,
   * because the other names the same servers again.
   * @param counted gets the number of servers
   */
  lookup(counted: (servers: number) => void): LookupFunction {
    return (host, options, done) =>
      dns.lookup(host, { ...options, all: true }, (error, found) => {
        if (error) return done(error, []);
        this.#tried = this.#tried.filter((tried) => found.some(({ address }) => address === tried));
        const isOther = ({ family }: LookupAddress): number => Number(family !== found[0]!.family);
        const recency = ({ address }: LookupAddress): number => this.#tried.indexOf(address);
        const ordered = [...shuffled(found, Math.random)];
        ordered.sort((a, b) => isOther(a) - isOther(b) || recency(a) - recency(b));
        const { address, family } = ordered[0]!;
        this.tried(address);
        counted(new Set(found.flatMap((one) => (isOther(one) ? [] : one.address))).size);
        if (options.all) {
          done(null, ordered);
        } else {
          done(null, address, family);
        }
      });
  }

  tried(address: string): void {
    this.#tried = [...this.#tried.filter((other) => other !== address), address];
  }
}
