/**
 * Lets the refinement check observe the method calls of a production server, which therefore needs
 * no hooks for the check.
 */

// biome-ignore lint/suspicious/noExplicitAny: stands for the parameters of any method
type Method = (...args: any[]) => unknown;

/** Calls `observe` before each call of a method of this object. */
export function before<Key extends string, T extends Record<Key, Method>>(
  object: T,
  key: Key,
  observe: (...args: Parameters<T[Key]>) => void,
): void {
  const method = object[key];
  object[key] = ((...args: Parameters<T[Key]>) => {
    observe(...args);
    return method.apply(object, args);
  }) as T[Key];
}
