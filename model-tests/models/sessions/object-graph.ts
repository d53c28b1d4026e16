/**
 * Saves, restores and compares the state of ordinary objects, so that a search can run production's
 * classes although they have no methods for that. It sees everything that is reachable through
 * properties, arrays, maps and sets. It sees neither `#fields` nor what a closure has captured.
 */

/** Numbers from this one on are times. A search's clock begins far above all other numbers. */
export const FIRST_TIME_MS = 1_000_000_000;

function contentsOf(object: object): unknown[] {
  if (object instanceof Map) return [...object].flat();
  return object instanceof Set ? [...object] : Object.values(object);
}

const isMutable = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !Buffer.isBuffer(value) && !Object.isFrozen(value);

/** Returns a function that puts all objects back, in place, as they are now. */
export function save(root: object): () => void {
  const reached = new Set([root]);
  const restorers: (() => void)[] = [];

  // A set visits the members that are added during the loop.
  for (const object of reached) {
    restorers.push(restorerOf(object));
    for (const value of contentsOf(object)) if (isMutable(value)) reached.add(value);
  }

  return () => {
    for (const restore of restorers) restore();
  };
}

function restorerOf(object: object): () => void {
  if (Array.isArray(object)) {
    const items = [...object];
    return () => object.splice(0, object.length, ...items);
  }

  if (object instanceof Map) {
    const entries = [...object];
    return () => {
      if (object.size > 0) object.clear();
      for (const [key, value] of entries) object.set(key, value);
    };
  }

  if (object instanceof Set) {
    const members = [...object];
    return () => {
      if (object.size > 0) object.clear();
      for (const member of members) object.add(member);
    };
  }

  const fields = { ...object };
  return () => Object.assign(object, fields);
}

type Relevance = (value: never, owner: never) => unknown;

export interface KeyOptions {
  readonly nowMs: number;

  /** All times that are at least this old count as equal. */
  readonly horizonMs: number;

  /** By the name of a field: the part of its value that can affect what happens next. */
  readonly relevant: Readonly<Record<string, Relevance | undefined>>;
}

/**
 * A short text that differs for objects that can behave differently. Times count relative to now,
 * so a search ends although time does not.
 */
export function keyOf(root: object, { nowMs, horizonMs, relevant }: KeyOptions): string {
  const numbers = new Map<object, number>();

  // Two multiplicative hashes of 32 bits each.
  let low = 0;
  let high = 0;
  const mix = (word: number): void => {
    low = Math.imul(low ^ word, 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul(high + word + 1, 0x85ebca6b);
    high ^= high >>> 13;
  };

  const visit = (value: unknown): void => {
    if (typeof value === "number") {
      const isTime = value >= FIRST_TIME_MS - 10 * horizonMs && Number.isFinite(value);
      mix(isTime ? 1 : 2);
      mix(isTime ? Math.max(value - nowMs, -horizonMs) : value);
    } else if (typeof value === "string") {
      for (let at = 0; at < value.length; at++) mix(value.charCodeAt(at));
    } else if (isMutable(value)) {
      visitObject(value);
    } else {
      mix(value ? 3 : 4);
    }
  };

  const visitObject = (object: object): void => {
    mix(5 + (numbers.get(object) ?? -6));
    if (numbers.has(object)) return;
    numbers.set(object, numbers.size);

    if (Array.isArray(object) || object instanceof Map || object instanceof Set) {
      for (const value of contentsOf(object)) visit(value);
    } else {
      for (const name in object) {
        const value = object[name as keyof object];
        visit(relevant[name] === undefined ? value : relevant[name](value, object as never));
      }
    }
    mix(-2);
  };

  visit(root);
  return `${low} ${high}`;
}
