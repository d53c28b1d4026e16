/**
 * Assertions, which stay on in production. They are for mistakes in our own code; failures of the
 * environment are in errors.ts.
 *
 * The text of an assertion is a whole sentence that states what should be true ("A tree has one
 * root."), not what went wrong. It ends up in an operator's log, so it must be understood without
 * the code beside it. A mistake of the caller, such as a wrong argument, is not an assertion.
 */

/**
 * A violated assumption in our own code. The process stops and recovers from its log, which is
 * safer than serving from an unknown state.
 */
export class AssertionFailure extends Error {
  override readonly name = "AssertionFailure";

  constructor(expectation: string) {
    super(`This is a bug in Zoetrope; please report it. The code expected this: ${expectation}`);
  }
}

/** Throws AssertionFailure unless the condition holds. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionFailure(message);
}

/** Returns the value, or throws AssertionFailure if it is null or undefined. */
export function required<T>(value: T | null | undefined, message: string): T {
  assert(value !== null && value !== undefined, message);
  return value;
}

/** For the `default` of an exhaustive `switch`: the call does not compile if a case is missing. */
export function unreachable(value: never, message: string): never {
  throw new AssertionFailure(`${message} But it got ${JSON.stringify(value)}.`);
}
