import type { Id } from "../../../spec/vocabulary.ts";

/**
 * The server's side of one SASL login, whatever its mechanism (DIGEST-MD5 or GSSAPI): each token
 * from the client gets an answer, until the login is decided. There is one object per login, so its
 * state belongs to a single connection. (In Apache ZooKeeper up to 3.9.2, connections share such
 * state: ZOOKEEPER-4839.)
 */
export interface AuthExchange {
  /** Handles the client's next token. After the login is decided, every token is refused. */
  step(token: Buffer): AuthStep;
}

/** The outcome of one token. */
export type AuthStep =
  /** The client gets `reply`, and must send another token. */
  | { readonly state: "more"; readonly reply: Buffer }
  /** The client has proved these identities. `reply` is null if the mechanism has no last token. */
  | { readonly state: "done"; readonly reply: Buffer | null; readonly identities: readonly Id[] }
  /** `reason` is for the operator; the client learns only that the login was refused. */
  | { readonly state: "refused"; readonly reason: string };
