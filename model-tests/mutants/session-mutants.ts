/**
 * Known bugs of sessions, clients and watches, as variants of production's parts, each with the invariant that detects
 * it.
 */

import type { ServerId, SessionId } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { sessionPassword } from "../../src/common/protocol/session-password.ts";
import { isSessionMove, makeTxn, type Txn } from "../../src/common/protocol/txn.ts";
import { saysSessionMoved } from "../../src/server/requests/write/txn-reply.ts";
import { SessionTracker } from "../../src/server/sessions/session-tracker.ts";
import type { ApplyResult } from "../../src/server/tree/apply-result.ts";
import { Database } from "../../src/server/tree/database.ts";
import type { Mutant } from "../checker/check.ts";
import { TICK_MS } from "../models/sessions/leader-core.ts";
import { type Hand, sessionOf } from "../models/sessions/server-core.ts";
import {
  ANY_LAG,
  boundsText,
  CLIENTS_GO_ON,
  type SessionBounds,
  sessionModel,
} from "../models/sessions/session-model.ts";
import {
  isConnectRequest,
  PASSWORD_AT,
  PRODUCTION_SESSIONS,
  patched,
  SEEN_AT,
  SESSION_AT,
  type SessionRules,
} from "../models/sessions/session-rules.ts";

interface SessionMutant {
  readonly story: string;
  readonly killer: string;
  readonly depth: number;
  readonly rules: Partial<SessionRules>;
  readonly bounds: Partial<SessionBounds>;
}

const NOTHING: SessionBounds = {
  scripts: ["E"],
  breaks: 0,
  ticks: 0,
  leaderChanges: 0,
  others: "",
  torn: 0,
  swift: true,
  near: 0,
  lag: ANY_LAG,
  intruder: false,
  connected: false,
};

function mutant(name: string, { rules, bounds, ...known }: SessionMutant): Mutant {
  const all = { ...NOTHING, ...bounds };
  const load = async () => {
    const { killer } = known;
    return sessionModel({ name, bounds: all, rules: { ...PRODUCTION_SESSIONS, ...rules }, only: killer, goesOn: true });
  };
  return { name, bounds: boundsText(all), load, ...known };
}

const tracked = (Tracker: typeof SessionTracker) => () => new Tracker({ tickTimeMs: TICK_MS });

/** As in Apache: a session counts as open until its closeSession is applied. */
class LateClosingTracker extends SessionTracker {
  override check(id: SessionId, owner: ServerId): ErrorCode {
    const known = [...this.views()].some((session) => session.id === id);
    return known ? ErrorCode.OK : super.check(id, owner);
  }
}

class OwnerlessTracker extends SessionTracker {
  override check(id: SessionId, owner: ServerId): ErrorCode {
    const verdict = super.check(id, owner);
    return verdict === ErrorCode.SESSIONMOVED ? ErrorCode.OK : verdict;
  }
}

/** Treats a session that the leader does not know as a follower's local one, and upgrades it when it writes. */
class UpgradingTracker extends SessionTracker {
  override check(id: SessionId, owner: ServerId): ErrorCode {
    const known = [...this.views()].some((session) => session.id === id);
    return known ? super.check(id, owner) : ErrorCode.OK;
  }
}

class DeafTracker extends SessionTracker {
  override touch(): boolean {
    return true;
  }
}

const isSetWatches = (hex: string) => hex.slice(8, 16) === "fffffff8";

/** Forgets the session's owner when a client reconnects. */
class LosingTracker extends SessionTracker {
  override revalidate(id: SessionId, timeoutMs: number, _owner: ServerId, nowMs: number): boolean {
    return super.revalidate(id, timeoutMs, 9 as ServerId, nowMs);
  }
}

class PatientTracker extends SessionTracker {
  override expire(): readonly SessionId[] {
    return [];
  }
}

/** closeSession also deletes the ephemeral nodes of other sessions. */
class GreedyDatabase extends Database {
  override apply(txn: Txn): ApplyResult {
    if (txn.type !== OpCode.closeSession) return super.apply(txn);
    const paths = [...this.ephemeralOwners()].flatMap((id) => this.ephemeralsOf(id));
    return super.apply(
      makeTxn(txn.sessionId, txn.cxid, txn.zxid, txn.time, { type: OpCode.closeSession, paths }, null),
    );
  }
}

/** Sends the error for a moved session to the client, like the error of any other write. */
const answersMoved: Hand = (service, txn, result) => {
  if (!saysSessionMoved(txn)) return service.committed(txn, result);
  const body = { type: OpCode.delete, path: "/a" } as const;
  result.err = ErrorCode.SESSIONMOVED;
  return service.committed(makeTxn(txn.sessionId, txn.cxid, txn.zxid, txn.time, body, null), result);
};

