/**
 * The password with which a client resumes its session, computed as Apache ZooKeeper computes it.
 */
import type { SessionId } from "../../../spec/vocabulary.ts";

/** ZooKeeperServer.superSecret. */
const SUPER_SECRET = 0xb3415c00n;

// The linear congruential generator of java.util.Random, whose state has 48 bits.
const MULTIPLIER = 0x5deece66dn;
const INCREMENT = 0xbn;
const MASK_48 = (1n << 48n) - 1n;

/** In bytes. */
export const PASSWORD_LENGTH = 16;

/**
 * Apache's password of a session: 16 bytes of java.util.Random seeded with the id
 * (ZooKeeperServer.generatePasswd). Every server derives the same password, so it is not stored and
 * a session can move between servers.
 */
export function sessionPassword(id: SessionId): Buffer {
  const password = Buffer.alloc(PASSWORD_LENGTH);
  let state = (id ^ SUPER_SECRET ^ MULTIPLIER) & MASK_48;

  for (let at = 0; at < PASSWORD_LENGTH; at += 4) {
    state = (state * MULTIPLIER + INCREMENT) & MASK_48;
    // Each number is the upper 32 bits of the state. Random.nextBytes returns its low byte first.
    password.writeUInt32LE(Number(state >> 16n), at);
  }

  return password;
}
