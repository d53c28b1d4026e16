/**
 * The test harness (see ../replay.ts) for the observed-server chart in a real
 * ObservedServer. That chart decides whom an observer learns from, its master: the leader or a
 * follower. An inquiry is a connection on which the observer asks a follower whether it serves
 * observers. The harness's inputs are steps of the peer chart, sockets and timers.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type {
  ObservedServerEvent,
  observedServerMachine,
} from "../../../spec/ensemble/observed-server.machine.ts";
import type { PeerStateName } from "../../../spec/peer/peer.machine.ts";
import { type Epoch, makeZxid, type ServerId } from "../../../spec/vocabulary.ts";
import { ChartRunners } from "../../../src/common/charts/chart-runners.ts";
import type { Effect, Effects } from "../../../src/common/io/inputs-and-effects.ts";
import { Timers } from "../../../src/common/io/timers.ts";
import { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import {
  PacketType,
  writeQuorumPacket,
} from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { ObservedServer } from "../../../src/server/replication/observer/observed-server.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

export const OBSERVED_SYNC_LIMIT_MS = 10_000;

const FOLLOWER = 1 as ServerId;
const LEADER = 2 as ServerId;
const SOCKET = 8;
const HISTORY = { zxid: makeZxid(1, 3), currentEpoch: 1 as Epoch };
/** Half of each of the two settings, which is what the harness's random number yields. */
const ELECTION_DELAY_MS = 100;
const RECONNECT_DELAY_MS = 500;
const DELAYS_MS = [
  0,
  ELECTION_DELAY_MS,
  RECONNECT_DELAY_MS,
  ELECTION_DELAY_MS + RECONNECT_DELAY_MS,
];

const PAYLOADS: Readonly<Record<string, readonly object[]>> = {
  LEADERLESS: DELAYS_MS.map((delayMs) => ({ look: { ...HISTORY, delayMs } })),
  CHOSEN: [{ follower: FOLLOWER }, { follower: null }],
  INQUIRY_CONNECTED: [{ follower: FOLLOWER }],
};

/** For each event, a step of the peer chart that causes it. */
const PEER_STEPS = {
  MASTER_CONNECTED: ["observing.discovery.connecting", "observing.discovery.awaitingLeaderInfo"],
  MASTER_ACCEPTED: [
    "observing.discovery.awaitingLeaderInfo",
    "observing.synchronization.awaitingPlan",
  ],
  OBSERVING: ["observing.synchronization.awaitingUpToDate", "observing.broadcast"],
  MASTER_LOST: ["observing.broadcast", "settling"],
} as const satisfies Record<string, readonly PeerStateName[]>;

/** The events to try in a state. */
export const observedAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).flatMap((type) =>
    (PAYLOADS[type] ?? [{}]).map((payload) => ({ type, ...payload })),
  );

