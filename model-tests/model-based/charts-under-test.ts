/**
 * The list of what the check `model-based` tests: each production chart, with the settings
 * in which paths through it are generated (cover.ts) and replayed on a real object in a test
 * harness (replay.ts).
 */
import type { AnyStateMachine, EventObject } from "xstate";
import { clientConnectionMachine } from "../../spec/connection/client-connection.machine.ts";
import { serverConnectionMachine } from "../../spec/connection/server-connection.machine.ts";
import type { ElectionContext } from "../../spec/election/counting.ts";
import { electionMachine } from "../../spec/election/election.machine.ts";
import { leadershipTransferMachine } from "../../spec/ensemble/leadership-transfer.machine.ts";
import { learnerHandlerMachine } from "../../spec/ensemble/learner-handler.machine.ts";
import { type LoginSettings, loginMachine } from "../../spec/ensemble/login.machine.ts";
import { observedServerMachine } from "../../spec/ensemble/observed-server.machine.ts";
import { reconfigMachine } from "../../spec/ensemble/reconfig.machine.ts";
import { standingMachine } from "../../spec/ensemble/standing.machine.ts";
import { peerMachine } from "../../spec/peer/peer.machine.ts";
import { MAX_CONNECT_ATTEMPTS } from "../../spec/peer/setup.ts";
import { contenderMachine } from "../../spec/recipes/contender.machine.ts";
import { forwardedWriteMachine } from "../../spec/serving/forwarded-write.machine.ts";
import { servingMachine } from "../../spec/serving/serving.machine.ts";
import { leaseRenewalMachine } from "../../spec/session/lease-renewal.machine.ts";
import { sessionMachine } from "../../spec/session/session.machine.ts";
import { writeAccessMachine } from "../../spec/session/write-access.machine.ts";
import { recoveryMachine } from "../../spec/storage/recovery.machine.ts";
import { storageMachine } from "../../spec/storage/storage.machine.ts";
import { suspicionMachine } from "../../spec/suspicion/suspicion.machine.ts";
import { type Epoch, makeZxid } from "../../spec/vocabulary.ts";
import {
  CLIENT_TIMEOUT_MS,
  ClientHarness,
  type ClientVariant,
  clientAlphabet,
} from "./harnesses/client-harness.ts";
import {
  ConnectionHarness,
  type ConnectionVariant,
  connectionAlphabet,
  PATHS_TO_OVERFLOW,
} from "./harnesses/connection-harness.ts";
import { ContenderHarness, contenderAlphabet } from "./harnesses/contender-harness.ts";
import {
  ElectionHarness,
  type ElectionVariant,
  electionAlphabet,
} from "./harnesses/election-harness.ts";
import {
  HANDLER_INIT_LIMIT_MS,
  type HandlerVariant,
  handlerAlphabet,
  LearnerHandlerHarness,
} from "./harnesses/learner-handler-harness.ts";
import { LeaseHarness, leaseAlphabet } from "./harnesses/lease-harness.ts";
import { LoginHarness, loginAlphabet } from "./harnesses/login-harness.ts";
import {
  OBSERVED_SYNC_LIMIT_MS,
  ObservedServerHarness,
  observedAlphabet,
} from "./harnesses/observed-server-harness.ts";
import {
  electedEvent,
  OUTVOTED,
  type PeerVariant,
  peerAlphabet,
} from "./harnesses/peer-alphabet.ts";
import {
  DAMAGED,
  EMPTY,
  EXHAUSTED,
  OF_A_MEMBER,
  recoveredFrom,
  USED,
} from "./harnesses/peer-disks.ts";
import { INIT_LIMIT_MS, PeerHarness } from "./harnesses/peer-harness.ts";
import { RECONFIG_INPUT, ReconfigHarness, reconfigAlphabet } from "./harnesses/reconfig-harness.ts";
import { recoveryScripts } from "./harnesses/recovery-disks.ts";
import { ServingHarness, servingAlphabet } from "./harnesses/serving-harness.ts";
import { SessionHarness, sessionAlphabet } from "./harnesses/session-harness.ts";
import { StandingHarness, standingAlphabet } from "./harnesses/standing-harness.ts";
import {
  REPAIRS_DO_NOT_HELP,
  StorageChartHarness,
  storageAlphabet,
} from "./harnesses/storage-harness.ts";
import {
  ANOTHER_SUSPECT,
  CANDIDATE_ADVANCES,
  SUSPICION_INPUT,
  SuspicionHarness,
  suspicionAlphabet,
} from "./harnesses/suspicion-harness.ts";
import {
  TRANSFER_INPUT,
  TransferHarness,
  type TransferVariant,
  transferAlphabet,
} from "./harnesses/transfer-harness.ts";
import { WriteAccessHarness, writeAccessAlphabet } from "./harnesses/write-access-harness.ts";
import { WriteHarness, type WriteVariant, writeAlphabet } from "./harnesses/write-harness.ts";
import type { Setting } from "./setting.ts";

