import type { Id } from "../../../../spec/vocabulary.ts";
import type { AuthExchange } from "../../auth/auth-exchange.ts";

/**
 * The authentication state of one client connection: the identities (`ip`, `digest`, `sasl`, ...)
 * that are compared with ACLs. Only `Logins`, which handles auth and SASL requests, changes it.
 */
export class Login {
  /**
   * The client's identities. The list is replaced instead of modified, because a pending request
   * keeps the list with which it was sent.
   */
  authInfo: readonly Id[];

  /** Approximate size of the identities that logins have added to the initial ones. */
  identityBytes = 0;

  /** The SASL exchange, which may be in progress or finished; null if none was started. */
  sasl: AuthExchange | null = null;

  /** `identities`: those that the client has without a login, by its address and certificate. */
  constructor(identities: readonly Id[]) {
    this.authInfo = identities;
  }
}
