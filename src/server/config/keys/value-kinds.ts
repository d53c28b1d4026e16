/**
 * Parsers for the kinds of values in zoo.cfg: numbers, ports, booleans and so on. The tables of
 * keys in this folder give each key its kind.
 *
 * A kind also knows what Apache ZooKeeper does with a wrong value. Apache often continues with
 * another value, mostly the default, and a file that relies on this must work here too.
 */
import { parsePort, wildcardAsNull } from "../ensemble/server-address.ts";

/** The value used instead of a wrong one, and its description for the warning. */
interface Substitute<T> {
  readonly value: T;
  readonly description: string;
}

export interface ValueKind<T> {
  /** Describes the valid values; it follows the word "expected" in messages. */
  readonly expected: string;
  /** Returns undefined if the value is wrong. */
  readonly parse: (text: string) => T | undefined;
  /**
   * Returns the value that is used instead of a wrong one: null for the key's default, and
   * undefined if there is no substitute.
   */
  readonly substitute?: (text: string) => Substitute<T> | null | undefined;
  /** Whether messages must hide the value. */
  readonly isSecret?: true;
}

const INT_MAX = 2 ** 31 - 1;

/** Parses as Java's Integer.parseInt does; NaN where that would throw. */
function javaInt(text: string): number {
  const value = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
  return value >= -INT_MAX - 1 && value <= INT_MAX ? value : Number.NaN;
}

function describeRange(min: number, unit: string, max: number): string {
  const range = max === INT_MAX ? `of at least ${min}` : `from ${min} to ${max}`;
  return `an integer ${range}${unit === "" ? "" : ` (${unit})`}`;
}

/**
 * A whole number. One outside the range is replaced by the default; other text has no substitute.
 * @param unit for messages, such as "ms"; may be empty
 */
export function integer(min: number, unit: string, max = INT_MAX): ValueKind<number> {
  return {
    expected: describeRange(min, unit, max),
    parse: (text) => {
      const value = javaInt(text);
      return value >= min && value <= max ? value : undefined;
    },
    substitute: (text) => (Number.isNaN(javaInt(text)) ? undefined : null),
  };
}

/** Like `integer`, for a setting that Apache reads as a Java long. */
export function long(min: number, unit: string, max?: number): ValueKind<number> {
  const isWhole = (text: string) => /^[+-]?\d{1,19}$/.test(text);
  const isInRange = (value: number) => value >= min && value <= (max ?? value);
  return {
    expected: describeRange(min, unit, max ?? INT_MAX),
    parse: (text) => (isWhole(text) && isInRange(Number(text)) ? Number(text) : undefined),
    substitute: (text) => (isWhole(text) ? null : undefined),
  };
}

/** A whole number. A smaller one is replaced by `min`, since Apache takes -1 for "no limit". */
export function integerFrom(min: number, unit: string): ValueKind<number> {
  return {
    ...integer(min, unit),
    substitute: (text) =>
      javaInt(text) < min ? { value: min, description: String(min) } : undefined,
  };
}

/** A whole number, or 0 to switch a feature off. */
export function integerOrZero(min: number, unit: string): ValueKind<number> {
  const kind = integer(min, unit);
  return {
    expected: `${kind.expected}, or 0`,
    parse: (text) => (text === "0" ? 0 : kind.parse(text)),
  };
}

const MS_PER_UNIT = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Parses as Apache's Time.parseTimeInterval does, with hours as the default unit; else NaN. */
function intervalMs(text: string): number {
  const [, count = "", unit = "h"] = /^([+-]?\d+)(ms|s|m|h|d)?$/.exec(text.toLowerCase()) ?? [];
  return javaInt(count) * MS_PER_UNIT[unit as keyof typeof MS_PER_UNIT];
}

/** A time such as `12` or `30m`, parsed as ms. A negative one means "never", like 0. */
export const interval: ValueKind<number> = {
  expected: "an integer of hours, or one with the unit ms, s, m, h or d (0 = never)",
  parse: (text) => (intervalMs(text) >= 0 ? intervalMs(text) : undefined),
  substitute: (text) => (intervalMs(text) < 0 ? { value: 0, description: "0" } : undefined),
};

