/** One kind of costly requests, and what several kinds need. */
import { create, multi } from "../../../src/testing/support/raw-requests.ts";
import type { TcpClient } from "../../../src/testing/support/tcp-client.ts";

export interface Place {
  readonly clientPort: number;
  readonly electionPort: number;
  /** The leader's. */
  readonly quorumPort: number;
  readonly observerPid: number | null;
  /** Open only for a cost with `http`. */
  readonly adminPort: number;
  readonly metricsPort: number;
  /** Ends the preparation: only the waits from now until `ask` resolves are judged. */
  prepared(): Promise<void>;
}

export interface Cost {
  readonly name: string;
  readonly what: string;
  /**
   * The longest that the server may work while another client waits, if it cannot keep to the usual
   * 100 ms.
   */
  readonly budget?: { readonly ms: number; readonly because: string };
  /** Default: one standalone server with its own settings. */
  readonly servers?: number;
  /** Id of a server that is an observer. The well-behaved client does not use it. */
  readonly observer?: number;
  readonly settings?: readonly string[];
  /** Whether waits are measured at the follower that is asked, instead of the leader. */
  readonly atFollower?: true;
  /** Whether the server opens its AdminServer and `/metrics`. */
  readonly http?: true;
  /**
   * Sends the requests; resolves when all have been answered or rejected. Opened connections are
   * closed afterwards.
   */
  ask(place: Place, open: () => Promise<TcpClient>): Promise<void>;
}

const MIB = 2 ** 20;
export const EPHEMERAL = 1;
/** The largest data that fits into a request. */
export const ALMOST_MIB = MIB - 1024;
/**
 * Few enough that the preparation does not hide what a kind is about. The kind `multis` has larger
 * ones.
 */
const CREATES_OF_MULTI = 1000;

export const range = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index);

/** Creates `count` nodes below `parent`, with multis. */
export async function createMany(
  client: TcpClient,
  parent: string,
  count: number,
  flags = 0,
): Promise<void> {
  await client.call([create(parent)]);
  for (let from = 0; from < count; from += CREATES_OF_MULTI) {
    const names = range(Math.min(CREATES_OF_MULTI, count - from)).map(
      (at) => `${parent}/${from + at}`,
    );
    await client.call([multi(names.map((path) => create(path, { flags })))]);
  }
}
