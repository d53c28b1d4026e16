/**
 * A request that is longer than jute.maxbuffer usually closes its connection. But if the client is
 * ClickHouse, its server rejects the request with BADARGUMENTS and goes on with the next one. The
 * leader never sees it, so it has no txn, unlike other writes with that error.
 */
import { sum } from "d3-array";
import { FEATURE_FLAGS_PATH } from "../../src/common/protocol/keeper.ts";
import { type Extra, type Operations, Outcome } from "./operations.ts";
import { sizeOfValue } from "./values.ts";

/** An upper bound for the fixed fields of a request, of an op of a multi, or of an ACL entry. */
const FIXED_BYTES = 128;

/** The arguments whose length varies. */
interface Arguments {
  readonly path: string;
  readonly data?: string | null;
  readonly acl?: Extra["acl"];
}

/** The indices of the sessions that have asked for Keeper's feature flags, as ClickHouse does. */
export function clickHouseSessions({ extra, session }: Operations): Set<number> {
  const name = `read of ${FEATURE_FLAGS_PATH}`;
  return new Set(session.filter((_, i) => extra[i]?.name === name));
}

/**
 * Returns a test for whether a write may have been rejected in this way. A history does not record
 * the length of a request, so the test uses an upper bound.
 */
export function tooLongTestOf(
  operations: Operations,
  juteMaxBuffer: number,
): (i: number) => boolean {
  const { session, err, outcome, path, data, extra } = operations;
  const sessions = clickHouseSessions(operations);

  return (i) => {
    const mayBeRejected = outcome[i] === Outcome.info || err[i] === "BADARGUMENTS";
    if (!mayBeRejected || !sessions.has(session[i]!)) return false;

    const { acl, ops = [], keeperOps = [] } = extra[i]!;
    const own = { path: path[i]!, data: data[i]!, acl };
    const all: Arguments[] = [own, ...[...ops, ...keeperOps].map(({ args }) => args)];
    return sum(all, maxBytesOf) > juteMaxBuffer;
  };
}

function maxBytesOf({ path, data, acl = [] }: Arguments): number {
  const aclBytes = sum(acl, ({ scheme, id }) => FIXED_BYTES + Buffer.byteLength(scheme + id));
  return FIXED_BYTES + Buffer.byteLength(path) + sizeOfValue(data ?? "") + aclBytes;
}
