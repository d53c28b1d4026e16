/** Divides work of any size into batches, so that neither memory nor a request grows with it. */
import { ZooKeeperError } from "./errors.ts";
import { OPEN_ACL, type TransactionOp } from "./operations.ts";

/** Items that may be produced only as they are needed. */
export type Sequence<T> = Iterable<T> | AsyncIterable<T>;

/** For how many nodes requests are sent before their replies are awaited. */
export const CONCURRENT_NODES = 256;

/** The default of jute.maxbuffer. A server does not tell its clients its actual limit. */
export const DEFAULT_MAX_REQUEST_BYTES = 1_048_575;

/**
 * Runs `request` for `size` items at a time, and yields the results in the order of the items. The
 * next batch begins only when the results have been taken. After a failure, it throws as soon as
 * the rest of that batch has ended.
 */
export async function* mapInBatches<Item, Result>(
  items: Sequence<Item>,
  request: (item: Item) => Promise<Result>,
  size = CONCURRENT_NODES,
): AsyncGenerator<Result> {
  const batch: Item[] = [];
  const runBatch = () => resultsOfAll(batch.splice(0).map((item) => request(item)));

  for await (const item of items) {
    batch.push(item);
    if (batch.length === size) yield* await runBatch();
  }
  yield* await runBatch();
}

/** Like `mapInBatches`, for requests whose results are not needed. */
export async function forEachInBatches<Item>(
  items: Sequence<Item>,
  request: (item: Item) => Promise<unknown>,
): Promise<void> {
  for await (const _ of mapInBatches(items, request));
}

/**
 * Of several errors it prefers one with `outcomeUnknown`, so that the caller learns that a write
 * may still take effect.
 */
async function resultsOfAll<Result>(requests: readonly Promise<Result>[]): Promise<Result[]> {
  const results: Result[] = [];
  const errors: unknown[] = [];
  for (const outcome of await Promise.allSettled(requests)) {
    if (outcome.status === "fulfilled") {
      results.push(outcome.value);
    } else {
      errors.push(outcome.reason);
    }
  }
  if (errors.length === 0) return results;

  throw (
    errors.find((error) => error instanceof ZooKeeperError && error.outcomeUnknown) ?? errors[0]
  );
}

/** What limits the size of a multi. */
export interface MultiLimits {
  /** The servers' jute.maxbuffer. */
  readonly maxRequestBytes?: number | undefined;
  readonly maxOps?: number;
  /** The client's chroot, which is sent as a part of each path. */
  readonly chroot?: string;
}

/** Size of an op in addition to its path, data and ACL. */
const OP_BYTES = 64;

/** Size of an ACL entry in addition to its scheme and id: the permissions and two lengths. */
const ACL_ENTRY_BYTES = 12;

/** Groups ops into multis that servers accept. An op that is large by itself stays alone. */
export async function* multisOf(
  ops: Sequence<TransactionOp>,
  limits: MultiLimits = {},
): AsyncGenerator<TransactionOp[]> {
  const { maxRequestBytes = DEFAULT_MAX_REQUEST_BYTES, maxOps, chroot = "" } = limits;

  // The limit also applies to the resulting txn, which can be longer. A higher limit is not used,
  // because people raise it in a client alone, to read long lists of children.
  const maxBytes = Math.min(maxRequestBytes, DEFAULT_MAX_REQUEST_BYTES) / 4;

  let multi: TransactionOp[] = [];
  let bytes = 0;
  for await (const op of ops) {
    const opBytes = Buffer.byteLength(chroot) + bytesOf(op);
    const isFull = multi.length === maxOps || bytes + opBytes > maxBytes;
    if (isFull && multi.length > 0) {
      yield multi;
      multi = [];
      bytes = 0;
    }

    multi.push(op);
    bytes += opBytes;
  }
  if (multi.length > 0) yield multi;
}

/** The header, the lengths of path, data and ACL, and the flags. */
const CREATE_BYTES = 24;
const TTL_BYTES = 8;

/** The exact size of a create that is sent by itself. */
export function createRequestBytes(op: TransactionOp & { type: "create" }, chroot: string): number {
  const fixedBytes = CREATE_BYTES + (op.options?.ttlMs === undefined ? 0 : TTL_BYTES);
  return fixedBytes + Buffer.byteLength(chroot) + bytesOf(op) - OP_BYTES;
}

function bytesOf(op: TransactionOp): number {
  let bytes = OP_BYTES + Buffer.byteLength(op.path);
  if ("data" in op) bytes += Buffer.byteLength(op.data ?? "");

  const acl = op.type === "create" ? (op.options?.acl ?? OPEN_ACL) : [];
  for (const { scheme, id } of acl) bytes += ACL_ENTRY_BYTES + Buffer.byteLength(scheme + id);
  return bytes;
}
