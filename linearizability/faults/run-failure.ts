/** The errors with which a run ends early. Its record still gets a report, but no verdict. */
import { messageOf } from "../../src/common/errors.ts";

/** The ensemble has not begun to serve, so further runs on it are pointless. */
export class NeverServed extends Error {
  override readonly name = "NeverServed";
}

/** A run could not go on. `cause` is the error that has ended it. */
export class RunFailure extends Error {
  override readonly name = "RunFailure";

  /** Sentences about the servers that had ended by themselves until then. */
  readonly crashes: readonly string[];

  constructor(cause: unknown, crashes: readonly string[] = []) {
    super(messageOf(cause), { cause });
    this.crashes = crashes;
  }
}
