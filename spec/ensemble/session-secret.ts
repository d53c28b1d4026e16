/**
 * How the servers of an ensemble come to share the secret from which they derive the passwords of
 * sessions (docs/design/clients.md).
 *
 * The secret is a part of an epoch's initial history: the leader sends it with NEWLEADER, and every
 * server stores it before `currentEpoch`. Each later leader has stored such an epoch, so it has the
 * same secret. That needs no agreement of its own.
 */

/** A secret that a server has generated, as each server stores it. */
export interface SessionSecret {
  /** 64 hexadecimal digits. */
  readonly key: string;

  /**
   * Whether the ensemble uses it for new sessions. It waits until every member can check such a
   * password, because any other server would tell the client that its session has expired.
   */
  readonly isInUse: boolean;
}

/**
 * The secret of a new leader's epoch. A leader that has lost its file takes a follower's secret, so
 * that live sessions keep their passwords.
 * @param stored what the leader has, and then what its followers have
 * @returns null if a secret must be generated
 */
export function secretOfEpoch(stored: readonly (SessionSecret | null)[]): SessionSecret | null {
  return stored.find((secret) => secret?.isInUse) ?? stored.find(Boolean) ?? null;
}

/** What a server stores after its leader has sent `received`. A secret in use stays in use. */
export function acceptSecret(stored: SessionSecret | null, received: SessionSecret): SessionSecret {
  const isKnown = stored?.key === received.key && (stored.isInUse || !received.isInUse);
  return isKnown ? stored : received;
}