export const ratio: ValueKind<number> = {
  expected: "a number from 0 to 1",
  parse: (value) =>
    /^(\d+\.?\d*|\.\d+)$/.test(value) && Number(value) <= 1 ? Number(value) : undefined,
};

/** A whole number, or -1 for "the default", which is parsed as null. */
export function integerOrDefault(min: number, unit: string): ValueKind<number | null> {
  const kind = integer(min, unit);
  return {
    expected: `${kind.expected}, or -1 for the default`,
    parse: (text) => (text === "-1" ? null : kind.parse(text)),
    substitute: (text) => (Number.isNaN(javaInt(text)) ? undefined : null),
  };
}

/** One of a few words, in any case. The keys of `values` must be in lower case. */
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
  substitute: () => ({ value: false, description: "false" }),
};

/**
 * Words that are wrong for a boolean, but leave no doubt about what is meant. An empty value never
 * switches a protection off, because a bare flag or an unset variable may be meant as `true`.
 */
export const MEANS_OFF = /^(no|off|0)$/i;
export const MEANS_ON = /^(yes|on|1|)$/i;

/** Apache ZooKeeper compares with one exact word, so `forceSync=false` does not disable syncing. */
export const yesNo: ValueKind<boolean> = {
  expected: "yes or no",
  parse: (text) => (text === "yes" || text === "no" ? text === "yes" : undefined),
};

/** Any text that is not empty. */
export const text = (expected: string): ValueKind<string> => ({
  expected,
  parse: (value) => (value === "" ? undefined : value),
});

/** An address to listen on; null for all addresses. An IPv6 address may be in brackets. */
export const address: ValueKind<string | null> = {
  expected: "a host name or IP address",
  parse: (value) =>
    /^[^\s:;[\]]+$|^[\da-f:.]+(%\w+)?$|^\[[\da-f:.]+(%\w+)?\]$/i.test(value)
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

/** The size limit of a message. A larger one that Apache would accept is lowered to MAX_BYTES. */
export const bytes: ValueKind<number> = {
  expected: `a number of bytes, decimal or 0x…, from 1024 to ${MAX_BYTES}`,
  parse: (value) => {
    const size = parseBytes(value);
    return size >= 1024 && size <= MAX_BYTES ? size : undefined;
  },
  substitute: (value) => {
    const size = parseBytes(value);
    return size > MAX_BYTES && size <= INT_MAX
      ? { value: MAX_BYTES, description: String(MAX_BYTES) }
      : null;
  },
};

const MIN_KIB = 64;

/** The largest size whose bytes fit into a Java int. */
const MAX_KIB = 2_097_151;

/** A size that is written in KiB, and parsed as bytes. */
export const kibibytes: ValueKind<number> = {
  expected: `an integer of KiB from ${MIN_KIB} to ${MAX_KIB}`,
  parse: (value) => {
    const kib = integer(MIN_KIB, "", MAX_KIB).parse(value);
    return kib === undefined ? undefined : kib * 1024;
  },
  substitute: (value) =>
    javaInt(value) < MIN_KIB ? { value: MIN_KIB * 1024, description: String(MIN_KIB) } : null,
};

const isFourLetterWord = (word: string) => word === "*" || /^[a-z]{4}$/.test(word);

/** `srvr` is always allowed, because scripts such as zkServer.sh status need it. */
const withSrvr = (list: readonly string[]): readonly string[] => [...new Set([...list, "srvr"])];

/** The four-letter words (monitoring commands) that a server answers. */
export const wordList: ValueKind<readonly string[]> = {
  expected: "a comma separated list of four-letter words, or *",
  parse: (value) => {
    const list = value.split(",").map((word) => word.trim());
    return list.every((word) => word === "" || isFourLetterWord(word))
      ? withSrvr(list.filter(Boolean))
      : undefined;
  },
  substitute: (value) => {
    const list = value.split(",").map((word) => word.trim());
    return {
      value: withSrvr(list.filter(isFourLetterWord)),
      description: "what is understood of it",
    };
  },
};

/** One or more identities of the scheme `digest`, separated by commas. */
export const digest: ValueKind<string | null> = {
  expected: "user:<base64 of the hash of user:password>",
  isSecret: true,
  parse: (value) =>
    value.split(",").every((id) => /^[^:]+:[A-Za-z0-9+/]{22,}=*$/.test(id)) ? value : undefined,
};
