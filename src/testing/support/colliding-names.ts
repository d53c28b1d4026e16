/** Names that a hash table cannot tell apart by their hash. */
import { crc32 } from "../../server/tree/store/crc32.ts";

const LETTERS = 48;

/**
 * Different names with the same CRC-32. CRC-32 is linear: the effect of changing a letter from "a"
 * to "c" does not depend on the other letters. Sets of changes that cancel out are found by
 * elimination, and every combination of them cancels out too.
 */
export function collidingNames(count: number): string[] {
  const crcOf = (name: string) => crc32(Buffer.from(name), 0, name.length, 0);
  const plain = "a".repeat(LETTERS);
  const basis: { crc: number; letters: bigint }[] = [];
  const neutral: bigint[] = [];
  for (let at = 0; at < LETTERS; at++) {
    let crc = (crcOf(plain) ^ crcOf(`${plain.slice(0, at)}c${plain.slice(at + 1)}`)) >>> 0;
    let letters = 1n << BigInt(at);
    for (const known of basis) {
      if ((crc ^ known.crc) >>> 0 < crc) {
        crc = (crc ^ known.crc) >>> 0;
        letters ^= known.letters;
      }
    }
    if (crc === 0) {
      neutral.push(letters);
    } else {
      basis.push({ crc, letters });
    }
    basis.sort((a, b) => b.crc - a.crc);
  }
  return Array.from({ length: count }, (_, number) => {
    const letters = neutral.reduce(
      (sum, change, bit) => ((number >> bit) & 1 ? sum ^ change : sum),
      0n,
    );
    return Array.from({ length: LETTERS }, (__, at) =>
      (letters >> BigInt(at)) & 1n ? "c" : "a",
    ).join("");
  });
}

/**
 * Texts of equal length that differ only at the end. They are so long that V8 uses their length as
 * their hash.
 */
export function similarText(number: number): string {
  return String(number).padStart(17_000, "x");
}
