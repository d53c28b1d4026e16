/**
 * The meaning of the `ephemeralOwner` in a znode's stored stat (EphemeralType). Its 64 bits also
 * say what kind of node it is:
 *
 *     0x0000000000000000   persistent
 *     0x8000000000000000   container: deleted some time after its last child
 *     0xff0000tttttttttt   TTL node, with the TTL in ms; only with zookeeper.extendedTypesEnabled
 *     anything else        ephemeral: the id of the session that owns the node
 *
 * The tree stores the owner as two signed 32-bit halves; other code uses a signed bigint.
 */

/** The kind of a znode, which decides when the server deletes the node by itself. */
export type EphemeralKind = "persistent" | "ephemeral" | "container" | "ttl";

/** The owner of every container node: 0x8000000000000000. */
export const CONTAINER_OWNER = -(2n ** 63n);
const CONTAINER_HIGH_HALF = -0x80000000;

/** The top 24 bits of a TTL node's owner: 0xff for "extended", then the extended type 0. */
const TTL_PREFIX = 0xff0000;

/** A TTL has 40 bits, which is about 34 years. */
export const MAX_TTL_MS = 2 ** 40 - 1;

export function isValidTtl(ttlMs: number): boolean {
  return ttlMs >= 1 && ttlMs <= MAX_TTL_MS;
}

/** The owner of a TTL node with this TTL. */
export function ttlOwner(ttlMs: number): bigint {
  return BigInt.asIntN(64, (0xffn << 56n) | BigInt(ttlMs));
}

/** Classifies an owner by its halves. Without `extendedTypes`, there are no TTL nodes. */
export function kindOfOwner(high: number, low: number, extendedTypes: boolean): EphemeralKind {
  if (high === 0 && low === 0) return "persistent";
  if (high === CONTAINER_HIGH_HALF && low === 0) return "container";
  return extendedTypes && high >>> 8 === TTL_PREFIX ? "ttl" : "ephemeral";
}

/**
 * Whether an owner that is no known session may be a TTL that this server does not take for one:
 * without `extendedTypes`, or in the form of ZooKeeper 3.5.3, which is 0x8 and 60 bits of TTL.
 */
export function mayBeUnreadTtl(owner: bigint): boolean {
  const high = highHalf(owner);
  return high >>> 8 === TTL_PREFIX || high >>> 28 === 0x8;
}

/** TTL in ms of an owner of kind "ttl". */
export function ttlOf(high: number, low: number): number {
  return (high & 0xff) * 2 ** 32 + (low >>> 0);
}

// Two views of the same eight bytes convert between a bigint and its halves. Shifts and masks would
// allocate intermediate bigints.
const whole = new BigInt64Array(1);
const halves = new Int32Array(whole.buffer);
const LITTLE_ENDIAN = new Uint8Array(new Uint16Array([1]).buffer)[0] === 1;
const LOW = LITTLE_ENDIAN ? 0 : 1;
const HIGH = 1 - LOW;

/** The signed 64-bit integer with these 32-bit halves. */
export function joinHalves(high: number, low: number): bigint {
  halves[HIGH] = high;
  halves[LOW] = low;
  return whole[0]!;
}

/** The upper 32 bits, signed. */
export function highHalf(value: bigint): number {
  whole[0] = value;
  return halves[HIGH]!;
}

/** The lower 32 bits, signed. */
export function lowHalf(value: bigint): number {
  whole[0] = value;
  return halves[LOW]!;
}
