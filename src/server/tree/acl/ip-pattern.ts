/**
 * Ids of scheme "ip": `address` or `address/bits` (IPAuthenticationProvider; IPv6 as from ZooKeeper
 * 3.9.4). IPv4 patterns match only IPv4 addresses, and IPv6 patterns only IPv6 addresses.
 */

/** 32-bit words, most significant first: one for IPv4, four for IPv6. */
type Address = readonly number[];

export function isIpPattern(pattern: string): boolean {
  return parsePattern(pattern) !== null;
}

/**
 * For each pattern: its permissions, its number of bits, the number of words of its address, and
 * these words.
 */
export type IpPatterns = readonly number[];

/** Invalid patterns are left out, since they match no address. */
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
  for (let at = 0; at < patterns.length; at += 3 + patterns[at + 2]!) {
    let matches = patterns[at + 2] === actual.length;
    for (let word = 0, bits = patterns[at + 1]!; matches && bits > 0; word++, bits -= 32) {
      matches = (patterns[at + 3 + word]! ^ actual[word]!) >>> Math.max(0, 32 - bits) === 0;
    }
    if (matches) perms |= patterns[at]!;
  }
  return perms;
}

const MAPPED_PREFIX = "::ffff:";

function parsePattern(
  pattern: string,
): { readonly address: Address; readonly bits: number } | null {
  const slash = pattern.indexOf("/");
  const address = parseAddress(slash < 0 ? pattern : pattern.slice(0, slash));
  if (address === null) return null;
  const most = address.length * 32;
  const bits = slash < 0 ? most : parseNumber(pattern.slice(slash + 1));
  return bits === null || bits > most ? null : { address, bits };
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
  const [before = "", after, ...more] = text.split("%", 1)[0]!.split("::");
  if (more.length > 0) return null;
  const head = groupsOf(before);
  const tail = groupsOf(after ?? "");
  const missing = 8 - head.length - tail.length;
  if (after === undefined ? missing !== 0 : missing < 1) return null;
  const groups = [...head, ...Array<string>(missing).fill("0"), ...tail];
  if (!groups.every((group) => /^[0-9a-fA-F]{1,4}$/.test(group))) return null;
  const numbers = groups.map((group) => Number.parseInt(group, 16));
  return [0, 2, 4, 6].map((at) => ((numbers[at] as number) << 16) | (numbers[at + 1] as number));
}

const groupsOf = (text: string): string[] => (text === "" ? [] : text.split(":"));

function parseNumber(text: string): number | null {
  return /^\+?\d{1,9}$/.test(text) ? Number(text) : null;
}
