/**
 * Makes members of an original package throw when they are used. Otherwise a program would get
 * `undefined`, which often goes unnoticed: as a flag, it means a persistent node.
 * @param owner names `target` in the message, such as "ACL"
 */
export function leaveOut(target: object, owner: string, names: readonly string[]): void {
  for (const name of names) {
    Object.defineProperty(target, name, {
      configurable: true,
      get() {
        throw new Error(
          `${owner}.${name} is an internal part of the original package, and Zoetrope's ` +
            'replacement does not have it. See the guide "From another client".',
        );
      },

      // A subclass may use the name for something of its own.
      set(value: unknown) {
        const property = { value, writable: true, configurable: true, enumerable: true };
        Object.defineProperty(this, name, property);
      },
    });
  }
}
