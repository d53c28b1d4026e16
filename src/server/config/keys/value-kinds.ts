/**
 * The kinds of values in zoo.cfg, and how Apache ZooKeeper treats wrong ones: keys handled by its
 * own parser stop the start, while Java system properties silently get another value, mostly their
 * default.
 */
import { parsePort, wildcardAsNull } from "../ensemble/server-address.ts";

/** The value used instead of a wrong one, and its description for the warning. */
interface Substitute<T> {
  readonly value: T;
  readonly called: string;
}

export interface ValueKind<T> {
  readonly expected: string;
  /** Returns undefined if the value is wrong. */
  readonly parse: (text: string) => T | undefined;
  /**
   * The value that Apache ZooKeeper uses instead of a wrong one; null: its default; undefined: it
   * does not start.
   */
  readonly instead?: (text: string) => Substitute<T> | null | undefined;
  /** Whether to hide the value in messages. */
  readonly secret?: true;
}

const INT_MAX = 2 ** 31 - 1;

/** Integer.parseInt. */
function javaInt(text: string): number {
  const value = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
  return value >= -INT_MAX - 1 && value <= INT_MAX ? value : Number.NaN;
}

function inRange(min: number, what: string, max: number): string {
  const range = max === INT_MAX ? `of at least ${min}` : `from ${min} to ${max}`;
  return `a whole number ${range}${what === "" ? "" : ` (${what})`}`;
}

/**
 * A number outside the range is replaced by the default; text that is not a number stops the start.
 */
export function integer(min: number, what: string, max = INT_MAX): ValueKind<number> {
  return {
    expected: inRange(min, what, max),
    parse: (text) => {
      const value = javaInt(text);
      return value >= min && value <= max ? value : undefined;
    },
    instead: (text) => (Number.isNaN(javaInt(text)) ? undefined : null),
  };
}

/**
 * Numbers below the range are replaced by its lowest value, as a negative number means "no limit".
 */
export function integerFrom(min: number, what: string): ValueKind<number> {
  return {
    ...integer(min, what),
    instead: (text) => (javaInt(text) < min ? { value: min, called: String(min) } : undefined),
  };
}

/** 0 switches something off. */
export function integerOrZero(min: number, what: string): ValueKind<number> {
  const kind = integer(min, what);
  return {
    expected: `${kind.expected}, or 0`,
    parse: (text) => (text === "0" ? 0 : kind.parse(text)),
  };
}

export const ratio: ValueKind<number> = {
  expected: "a number from 0 to 1",
  parse: (value) =>
    /^(\d+\.?\d*|\.\d+)$/.test(value) && Number(value) <= 1 ? Number(value) : undefined,
};

/** -1 means "the default" in Apache's configuration. */
export function integerOrDefault(min: number, what: string): ValueKind<number | null> {
  const kind = integer(min, what);
  return {
    expected: `${kind.expected}, or -1 for the default`,
    parse: (text) => (text === "-1" ? null : kind.parse(text)),
    instead: (text) => (Number.isNaN(javaInt(text)) ? undefined : null),
  };
}

/** One of a few words; case-sensitive only where Apache ZooKeeper is. */
export const words = <T>(expected: string, values: Readonly<Record<string, T>>): ValueKind<T> => ({
  expected,
  parse: (text) =>
    Object.hasOwn(values, text.toLowerCase()) ? values[text.toLowerCase()] : undefined,
});

/** A boolean of Apache's parser: any other word stops the start. */
export const trueFalse = words("true or false", { true: true, false: false });

/** A boolean system property (Boolean.parseBoolean): everything except "true" means false. */
export const flag: ValueKind<boolean> = {
  ...trueFalse,
  instead: () => ({ value: false, called: "false" }),
};

/**
 * Words that are wrong for a boolean, but leave no doubt about what is meant; an empty value means
 * the default.
 */
export const MEANS_OFF = /^(no|off|0|)$/i;
export const MEANS_ON = /^(yes|on|1|)$/i;

/** Apache ZooKeeper compares with one exact word, so `forceSync=false` does not disable syncing. */
export const yesNo: ValueKind<boolean> = {
  expected: "yes or no",
  parse: (text) => (text === "yes" ? true : text === "no" ? false : undefined),
};

export const text = (expected: string): ValueKind<string> => ({
  expected,
  parse: (value) => (value === "" ? undefined : value),
});

export const address: ValueKind<string | null> = {
  expected: "a host name or IP address",
  parse: (value) =>
    /^[^\s:;[\]]+$|^[0-9a-fA-F:.%]+$|^\[[0-9a-fA-F:.%]+\]$/.test(value)
      ? wildcardAsNull(value.replace(/^\[|\]$/g, ""))
      : undefined,
};

export const port: ValueKind<number> = {
  expected: "a port from 1 to 65535",
  parse: (value) => parsePort(value) ?? undefined,
};

export const portOrNone: ValueKind<number | null> = {
  expected: "a port from 1 to 65535, or 0 for none",
  parse: (value) => (value === "0" ? null : (parsePort(value) ?? undefined)),
};

const parseBytes = (value: string): number =>
  /^(0[xX][0-9a-fA-F]{1,8}|\d{1,10})$/.test(value) ? Number(value) : Number.NaN;
/**
 * 256 MiB. A frame may consist of one long path, and a JavaScript string cannot be twice as long.
 */
const MAX_BYTES = 2 ** 28;

export const bytes: ValueKind<number> = {
  expected: `a number of bytes, decimal or 0x…, from 1024 to ${MAX_BYTES}`,
  parse: (value) => {
    const size = parseBytes(value);
    return size >= 1024 && size <= MAX_BYTES ? size : undefined;
  },
  instead: (value) => {
    const size = parseBytes(value);
    return size > MAX_BYTES && size <= INT_MAX
      ? { value: MAX_BYTES, called: String(MAX_BYTES) }
      : null;
  },
};

const MIN_KIB = 64;

export const kibibytes: ValueKind<number> = {
  expected: `a whole number of KiB from ${MIN_KIB} to 2097151`,
  parse: (value) => {
    const kib = integer(MIN_KIB, "", 2_097_151).parse(value);
    return kib === undefined ? undefined : kib * 1024;
  },
  instead: (value) =>
    javaInt(value) < MIN_KIB ? { value: MIN_KIB * 1024, called: String(MIN_KIB) } : null,
};

const isFourLetterWord = (word: string) => word === "*" || /^[a-z]{4}$/.test(word);

/** `srvr` is always allowed, because scripts such as zkServer.sh status need it. */
const withSrvr = (list: readonly string[]): readonly string[] => [...new Set([...list, "srvr"])];

export const wordList: ValueKind<readonly string[]> = {
  expected: "a comma separated list of four-letter words, or *",
  parse: (value) => {
    const list = value.split(",").map((word) => word.trim());
    return list.every((word) => word === "" || isFourLetterWord(word))
      ? withSrvr(list.filter(Boolean))
      : undefined;
  },
  instead: (value) => {
    const list = value.split(",").map((word) => word.trim());
    return { value: withSrvr(list.filter(isFourLetterWord)), called: "what is understood of it" };
  },
};

export const digest: ValueKind<string | null> = {
  expected: "user:<base64 of the hash of user:password>",
  secret: true,
  parse: (value) =>
    value.split(",").every((id) => /^[^:]+:[A-Za-z0-9+/]{22,}=*$/.test(id)) ? value : undefined,
};