const EPOCH = 3 as Epoch;

export interface ChartUnderTest {
  readonly machine: AnyStateMachine;
  /** The class of production that the paths drive. */
  readonly object: string;
  readonly settings: readonly Setting[];
}

function peerSetting(name: string, minPairs: number, variant: PeerVariant): Setting {
  const { self, kind, standalone, voters } = variant;
  return {
    name,
    minPairs,
    input: { self, kind, standalone, quorum: { voters }, initLimitMs: INIT_LIMIT_MS },
    alphabet: peerAlphabet(variant),
    seeds:
      standalone || voters.length === 1 || variant.disk.damaged
        ? []
        : [leaderNeverListens(variant)],
    harness: () => new PeerHarness(variant),
  };
}

/** A learner makes all permitted attempts, then gives up. */
function leaderNeverListens({ disk, kind, voters }: PeerVariant): EventObject[] {
  const role = kind === "observer" ? "observing" : "following";
  const retry = `xstate.after.connectRetry.peer.${role}.discovery.retrying`;
  const start = [recoveredFrom(disk), { type: "ELECTED", leader: voters.at(-1) }];
  const tries = Array.from({ length: MAX_CONNECT_ATTEMPTS }, () => [
    { type: "LEADER_CONNECT_FAILED" },
    { type: retry },
  ]);
  return [...start, ...tries.flat(), { type: "LEADER_CONNECT_FAILED" }];
}

/** Roles end as soon as they begin, until the server waits before its next election. */
function rolesKeepEnding(): EventObject[][] {
  const elected = { type: "ELECTED", leader: 3 };
  const connected = { type: "LEADER_CONNECTED" };
  const lost = { type: "LEADER_LOST", reason: "reset" };
  const briefRoles = Array.from({ length: 3 }, () => [elected, connected, lost]).flat();
  const start = [recoveredFrom(USED), ...briefRoles];
  const waited = { type: "xstate.after.backoff.peer.backingOff" };

  const outvotedLate = [elected, connected, lost, { type: "LEADER_LOST", reason: OUTVOTED }];

  // A role that ends while it receives a tree is followed by a recovery.
  const losesTree = [
    elected,
    connected,
    { type: "LEADERINFO", epoch: USED.acceptedEpoch, checksWitnesses: false },
    { type: "SNAP", zxid: makeZxid(1, 9) },
    lost,
    recoveredFrom(USED),
  ];

  // The link of the learner that ends a leader's role reports its own end only afterwards.
  const epoch = USED.acceptedEpoch + 1;
  const meetsNewerHistory = [
    electedEvent(2, recoveredFrom(USED), { ...three, self: 2 }),
    { type: "LEARNER_JOINED", from: 1, voter: true, acceptedEpoch: 1, standing: "member" },
    { type: "ACCEPTED_EPOCH_WRITTEN", epoch },
    { type: "EPOCH_ACKED", from: 1, voter: true, currentEpoch: epoch, lastZxid: 0 },
  ];

  return [outvotedLate, losesTree, meetsNewerHistory].map((role) => [...start, ...role, waited]);
}

/** The last election is still watched while an observer waits for its next one. */
const OUTVOTED_WHILE_LOOKING = [
  recoveredFrom(USED),
  { type: "ELECTED", leader: 1 },
  { type: "LEADER_CONNECTED" },
  { type: "LEADER_LOST", reason: "reset" },
  { type: "LEADER_LOST", reason: OUTVOTED },
];

/** The leader does not check for witnesses, so the empty server withholds its promise. */
const DOUBTED_LEADER = [
  recoveredFrom(EMPTY),
  { type: "ELECTED", leader: 3, doubtsLeader: true },
  { type: "LEADER_CONNECTED" },
  { type: "LEADERINFO", epoch: 2, checksWitnesses: false },
  { type: "ACCEPTED_EPOCH_WRITTEN", epoch: 2 },
];

