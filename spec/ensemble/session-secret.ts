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
   * Whether the ensemble uses it for new sessions, as its leader has last said. One of Apache's
   * servers would tell the client of such a session that it has expired.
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
  const secrets = stored.filter((secret) => secret !== null);
  const key = (secrets.find(({ isInUse }) => isInUse) ?? secrets[0])?.key;
  if (key === undefined) return null;

  // A server that was down, or ran as Apache's, has missed it if the secret went out of use.
  return { key, isInUse: secrets.every((secret) => secret.key !== key || secret.isInUse) };
}

/** What a leader knows of the other members, including the observers. */
export interface OtherMembers {
  /** Whether one of them is connected as a follower or an observer, and is Apache's. */
  readonly hasApacheLearner: boolean;

  /** Whether each of them was Zoetrope's in its last vote since this process started. */
  readonly haveAllVotedAsOurs: boolean;
}

/**
 * Whether a leader puts or keeps the secret in use. An absent member or a vote does not end the
 * use. A learner does, since whoever can pose as a learner could also ask for the secret.
 */
export function usesSecret({ isInUse }: SessionSecret, others: OtherMembers): boolean {
  return !others.hasApacheLearner && (isInUse || others.haveAllVotedAsOurs);
}
