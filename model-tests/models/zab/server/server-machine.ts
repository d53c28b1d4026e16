/**
 * A server of the Zab model as a memoised state machine. Each distinct `ServerState` gets an id,
 * and production's code (see member.ts) runs only once for each pair of a state and an event.
 * Before a state gets its id, data that cannot matter any more is removed from it.
 */

import type { LearnerHandlerStateName } from "../../../../spec/ensemble/learner-handler.machine.ts";
import { learnerHandlerMachine } from "../../../../spec/ensemble/learner-handler.machine.ts";
import { NO_LINEAGE } from "../../../../spec/ensemble/lineage.ts";
import { reconfigMachine } from "../../../../spec/ensemble/reconfig.machine.ts";
import type { History } from "../../../../spec/invariants/zab-view.ts";
import { peerMachine } from "../../../../spec/peer/peer.machine.ts";
import { lacksWitnesses, type PeerContext } from "../../../../spec/peer/setup.ts";
import type { QuorumConfig } from "../../../../spec/quorum.ts";
import { recoveryMachine } from "../../../../spec/storage/recovery.machine.ts";
import { NO_ZXID, type ServerId, ZERO_ZXID } from "../../../../spec/vocabulary.ts";
import type { PeerChart } from "../../../../src/server/replication/services/peer-chart.ts";
import { ChartMachine, type ChartState } from "../../../model-checker/chart-machine.ts";
import { hashOf } from "../../../model-checker/fingerprint.ts";
import { LocalMachine } from "../../../model-checker/local-machine.ts";
import type { ZabBounds } from "../layout.ts";
import { Member, type MemberSetting } from "./member.ts";
import { type DiskState, ModelDisk, WIPED_DISK } from "./model-disk.ts";
import type { ServerOutput } from "./outputs.ts";
import type {
  LeaderState,
  LearnerLinkState,
  LearnerState,
  ServerEvent,
  ServerState,
  StartingServer,
} from "./server-state.ts";

export class ServerMachine {
  readonly setting: MemberSetting;
  readonly machine: LocalMachine<ServerState, ServerEvent, ServerOutput>;

  constructor(bounds: ZabBounds, quorum: QuorumConfig) {
    const charts = {
      peer: new ChartMachine(peerMachine),
      handler: new ChartMachine(learnerHandlerMachine),
      reconfig: new ChartMachine(reconfigMachine),
      recovery: new ChartMachine(recoveryMachine),
    } as MemberSetting["charts"];
    this.setting = { bounds, charts, quorum };
    this.machine = new LocalMachine({
      name: "servers",
      snapshotKey: serverKey,
      eventKey: JSON.stringify,
      step: (state, event) => this.#step(state, event),
    });
  }

  /** Id of a server that has just started with this disk. */
  started(self: ServerId, disk: DiskState): number {
    return this.machine.snapshots.intern(this.#start(self, disk).next);
  }

  #step(
    state: ServerState,
    event: ServerEvent,
  ): { next: ServerState; outputs: readonly ServerOutput[] } {
    if (event.type === "CRASH" || event.type === "WIPE" || event.type === "DAMAGE") {
      return this.#restart(state, event);
    }
    if (event.type === "RENUMBERED") return { next: renumbered(state, event.from), outputs: [] };
    return this.#run(state, event);
  }

  /** The process dies, and starts again with whatever the fault has left on its disk. */
  #restart(
    state: ServerState,
    fault: Extract<ServerEvent, { type: "CRASH" | "WIPE" | "DAMAGE" }>,
  ): { next: ServerState; outputs: readonly ServerOutput[] } {
    const { connections } = new Member(this.setting, state);

    const disk = new ModelDisk(
      fault.type === "WIPE" ? WIPED_DISK : state.disk,
      this.setting.charts.recovery,
    );
    if (fault.type === "CRASH") disk.crash(fault.kept);
    if (fault.type === "DAMAGE") disk.crash(0);
    const found = fault.type === "DAMAGE" ? { ...disk.state, damaged: true as const } : disk.state;

    // The server takes part in elections again only after its restart, which is a separate step.
    const { next, outputs } = this.#start(state.self, found);
    const withoutElection = outputs.filter(({ type }) => type !== "looks");
    return { next, outputs: [...connections, ...withoutElection, { type: "dies" }] };
  }

  #start(self: ServerId, disk: DiskState) {
    return this.#run({ ...BLANK, self, disk }, { type: "START" });
  }

  #run(state: ServerState | StartingServer, event: ServerEvent) {
    const member = new Member(this.setting, state);
    member.run(event);
    return {
      next: this.#tidied(withoutDeadMemory(member.state, member.peer.chart.state)),
      outputs: member.outputs,
    };
  }

  /** Uses the charts' states from the pools, which are compared by identity instead of content. */
  #tidied(state: ServerState): ServerState {
    const { peer, handler } = this.setting.charts;
    const { leader } = state;
    const learners = leader?.learners.map((learner) => ({
      ...learner,
      chart: handler.own(learner.chart),
    }));
    return {
      ...state,
      peer: peer.own(state.peer),
      leader: leader === null ? null : { ...leader, learners: learners ?? [] },
    };
  }
}

