/**
 * What an ensemble promises its clients (docs/guarantees.md) when leaders fail, clients move to
 * other servers, and the configuration changes. The model checker evaluates these invariants on a
 * view of all servers and clients at once. Some need only logs and replies, and the history checker
 * evaluates those on the records of real ensembles too.
 *
 * A client numbers its requests in ascending order. That number is `xid` in the request and its
 * answer, and `cxid` in the txn that a write becomes.
 */

import { epochOf, type Zxid } from "../vocabulary.ts";
import type { LoggedTxn, TxnHeader, WithLog } from "./session.invariants.ts";

/** A committed txn, with the circumstances of its commit. */
export interface CommittedTxn extends LoggedTxn {
  /** Whether it was committed with the initial history of a later epoch. */
  readonly isInherited: boolean;
  readonly isReconfig: boolean;
  /** Ids of the voters in the configuration before this txn. */
  readonly voters: readonly number[];
}

/** An answer that a client has received. */
export interface Answer {
  readonly xid: number;
  /** Which of the client's connections carried it; later connections have higher numbers. */
  readonly connection: number;
  /** The zxid in the answer's header. */
  readonly zxid: number;
  /** Whether it says that a write has succeeded. */
  readonly wrote: boolean;
}

/** A request whose connection ended before its answer. */
export interface LostRequest extends Pick<Answer, "xid" | "connection"> {
  readonly isWrite: boolean;
}

/** The committed history, and what each client and server has experienced. */
export interface ServiceView {
  /** Every txn that an established leader has applied, in zxid order. */
  readonly log: readonly CommittedTxn[];

  /** Each established epoch, with its leader and the zxids of its initial history. */
  readonly epochs: readonly {
    readonly epoch: number;
    readonly leader: number;
    readonly history: readonly number[];
  }[];

  readonly clients: readonly {
    readonly session: string;
    /** Such as "connected" or "expired", as the client sees it. */
    readonly phase: string;
    readonly answers: readonly Answer[];
    readonly unanswered: readonly LostRequest[];
  }[];

  /** The sessions that have got an answer from a tree in which they own an ephemeral node. */
  readonly owners: readonly string[];

  /**
   * For each server, at the end of its last turn of the event loop: for how long it has had no
   * leader, and how many clients it has.
   */
  readonly servers: readonly { readonly leaderlessMs: number; readonly clients: number }[];

  /** Whether anything has failed so far. A slow disk does not count. */
  readonly hasFailed: boolean;

  /**
   * Whether a client has left a silent server, although no fault so far could have silenced that
   * server.
   */
  readonly timedOut: boolean;
}

/** What the clients' records and the servers' logs show, even after a run. */
export type RecordedView = WithLog & Pick<ServiceView, "clients" | "owners">;

/** For how long a voter without a leader may keep its clients, in the hope of a quick election. */
export const MAX_WITHOUT_LEADER_MS = 1000;

/**
 * These must hold in every state. `id` and `name` appear in reports; `sentence` states the rule.
 */
