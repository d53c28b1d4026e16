/**
 * Matches client addresses against ACL entries of scheme "ip". The id of such an entry is a
 * pattern: `address`, or `address/bits` for all addresses with the same first bits, as in
 * `10.0.0.0/8` (Apache's IPAuthenticationProvider; IPv6 as from ZooKeeper 3.9.4).
 *
 * IPv4 patterns match only IPv4 addresses, and IPv6 patterns only IPv6 addresses.
 */

/** 32-bit words, most significant first: one for IPv4, four for IPv6. */
type Address = readonly number[];

const WORD_BITS = 32;
const IPV6_GROUPS = 8;

/** A dual-stack socket shows an IPv4 address with this prefix. */
const MAPPED_PREFIX = "::ffff:";

/** Whether the text is a valid id of scheme "ip". */
export function isIpPattern(pattern: string): boolean {
  return parsePattern(pattern) !== null;
}

/**
 * Parsed patterns, one after the other in a flat array, since an ACL may have tens of thousands:
 *
 *     | permissions | bits to compare | number of words | the words of the address... |
 */
export type IpPatterns = readonly number[];

/** The numbers of a pattern that precede its address. */
const HEADER_LENGTH = 3;

/**
 * Parses the "ip" entries of an ACL. Invalid patterns are left out, since they match no address.
 */
export function parseIpPatterns(
  entries: readonly { readonly perms: number; readonly id: string }[],
): IpPatterns {
  const numbers: number[] = [];
  for (const { perms, id } of entries) {
    const pattern = parsePattern(id);
    if (pattern !== null) {
      numbers.push(perms, pattern.bits, pattern.address.length, ...pattern.address);
    }
  }
  return numbers;
}

/**
 * The permissions of all patterns that match a client's address. IPv4 addresses that a dual-stack
 * socket shows as IPv6 (`::ffff:1.2.3.4`) are treated as IPv4.
 */
export function grantedToIp(patterns: IpPatterns, address: string): number {
  const actual = parseAddress(
    address.startsWith(MAPPED_PREFIX) ? address.slice(MAPPED_PREFIX.length) : address,
  );
  if (actual === null) return 0;

  let perms = 0;
  for (let at = 0; at < patterns.length; at += HEADER_LENGTH + patterns[at + 2]!) {
    if (matches(patterns, at, actual)) perms |= patterns[at]!;
  }
  return perms;
}

/** Whether the pattern that starts at index `at` matches the address. */
function matches(patterns: IpPatterns, at: number, address: Address): boolean {
  const isSameFamily = patterns[at + 2] === address.length;
  if (!isSameFamily) return false;

  for (let word = 0, bitsLeft = patterns[at + 1]!; bitsLeft > 0; word++, bitsLeft -= WORD_BITS) {
    const difference = patterns[at + HEADER_LENGTH + word]! ^ address[word]!;
    const ignoredBits = Math.max(0, WORD_BITS - bitsLeft);
    if (difference >>> ignoredBits !== 0) return false;
  }
  return true;
}

/** Like the other parsers below, it returns null if the text is invalid. */
function parsePattern(
  pattern: string,
): { readonly address: Address; readonly bits: number } | null {
  const slash = pattern.indexOf("/");
  const address = parseAddress(slash < 0 ? pattern : pattern.slice(0, slash));
  if (address === null) return null;

  const maxBits = address.length * WORD_BITS;
  const bits = slash < 0 ? maxBits : parseNumber(pattern.slice(slash + 1));
  return bits === null || bits > maxBits ? null : { address, bits };
}

function parseAddress(text: string): Address | null {
  return text.includes(":") ? parseIpv6(text) : parseIpv4(text);
}

function parseIpv4(text: string): Address | null {
  const parts = text.split(".");
  if (parts.length !== 4) return null;

  let address = 0;
  for (const part of parts) {
    const byte = parseNumber(part);
    if (byte === null || byte > 255) return null;
    address = (address << 8) | byte;
  }
  return [address];
}

/**
 * Eight groups of up to four hex digits; `::` replaces missing groups. The zone (`%eth0`) is
 * ignored.
 */
function parseIpv6(text: string): Address | null {
  const zone = text.indexOf("%");
  const withoutZone = zone < 0 ? text : text.slice(0, zone);

  const gap = withoutZone.indexOf("::");
  const head = parseGroups(gap < 0 ? withoutZone : withoutZone.slice(0, gap));
  const tail = gap < 0 ? [] : parseGroups(withoutZone.slice(gap + 2));
  if (head === null || tail === null) return null;

  // `::` stands for at least one group of zeros. Without it, all groups must be there.
  const tailAt = IPV6_GROUPS - tail.length;
  const hasValidLength = gap < 0 ? head.length === IPV6_GROUPS : head.length < tailAt;
  if (!hasValidLength) return null;

  // Two groups of 16 bits make a word.
  const group = (at: number): number => (at < tailAt ? (head[at] ?? 0) : tail[at - tailAt]!);
  return [0, 2, 4, 6].map((at) => (group(at) << 16) | group(at + 1));
}

/** Parses groups of up to four hex digits, separated by colons. An empty text has no groups. */
function parseGroups(text: string): number[] | null {
  if (text === "") return [];
  if (!/^[0-9a-f]{1,4}(:[0-9a-f]{1,4}){0,7}$/i.test(text)) return null;

  return text.split(":").map((group) => Number.parseInt(group, 16));
}

function parseNumber(text: string): number | null {
  return /^\+?\d{1,9}$/.test(text) ? Number(text) : null;
}
