/**
 * Makes members of an original package throw when they are used. Otherwise a program would get
 * `undefined`, which often goes unnoticed: as a flag, it means a persistent node.
 *
 * In both functions, `owner` names `target` in the message, such as "ACL".
 */

/** These methods throw when they are called. A program may still wrap all methods of a class. */
export function leaveOutMethods(target: object, owner: string, names: readonly string[]): void {
  for (const name of names) {
    const value = (): never => fail(owner, name);
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
  }
}

/** These members throw when they are read. */
export function leaveOutFields(target: object, owner: string, names: readonly string[]): void {
  for (const name of names) {
    Object.defineProperty(target, name, {
      configurable: true,
      get: () => fail(owner, name),

      // A subclass may use the name for something of its own.
      set(value: unknown) {
        const property = { value, writable: true, configurable: true, enumerable: true };
        Object.defineProperty(this, name, property);
      },
    });
  }
}

function fail(owner: string, name: string): never {
  throw new Error(
    `${owner}.${name} is an internal part of the original package, and Zoetrope's ` +
      'replacement does not have it. See the guide "From another client".',
  );
}
