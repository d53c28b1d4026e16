/**
 * Inputs and event data for random walks through the production charts (walk.ts). The pools of
 * values are small, so that numbers, votes and epochs often match. An event without data needs no
 * entry.
 */
import * as fc from "fast-check";
import type { AnyStateMachine, EventFromLogic, EventObject, InputFrom } from "xstate";
import { clientConnectionMachine } from "../../../spec/connection/client-connection.machine.ts";
import { serverConnectionMachine } from "../../../spec/connection/server-connection.machine.ts";
import { electionMachine } from "../../../spec/election/election.machine.ts";
import type { Origin } from "../../../spec/ensemble/histories.ts";
import { leadershipTransferMachine } from "../../../spec/ensemble/leadership-transfer.machine.ts";
import { learnerHandlerMachine } from "../../../spec/ensemble/learner-handler.machine.ts";
import { loginMachine } from "../../../spec/ensemble/login.machine.ts";
import { observedServerMachine } from "../../../spec/ensemble/observed-server.machine.ts";
import { reconfigMachine } from "../../../spec/ensemble/reconfig.machine.ts";
import { standingMachine } from "../../../spec/ensemble/standing.machine.ts";
import type { Standing } from "../../../spec/ensemble/standing.ts";
import { peerMachine } from "../../../spec/peer/peer.machine.ts";
import type { QuorumConfig } from "../../../spec/quorum.ts";
import { contenderMachine } from "../../../spec/recipes/contender.machine.ts";
import { forwardedWriteMachine } from "../../../spec/serving/forwarded-write.machine.ts";
import { servingMachine } from "../../../spec/serving/serving.machine.ts";
import { leaseRenewalMachine } from "../../../spec/session/lease-renewal.machine.ts";
import { sessionMachine } from "../../../spec/session/session.machine.ts";
import { writeAccessMachine } from "../../../spec/session/write-access.machine.ts";
import { recoveryMachine } from "../../../spec/storage/recovery.machine.ts";
import type { Cut } from "../../../spec/storage/recovery-setup.ts";
import { storageMachine } from "../../../spec/storage/storage.machine.ts";
import { suspicionMachine } from "../../../spec/suspicion/suspicion.machine.ts";
import {
  type Epoch,
  makeZxid,
  type PeerState,
  type ServerId,
  type Vote,
  type Zxid,
} from "../../../spec/vocabulary.ts";

export interface ChartSamples {
  /** The inputs with which the chart can start. */
  readonly input: fc.Arbitrary<unknown>;
  /** By event type: the event's fields other than `type`. */
  readonly payloads: Readonly<Record<string, fc.Arbitrary<object>>>;
}

/** The fields of the event with type T, without `type`. */
type PayloadOf<E extends EventObject, T> = E extends { type: infer U }
  ? T extends U
    ? Omit<E, "type">
    : never
  : never;

/** The types of the events that have required data. */
type WithPayload<E extends EventObject> = {
  [T in E["type"]]: Record<never, never> extends PayloadOf<E, T> ? never : T;
}[E["type"]];

type Payloads<E extends EventObject> = {
  readonly [T in WithPayload<E>]: fc.Arbitrary<PayloadOf<E, T>>;
};

/** Pairs a chart's id with its samples. The compiler demands one for every event that has data. */
function samples<M extends AnyStateMachine>(
  machine: M,
  input: fc.Arbitrary<InputFrom<M>>,
  payloads: Payloads<EventFromLogic<M>>,
): readonly [string, ChartSamples] {
  return [machine.id, { input, payloads: payloads as ChartSamples["payloads"] }];
}

const pick = <T>(...values: readonly T[]): fc.Arbitrary<T> => fc.constantFrom(...values);
const record = fc.record;

/** Draws `rare` one time in ten: for values that would keep most walks from the other states. */
const rarely = <T, U>(rare: fc.Arbitrary<T>, usual: fc.Arbitrary<U>): fc.Arbitrary<T | U> =>
  fc.oneof({ weight: 9, arbitrary: usual }, { weight: 1, arbitrary: rare });