/** The leader has an empty follower, serves read-only clients, and then meets a witness. */
const WAITING_LEADER = [
  recoveredFrom({ ...USED, txns: 0 }),
  electedEvent(2, recoveredFrom({ ...USED, txns: 0 }), { voters: [1, 2, 3], self: 2 }),
  { type: "LEARNER_JOINED", from: 1, voter: true, acceptedEpoch: 0, standing: "empty" },
  { type: "LEADER_MISSED" },
  { type: "LEARNER_JOINED", from: 3, voter: true, acceptedEpoch: 1, standing: "member" },
];

function electionSetting(name: string, minPairs: number, variant: ElectionVariant): Setting {
  const { self, voters } = variant;
  return {
    name,
    minPairs,
    input: { self, quorum: { voters } },
    alphabet: electionAlphabet(variant),
    memory: (snapshot) => {
      const { ballots, unreachable } = snapshot.context as ElectionContext;
      return `${Object.keys(ballots)} ${unreachable.length}`;
    },
    // Votes arrive through channels; those of servers with smaller ids arrive only after LOOK has
    // opened the connection.
    seeds: pathsThatOpenChannels(variant),
    harness: () => new ElectionHarness(variant),
  };
}

function pathsThatOpenChannels({
  self,
  voters,
  observers,
  zxid,
}: ElectionVariant): EventObject[][] {
  const look = { type: "LOOK", zxid, currentEpoch: 1 };
  const up = [...voters, ...observers]
    .filter((id) => id !== self)
    .map((peer) => ({ type: "CHANNEL_UP", peer }));
  const early = up.filter(({ peer }) => peer > self);
  return [[look, ...up], [...early, look], [...early]];
}

const three = { voters: [1, 2, 3], observers: [4], standalone: false, disk: USED } as const;
const onlyVoter = { ...three, self: 1, kind: "participant", voters: [1] } as const;

function handlerSetting(name: string, minPairs: number, variant: HandlerVariant): Setting {
  return {
    name,
    minPairs,
    input: { ...variant, initLimitMs: HANDLER_INIT_LIMIT_MS },
    alphabet: handlerAlphabet,
    memory: (snapshot) => {
      const { epochAnnounced, synchronizing, serving } = snapshot.context as HandlerVariant;
      return `${epochAnnounced} ${synchronizing} ${serving}`;
    },
    harness: () => new LearnerHandlerHarness(variant),
  };
}

function observedSetting(name: string, minPairs: number, usesFollowers: boolean): Setting {
  return {
    name,
    minPairs,
    input: { usesFollowers, syncLimitMs: OBSERVED_SYNC_LIMIT_MS },
    alphabet: observedAlphabet,
    memory: ({ context }) =>
      `${context.follower} ${context.hasObserved} ${context.hasGivenUpOnFollowers}`,
    harness: () => new ObservedServerHarness(usesFollowers),
  };
}

function loginSetting(name: string, minPairs: number, input: LoginSettings): Setting {
  return { name, minPairs, input, alphabet: loginAlphabet, harness: () => new LoginHarness(input) };
}

function transferSetting(name: string, minPairs: number, variant: TransferVariant): Setting {
  const harness = () => new TransferHarness(variant);
  return { name, minPairs, input: TRANSFER_INPUT, alphabet: transferAlphabet(variant), harness };
}

function clientSetting(name: string, minPairs: number, variant: ClientVariant): Setting {
  const { servers } = variant;
  return {
    name,
    minPairs,
    input: { timeoutMs: CLIENT_TIMEOUT_MS, servers },
    alphabet: clientAlphabet,
    memory: (snapshot) => `${(snapshot.context as { attempts: number }).attempts % servers}`,
    harness: () => new ClientHarness(variant),
  };
}

function connectionSetting(name: string, minPairs: number, variant: ConnectionVariant): Setting {
  const harness = () => new ConnectionHarness(variant);
  return { name, minPairs, input: undefined, alphabet: connectionAlphabet, harness };
}

function writeSetting(variant: WriteVariant, minPairs: number): Setting {
  const harness = () => new WriteHarness(variant);
  return {
    name: `that arrives at a server with ${variant}`,
    minPairs,
    input: undefined,
    alphabet: writeAlphabet,
    harness,
  };
}