export const SERVICE_INVARIANTS = [
  {
    id: "P3",
    name: "AcknowledgedIsCommitted",
    sentence:
      "If a client is told that its write has succeeded, " +
      "this very write is committed with that zxid.",
    holds: ({ log, clients }: RecordedView) =>
      clients.every(({ session, answers }) => {
        const writes = writesOf(log, session);
        return answers.every(({ xid, zxid, wrote }) => !wrote || writes.get(xid) === zxid);
      }),
  },
  {
    id: "P4",
    name: "NoWriteReturns",
    sentence:
      "Once a client has had a response on a newer connection, " +
      "no write from an older one takes effect.",
    holds: ({ log, clients }: RecordedView) =>
      clients.every(({ session, answers, unanswered }) => {
        const writes = writesOf(log, session);
        return unanswered.every(({ xid, connection }) => {
          const zxid = writes.get(xid);
          if (zxid === undefined) return true;

          // The write took effect, so it must precede every answer on a newer connection.
          return answers.every((answer) => answer.connection <= connection || answer.zxid >= zxid);
        });
      }),
  },
  {
    id: "P5",
    name: "ConnectedMeansAlive",
    // The provisos are needed because a frozen client cannot be told anything, and because a client
    // gives up too late if its clock is slow or if it takes a long-delayed answer for a fresh one.
    sentence:
      "No owner of an ephemeral node believes that it is connected when its session has expired, " +
      "provided that it runs, that responses arrive promptly or never, " +
      "and that all clocks have the same rate.",
    holds: ({ log, clients, owners }: RecordedView) =>
      clients.every(
        ({ session, phase }) =>
          phase !== "connected" ||
          !owners.includes(session) ||
          !log.some((txn) => txn.kind === "close" && txn.session === session),
      ),
  },
  {
    id: "P6",
    name: "LeaderlessServerLetsGo",
    sentence: "A voter that knows that it has no leader keeps its clients for a second at most.",
    holds: ({ servers }: Pick<ServiceView, "servers">) =>
      servers.every(
        ({ leaderlessMs, clients }) => clients === 0 || leaderlessMs <= MAX_WITHOUT_LEADER_MS,
      ),
  },
  {
    id: "P7",
    name: "NoWriteOvertakes",
    sentence: "No response shows a write that its client has sent after the request.",
    holds: ({ log, clients }: Pick<ServiceView, "log" | "clients">) =>
      clients.every(({ session, answers }) =>
        log.every(
          (txn) =>
            txn.kind !== "write" ||
            txn.session !== session ||
            answers.every(({ xid, zxid }) => xid >= txn.cxid || zxid < txn.zxid),
        ),
      ),
  },
  {
    id: "P8",
    name: "SentAwayInTime",
    // A request that a server never answers violates this too, because the client's pings wait
    // behind it. The last proviso is needed because the client measures its timeout from the last
    // answer, while the server measures from the renewal of the session's lease, and a write can
    // renew the lease without being answered.
    sentence:
      "A running server responds to a client or disconnects it before that client gives up, " +
      "so that it has time to save its session, provided that no disk stalls and that its " +
      "leader does not fall silent during a write which follows a pause.",
    holds: ({ timedOut }: Pick<ServiceView, "timedOut">) => !timedOut,
  },
  {
    id: "P9",
    name: "NoLossWithoutFault",
    sentence:
      "Without a fault or a reconfig, every request gets a response, " +
      "even if an observer changes its master.",
    holds: ({ hasFailed, log, clients }: Pick<ServiceView, "hasFailed" | "log" | "clients">) =>
      hasFailed ||
      log.some(({ isReconfig }) => isReconfig) ||
      clients.every(({ unanswered }) => unanswered.length === 0),
  },
  {
    id: "P10",
    name: "EphemeralsAreGlobal",
    sentence: "Only a session that the whole ensemble knows creates ephemeral nodes.",
    holds: ({ log }: Pick<ServiceView, "log">) =>
      log.every(
        ({ ephemeral, session, zxid }) =>
          !ephemeral ||
          log.some((txn) => txn.kind === "open" && txn.session === session && txn.zxid < zxid),
      ),
  },
  {
    id: "P11",
    name: "OnlyVotersPropose",
    // Otherwise it would have the longest history but no vote, and could block every election.
    sentence: "A leader makes no txn after the reconfig that takes its vote.",
    holds: ({ log, epochs }: Pick<ServiceView, "log" | "epochs">) =>
      epochs.every(({ epoch, leader }) =>
        log.every(({ zxid, voters }) => epochOf(zxid as Zxid) !== epoch || voters.includes(leader)),
      ),
  },
  {
    id: "P12",
    name: "NoWriteIsSkipped",
    sentence: "If a write is lost on its way, no later write of its connection takes effect.",
    holds: ({ log, clients }: Pick<ServiceView, "log" | "clients">) =>
      clients.every(({ session, answers, unanswered }) => {
        const writes = writesOf(log, session);
        const madeWrites = [...answers, ...unanswered].filter(({ xid }) => writes.has(xid));

        // A write that has failed has a txn too, which records its error.
        const hasTxn = (xid: number) =>
          log.some((txn) => txn.session === session && txn.cxid === xid);
        const lostWrites = unanswered.filter(({ xid, isWrite }) => isWrite && !hasTxn(xid));

        return lostWrites.every((lost) =>
          madeWrites.every(
            ({ xid, connection }) => connection !== lost.connection || xid < lost.xid,
          ),
        );
      }),
  },
] as const;

/** The zxid of each successful write of a session, by the write's cxid. */
function writesOf(log: readonly TxnHeader[], session: string): Map<number, number> {
  return new Map(
    log
      .filter((txn) => txn.kind === "write" && txn.session === session)
      .map(({ cxid, zxid }) => [cxid, zxid]),
  );
}