const ids = (...numbers: number[]) => numbers as ServerId[];
const server = pick(...ids(1, 2, 3));
const epoch = pick(0, 1, 2) as fc.Arbitrary<Epoch>;
const zxid: fc.Arbitrary<Zxid> = pick(
  makeZxid(0, 0),
  makeZxid(0, 7),
  makeZxid(1, 0),
  makeZxid(1, 3),
  makeZxid(2, 0),
);
const reason = pick("closed", "reset");
const quorum: fc.Arbitrary<QuorumConfig> = pick(
  { voters: ids(1, 2, 3) },
  { voters: ids(1) },
  { voters: ids(2, 3) },
);
const vote: fc.Arbitrary<Vote> = record({
  leader: server,
  zxid,
  electionEpoch: pick(0, 1, 2, 3),
  peerEpoch: epoch,
});
const none = fc.constant({});

const comparison = record({
  lastAcknowledged: zxid,
  lastCommon: zxid,
  isCertain: fc.boolean(),
  isLeaderEstablished: fc.boolean(),
  isOtherHistory: fc.boolean(),
});

const standing = rarely(pick<Standing>("empty", "forced"), pick<Standing>("member"));
const pastVoters = record({ quorum, isUsed: fc.boolean() });

const peer = samples(
  peerMachine,
  record({
    self: server,
    kind: pick("participant", "observer"),
    standalone: pick(false, false, false, true),
    quorum,
    initLimitMs: fc.constant(20_000),
  }),
  {
    RECOVERED: rarely(
      record({
        lastZxid: zxid,
        acceptedEpoch: epoch,
        currentEpoch: epoch,
        damaged: fc.constant(true as const),
      }),
      record({ lastZxid: zxid, acceptedEpoch: epoch, currentEpoch: epoch }),
    ),
    EPOCH_OVERTAKEN: record({ epoch }),
    TREE_DIFFERS: record({ zxid }),
    STANDALONE_REFUSED: record({ message: reason }),
    MEMBERSHIP_CHANGED: record({ quorum, kind: pick("participant", "observer") }),
    STORAGE_FAILED: record({ code: fc.constant("EIO"), message: fc.constant("read failed") }),
    ACCEPTED_EPOCH_WRITTEN: record({ epoch }),
    CURRENT_EPOCH_WRITTEN: record({ epoch }),
    LOG_TRUNCATED: record({ lastZxid: zxid, currentEpoch: epoch }),
    SNAPSHOT_RECEIVED: record({ zxid }),
    SNAPSHOT_TAKEN: record({ zxid }),
    SETTLED: record({ lastZxid: zxid, sinceElectionMs: pick(0, 0, 0, 0, 0, 5000) }),
    LOG_APPENDED: record({ upTo: zxid }),
    ELECTED: record({
      leader: server,
      standing,
      pastVoters: fc.array(pastVoters, { maxLength: 1 }),
    }),
    LEADER_LOST: record({ reason }),
    LEADERINFO: record({ epoch, checksWitnesses: fc.boolean() }),
    DIFF: record({ zxid }),
    TRUNC: rarely(record({ zxid, comparison }), record({ zxid })),
    SNAP: rarely(record({ zxid, comparison }), record({ zxid })),
    NEWLEADER: record({ epoch }),
    LEARNER_JOINED: record({ from: server, voter: fc.boolean(), acceptedEpoch: epoch, standing }),
    EPOCH_ACKED: record({
      from: server,
      voter: fc.boolean(),
      currentEpoch: pick(-1, 0, 1),
      lastZxid: zxid,
    }),
    NEWLEADER_ACKED: record({ from: server, voter: fc.boolean() }),
    LEARNER_LEFT: record({ from: server }),
    LISTEN_FAILED: record({ message: fc.constant("EADDRINUSE") }),
    LEADERSHIP_TRANSFERRED: record({ successor: server }),
  },
);

const election = samples(electionMachine, record({ self: server, quorum }), {
  LOOK: record({ zxid, currentEpoch: epoch }),
  NOTIFICATION: record({
    from: server,
    vote,
    state: pick<PeerState>("LOOKING", "LOOKING", "LOOKING", "FOLLOWING", "LEADING", "OBSERVING"),
  }),
  MEMBERSHIP_CHANGED: record({ quorum }),
  APPOINTED: record({ vote }),
  CHANNEL_UP: record({ peer: server }),
  CHANNEL_DOWN: record({ peer: server }),
  EPOCH_ESTABLISHED: record({ epoch }),
});