export class ObservedServerHarness extends RecordingHarness {
  readonly timers = "observed";
  readonly #observed: ObservedServer;
  readonly #clients = {
    isEverythingAnswered: false,
    pauseRequests: () => void this.outputs.push("out pause"),
  };
  #reachable = true;
  #random = 0;
  #nowMs = 0;

  constructor(usesFollowers: boolean) {
    super();
    const out = (text: string): void => void this.outputs.push(`out ${text}`);

    this.#observed = new ObservedServer({
      config: {
        serverId: 4 as ServerId,
        observerMasterPort: usesFollowers ? 2191 : null,
        observerElectionDelayMs: 2 * ELECTION_DELAY_MS,
        observerReconnectDelayMs: 2 * RECONNECT_DELAY_MS,
        tickTimeMs: OBSERVED_SYNC_LIMIT_MS / 5,
        syncLimitTicks: 5,
      },
      charts: new ChartRunners({
        timers: new Timers((id, delayMs) => this.outputs.push(`timer ${id} ${delayMs ?? "off"}`)),
        unexpected: (_, state, event) => out(`unexpected ${event} in ${state}`),
        stepped: (_, from, event, to) => from !== "" && this.steps.push({ event, to }),
      }),
      voters: () => [FOLLOWER, LEADER],
      reaches: () => this.#reachable,
      leader: () => LEADER,
      look: (zxid, currentEpoch) => out(`look ${zxid} ${currentEpoch}`),
      connect: (follower) => {
        out(`connect ${follower}`);
        return SOCKET;
      },
      introduction: () => ({ acceptedEpoch: HISTORY.currentEpoch, configVersion: 0 }),
      clients: this.#clients,
      leave: (reason) => out(`leave ${reason}`),
      logger: ({ message }) => out(message.split(" on its")[0] as string),
      effects: () => ({ push: ({ type }: Effect) => out(type) }) as unknown as Effects,
      nowMs: () => this.#nowMs,
      random: () => this.#random,
    });
  }

  provoke(event: EventObject, chart: Reference<typeof observedServerMachine>): Obstacle {
    // No follower is avoided any longer; observed-server.test.ts checks those times.
    this.#nowMs += 1_000_000;
    if (event.type.startsWith("xstate.after.")) {
      this.#observed.chart.fire(`observed:${event.type}`);
      return this.steps.length === 0 ? "the timer has fired already" : null;
    }

    const obstacle = obstacleTo(event as ObservedServerEvent, chart);
    if (obstacle === null) this.#provoke(event as ObservedServerEvent, chart);
    return obstacle;
  }

  #provoke(
    event: ObservedServerEvent,
    { state, context }: Reference<typeof observedServerMachine>,
  ): void {
    const observed = this.#observed;
    const { usesFollowers, hasGivenUpOnFollowers } = context;

    switch (event.type) {
      case "LEADERLESS":
        this.#random = event.look.delayMs === 0 ? 0 : 0.5;
        observed.look(HISTORY.zxid, HISTORY.currentEpoch);
        return;

      case "CHOSEN": {
        // The follower that has answered is chosen even without a connection to its election port.
        this.#reachable =
          state !== "changing" &&
          (event.follower !== null || !usesFollowers || hasGivenUpOnFollowers === true);
        const leader = state === "changing" && event.follower === null ? FOLLOWER : LEADER;
        const chosen = observed.choose(leader);
        if (chosen !== (event.follower ?? leader)) this.outputs.push(`out chose ${chosen}`);
        return;
      }

      case "MASTER_CONNECTED":
      case "MASTER_ACCEPTED":
      case "OBSERVING":
      case "MASTER_LOST": {
        const [from, to] = PEER_STEPS[event.type];
        observed.peerStepped(from, to);
        return;
      }

      case "INQUIRY_CONNECTED":
        observed.connected(SOCKET);
        return;

      case "INQUIRY_ACCEPTED":
      case "INQUIRY_REFUSED": {
        const writer = new JuteWriter(64);
        const type = event.type === "INQUIRY_ACCEPTED" ? PacketType.LEADERINFO : PacketType.PING;
        writeQuorumPacket(writer, type, makeZxid(1, 0), Buffer.alloc(4), null);
        observed.data(SOCKET, writer.take());
        return;
      }

      case "INQUIRY_CLOSED":
        observed.closed(SOCKET);
        return;

      case "TURN_ENDED":
      case "CLIENTS_ANSWERED":
        this.#clients.isEverythingAnswered = event.type === "CLIENTS_ANSWERED";
        observed.chart.hot.TURN_ENDED?.();
    }
  }

  expected(effect: ChartEffect): readonly string[] {
    const outputs: Readonly<Record<string, string>> = {
      "election.look": `look ${HISTORY.zxid} ${HISTORY.currentEpoch}`,
      "inquiry.open": `connect ${FOLLOWER}`,
      "inquiry.introduce": "socket.write",
      "inquiry.close": "socket.destroy",
      "follower.avoid": `server ${FOLLOWER} does not serve observers`,
      "clients.pause": "pause",
      "master.leave": `leave server ${FOLLOWER} ${effect["because"]}`,
    };
    return effect.type === "follower.trust" ? [] : [`out ${outputs[effect.type]}`];
  }
}

/** Why the event cannot be caused with its data in this state; null if it can. */
function obstacleTo(
  event: ObservedServerEvent,
  chart: Reference<typeof observedServerMachine>,
): string | null {
  const { context } = chart;
  const { usesFollowers, hasObserved, hasGivenUpOnFollowers } = context;
  if (
    event.type === "CHOSEN" &&
    event.follower !== null &&
    (!usesFollowers || hasGivenUpOnFollowers)
  ) {
    return "this observer connects only to the leader";
  }

  if (event.type !== "LEADERLESS") return null;
  const connects = !usesFollowers || chart.matches("seeking");
  const delayMs = (hasObserved ? ELECTION_DELAY_MS : 0) + (connects ? RECONNECT_DELAY_MS : 0);
  return [0, delayMs].includes(event.look.delayMs)
    ? null
    : "the observer waits for a different timer";
}
