/**
 * Invariants of the SASL login with which a connection between two servers begins, if
 * `quorum.auth.*` is configured. The model checker evaluates them for each end of a connection.
 *
 * A peer has "proved" itself when somebody who knows the password has answered the challenge of
 * this connection. The login does not show that this is the party who holds the connection: only
 * TLS protects against an attacker who relays the challenge.
 */

/**
 * One end of a connection. The login sits between the socket and "the server", by which the fields
 * below mean the election or Zab at this end.
 */
export interface LoginEnd {
  readonly side: "accepting" | "connecting";

  /** Whether the connection is for elections, and not between a leader and a learner. */
  readonly electionPort: boolean;

  /** `serverRequireSasl` at the accepting end, `learnerRequireSasl` at the connecting one. */
  readonly demandsProof: boolean;

  readonly peerProved: boolean;

  /** Whether the server was told of the connection. */
  readonly announced: boolean;

  /**
   * Number of the server's messages that were sent. Its introduction on the election port (its id
   * and addresses) does not count.
   */
  readonly messagesSent: number;

  /** Number of bytes that were passed to the server. */
  readonly bytesReceived: number;

  /** Whether the login is neither complete nor refused. */
  readonly undecided: boolean;

  /** Whether a timer limits the login. */
  readonly hasTimer: boolean;
}

/** Whether this end still waits for a proof that it demands. */
const awaitsProof = ({ demandsProof, peerProved }: LoginEnd): boolean =>
  demandsProof && !peerProved;

/**
 * On the election port, the protocol makes the connecting end introduce itself before the login. So
 * the server at that end has to know of the connection early.
 */
const introducesItself = ({ side, electionPort }: LoginEnd): boolean =>
  side === "connecting" && electionPort;

/**
 * These must hold in every state. `id` and `name` appear in reports; `sentence` states the rule.
 */
export const LOGIN_INVARIANTS = [
  {
    id: "A1",
    name: "NothingSentBeforeProof",
    sentence:
      "Where a proof is demanded, " +
      "a peer without one is sent only the login and the server's id and addresses.",
    holds: (end: LoginEnd) => !awaitsProof(end) || end.messagesSent === 0,
  },
  {
    id: "A2",
    name: "NothingBelievedBeforeProof",
    sentence:
      "Where a proof is demanded, a peer without one is not heard, " +
      "and does not count as leader or learner.",
    holds: (end: LoginEnd) =>
      !awaitsProof(end) || (end.bytesReceived === 0 && (!end.announced || introducesItself(end))),
  },
  {
    id: "A3",
    name: "LoginHasDeadline",
    sentence:
      "A peer cannot keep a login undecided. " +
      "For connections to a leader, the limit for connecting ensures this.",
    holds: (end: LoginEnd) =>
      !end.undecided || end.hasTimer || (end.side === "connecting" && !end.electionPort),
  },
] as const;
