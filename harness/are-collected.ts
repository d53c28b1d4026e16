/** Runs the garbage collector, for tests that look for memory leaks. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/**
 * Whether each of these objects can be collected, once the caller holds no other reference to it.
 */
export async function areCollected(objects: readonly WeakRef<object>[]): Promise<boolean[]> {
  // A WeakRef keeps its object alive until the end of the task that created it.
  await new Promise((resolve) => setImmediate(resolve));

  // This makes `gc` available in new contexts, without a flag on the command line.
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();

  return objects.map((object) => object.deref() === undefined);
}
