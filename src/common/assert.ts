/**
 * A violated assumption in our own code. The process stops and recovers from its log, which is
 * safer than serving from an unknown state.
 */
export class AssertionFailure extends Error {
  override readonly name = "AssertionFailure";
}

export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionFailure(message);
}

/** Returns a value that must be there. */
export function required<T>(value: T | null | undefined, message: string): T {
  assert(value !== null && value !== undefined, message);
  return value;
}

export function unreachable(value: never, message: string): never {
  throw new AssertionFailure(`${message}: ${JSON.stringify(value)}`);
}
