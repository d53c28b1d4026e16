/**
 * One server of the Zab model during one step: production's `Peer` with its roles
 * (src/server/replication), whose disk, tree and links are plain data. A step creates a `Member`
 * from a `ServerState`, executes one event, and reads the new state and the outputs.
 *
 * A violation that the step itself reveals is output as an "alarm" with the id of its invariant
 * (spec/invariants/zab.invariants.ts): I5 and I6 for promises that are not durable, I8 for a gap in
 * the log, Z10 for anything that a correct server never reports.
 */

import { ownServices } from "../../../../harness/in-memory/own-services.ts";
import { lastZxid } from "../../../../spec/invariants/zab-view.ts";
import type { QuorumConfig } from "../../../../spec/quorum.ts";
import { counterOf, epochOf, type ServerId, type Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../../src/common/assert.ts";
import type { Logger } from "../../../../src/common/io/environment.ts";
import { APACHE, OWN_VERSION } from "../../../../src/common/protocol/quorum/peer-version.ts";
import { standingIn, standingLine } from "../../../../src/common/protocol/quorum/standing.ts";
import { ServerCounters } from "../../../../src/common/telemetry/counters.ts";
import type { RareFact } from "../../../../src/server/persistence/storage-facts.ts";
import { LeaderRole } from "../../../../src/server/replication/leader/leader-role.ts";
import type { LeaderServices } from "../../../../src/server/replication/leader/leader-services.ts";
import type { LearnerHandler } from "../../../../src/server/replication/leader/learner-handler.ts";
import { Primary } from "../../../../src/server/replication/leader/primary.ts";
import { LearnerRole } from "../../../../src/server/replication/learner/learner-role.ts";
import { Peer } from "../../../../src/server/replication/peer.ts";
import { CommittedLog } from "../../../../src/server/replication/replica/committed-log.ts";
import { OwnStanding } from "../../../../src/server/replication/services/own-standing.ts";
import type { ChartState } from "../../../model-checker/chart-machine.ts";
import { autoCreates, type ZabBounds } from "../layout.ts";
import { StoredCharts } from "./chart-slot.ts";
import { isChange } from "./configurations.ts";
import { ChangingMembers, type Members, SameMembers } from "./members.ts";
import { ModelDisk } from "./model-disk.ts";
import { LeaderLink, LearnerLink, socketOf } from "./model-links.ts";
import { ModelLog } from "./model-log.ts";
import { primaryOptions, Refused } from "./model-prepare.ts";
import { ModelState } from "./model-state.ts";
import type { ServerOutput, Slot } from "./outputs.ts";
import type {
  Charts,
  LeaderState,
  LearnerState,
  ServerEvent,
  ServerState,
  StartingServer,
} from "./server-state.ts";
import {
  entriesOf,
  fromLeader,
  fromLearner,
  type Packet,
  proposalOf,
  requestOf,
  txnsOf,
} from "./values.ts";

/** What all servers of a model share. */
export interface MemberSetting {
  readonly bounds: ZabBounds;
  readonly charts: Charts;
  readonly quorum: QuorumConfig;
}

const COUNTERS = new ServerCounters(0);
const nothing = (): void => {};

/** The learner from which all clients' writes seem to come. */
const FORWARDER = { sid: 0 as ServerId } as LearnerHandler;

export class Member {
  readonly self: ServerId;
  readonly charts: StoredCharts;
  readonly log: ModelLog;
  readonly tree: ModelState;
  readonly members: Members;
  readonly standing: OwnStanding;
  readonly peer: Peer;
  readonly #bounds: ZabBounds;
  readonly #outputs: ServerOutput[] = [];
  readonly #learnerLinks: LearnerLink[] = [];
  #stopped: boolean;

  constructor(setting: MemberSetting, state: ServerState | StartingServer) {
    const { bounds, charts, quorum } = setting;
    this.self = state.self;
    this.#bounds = bounds;
    this.#stopped = state.stopped;

    this.charts = new StoredCharts(
      { peer: charts.peer, "learner-handler": charts.handler, reconfig: charts.reconfig },
      storedCharts(state),
      (text) => this.alarm("Z10", text),
    );

    this.tree = new ModelState(new CommittedLog(bounds.committedLog), state);

    const disk = new ModelDisk(state.disk, charts.recovery, { autoCreate: autoCreates(bounds) });
    this.log = new ModelLog(disk, state, {
      appended: (upTo) => this.peer.appended(upTo),
      fact: (fact) => this.peer.fact(this.#withDeclaration(fact)),
      recovered: (found) => this.tree.recovered(found),
      broken: () =>
        this.#stop("I8", "the server finds a gap in its log, or epochs that contradict each other"),
      tree: () => this.tree.tree,
      lastProcessed: () => this.tree.lastProcessed,
    });

    this.members =
      bounds.membership === undefined
        ? new SameMembers(quorum)
        : new ChangingMembers(this, quorum, state.members);
    this.tree.applied = (txn) => {
      if (isChange(txn)) this.members.changed(txn);
    };

    this.standing = new OwnStanding([], state.standing);
    this.peer = new Peer(this.#services());
    this.#resume(state);
  }

  get state(): ServerState {
    const { leader, learner } = this.peer.roles;
    return {
      self: this.self,
      peer: this.charts.slot("peer").stored,
      standing: this.standing.current,
      disk: this.log.disk.state,
      ...this.tree.state,
      ...this.log.state,
      uncommitted: txnsOf(this.peer.uncommitted),
      leader: leader === null ? null : this.#stored(leader.state),
      learner: learner === null ? null : learnerState(learner.state),
      members: this.members.state,
      stopped: this.#stopped,
    };
  }

  /** Whether the server leads in the broadcast phase without a quorum of followers. */
  get lacksQuorum(): boolean {
    const { leader } = this.peer.roles;
    return leader !== null && leader.broadcast !== null && !leader.hasQuorum;
  }

  /** The outputs that close the server's ends of all connections, as a crash does. */
  get connections(): readonly ServerOutput[] {
    const { learner } = this.peer.roles;
    const up = learner === null ? [] : [(learner.connection.link as unknown as LeaderLink).closing];
    return [...up, ...this.#learnerLinks.map((link) => link.closing)];
  }

  get outputs(): readonly ServerOutput[] {
    return this.#outputs;
  }

  out(output: ServerOutput): void {
    this.#outputs.push(output);
  }

  alarm(name: string, what: string): void {
    this.out({ type: "alarm", text: `${name}: ${what}` });
  }

  /**
   * Executes one event, and everything in the same turn. A failed assertion stops the server, as in
   * production.
   */
  run(event: ServerEvent): void {
    try {
      this.#handle(event);
      this.#fireTimers();
      this.log.flush();

      // A settling server only waits for its disk, and sends nothing. Its writes are completed at
      // once, since a crash during them has the same results as one in the step before.
      while (this.peer.chart.matches("settling") && this.log.disk.busy) this.#finishOne();
    } catch (error) {
      if (error instanceof Refused) return;
      this.#stop("Z10", error instanceof Error ? error.message : String(error));
    }
  }

  #handle(event: ServerEvent): void {
    const { chart, roles } = this.peer;
    switch (event.type) {
      case "START":
        this.members.start();
        return chart.start();
      case "ELECTED":
        return this.peer.elected(event.leader);
      case "OUTVOTED":
        return this.peer.outvoted();
      case "CONNECTED":
        return chart.send({ type: "LEADER_CONNECTED" });
      case "CONNECT_FAILED":
        return this.#giveUpConnecting();
      case "LEADER_GONE":
        this.peer.leaderClosed("the leader closed the connection");
        return;
      case "FROM_LEADER": {
        if (event.packet.type !== "SNAPSHOT") {
          return roles.learner?.connection.packet(fromLeader(event.packet));
        }

        this.tree.replace(event.packet.tree);
        return chart.send({ type: "SNAPSHOT_RECEIVED", zxid: this.tree.lastProcessed });
      }
      case "ACCEPT":
        return roles.leader?.accepted(
          this.#learnerLink(event.from, event.slot).asPacketLink,
          `s${event.from}`,
        );
      case "LEARNER_GONE":
        return roles.leader?.handler(socketOf(event.from, event.slot))?.closed("closed");
      case "FROM_LEARNER": {
        const handler = roles.leader?.handler(socketOf(event.from, event.slot));
        handler?.packet(fromLearner(event.packet, event.from));
        return handler?.flushAcks();
      }
      case "LOG_SYNCED":
        return this.log.synced(this.log.disk.logSynced());
      case "EPOCH_WRITTEN":
        return this.log.epochWritten();
      case "TRUNCATED":
        return this.log.recover();
      case "SNAPSHOT_STEP":
        return this.log.snapshotStep();
      case "PROPOSE":
        // As if a learner had forwarded the request.
        return chart.hot.REQUEST?.(FORWARDER, requestOf(event.value));
      case "QUORUM_CHECK":
        return roles.leader?.tick({ isFullTick: true });
      case "INIT_LIMIT":
        return this.#fireTimerOf("peer");
      case "RECONFIG_TIMER":
        return this.#fireTimerOf("reconfig");
      case "RENUMBERED":
      case "CRASH":
      case "WIPE":
      case "DAMAGE":
        assert(false, "What happens to a server from outside is no step of its own.");
    }
  }

  /** See `seemsNew` in the bounds. */
  #withDeclaration(fact: RareFact): RareFact {
    const isNew = fact.type === "RECOVERED" && fact.currentEpoch === 0;
    return isNew && !this.#bounds.seemsNew ? { ...fact, declaration: "force-new-ensemble" } : fact;
  }

  /** The leader does not listen: all attempts fail, and the server looks for a leader again. */
  #giveUpConnecting(): void {
    const { chart } = this.peer;
    while (chart.matches("following.discovery.connecting")) {
      this.peer.leaderClosed("refused");
      this.#fireTimerOf("peer");
    }
  }

  #fireTimerOf(name: string): void {
    const chart = this.charts.slot(name);
    const [timer] = chart.stored.armed;
    if (timer !== undefined) chart.fire(`${name}:${timer.id}`);
  }

  /**
   * Timers of transfers and admissions. The states between their slices are left to the
   * simulator.
   */
  #fireTimers(): void {
    const { due } = this.charts;
    for (let id = due.shift(); id !== undefined; id = due.shift()) this.charts.timers.fire(id);
  }

  /** Completes one pending operation of the disk. */
  #finishOne(): void {
    const { writing, epochWrites, truncateTo } = this.log.disk.state;
    if (writing.length > 0) {
      this.#handle({ type: "LOG_SYNCED" });
    } else if (epochWrites.length > 0) {
      this.#handle({ type: "EPOCH_WRITTEN" });
    } else if (truncateTo !== null) {
      this.#handle({ type: "TRUNCATED" });
    } else {
      this.#handle({ type: "SNAPSHOT_STEP" });
    }
    this.log.flush();
  }

  #stop(name: string, what: string): void {
    this.alarm(name, what);
    this.#stopped = true;
  }

  // --- what the roles see of their server

  #services(): LeaderServices {
    const { members } = this;

    // Among correct servers, there is no reason to report an error or to disconnect a learner
    // because of an ack.
    const logger: Logger = ({ level, message, data }) => {
      if (level === "error" || data?.["reason"] === "ACK") {
        this.alarm("Z10", `${message} (${data?.["reason"]})`);
      }
    };

    const { identity, secret, floor, history } = ownServices({
      self: this.self,
      standing: this.standing,
      membership: members,
      storage: this.log,
      database: this.tree,
      logger,
      peersVersion: this.#bounds.apacheLearners ? APACHE : OWN_VERSION,
      nowMs: () => 0,
      // Each epoch draws another id, so two decided ids would show as a foreign server.
      random: () => this.peer.chart.context.newEpoch / 2 ** 32,
    });

    return {
      self: this.self,
      get kind() {
        return members.kind;
      },
      standalone: false,
      servesObservers: false,
      standing: this.standing,
      identity,
      secret,
      floor,
      history,
      limits: {
        tickTimeMs: 0,
        // With this limit no role is brief, so no server backs off. That would only be a delay, and
        // the search tries all delays anyway.
        initLimitMs: 0,
        syncLimitMs: 0,
        maxPacketBytes: 0,
        learnerMemoryBytes: 2 ** 29,
        readOnlyAfterMs: null,
      },
      get quorum() {
        return members.quorum;
      },
      get configText() {
        return members.text;
      },
      membership: members.forRoles,
      log: this.log,
      storage: this.log,
      state: this.tree,
      links: {
        connect: (leader) => {
          this.out({ type: "connect", leader });
          return this.#leaderLink(leader).asPacketLink;
        },
        close: (link) => this.#closed(link as unknown as LeaderLink | LearnerLink),
        listen: nothing,
        unlisten: nothing,
      },
      clients: {
        open: (upstream) => {
          if (upstream.mode === "leader") this.#established();
        },
        suspend: nothing,
        openReadOnly: nothing,
        close: nothing,
        synced: nothing,
        revalidated: nothing,
        renewed: nothing,
        primary: (broadcast, leadership) =>
          new Primary(primaryOptions(this, COUNTERS), broadcast, leadership),
      },
      election: {
        look: (zxid, currentEpoch) => this.out({ type: "looks", zxid, currentEpoch }),
        established: (epoch) => this.out({ type: "serves", epoch }),
        // All leaders of the model check for witnesses themselves.
        showsWitnesses: () => true,
      },
      charts: this.charts,
      counters: COUNTERS,
      logger,
      tracer: null,
      nowMs: () => 0,
      treeReplaced: () => members.treeReplaced(),
      exit: (_code, reason) => this.#stop("Z10", `the server stops: ${reason}`),
    };
  }

  /** The initial history of the epoch is committed when a quorum has it on disk. */
  #established(): void {
    const epoch = epochOf(this.peer.roles.leader?.broadcast?.lastProposed as Zxid);
    this.out({ type: "established", epoch });
    this.committed();
  }

  committed(): void {
    this.out({ type: "committed", history: this.tree.tree });
  }

  #leaderLink(leader: ServerId): LeaderLink {
    return new LeaderLink(leader, (packet) => {
      this.#checkPromise(packet);
      this.out({ type: "up", leader, packet: this.#asReceived(packet) });
    });
  }

  #learnerLink(from: ServerId, slot: Slot): LearnerLink {
    const link = new LearnerLink(from, slot, (packet) => {
      this.#checkPromise(packet);
      this.out({ type: "down", learner: from, slot, packet: this.#asReceived(packet) });
    });
    this.#learnerLinks.push(link);
    return link;
  }

  /**
   * Without the lines of its first packet, a server is taken for one of Apache's. Only its standing
   * stays, so that a quorum of new servers can begin.
   */
  #asReceived<Sent extends Packet>(packet: Sent): Sent {
    const isFirst = packet.type === "FOLLOWERINFO" || packet.type === "LEADERINFO";
    if (!isFirst || !this.#bounds.apacheLearners) return packet;

    const standing = standingIn(packet.lines);
    return { ...packet, lines: standing === null ? "" : standingLine(standing) };
  }

  #closed(link: LeaderLink | LearnerLink): void {
    const at = this.#learnerLinks.indexOf(link as LearnerLink);
    if (at !== -1) this.#learnerLinks.splice(at, 1);
    this.out(link.closing);
  }

  /** I5, I6: the data that a packet acknowledges must be durable before it is sent. */
  #checkPromise(packet: Packet): void {
    if (packet.type !== "NEWLEADER" && packet.type !== "ACKEPOCH" && packet.type !== "ACK") return;
    const { disk } = this.log;
    const { acceptedEpoch, currentEpoch } = disk.state;
    const { newEpoch } = this.peer.chart.context;

    const durable = disk.peek() ?? [];

    // The epoch that a server announces or acknowledges must be on its disk.
    if (packet.type !== "ACK" && acceptedEpoch < newEpoch) {
      this.alarm("I5", `${packet.type} of ${newEpoch} before acceptedEpoch is on disk`);
    }
    if (packet.type !== "ACK") return;

    // The ACK of NEWLEADER vouches for the epoch and the whole history, any other ACK for one txn.
    const ofNewLeader = counterOf(packet.zxid) === 0;
    if (ofNewLeader && currentEpoch < epochOf(packet.zxid)) {
      this.alarm("I6", `ACK of NEWLEADER ${epochOf(packet.zxid)} before currentEpoch is on disk`);
    }
    if (lastZxid(durable) < (ofNewLeader ? this.tree.lastProcessed : packet.zxid)) {
      this.alarm("I6", "ACK before what it acknowledges is on disk");
    }
  }

  // --- a step's beginning and end

  /** Creates the roles anew from their stored state. */
  #resume({ leader, learner, uncommitted }: ServerState | StartingServer): void {
    const { roles, chart } = this.peer;
    this.peer.uncommitted = entriesOf(uncommitted);

    if (leader !== null) {
      roles.leader = new LeaderRole(this.peer.services, chart);
      roles.leader.resume({
        learners: leader.learners.map(({ from, slot, highestAck, forwarded, known }) => {
          return {
            link: this.#learnerLink(from, slot).asPacketLink,
            from: `s${from}`,
            highestAck,
            forwarded,
            known,
          };
        }),
        broadcast: leader.broadcast && {
          ...leader.broadcast,
          outstanding: leader.broadcast.outstanding.map(proposalOf),
        },
      });
    }

    if (learner === null) return;
    const { known, history, broadcast } = learner;
    const link = this.#leaderLink(learner.leader).asPacketLink;
    roles.learner = new LearnerRole(link, this.peer.services, chart);
    roles.learner.resume({
      link,
      known,
      history: history && { ...history, waiting: entriesOf(history.waiting) },
      broadcast: broadcast && { ...broadcast, proposals: entriesOf(broadcast.proposals) },
    });
  }

  /** The leader's state as plain data, in an order that does not depend on the order of events. */
  #stored({ learners, broadcast }: LeaderRole["state"]): LeaderState {
    const links = learners.map(({ link, highestAck, forwarded, known }) => {
      const { from, slot, socket } = link as unknown as LearnerLink;
      return {
        from,
        slot,
        chart: this.charts.slot(`learner.${socket}`).stored,
        forwarded,
        highestAck,
        known,
      };
    });
    return {
      learners: links.sort((a, b) => a.from - b.from || a.slot - b.slot),
      broadcast: broadcast && {
        ...broadcast,
        outstanding: txnsOf(broadcast.outstanding),
        // The order in which servers first acknowledged does not matter.
        ackedUpTo: [...broadcast.ackedUpTo].sort(([a], [b]) => a - b),
      },
    };
  }
}

function learnerState({ link, known, history, broadcast }: LearnerRole["state"]): LearnerState {
  return {
    leader: (link as unknown as LeaderLink).leader,
    known,
    history: history && { ...history, waiting: txnsOf(history.waiting) },
    broadcast: broadcast && { ...broadcast, proposals: txnsOf(broadcast.proposals) },
  };
}

/** The stored states of a server's charts, by the names under which the roles run them. */
function storedCharts({
  peer,
  leader,
  members,
}: ServerState | StartingServer): Map<string, ChartState> {
  const charts = new Map<string, ChartState>();
  if (peer !== null) charts.set("peer", peer);
  if (members !== null) charts.set("reconfig", members.chart);
  for (const { from, slot, chart } of leader?.learners ?? []) {
    charts.set(`learner.${socketOf(from, slot)}`, chart);
  }
  return charts;
}
