/**
 * The shape of a cost, and helpers that several costs use. A cost is a case of the check `crowds`
 * in which one client or one peer makes a server work hard with valid requests.
 */
import { create, multi } from "../../../harness/wire/raw-requests.ts";
import type { TcpClient } from "../../../harness/wire/tcp-client.ts";
import type { Target } from "../case.ts";

export interface Cost {
  /** Selects the case on the command line. */
  readonly name: string;

  /** What the expensive client does, for `--list`. */
  readonly what: string;

  /**
   * How long the server may work while another client waits, and why, if the usual limit of 100 ms
   * is too short.
   */
  readonly budget?: { readonly ms: number; readonly because: string };

  /** The size of the ensemble. Default: one standalone server. */
  readonly servers?: number;

  /** The id of a server that is an observer. The bystanders do not use that server. */
  readonly observer?: number;

  /** Additional lines for zoo.cfg. */
  readonly settings?: readonly string[];

  /** Whether the server opens its AdminServer and `/metrics`. */
  readonly http?: true;

  /**
   * Sends the requests, and resolves when all have been answered or rejected. `open` creates a
   * session; its connection is closed after the case.
   */
  sendRequests(target: Target, open: () => Promise<TcpClient>): Promise<void>;
}

export const MIB = 2 ** 20;

/** The flag of a create request for an ephemeral node. */
export const EPHEMERAL = 1;

/** A length of data or of a path that just fits into a request. */
export const ALMOST_MIB = MIB - 1024;

/**
 * The multis of `createMany` must not themselves delay other clients, or they would hide what the
 * case is about. The first one takes eight times as long as later ones, because V8 has not
 * optimized the server's code yet. The case `multis` tests large multis.
 */
const CREATES_OF_MULTI = 100;

/** The numbers from 0 to `count - 1`. */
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