const learnerHandler = samples(
  learnerHandlerMachine,
  record({
    epochAnnounced: pick(null, 1 as Epoch),
    synchronizing: fc.boolean(),
    serving: fc.boolean(),
    initLimitMs: fc.constant(20_000),
  }),
  {
    FOLLOWERINFO: record({ sid: server, acceptedEpoch: epoch }),
    OBSERVERINFO: record({ sid: server, acceptedEpoch: epoch }),
    ACKEPOCH: record({ currentEpoch: pick(-1, 0, 1), lastZxid: zxid }),
    ACK: record({ zxid }),
    BAD_PACKET: record({ reason }),
    EPOCH_ANNOUNCED: record({ epoch }),
    LINK_CLOSED: record({ reason }),
  },
);

const observedServer = samples(
  observedServerMachine,
  record({ usesFollowers: pick(true, true, false), syncLimitMs: fc.constant(10_000) }),
  {
    LEADERLESS: record({ look: record({ zxid, currentEpoch: epoch, delayMs: pick(0, 100) }) }),
    CHOSEN: record({ follower: pick(null, 1 as ServerId) }),
    INQUIRY_CONNECTED: record({ follower: server }),
  },
);

const next = record({
  voters: pick<readonly ServerId[]>([1 as ServerId], [1, 2, 3] as ServerId[]),
});
const place = record({
  role: fc.constantFrom("leader", "follower", "observer"),
  listed: fc.constantFrom("participant", "observer", null),
});

const reconfig = samples(reconfigMachine, record({ self: server }), {
  PROPOSED: record({ next }),
  LOADED: record({ next: fc.option(next) }),
  ROLE_ENDED: record({ next: fc.option(next) }),
  APPLIED: place,
  ESTABLISHED: place,
});

const login = samples(
  loginMachine,
  record({
    electionPort: fc.boolean(),
    learnerRequireSasl: fc.boolean(),
    serverRequireSasl: fc.boolean(),
  }),
  {
    WRONG_RESPONSE: record({ reason }),
    CHALLENGE: record({ wellFormed: fc.boolean() }),
    SUCCESS: record({ proved: fc.boolean() }),
  },
);

const serving = samples(servingMachine, record({ leaderServes: fc.boolean() }), {
  ROLE_STARTED: record({ mode: pick("leader", "follower", "read-only"), epoch }),
  LEADER_LOST: record({ keepMs: fc.constant(1000) }),
});

const clientConnection = samples(
  clientConnectionMachine,
  record({ timeoutMs: fc.constant(30_000), servers: pick(1, 3) }),
  {
    SESSION_ESTABLISHED: record({ timeoutMs: pick(4_000, 30_000), readOnly: fc.boolean() }),
    SERVERS_CHANGED: record({ servers: pick(1, 3), serverRemains: fc.boolean() }),
  },
);

const contender = samples(contenderMachine, none, {
  CONFIRMED: record({ timeoutMs: fc.constant(30_000), ageMs: pick(0, 5000, 13_000, 20_000) }),
});

const transfer = samples(
  leadershipTransferMachine,
  record({
    self: server,
    answerLimitMs: pick(500),
    patienceMs: pick(2000),
    syncLimitMs: pick(10_000),
  }),
  {
    TRANSFER_ORDERED: record({
      successor: server,
      objection: pick(null, null, null, "this server is not the leader"),
    }),
    SUCCESSOR_ACKED: record({ dispensable: fc.boolean(), connected: fc.boolean() }),
    LEADER_FOUND: record({ leader: server }),
    STOP: record({ hasSessions: fc.boolean() }),
  },
);

const failure = fc.constant({ code: "EIO", message: "read failed", file: "log/log.1", offset: 16 });
const maybeEpoch = pick(null, 0, 1, 2) as fc.Arbitrary<Epoch | null>;

const epochsRead = record({
  epochs: record({
    currentEpoch: maybeEpoch,
    acceptedEpoch: maybeEpoch,
    acceptedCopy: maybeEpoch,
    unfinishedEpoch: maybeEpoch,
    origin: rarely(
      pick<Origin | "repair">("standalone", "restored", "repair"),
      pick<Origin>("ensemble"),
    ),
  }),
  unreadable: rarely(failure, fc.constant(null)),
});

