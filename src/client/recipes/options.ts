/** The options that most recipes have, and checks of the arguments that several recipes share. */
import type { Acl } from "../../../spec/vocabulary.ts";
import { BadArguments } from "../errors.ts";
import type { WaitOptions } from "../limit.ts";
import { type Data, toBytes } from "../operations.ts";

/** The options of recipes that create nodes. */
export interface RecipeOptions extends WaitOptions {
  /**
   * The access control list for the nodes that the recipe creates, including missing ancestors. By
   * default everybody has all permissions.
   */
  readonly acl?: readonly Acl[];
}

/** The options of recipes that read once. */
export interface ReadOptions extends WaitOptions {
  /**
   * Whether the result includes every write that was acknowledged to any client before the call.
   */
  readonly linearizable?: boolean;
}

/** The options of recipes that return a loop. */
export interface FollowOptions {
  /** Ends the loop, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Below the servers' default of jute.maxbuffer, with room for the path and the ACL. */
const MAX_BYTES = 1_000_000;

/**
 * Copies data that a recipe will write, possibly many times, and checks its size. A server answers
 * too much data by closing the connection, so the recipe would try again for ever.
 * @throws BadArguments if the data is too large
 */
export function copyRecipeData(path: string, data: Data): Buffer | null {
  const bytes = toBytes(data);
  if (bytes === null) return null;
  if (bytes.length <= MAX_BYTES) return Buffer.from(bytes);

  throw new BadArguments(
    path,
    `The data for ${path} has ${bytes.length} bytes, but a recipe accepts ` +
      `at most ${MAX_BYTES} bytes`,
  );
}

/** @throws BadArguments unless the argument `name` is a whole number of at least 1 */
export function requireCount(path: string, name: string, count: number): void {
  if (!Number.isInteger(count) || count < 1) {
    throw new BadArguments(path, `${name} must be an integer of at least 1, not ${count}`);
  }
}
