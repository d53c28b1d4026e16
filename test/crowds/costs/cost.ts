/**
 * The shape of a cost, and helpers that several costs use. A cost is a case of the check `crowds`
 * in which one client or one peer makes a server work hard with valid requests.
 */
import { create, multi, type RawRequest } from "../../../harness/wire/raw-requests.ts";
import type { TcpClient } from "../../../harness/wire/tcp-client.ts";
import type { Target } from "../case.ts";
import type { Expected, Tally } from "../tally.ts";
import type { CountingClient } from "./counting-client.ts";

export interface Cost {
  /** Selects the case on the command line. */
  readonly name: string;

  /** What the expensive client does, for `--list`. */
  readonly what: string;

  /**
   * The refusals, watch events and disconnections that the load must get from Zoetrope. Default:
   * none. A case that expects a disconnection also says what is answered before it.
   */
  readonly expects?: Expected;

  /** Default: 30 s. */
  readonly sessionTimeoutMs?: number;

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
   * session; its connection is closed after the case. What a session gets is added to `tally`.
   *
   * @throws Error if a result that is not counted is wrong
   */
  sendRequests(target: Target, open: () => Promise<CountingClient>, tally: Tally): Promise<void>;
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
  for (const request of createsOfMany(parent, count, flags)) await client.call([request]);
}

/** The requests of `createMany`. */
export function* createsOfMany(parent: string, count: number, flags = 0): Generator<RawRequest> {
  yield create(parent);

  for (let from = 0; from < count; from += CREATES_OF_MULTI) {
    const names = range(Math.min(CREATES_OF_MULTI, count - from)).map(
      (at) => `${parent}/${from + at}`,
    );
    yield multi(names.map((path) => create(path, { flags })));
  }
}
