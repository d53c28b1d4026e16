import type { Id } from "../../../spec/vocabulary.ts";

/**
 * A login in as many steps as its mechanism needs: each token from the client gets an answer until
 * the login is decided. There is one object per login, so its state belongs to a single connection
 * (in Apache up to 3.9.2 connections share it, ZOOKEEPER-4839).
 */
export interface AuthExchange {
  step(token: Buffer): AuthStep;
}

export type AuthStep =
  | { readonly state: "more"; readonly reply: Buffer }
  /** `reply`: null if the mechanism ends with the client's token. */
  | { readonly state: "done"; readonly reply: Buffer | null; readonly identities: readonly Id[] }
  /** `reason` is for the operator; the client learns only that the login was refused. */
  | { readonly state: "refused"; readonly reason: string };
