/**
 * Applies the rule ExpiryNotEarly to replayed servers. The proof protects only the owners of
 * ephemeral nodes, and this rule protects every client that is answered.
 *
 * `SignsOfLife` must know how long a learner's reports have reached its leader. The simulator sees
 * that in its network. Here the ACKs tell: a link is FIFO, so a leader that has got an ACK has also
 * got the report of the learner's last tick before it.
 */
import { SESSION_HOLDS } from "../../spec/invariants/session.invariants.ts";
import { formatSessionId, type SessionId } from "../../spec/vocabulary.ts";
import { PacketType } from "../../src/common/protocol/quorum/quorum-packet.ts";
import type { Server } from "../../src/server/server.ts";
import { before } from "../refinement/intercept.ts";
import type { RuleJudge } from "../server-rules/rules.ts";
import { afterEachCheck } from "../server-rules/session-deadlines.ts";
import {
  type Role,
  roleOf,
  type SignOfLife,
  SignsOfLife,
  type Timing,
} from "../server-rules/signs-of-life.ts";

interface Session {
  /** The shortest timeout that its client has asked for or was granted. */
  timeoutMs: number;
  readonly answers: (SignOfLife & { readonly server: number })[];
}

/** An ACK that a learner has sent, and the time of that learner's last tick before it. */
interface Ack {
  readonly role: Role;
  readonly tickedMs: number;
}

export class ExpiryWatch {
  readonly #verdict: RuleJudge;
  readonly #clock: { readonly nowMs: number };
  readonly #sessions = new Map<SessionId, Session>();
  readonly #trackers = new WeakSet<object>();
  readonly #signs: SignsOfLife;

  /** By server id and zxid: the ACKs on that server's newest link to a leader. */
  readonly #acks = new Map<number, Map<number, Ack>>();

  constructor(verdict: RuleJudge, clock: { readonly nowMs: number }, config: Timing) {
    this.#verdict = verdict;
    this.#clock = clock;
    this.#signs = new SignsOfLife({ config, clock, drift: 0 });
  }

  /** To be called for each new process. */
  watch(server: Server): void {
    let tickedMs = 0;
    before(server.service, "tick", () => {
      tickedMs = this.#clock.nowMs;
    });

    server.trace.watchers.add((chart, _state, _content, event) => {
      if (chart !== "peer" || event.type !== "LEADER_CONNECTED") return;

      const acks = new Map<number, Ack>();
      this.#acks.set(server.config.serverId, acks);
      tickedMs = 0;

      before(server.member.roles.learner!.connection.link, "send", (type, zxid) => {
        const role = type === PacketType.ACK ? roleOf(server) : null;
        if (role !== null && !acks.has(zxid)) acks.set(zxid, { role, tickedMs });
      });
    });
  }

  /** To be called after each step. A server that has begun to lead has a new session tracker. */
  stepped(server: Server): void {
    this.#signs.stepped(server);

    const tracker = server.member.primary?.authority.tracker;
    if (tracker === undefined || this.#trackers.has(tracker)) return;
    this.#trackers.add(tracker);

    before(tracker, "send", (id, { type }) => {
      if (!type.startsWith("xstate.after")) return;

      this.#noteContacts(server);
      this.#check(server, id, 0);
    });

    // A long timeout never runs out in a run, so the deadlines are checked too.
    afterEachCheck(tracker, (checkedAtMs) => {
      this.#noteContacts(server);
      for (const { id, canExpire, deadlineMs } of tracker.sessions.values()) {
        const inMs = deadlineMs - checkedAtMs;
        if (canExpire && inMs > 0) this.#check(server, id, inMs);
      }
    });
  }

  /** A client has asked for its session with this timeout, or was granted it. */
  hasTimeout(id: SessionId, timeoutMs: number): Session {
    const session = this.#sessions.get(id) ?? { timeoutMs, answers: [] };
    session.timeoutMs = Math.min(session.timeoutMs, timeoutMs);
    this.#sessions.set(id, session);
    return session;
  }

  answered(server: Server, id: SessionId, arrivedMs: number, timeoutMs: number): void {
    const sign = { ...this.#signs.signAt(server, arrivedMs), server: server.config.serverId };
    this.hasTimeout(id, timeoutMs).answers.push(sign);
  }

  #noteContacts(leader: Server): void {
    for (const [id, zxid] of leader.member.primary!.broadcast.state.ackedUpTo) {
      const ack = this.#acks.get(id)?.get(zxid);
      if (ack !== undefined) this.#signs.reached(leader, ack.role, ack.tickedMs);
    }
  }

  /** @param inMs the time until the leader expires the session, if its client stays silent */
  #check(leader: Server, id: SessionId, inMs: number): void {
    const { timeoutMs = 0, answers = [] } = this.#sessions.get(id) ?? {};
    const nowMs = this.#clock.nowMs + inMs;

    // A deadline may still be raised for the answers of an earlier epoch, when their server joins.
    const { currentEpoch } = leader.member.peer.context;
    const known = inMs > 0 ? answers.filter(({ epoch }) => epoch === currentEpoch) : answers;
    const heardMs = this.#signs.lastBindingMs(known, leader);
    const holds = SESSION_HOLDS.ExpiryNotEarly({ nowMs, heardMs, timeoutMs });

    this.#verdict.require("ExpiryNotEarly", holds, () => {
      const { server } = answers.find(({ arrivedMs }) => arrivedMs >= heardMs)!;
      return (
        `s${leader.config.serverId} ${inMs > 0 ? "would expire" : "expires"} session ` +
        `${formatSessionId(id)}, whose timeout is ${timeoutMs} ms, only ` +
        `${Math.floor(nowMs - heardMs)} ms after s${server} got such a request`
      );
    });
  }
}
