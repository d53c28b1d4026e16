import type { Id } from "../../../../spec/vocabulary.ts";
import type { AuthExchange } from "../../auth/auth-exchange.ts";

/** Who one connection's client is. Only `Logins` changes it. */
export class Login {
  /**
   * Replaced instead of modified, because pending requests keep the list with which they were sent.
   */
  authInfo: readonly Id[];
  /** Approximate size of the identities that were added to the first ones. */
  identityBytes = 0;
  /** The SASL login in progress, or its end; null if none was started. */
  sasl: AuthExchange | null = null;

  /** `identities`: those of its address and its certificate. */
  constructor(identities: readonly Id[]) {
    this.authInfo = identities;
  }
}
