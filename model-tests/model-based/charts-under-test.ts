/**
 * The list of what `npm run check:model-based` tests: each production chart, with the settings in which
 * paths through it are generated (cover.ts) and replayed on a real object in a test harness, its
 * rig (replay.ts).
 */
import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from "xstate";
import { clientConnectionMachine } from "../../spec/connection/client-connection.machine.ts";
import { serverConnectionMachine } from "../../spec/connection/server-connection.machine.ts";
import type { ElectionContext } from "../../spec/election/counting.ts";
import { electionMachine } from "../../spec/election/election.machine.ts";
import { leadershipTransferMachine } from "../../spec/ensemble/leadership-transfer.machine.ts";
import { learnerHandlerMachine } from "../../spec/ensemble/learner-handler.machine.ts";
import { type LoginSettings, loginMachine } from "../../spec/ensemble/login.machine.ts";
import { observedServerMachine } from "../../spec/ensemble/observed-server.machine.ts";
import { reconfigMachine } from "../../spec/ensemble/reconfig.machine.ts";
import { peerMachine } from "../../spec/peer/peer.machine.ts";
import { MAX_CONNECT_ATTEMPTS } from "../../spec/peer/setup.ts";
import { forwardedWriteMachine } from "../../spec/serving/forwarded-write.machine.ts";
import { leaseRenewalMachine } from "../../spec/serving/lease-renewal.machine.ts";
import { servingMachine } from "../../spec/serving/serving.machine.ts";
import { sessionMachine } from "../../spec/session/session.machine.ts";
import { suspicionMachine } from "../../spec/suspicion/suspicion.machine.ts";
import type { Epoch } from "../../spec/vocabulary.ts";
import type { Alphabet } from "./pair-graph.ts";
import type { Rig } from "./replay.ts";
import {
  CLIENT_TIMEOUT_MS,
  ClientRig,
  type ClientVariant,
  clientAlphabet,
} from "./rigs/client-rig.ts";
import {
  ConnectionRig,
  type ConnectionVariant,
  connectionAlphabet,
} from "./rigs/connection-rig.ts";
import { ElectionRig, type ElectionVariant, electionAlphabet } from "./rigs/election-rig.ts";
import {
  HANDLER_INIT_LIMIT_MS,
  type HandlerVariant,
  handlerAlphabet,
  LearnerHandlerRig,
} from "./rigs/learner-handler-rig.ts";
import { LeaseRig, leaseAlphabet } from "./rigs/lease-rig.ts";
import { LoginRig, loginAlphabet } from "./rigs/login-rig.ts";
import {
  OBSERVED_SYNC_LIMIT_MS,
  ObservedServerRig,
  observedAlphabet,
} from "./rigs/observed-server-rig.ts";
import { type PeerVariant, peerAlphabet } from "./rigs/peer-alphabet.ts";
import { DAMAGED, EMPTY, recoveredFrom, USED } from "./rigs/peer-disks.ts";
import { INIT_LIMIT_MS, PeerRig } from "./rigs/peer-rig.ts";
import { RECONFIG_INPUT, ReconfigRig, reconfigAlphabet } from "./rigs/reconfig-rig.ts";
import { ServingRig, servingAlphabet } from "./rigs/serving-rig.ts";
import { SessionRig, sessionAlphabet } from "./rigs/session-rig.ts";
import { SUSPICION_INPUT, SuspicionRig, suspicionAlphabet } from "./rigs/suspicion-rig.ts";
import {
  TRANSFER_INPUT,
  TransferRig,
  type TransferVariant,
  transferAlphabet,
} from "./rigs/transfer-rig.ts";
import { WriteRig, type WriteVariant, writeAlphabet } from "./rigs/write-rig.ts";

const EPOCH = 3 as Epoch;

/** One way to set up a chart and its real object, such as "a voter of three". */
export interface Setting {
  readonly name: string;
  /**
   * Expected minimum of pairs of transitions if all are tried; fewer mean that some paths have
   * become impossible.
   */
  readonly minPairs: number;
  /** The input with which the chart starts. */
  readonly input: unknown;
  /** The events to try in each state. */
  readonly alphabet: Alphabet;
  /** Handwritten paths to positions that the search does not find. */
  readonly seeds?: readonly (readonly EventObject[])[];
  /**
   * The part of the chart's context that decides about guards, if state and last transition are not
   * sufficient.
   */
  readonly memory?: (snapshot: AnyMachineSnapshot) => string;
  /** Creates the real object for one path. */
  rig(): Rig;
}

export interface ChartUnderTest {
  readonly machine: AnyStateMachine;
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
    rig: () => new PeerRig(variant),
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
    rig: () => new ElectionRig(variant),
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
    rig: () => new LearnerHandlerRig(variant),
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
    rig: () => new ObservedServerRig(usesFollowers),
  };
}

