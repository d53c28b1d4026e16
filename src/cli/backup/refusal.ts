/** The expected errors of the commands for data directories. They are printed without a stack. */
import type { StorageFailure } from "../../server/persistence/storage-facts.ts";

/**
 * An operation is not possible with these files. `message` is a full sentence for the operator,
 * with a solution if there is one.
 */
export class Refusal extends Error {
  override readonly name: string = "Refusal";
}

/** The disk failed, or a file was removed while it was being read; another attempt may succeed. */
export class DiskRefusal extends Refusal {
  override readonly name = "DiskRefusal";

  constructor({ message }: StorageFailure) {
    super(message);
  }
}
