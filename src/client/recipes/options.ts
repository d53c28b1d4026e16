/** Options that most recipes have. */
import type { Acl } from "../../../spec/vocabulary.ts";
import { BadArguments } from "../errors.ts";
import type { WaitOptions } from "../limit.ts";
import { type Data, toBytes } from "../operations.ts";

export interface RecipeOptions extends WaitOptions {
  /**
   * For the nodes that the recipe creates, including missing ancestors. By default everybody has
   * all permissions.
   */
  readonly acl?: readonly Acl[];
}

export interface ReadOptions extends WaitOptions {
  /**
   * Whether the result includes every write that was acknowledged to any client before the call.
   */
  readonly linearizable?: boolean;
}

export interface FollowOptions {
  /** Ends the loop, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Below the servers' default of jute.maxbuffer, with room for the path and the ACL. */
const MAX_BYTES = 1_000_000;

/**
 * A copy of data that a recipe writes until it succeeds. Servers answer too much data by closing
 * the connection.
 * @throws BadArguments
 */
export function limitedData(path: string, data: Data): Buffer | null {
  const bytes = toBytes(data);
  if (bytes === null || bytes.length <= MAX_BYTES) return bytes && Buffer.from(bytes);
  throw new BadArguments(
    path,
    `The data for ${path} has ${bytes.length} bytes; a recipe takes at most ${MAX_BYTES}`,
  );
}

/** @throws BadArguments */
export function requireCount(path: string, name: string, count: number): void {
  if (!Number.isInteger(count) || count < 1) {
    throw new BadArguments(path, `${name} is at least 1, not ${count}`);
  }
}
