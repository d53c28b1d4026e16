/**
 * The rules about servers that need no simulated clock. The simulator's oracle enforces them, and
 * so does the check of a real run's steps. "The reference tree" is a simple model of the znodes and
 * sessions (spec/models), to which every txn is applied.
 */
import { SESSION_GUARANTEES } from "../../spec/invariants/session.invariants.ts";

/** Each rule by name, with the sentence that the message of its violation begins with. */
export const SERVER_RULES = {
  TreeFollowsModel: "A server's znodes and sessions are those of the reference tree at its zxid.",
  SessionIdsAreNew: "No session is opened twice.",
  SessionExpiresOnce:
    "A leader expires only a session that is still open, and refuses only one that is not.",
  ExpiryNotEarly: SESSION_GUARANTEES.ExpiryNotEarly,
  DeadlinesAreKept:
    "A leader expires a session when its deadline has passed, and sets no deadline far ahead.",
  RemovalNotEarly:
    "A leader removes only empty containers that were used, " +
    "and empty nodes whose time to live is over.",
  CommitNotLate:
    "A leader commits a txn in the step in which a quorum has acknowledged it, if there is time.",
  NoElectionStorm: "Whatever ends its roles, a server begins only a few elections per second.",
  NoPacketIsRejected: "No server drops a link because of a packet from a server of its ensemble.",
  NoComplaint:
    "No server reports an error or an unreadable message, warns without a fault, " +
    "fixes a file that no fault has harmed, ends by itself or fails an assertion.",
} as const;
export type ServerRule = keyof typeof SERVER_RULES;

/** Receives the result of each evaluation of a rule. */
export interface RuleJudge {
  /** Returns `holds`. `facts` completes a sentence that begins with "But". */
  require(rule: ServerRule, holds: boolean, facts: () => string): boolean;
}

export const describeBreach = (rule: string, facts: string): string => `${rule} But ${facts}.`;