function loginSetting(name: string, minPairs: number, input: LoginSettings): Setting {
  return { name, minPairs, input, alphabet: loginAlphabet, rig: () => new LoginRig(input) };
}

function transferSetting(name: string, minPairs: number, variant: TransferVariant): Setting {
  const rig = () => new TransferRig(variant);
  return { name, minPairs, input: TRANSFER_INPUT, alphabet: transferAlphabet(variant), rig };
}

function clientSetting(name: string, minPairs: number, variant: ClientVariant): Setting {
  const { servers } = variant;
  return {
    name,
    minPairs,
    input: { timeoutMs: CLIENT_TIMEOUT_MS, servers },
    alphabet: clientAlphabet,
    memory: (snapshot) => `${(snapshot.context as { attempts: number }).attempts % servers}`,
    rig: () => new ClientRig(variant),
  };
}

function connectionSetting(name: string, minPairs: number, variant: ConnectionVariant): Setting {
  const rig = () => new ConnectionRig(variant);
  return { name, minPairs, input: undefined, alphabet: connectionAlphabet, rig };
}

function writeSetting(variant: WriteVariant, minPairs: number): Setting {
  const rig = () => new WriteRig(variant);
  return {
    name: `that arrives at a server with ${variant}`,
    minPairs,
    input: undefined,
    alphabet: writeAlphabet,
    rig,
  };
}

export const CHARTS_UNDER_TEST: readonly ChartUnderTest[] = [
  {
    machine: electionMachine,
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
    ],
  },
  {
    machine: learnerHandlerMachine,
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
    settings: [
      observedSetting("with observerMasterPort", 320, true),
      observedSetting("without observerMasterPort", 140, false),
    ],
  },
  {
    machine: reconfigMachine,
    settings: [
      {
        name: "one of three servers",
        minPairs: 240,
        input: RECONFIG_INPUT,
        alphabet: reconfigAlphabet,
        rig: () => new ReconfigRig(),
      },
    ],
  },
  {
    machine: loginMachine,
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
    settings: [true, false].map((leaderServes) => ({
      name: `with leaderServes=${leaderServes ? "yes" : "no"}`,
      minPairs: leaderServes ? 83 : 104,
      input: { leaderServes },
      alphabet: servingAlphabet,
      rig: () => new ServingRig(leaderServes),
    })),
  },
  {
    machine: forwardedWriteMachine,
    settings: [
      writeSetting("a leader", 27),
      writeSetting("no leader", 31),
      writeSetting("a read-only role", 6),
    ],
  },
  {
    machine: leaseRenewalMachine,
    settings: [
      {
        name: "of a server",
        minPairs: 139,
        input: undefined,
        alphabet: leaseAlphabet,
        rig: () => new LeaseRig(),
      },
    ],
  },
  {
    machine: suspicionMachine,
    settings: [
      {
        name: "of a voter",
        minPairs: 400,
        input: SUSPICION_INPUT,
        alphabet: suspicionAlphabet,
        rig: () => new SuspicionRig(),
      },
    ],
  },
  {
    machine: sessionMachine,
    settings: [
      {
        name: "a session",
        minPairs: 50,
        input: undefined,
        alphabet: sessionAlphabet,
        rig: () => new SessionRig(),
      },
    ],
  },
  {
    machine: clientConnectionMachine,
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
    settings: [
      connectionSetting("that asks for a session", 30, { returns: false, enforced: false }),
      connectionSetting("that comes back to its session", 30, { returns: true, enforced: false }),
      connectionSetting("that has to log in first", 30, { returns: false, enforced: true }),
    ],
  },
  {
    machine: peerMachine,
    settings: [
      peerSetting("a voter of three", 450, { ...three, self: 2, kind: "participant" }),
      peerSetting("a voter with an empty disk", 300, {
        ...three,
        self: 2,
        kind: "participant",
        disk: EMPTY,
      }),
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
      peerSetting("the only voter", 40, {
        ...three,
        self: 1,
        kind: "participant",
        voters: [1],
        observers: [4],
      }),
      peerSetting("a server alone", 4, {
        ...three,
        self: 0,
        kind: "participant",
        voters: [0],
        observers: [],
        standalone: true,
        disk: EMPTY,
      }),
    ],
  },
];

/** @throws Error if the chart has no setting of this name */
export function settingOf({ settings, machine }: ChartUnderTest, name: string): Setting {
  const setting = settings.find((candidate) => candidate.name === name);
  if (setting === undefined) throw new Error(`${machine.id} has no setting "${name}".`);
  return setting;
}