const NOTHING: History = [];

const BLANK: Omit<StartingServer, "self" | "disk"> = {
  peer: null,
  standing: "empty",
  tree: NOTHING,
  window: NOTHING,
  emptyAt: ZERO_ZXID,
  lastLogged: NO_ZXID,
  durableUpTo: NO_ZXID,
  uncommitted: NOTHING,
  leader: null,
  learner: null,
  members: null,
  stopped: false,
};

/**
 * The older of two connections has ended, and the remaining one moves to the first slot: see
 * links.ts.
 */
function renumbered(state: ServerState, from: ServerId): ServerState {
  const { leader } = state;
  if (leader === null) return state;
  const learners = leader.learners.map((learner) =>
    learner.from === from ? { ...learner, slot: 0 as const } : learner,
  );
  return { ...state, leader: { ...leader, learners } };
}

/**
 * Removes data that no later step reads, and sorts sets, so that equivalent states compare as
 * equal:
 * - the servers that joined and acknowledged are only needed while waiting for their quorum;
 * - how far a learner has acknowledged matters only beyond the committed txns;
 * - a learner's last zxid and epoch are only needed until its history is sent, and its acks before
 *   UPTODATE only until it is synchronized;
 * - what a learner has said of itself is only needed until its history is sent, because the model
 *   has no pings, and what a leader has said only until the learner has stored it.
 */
function withoutDeadMemory(state: ServerState, path: PeerChart["state"]): ServerState {
  const context = state.peer.context as PeerContext;
  const countsQuorums = path.startsWith("leading.") && path !== "leading.broadcast";
  const needsJoined =
    path === "leading.discovery.awaitingFollowers" ||
    (path.startsWith("leading.discovery") && lacksWitnesses(context));
  const peer: ChartState = {
    ...state.peer,
    context: {
      ...context,
      standings: countsQuorums ? context.standings : {},
      pastVoters: countsQuorums ? context.pastVoters : [],
      joined: needsJoined ? [...context.joined].sort() : [],
      epochAcked:
        path === "leading.discovery.awaitingEpochAcks" ? [...context.epochAcked].sort() : [],
      synced: path === "leading.synchronization" ? [...context.synced].sort() : [],
    },
  };

  const { leader, learner } = state;
  return {
    ...state,
    peer,
    learner: learner && withoutStoredNews(learner),
    leader:
      leader === null
        ? null
        : {
            ...leader,
            learners: leader.learners.map(withoutDeadAcks),
            broadcast: leader.broadcast === null ? null : withoutOldAcks(leader.broadcast),
          },
  };
}

function withoutStoredNews(learner: LearnerState): LearnerState {
  if (learner.broadcast === null) return learner;
  return { ...learner, known: { ...learner.known, identity: null, secret: null } };
}

function withoutOldAcks(
  broadcast: NonNullable<LeaderState["broadcast"]>,
): LeaderState["broadcast"] {
  const { ackedUpTo, lastCommitted } = broadcast;
  return { ...broadcast, ackedUpTo: ackedUpTo.filter(([, zxid]) => zxid > lastCommitted) };
}

const NOTHING_SAID = { identity: null, secret: null, lineage: NO_LINEAGE };

function withoutDeadAcks(learner: LearnerLinkState): LearnerLinkState {
  const state = learner.chart.value as LearnerHandlerStateName;
  const waiting = state === "awaitingSynchronization";
  const streaming = state === "streaming";
  const context = learner.chart.context as {
    readonly learnerZxid: number;
    readonly learnerAcceptedEpoch: number;
  };
  const learnerAcceptedEpoch =
    state === "awaitingEpoch" || state === "awaitingAckEpoch" ? context.learnerAcceptedEpoch : 0;

  return {
    ...learner,
    chart: waiting
      ? learner.chart
      : { ...learner.chart, context: { ...context, learnerZxid: ZERO_ZXID, learnerAcceptedEpoch } },
    highestAck: streaming ? NO_ZXID : learner.highestAck,
    known: learner.forwarded ? { ...learner.known, ...NOTHING_SAID } : learner.known,
  };
}

/** Charts are represented by hashes, since they are long and there are few different ones. */
function serverKey(state: ServerState): string {
  const { peer, leader, ...rest } = state;
  const learners = leader?.learners.map((learner) => ({
    ...learner,
    chart: chartHash(learner.chart),
  }));
  return JSON.stringify([rest, chartHash(peer), leader === null ? null : { ...leader, learners }]);
}

const hashes = new WeakMap<ChartState, string>();

function chartHash(chart: ChartState): string {
  const known = hashes.get(chart);
  if (known !== undefined) return known;
  const hash = hashOf(JSON.stringify(chart));
  hashes.set(chart, hash);
  return hash;
}