function withPassword(hex: string): string {
  if (!isConnectRequest(hex)) return hex;
  const id = sessionOf(hex.slice(SESSION_AT * 2, SESSION_AT * 2 + 16));
  return patched(hex, PASSWORD_AT, sessionPassword(id).toString("hex"));
}

const isEvent = (hex: string) => hex.slice(8, 16) === "ffffffff";

export const SESSION_MUTANTS: readonly Mutant[] = [
  mutant("M25 a write after the session's closeSession is accepted", {
    story:
      "ZOOKEEPER-1208: a session counts as closing only when its closeSession is applied, not when it is prepared.",
    killer: "CloseIsFinal",
    depth: 13,
    rules: { tracker: tracked(LateClosingTracker) },
    bounds: { scripts: ["E"], ticks: 3, swift: false },
  }),
  mutant("M26 an incomplete closeSession counts as received", {
    story:
      "ZOOKEEPER-2355: the connection breaks within the packet. The follower continues after this packet and keeps the ephemeral node.",
    killer: "DigestAgreement",
    depth: 14,
    rules: { tornPacketCounts: true },
    bounds: { scripts: ["EX"], torn: 1 },
  }),
  mutant("requests are sent twice to the same leader", {
    story:
      "The connection breaks while a session is being created. The leader already has the request, but receives it again.",
    killer: "SessionIdsAreNew",
    depth: 22,
    rules: { everyLeaderIsNew: true },
    bounds: { scripts: ["EX", "E"], torn: 1, swift: false },
  }),
  mutant("M28 the leader does not check a session's owner", {
    story:
      "ZOOKEEPER-710, -2886: the client has moved to another server, but writes that it sent through the old server are still accepted.",
    killer: "OneOwner",
    depth: 10,
    rules: { tracker: tracked(OwnerlessTracker) },
    bounds: { scripts: ["W"], breaks: 1 },
  }),
  mutant("M28 late writes of the old connection", {
    story:
      "As before, but observed by the client: a write of its old connection is executed after one of its new connection.",
    killer: "WritesInOrder",
    depth: 15,
    rules: { tracker: tracked(OwnerlessTracker) },
    bounds: { scripts: ["WW"], breaks: 1 },
  }),
  mutant("a server keeps the connection of a session that has moved", {
    story: "The next leader knows no owners, so it accepts a write that has waited at the client's old server.",
    killer: "OneOwner",
    depth: 8,
    rules: { hand: (service, txn, result) => void (isSessionMove(txn) || service.committed(txn, result)) },
    bounds: { scripts: ["W"], breaks: 1, leaderChanges: 1, connected: true },
  }),
  mutant("M28 the client receives SESSIONMOVED", {
    story:
      "ZOOKEEPER-710, -2886: a late message of the old server takes the session back. If the client's connection stayed open, all its writes would fail with SESSIONMOVED.",
    killer: "NoSessionMovedReply",
    depth: 20,
    rules: { hand: answersMoved },
    bounds: { scripts: ["W"], breaks: 2, swift: false, connected: true },
  }),
  mutant("M28 the leader records a wrong owner", {
    story:
      "When a client reconnects, the leader records another server as the session's owner. It then rejects every write, however often the client moves.",
    killer: CLIENTS_GO_ON,
    depth: 2,
    rules: { tracker: tracked(LosingTracker) },
    bounds: { scripts: ["WW"], breaks: 1, connected: true },
  }),
  mutant("M29 a read overtakes a write", {
    story: "ZOOKEEPER-1863: a read is answered before an earlier write.",
    killer: "RepliesInOrder",
    depth: 10,
    rules: { order: (outputs) => [...outputs].reverse() },
    bounds: { scripts: ["WR"] },
  }),
  mutant("M30 relativeZxid is newer than what the client has seen", {
    story: "ZOOKEEPER-1412: the client receives no event for a change that happened while it was disconnected.",
    killer: "NoWatchIsLost",
    depth: 18,
    rules: { send: (hex) => (isSetWatches(hex) ? patched(hex, 12, "0000ffffffffffff") : hex) },
    bounds: { scripts: ["G"], breaks: 1, others: "W" },
  }),
  mutant("M30 relativeZxid is 0", {
    story:
      "ZOOKEEPER-1412, the opposite case: the client receives an event for a change that it knew when it set the watch.",
    killer: "NoSurplusEvents",
    depth: 16,
    rules: { send: (hex) => (isSetWatches(hex) ? patched(hex, 12, "0000000000000000") : hex) },
    bounds: { scripts: ["G"], breaks: 1 },
  }),
  mutant("M31 a closed session is considered a local one", {
    story:
      "ZOOKEEPER-3471: a write of an unknown session makes it a global session, although its closeSession has just been applied.",
    killer: "EphemeralsHaveSessions",
    depth: 17,
    rules: { tracker: tracked(UpgradingTracker) },
    bounds: { scripts: ["E"], ticks: 3, swift: false },
  }),
  mutant("a session's password is not checked", {
    story: "The server accepts a session id without its password.",
    killer: "PasswordIsChecked",
    depth: 10,
    rules: { hears: withPassword },
    bounds: { scripts: ["", ""], intruder: true },
  }),
  mutant("closeSession deletes other sessions' ephemeral nodes", {
    story: "The owner of the deleted ephemeral nodes is not checked.",
    killer: "CloseDeletesItsEphemerals",
    depth: 7,
    rules: { database: () => new GreedyDatabase() },
    bounds: { scripts: ["EX", "F"], connected: true, near: 1 },
  }),
  mutant("sessions do not expire", {
    story: "The ephemeral nodes of a client that has disappeared are never deleted.",
    killer: "SilentSessionsExpire",
    depth: 6,
    rules: { tracker: tracked(PatientTracker) },
    bounds: { ticks: 5, connected: true },
  }),
  mutant("events overtake earlier messages", {
    story: "Watch events are sent before all waiting messages, also before events of earlier changes.",
    killer: "EventsInOrder",
    depth: 9,
    rules: { enqueue: (waiting, hex) => (isEvent(hex) ? [hex, ...waiting] : [...waiting, hex]) },
    bounds: { scripts: ["P"], others: "VV", connected: true },
  }),
  mutant("heartbeats do not extend a session", {
    story: "A session expires although its client has sent messages.",
    killer: "ExpiryNotEarly",
    depth: 10,
    rules: { tracker: tracked(DeafTracker) },
    bounds: { scripts: ["E"], ticks: 3 },
  }),
  mutant("a new leader does not restart the timeouts", {
    story: "Sessions expire when the leader changes, instead of getting their whole timeout again.",
    killer: "LeaderChangeRestartsTimeouts",
    depth: 7,
    rules: { leaderForgetsTime: true },
    bounds: { scripts: ["E"], ticks: 3, leaderChanges: 1 },
  }),
  mutant("a server with old data decides whether a session exists", {
    story: "A follower that has not applied createSession yet tells the client that its session has expired.",
    killer: "ExpiredOnlyIfClosed",
    depth: 9,
    rules: { revalidation: "own tree" },
    bounds: { scripts: [""], breaks: 1 },
  }),
  mutant("the client does not send its last zxid", {
    story:
      "The client connects to a server with older data than it has already seen, which answers without waiting for a move.",
    killer: "ZxidNeverFalls",
    depth: 18,
    rules: {
      revalidation: "own tree",
      send: (hex) => (isConnectRequest(hex) ? patched(hex, SEEN_AT, "0000000000000000") : hex),
    },
    bounds: { scripts: ["RR"], breaks: 1, others: "W" },
  }),
  mutant("proposals are applied before they are committed", {
    story: "A client reads data that the next leader may not have.",
    killer: "OnlyCommittedIsSeen",
    depth: 9,
    rules: { appliesProposals: true },
    bounds: { scripts: ["R"], others: "W", swift: false },
  }),
  mutant("a reply overtakes the watch event", {
    story: "The reply that shows a change is sent before the watch event for this change.",
    killer: "EventBeforeReply",
    depth: 12,
    rules: { order: (outputs) => [...outputs].reverse() },
    bounds: { scripts: ["GW"] },
  }),
  mutant("an event of the wrong kind", {
    story: "The event for a change of data is sent as one for the node's creation.",
    killer: "EventTypeMatches",
    depth: 11,
    rules: {
      order: (outputs) =>
        outputs.map((output) =>
          output.type === "write" && output.hex.slice(8, 16) === "ffffffff"
            ? { ...output, hex: patched(output.hex, 20, "00000001") }
            : output,
        ),
    },
    bounds: { scripts: ["G"], others: "W" },
  }),
  mutant("two servers create the same session ids", {
    story: "The server id is not part of the session ids.",
    killer: "SessionIdsAreNew",
    depth: 5,
    rules: {
      tracker: tracked(SessionTracker),
      order: (outputs) =>
        outputs.map((output) => {
          if (output.type !== "submit" || output.request.cxid !== 0) return output;
          return { ...output, request: { ...output.request, session: `f${output.request.session.slice(1)}` } };
        }),
    },
    bounds: { scripts: ["", ""] },
  }),
];
