/**
 * Saves, restores and compares the state of ordinary objects, so that a search can run production's
 * classes although they have no methods for that. It sees everything that is reachable through
 * properties, arrays, maps and sets. It sees neither `#fields` nor what a closure has captured.
 */

/** Numbers from this one on are times. A search's clock begins far above all other numbers. */
export const FIRST_TIME_MS = 1_000_000_000;

/** Frozen objects and buffers count as constants. */
const isMutable = (value: unknown): value is object =>
  typeof value === "object" && Object.isExtensible(value) && !ArrayBuffer.isView(value);

/** Returns a function that puts all objects back, in place, as they are now. */
export function save(root: object): () => void {
  const reached = new Set([root]);

  // Each object, followed by its contents. One flat list is much faster than a copy of each.
  const saved: unknown[] = [];
  const keep = (value: unknown): void => {
    saved.push(value);
    if (isMutable(value)) reached.add(value);
  };

  // A set visits the members that are added during the loop.
  for (const object of reached) {
    const start = saved.push(object, 0);
    if (Array.isArray(object)) {
      for (const item of object) keep(item);
    } else if (object instanceof Map || object instanceof Set) {
      for (const [key, value] of object.entries()) {
        keep(key);
        keep(value);
      }
    } else {
      for (const name in object) keep(object[name as keyof object]);
    }
    saved[start - 1] = saved.length;
  }

  return () => {
    for (let at = 0; at < saved.length; at = saved[at + 1] as number) {
      restore(saved[at] as Record<string, unknown>, saved, at + 2, saved[at + 1] as number);
    }
  };
}

/** Gives the object the contents that are saved from `at` to `end`. */
function restore(object: Record<string, unknown>, saved: unknown[], at: number, end: number): void {
  if (Array.isArray(object)) {
    if (object.length !== end - at) object.length = end - at;
    for (let index = 0; at < end; index++) object[index] = saved[at++];
  } else if (object instanceof Map) {
    if (object.size > 0) object.clear();
    while (at < end) object.set(saved[at++], saved[at++]);
  } else if (object instanceof Set) {
    if (object.size > 0) object.clear();
    for (; at < end; at += 2) object.add(saved[at]);
  } else {
    for (const name in object) {
      const value = at < end ? saved[at++] : undefined;
      if (object[name] !== value) object[name] = value;
    }
  }
}

export type Relevance = (value: never, owner: never, nowMs: number) => unknown;

export interface KeyOptions {
  readonly nowMs: number;

  /** All times that are at least this old count as equal. */
  readonly horizonMs: number;

  /** By the name of a field: the part of its value that can affect what happens next. */
  readonly relevant: ReadonlyMap<string, Relevance>;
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
    const number = numbers.get(object);
    mix(5 + (number ?? -6));
    if (number !== undefined) return;
    numbers.set(object, numbers.size);

    if (Array.isArray(object)) {
      for (const item of object) visit(item);
    } else if (object instanceof Map || object instanceof Set) {
      for (const [key, value] of object.entries()) {
        visit(key);
        visit(value);
      }
    } else {
      for (const name in object) {
        const value = object[name as keyof object];
        const partOf = relevant.get(name);
        visit(partOf === undefined ? value : partOf(value, object as never, nowMs));
      }
    }
    mix(-2);
  };

  visit(root);
  return `${low} ${high}`;
}
