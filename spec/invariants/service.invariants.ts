/**
 * What an ensemble promises its clients across failovers, moves and reconfigs (docs/guarantees.md), as seen by an
 * observer of all servers and clients.
 */

import { epochOf, type Zxid } from "../vocabulary.ts";
import type { LoggedTxn } from "./session.invariants.ts";

export interface CommittedTxn extends LoggedTxn {
  /**
   * The voters that had it on their disks when its own leader committed it; null if it was committed as part of a later
   * epoch's initial history.
   */
  readonly loggedBy: readonly number[] | null;
  /** The voters of the configuration before it; for a reconfig, those of the new one too. */
  readonly configurations: readonly (readonly number[])[];
}

export interface Answer {
  readonly xid: number;
  /** Number of the client's connection. */
  readonly connection: number;
  readonly zxid: number;
  /** Whether it says that a write has succeeded. */
  readonly wrote: boolean;
}

export interface ServiceWorld {
  /** Every txn that an established leader has applied, in zxid order. */
  readonly log: readonly CommittedTxn[];
  /** Each established epoch, with the zxids of its initial history. */
  readonly epochs: readonly { readonly epoch: number; readonly history: readonly number[] }[];
  readonly clients: readonly {
    readonly session: string;
    readonly phase: string;
    readonly answers: readonly Answer[];
    /** Requests whose connection ended before their answer, and the number of that connection. */
    readonly unanswered: readonly { readonly xid: number; readonly connection: number }[];
  }[];
  /** For each server: for how long it has had no leader at the end of its last turn, and its number of clients then. */
  readonly servers: readonly { readonly leaderlessMs: number; readonly clients: number }[];
}

const LONGEST_WITHOUT_LEADER_MS = 1000;

export const SERVICE_INVARIANTS = [
  {
    id: "P1",
    name: "CommitHasQuorum",
    sentence:
      "A leader commits a txn only if a majority has logged it; a reconfig, one of the old voters and one of the new.",
    holds: ({ log }: ServiceWorld) =>
      log.every(
        ({ loggedBy, configurations }) =>
          loggedBy === null ||
          configurations.every((voters) => 2 * voters.filter((id) => loggedBy.includes(id)).length > voters.length),
      ),
  },
  {
    id: "P2",
    name: "CommittedIsKept",
    sentence: "Every epoch begins with exactly the txns that earlier epochs commit.",
    holds: ({ log, epochs }: ServiceWorld) =>
      epochs.every(({ epoch, history }) =>
        log.every(({ zxid }) => epochOf(zxid as Zxid) >= epoch || history.includes(zxid)),
      ),
  },
  {
    id: "P3",
    name: "AcknowledgedIsCommitted",
    sentence: "If a client is told that its write has succeeded, this very write is committed with that zxid.",
    holds: ({ log, clients }: ServiceWorld) =>
      clients.every(({ session, answers }) =>
        answers.every(({ xid, zxid, wrote }) => !wrote || writeOf(log, session, xid)?.zxid === zxid),
      ),
  },
  {
    id: "P4",
    name: "NoWriteReturns",
    sentence: "Once a client has been answered on a newer connection, no write from an older one takes effect.",
    holds: ({ log, clients }: ServiceWorld) =>
      clients.every(({ session, answers, unanswered }) =>
        unanswered.every(({ xid, connection }) => {
          const write = writeOf(log, session, xid);
          return (
            write === undefined || answers.every((later) => later.connection <= connection || later.zxid >= write.zxid)
          );
        }),
      ),
  },
  {
    id: "P5",
    name: "ConnectedMeansAlive",
    // A frozen client cannot be told anything, and a client whose clock is slow gives up too late.
    sentence:
      "No client believes that it is connected when its session has expired, provided that it runs and that all clocks have the same rate.",
    holds: ({ log, clients }: ServiceWorld) =>
      clients.every(
        ({ session, phase }) =>
          phase !== "connected" || !log.some((txn) => txn.kind === "close" && txn.session === session),
      ),
  },
  {
    id: "P6",
    name: "LeaderlessServerLetsGo",
    sentence: "A voter that knows that it has no leader keeps its clients for a second at most.",
    holds: ({ servers }: ServiceWorld) =>
      servers.every(({ leaderlessMs, clients }) => clients === 0 || leaderlessMs <= LONGEST_WITHOUT_LEADER_MS),
  },
] as const;

function writeOf(log: readonly LoggedTxn[], session: string, xid: number): LoggedTxn | undefined {
  return log.find((txn) => txn.kind === "write" && txn.session === session && txn.cxid === xid);
}
