/**
 * Logins between servers (`quorum.auth.*`). A peer has proved itself when somebody who knows the
 * password has answered the challenge of this connection. The login does not show that this is the
 * one who holds the connection: against relays, only TLS helps.
 */

/**
 * One end of a connection. "The server" is the election or Zab at this end, as opposed to the
 * login.
 */
export interface LoginEnd {
  readonly side: "accepting" | "connecting";
  readonly electionPort: boolean;
  /** `serverRequireSasl` at the accepting end, `learnerRequireSasl` at the connecting one. */
  readonly demandsProof: boolean;
  readonly peerProved: boolean;
  /** Whether the server was told of the connection. */
  readonly announced: boolean;
  /**
   * Number of the server's messages that were sent, without its introduction on the election port.
   */
  readonly messagesSent: number;
  /** Number of bytes that were passed to the server. */
  readonly bytesReceived: number;
  /** Whether the login is neither complete nor refused, and whether a timer is running for it. */
  readonly undecided: boolean;
  readonly timed: boolean;
}

const distrusts = ({ demandsProof, peerProved }: LoginEnd): boolean => demandsProof && !peerProved;

/**
 * The protocol makes this end introduce itself before the login, so its server has to know of the
 * connection.
 */
const introducesItself = ({ side, electionPort }: LoginEnd): boolean =>
  side === "connecting" && electionPort;

export const LOGIN_INVARIANTS = [
  {
    id: "A1",
    name: "NothingSentBeforeProof",
    sentence:
      "Where a proof is demanded, " +
      "a peer without one is sent only the login and the server's id and addresses.",
    holds: (end: LoginEnd) => !distrusts(end) || end.messagesSent === 0,
  },
  {
    id: "A2",
    name: "NothingBelievedBeforeProof",
    sentence:
      "Where a proof is demanded, a peer without one is not heard, " +
      "and does not count as leader or learner.",
    holds: (end: LoginEnd) =>
      !distrusts(end) || (end.bytesReceived === 0 && (!end.announced || introducesItself(end))),
  },
  {
    id: "A3",
    name: "LoginHasDeadline",
    sentence:
      "A peer cannot keep a login undecided. " +
      "For connections to a leader, the limit for connecting ensures this.",
    holds: (end: LoginEnd) =>
      !end.undecided || end.timed || (end.side === "connecting" && !end.electionPort),
  },
] as const;