export const CHARTS_UNDER_TEST: readonly ChartUnderTest[] = [
  {
    machine: electionMachine,
    object: "ElectionRole",
    settings: [
      electionSetting("a voter of three", 100, {
        self: 2,
        voters: [1, 2, 3],
        observers: [4],
        zxid: 5,
      }),
      electionSetting("the largest voter", 100, {
        self: 3,
        voters: [1, 2, 3],
        observers: [],
        zxid: 5,
      }),
      electionSetting("a voter without history", 50, {
        self: 2,
        voters: [1, 2, 3],
        observers: [],
        zxid: -1,
      }),
      electionSetting("an observer", 50, { self: 1, voters: [2, 3, 4], observers: [1], zxid: 5 }),
      electionSetting("the only voter", 3, { self: 1, voters: [1], observers: [4], zxid: 5 }),
      electionSetting("a voter of two that becomes the only one", 200, {
        self: 2,
        voters: [1, 2],
        observers: [],
        zxid: 5,
        laterVoters: [2],
      }),
    ],
  },
  {
    machine: learnerHandlerMachine,
    object: "LearnerHandler",
    settings: [
      handlerSetting("from the beginning", 100, {
        epochAnnounced: null,
        synchronizing: false,
        serving: false,
      }),
      handlerSetting("of an epoch that is announced", 80, {
        epochAnnounced: EPOCH,
        synchronizing: false,
        serving: false,
      }),
      handlerSetting("late, to a leader that serves", 60, {
        epochAnnounced: EPOCH,
        synchronizing: true,
        serving: true,
      }),
    ],
  },
  {
    machine: observedServerMachine,
    object: "ObservedServer",
    settings: [
      observedSetting("with observerMasterPort", 320, true),
      observedSetting("without observerMasterPort", 140, false),
    ],
  },
  {
    machine: reconfigMachine,
    object: "LiveReconfiguration",
    settings: [
      {
        name: "one of three servers",
        minPairs: 240,
        input: RECONFIG_INPUT,
        alphabet: reconfigAlphabet,
        harness: () => new ReconfigHarness(),
      },
    ],
  },
  {
    machine: loginMachine,
    object: "QuorumLogin",
    settings: [
      loginSetting("on the election port", 106, {
        electionPort: true,
        learnerRequireSasl: true,
        serverRequireSasl: true,
      }),
      loginSetting("on the quorum port", 100, {
        electionPort: false,
        learnerRequireSasl: true,
        serverRequireSasl: true,
      }),
      loginSetting("that is optional", 35, {
        electionPort: true,
        learnerRequireSasl: false,
        serverRequireSasl: false,
      }),
    ],
  },
  {
    machine: leadershipTransferMachine,
    object: "Server",
    settings: [
      transferSetting("with two followers", 75, { dispensable: true, connected: true }),
      transferSetting("whose successor has no election connection", 70, {
        dispensable: true,
        connected: false,
      }),
      transferSetting("with the successor alone", 70, { dispensable: false, connected: true }),
    ],
  },
  {
    machine: servingMachine,
    object: "ClientService",
    settings: [true, false].map((leaderServes) => ({
      name: `with leaderServes=${leaderServes ? "yes" : "no"}`,
      minPairs: leaderServes ? 83 : 104,
      input: { leaderServes },
      alphabet: servingAlphabet,
      harness: () => new ServingHarness(leaderServes),
    })),
  },
  {
    machine: forwardedWriteMachine,
    object: "ClientService",
    settings: [
      writeSetting("a leader", 27),
      writeSetting("no leader", 31),
      writeSetting("a read-only role", 6),
    ],
  },
  {
    machine: leaseRenewalMachine,
    object: "ClientService",
    settings: [
      {
        name: "of a server",
        minPairs: 322,
        input: undefined,
        alphabet: leaseAlphabet,
        harness: () => new LeaseHarness(),
      },
    ],
  },
  {
    machine: suspicionMachine,
    object: "Suspicion",
    settings: [
      {
        name: "of a voter",
        minPairs: 400,
        input: SUSPICION_INPUT,
        alphabet: suspicionAlphabet,
        seeds: [CANDIDATE_ADVANCES, ANOTHER_SUSPECT],
        harness: () => new SuspicionHarness(),
      },
    ],
  },
  {
    machine: sessionMachine,
    object: "SessionTracker",
    settings: [
      {
        name: "a session",
        minPairs: 112,
        input: undefined,
        alphabet: sessionAlphabet,
        harness: () => new SessionHarness(),
      },
    ],
  },
  {
    machine: standingMachine,
    object: "OwnStanding",
    settings: [
      {
        name: "a server",
        minPairs: 100,
        input: undefined,
        alphabet: standingAlphabet,
        harness: () => new StandingHarness(),
      },
    ],
  },
  {
    machine: writeAccessMachine,
    object: "WriteFence",
    settings: [
      {
        name: "a connection",
        minPairs: 69,
        input: undefined,
        alphabet: writeAccessAlphabet,
        harness: () => new WriteAccessHarness(),
      },
    ],
  },
  {
    machine: clientConnectionMachine,
    object: "ConnectionCore",
    settings: [
      clientSetting("of two servers", 200, { servers: 2, credentials: false }),
      clientSetting("of one server, with credentials", 200, { servers: 1, credentials: true }),
      clientSetting("that outlives its sessions", 200, {
        servers: 1,
        credentials: false,
        outlivesSessions: true,
      }),
      clientSetting("of one server, with a login", 190, {
        servers: 1,
        credentials: false,
        login: true,
      }),
      clientSetting("that logs in to write", 190, {
        servers: 1,
        credentials: false,
        login: true,
        writableFirst: true,
      }),
    ],
  },
  {
    machine: serverConnectionMachine,
    object: "ClientService",
    settings: [
      connectionSetting("that asks for a session", 30, { returns: false, enforced: false }),
      connectionSetting("that comes back to its session", 30, { returns: true, enforced: false }),
      connectionSetting("that has to log in first", 30, { returns: false, enforced: true }),
      {
        // Each overflow takes 16 MiB, so there are only the two shortest paths.
        ...connectionSetting("that does not read its watch events", 5, {
          returns: false,
          enforced: false,
          watches: true,
        }),
        alphabet: () => [],
        seeds: PATHS_TO_OVERFLOW,
      },
    ],
  },
  {
    machine: contenderMachine,
    object: "Contender",
    settings: [
      {
        name: "for a lock",
        minPairs: 150,
        input: undefined,
        alphabet: contenderAlphabet,
        harness: () => new ContenderHarness(),
      },
    ],
  },
  {
    machine: storageMachine,
    object: "Storage",
    settings: [
      {
        name: "of a voter",
        minPairs: 380,
        input: undefined,
        alphabet: storageAlphabet,
        seeds: [REPAIRS_DO_NOT_HELP],
        harness: () => new StorageChartHarness(),
      },
    ],
  },
  {
    machine: recoveryMachine,
    object: "Storage",
    settings: [{ name: "from all kinds of disks", minPairs: 137, scripts: recoveryScripts }],
  },
  {
    machine: peerMachine,
    object: "Server",
    settings: [
      peerSetting("a voter of three", 450, { ...three, self: 2, kind: "participant" }),
      peerSetting("a voter with an empty disk", 300, {
        ...three,
        self: 2,
        kind: "participant",
        disk: EMPTY,
      }),
      {
        ...peerSetting("an empty voter beside Apache's leader", 5, {
          ...three,
          self: 2,
          kind: "participant",
          disk: EMPTY,
        }),
        alphabet: () => [],
        seeds: [DOUBTED_LEADER],
      },
      {
        ...peerSetting("a leader that waits for witnesses", 5, {
          ...three,
          self: 2,
          kind: "participant",
          disk: { ...USED, txns: 0 },
        }),
        alphabet: () => [],
        seeds: [WAITING_LEADER],
      },
      peerSetting("a voter of five", 400, {
        ...three,
        self: 2,
        kind: "participant",
        voters: [1, 2, 3, 5, 6],
      }),
      peerSetting("a voter with a damaged log", 100, {
        ...three,
        self: 2,
        kind: "participant",
        disk: DAMAGED,
      }),
      peerSetting("an observer", 200, { ...three, self: 4, kind: "observer" }),
      {
        ...peerSetting("an observer that delays its elections", 5, {
          ...three,
          self: 4,
          kind: "observer",
          delaysElections: true,
        }),
        alphabet: () => [],
        seeds: [OUTVOTED_WHILE_LOOKING],
      },
      {
        ...peerSetting("a voter whose roles keep ending", 8, {
          ...three,
          self: 2,
          kind: "participant",
        }),
        alphabet: () => [],
        seeds: rolesKeepEnding(),
      },
      peerSetting("the only voter", 80, onlyVoter),
      peerSetting("the only voter, with reconfigEnabled", 80, {
        ...onlyVoter,
        promotesObservers: true,
      }),
      peerSetting("the only voter, in the last epoch", 3, { ...onlyVoter, disk: EXHAUSTED }),
      peerSetting("a server alone", 4, {
        ...three,
        self: 0,
        kind: "participant",
        voters: [0],
        observers: [],
        standalone: true,
        disk: EMPTY,
      }),
      peerSetting("a member that is started alone", 1, {
        ...three,
        self: 0,
        kind: "participant",
        voters: [0],
        observers: [],
        standalone: true,
        disk: OF_A_MEMBER,
      }),
    ],
  },
];