const recovery = samples(
  recoveryMachine,
  record({
    truncateTo: pick(null, null, makeZxid(0, 7)),
    epochFiles: pick(true, true, false),
    autoCreate: fc.boolean(),
    trustEmptySnapshot: fc.boolean(),
    mayRepair: pick(true, true, false),
    damage: rarely(failure, fc.constant(null)),
    setsAside: fc.boolean(),
  }),
  {
    LISTED: record({
      snapshots: pick<readonly string[]>([], ["snapshot.0"], ["snapshot.7", "snapshot.0"]),
      hasLogs: fc.boolean(),
      initialize: fc.boolean(),
    }),
    LOGS_HOLD_TXNS: record({ file: fc.constant("log/log.1") }),
    REPLAYED: record({
      lastZxid: zxid,
      committed: rarely(zxid, fc.constant(makeZxid(0, 0))),
      cuts: pick<readonly Cut[]>(
        [],
        [{ kind: "removeLog", file: "log.8" }],
        [
          { kind: "removeSnapshot", file: "snapshot.9" },
          { kind: "truncateLog", file: "log.1", length: 100 },
        ],
      ),
    }),
    EPOCHS_READ: rarely(
      epochsRead.map((fields) => ({ ...fields, hasNothingToKeep: true as const })),
      epochsRead,
    ),
    DATA_REFUSED: record({ failure }),
    DISK_FAILED: record({ failure }),
  },
);

const failing = fc.constantFrom("silent", "disk", "no quorum", "rival");

const sessionTimes = record({ timeoutMs: pick(4000, 600_000), tickTimeMs: pick(2000) });

const all = [
  peer,
  election,
  learnerHandler,
  observedServer,
  reconfig,
  login,
  transfer,
  recovery,
  clientConnection,
  contender,
  serving,
  samples(forwardedWriteMachine, none, {}),
  samples(leaseRenewalMachine, none, {
    TURN_ENDED: record({ minTimeoutMs: pick(600, 4000) }),
    CLIENTS_REMAIN: record({ nextDeadlineInMs: pick(1, 2000), minTimeoutMs: pick(4000) }),
    SESSION_REQUESTED: record({ minTimeoutMs: pick(4000) }),
    REPORT_CONFIRMED: record({ expiring: pick(null, []) }),
  }),
  samples(serverConnectionMachine, none, {}),
  samples(
    suspicionMachine,
    record({
      self: server,
      beatMs: pick(400),
      patienceMs: pick(2000),
      syncLimitMs: pick(10_000),
      initLimitMs: pick(20_000),
    }),
    {
      LEADER_SUSPECTED: record({
        leader: server,
        failing,
        isEstablished: fc.boolean(),
        quorum: pick("none", "with us", "without us"),
      }),
      PAUSE_ENDED: record({ server, tookMs: pick(2400, 12_000) }),
      LEADER_CLAIMED: record({ leader: server }),
      CANDIDATE_FOUND: record({ vote }),
      WRITE_ENDED: record({ tookMs: pick(0, 1500) }),
      EPOCH_OVERTAKEN: record({ server, epoch }),
      OTHER_HISTORY: record({ server, epoch }),
      HISTORY_ELSEWHERE: record({ ahead: fc.array(server, { maxLength: 2 }) }),
    },
  ),
  samples(storageMachine, none, {
    DAMAGE_FOUND: record({ damage: failure }),
    DISTRUSTED: record({ damage: failure }),
    RECOVERY_ENDED: record({ damage: fc.option(failure, { freq: 2 }) }),
    RECOVER: record({ truncateTo: fc.option(zxid), setsAside: fc.boolean() }),
  }),
  samples(sessionMachine, none, {
    CREATE_PROPOSED: sessionTimes,
    INHERITED: sessionTimes,
    KEPT_LOCAL: sessionTimes,
  }),
  samples(standingMachine, none, {
    RECOVERED: record({
      currentEpoch: pick(...([-1, 0, 1, 1] as Epoch[])),
      origin: rarely(pick<Origin>("standalone", "restored"), pick<Origin>("ensemble")),
      declaration: pick(null, null, "initialize" as const, "force-new-ensemble" as const),
      hadOneVoter: fc.boolean(),
      isIdPending: fc.boolean(),
    }),
  }),
  samples(writeAccessMachine, none, {
    RESUMED: record({
      socket: pick(1, 3),
      newestSocket: pick(3),
      lastZxidSeen: pick(1, 2),
      lastMoveZxid: pick(2),
    }),
    MOVE_APPLIED: record({
      isOpening: fc.boolean(),
      appliedMoves: pick(1, 2),
      isBusy: fc.boolean(),
    }),
  }),
];

/** By the chart's id. */
export const chartSamples: Readonly<Record<string, ChartSamples>> = Object.fromEntries(all);
