/** Keys that a hash table cannot tell apart by their hash, for tests of hash flooding. */
import { crc32 } from "../../server/tree/store/crc32.ts";

/** The length of a name. It is 16 more than the bits of a CRC, which gives 2^16 colliding names. */
const NAME_LENGTH = 48;

/**
 * Different names with the same CRC-32, made of the letters "a" and "c".
 *
 * CRC-32 is linear: the effect of changing one letter from "a" to "c" does not depend on the other
 * letters. So there are sets of changes whose effects cancel out, and every combination of such
 * sets cancels out too. A set of changes is written as a mask, with one bit for each letter.
 */
export function collidingNames(count: number): string[] {
  const neutralMasks = findNeutralMasks();

  // The bits of a name's index choose the sets that are combined.
  return Array.from({ length: count }, (_, index) => {
    const chosen = neutralMasks.filter((_mask, bit) => ((index >> bit) & 1) === 1);
    return nameOf(chosen.reduce((combined, mask) => combined ^ mask, 0n));
  });
}

/** Finds independent sets of changes that leave the CRC as it is, by Gaussian elimination. */
function findNeutralMasks(): bigint[] {
  const plainCrc = crcOf(nameOf(0n));
  const basis: { effect: number; mask: bigint }[] = [];
  const neutralMasks: bigint[] = [];

  for (let position = 0; position < NAME_LENGTH; position++) {
    let mask = 1n << BigInt(position);
    let effect = (plainCrc ^ crcOf(nameOf(mask))) >>> 0;

    // Add each known set that clears a high bit of the effect.
    for (const known of basis) {
      const reduced = (effect ^ known.effect) >>> 0;
      if (reduced < effect) {
        effect = reduced;
        mask ^= known.mask;
      }
    }

    if (effect === 0) {
      neutralMasks.push(mask);
    } else {
      basis.push({ effect, mask });
      basis.sort((a, b) => b.effect - a.effect);
    }
  }
  return neutralMasks;
}

/** The name that has a "c" for each bit of the mask that is set, and otherwise "a". */
function nameOf(mask: bigint): string {
  const letterAt = (position: number): string => ((mask >> BigInt(position)) & 1n ? "c" : "a");
  return Array.from({ length: NAME_LENGTH }, (_, position) => letterAt(position)).join("");
}

function crcOf(name: string): number {
  return crc32(Buffer.from(name), 0, name.length, 0);
}

/**
 * Texts of equal length that differ only at the end. They are so long that V8 uses their length as
 * their hash.
 */
export function similarText(number: number): string {
  return String(number).padStart(17_000, "x");
}
