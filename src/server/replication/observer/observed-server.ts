/**
 * Chooses the server that an observer learns from, its "master" (QuorumPeer.findLearnerMaster).
 * With `observerMasterPort` that is a follower if possible, so that the leader has fewer learners
 * to serve; otherwise it is the leader.
 *
 * An observer that had to fall back to the leader asks a follower now and then whether it accepts
 * observers again. This "inquiry" uses a second connection. The observed-server chart
 * (spec/ensemble/observed-server.machine.ts) decides when; this class performs its effects.
 */
import {
  INQUIRY_INTERVAL_MS,
  type ObservedServerEffect,
  type ObservedServerEvent,
  type ObservedServerHot,
  observedServerMachine,
} from "../../../../spec/ensemble/observed-server.machine.ts";
import { peerStates } from "../../../../spec/peer/peer.machine.ts";
import type { Epoch, ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import type { Charts, RunningChart } from "../../../common/charts/chart-runners.ts";
import type { HandlersOf } from "../../../common/charts/hot-handlers.ts";
import type { Logger } from "../../../common/io/environment.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import type { ServerConfig } from "../../config/config.ts";
import { LeaderConnection } from "../links/leader-connection.ts";
import { PacketLink } from "../links/packet-link.ts";

export interface ObservedServerOptions {
  readonly config: Pick<
    ServerConfig,
    | "serverId"
    | "observerMasterPort"
    | "observerElectionDelayMs"
    | "observerReconnectDelayMs"
    | "tickTimeMs"
    | "syncLimitTicks"
  >;
  readonly charts: Charts;

  /** The voters of the ensemble, sorted by id. */
  voters(): readonly ServerId[];

  /**
   * Whether there is a connection to this voter's election port. After the voter's restart, there
   * is none until an election.
   */
  reaches(voter: ServerId): boolean;

  leader(): ServerId | null;

  /** Starts an election. */
  look(zxid: Zxid, currentEpoch: Epoch): void;

  /**
   * Opens a connection to a follower's `observerMasterPort`.
   * @returns the socket; null if the follower's address is unknown
   */
  connect(follower: ServerId): number | null;

  /** What an observer says about itself in OBSERVERINFO. */
  introduction(): { readonly acceptedEpoch: Epoch; readonly configVersion: number };

  /** Before the observer changes its master, its clients' requests must all be answered. */
  readonly clients: {
    pauseRequests(): void;
    readonly isEverythingAnswered: boolean;
  };

  /** Ends the connection to the master. */
  leave(reason: string): void;

  readonly logger: Logger;
  effects(): Effects;

  /** Monotonic time in ms. */
  nowMs(): number;

  /** From 0 to 1, exclusive. */
  random(): number;
}

/**
 * If another program uses a follower's port, the time until the next attempt doubles up to this.
 */
const MAX_AVOID_MS = 600_000;

/** Maximum number of bytes of a wrong answer that are logged. */
const MAX_LOGGED_BYTES = 60;

/** The chart's hot event, which is handled without a step of the interpreter. */
interface ObservedFunctions {
  TURN_ENDED(): void;
}

export class ObservedServer {
  /** Starts when this server first needs it, so never on a voter. */
  readonly chart: RunningChart<typeof observedServerMachine, ObservedFunctions>;

  readonly #options: ObservedServerOptions;

  /** Selects the next follower. It starts at random, so that observers spread over followers. */
  #followerIndex: number;

  /** Followers whose port did not answer as an observer master does, and for how long. */
  readonly #avoided = new Map<ServerId, { readonly forMs: number; readonly untilMs: number }>();

  /** The connection that asks a follower whether it accepts observers. */
  #inquiry: { readonly follower: ServerId; readonly connection: LeaderConnection } | null = null;

  /** The first bytes that the last inquiry has received, for the log. */
  #answer = "";

  constructor(options: ObservedServerOptions) {
    const { config, charts, clients } = options;
    const usesFollowers = config.observerMasterPort !== null;
    this.#options = options;
    this.#followerIndex = usesFollowers ? Math.floor(options.random() * 2 ** 16) : 0;

    this.chart = charts.run(observedServerMachine, {
      name: "observed",
      input: () => ({ usesFollowers, syncLimitMs: config.syncLimitTicks * config.tickTimeMs }),
      perform: (effect: ObservedServerEffect) => this.#perform(effect),
      handlers: (): HandlersOf<ObservedServerHot, ObservedFunctions> => ({
        "clients.check": () => {
          if (clients.isEverythingAnswered) this.#send({ type: "CLIENTS_ANSWERED" });
        },
      }),
    });
  }

  /**
   * The follower for which this observer has left the leader, until it connects; otherwise null.
   */
  get changesTo(): ServerId | null {
    return this.chart.matches("changing") ? this.chart.context.follower : null;
  }

  /**
   * Starts an election. It may wait for a random time, so that the observers of a lost leader do
   * not all burden the voters at once.
   */
  look(zxid: Zxid, currentEpoch: Epoch): void {
    const { config, random } = this.#options;
    const delaysReconnect = config.observerMasterPort === null || this.chart.matches("seeking");
    const { hasObserved } = this.#startedChart.context;

    const maxElectionDelayMs = hasObserved ? config.observerElectionDelayMs : 0;
    let delayMs = Math.floor(random() * maxElectionDelayMs);
    if (delaysReconnect) delayMs += Math.floor(random() * config.observerReconnectDelayMs);

    this.#send({ type: "LEADERLESS", look: { zxid, currentEpoch, delayMs } });
  }

  /** Returns the server to connect to. Called for each attempt. */
  choose(leader: ServerId): ServerId {
    const { usesFollowers, hasGivenUpOnFollowers } = this.#startedChart.context;

    // A follower that has answered an inquiry comes first, unless it has become the leader since.
    let follower = this.changesTo === leader ? null : this.changesTo;
    if (usesFollowers && !hasGivenUpOnFollowers) {
      follower ??= this.#nextFollower((id) => id !== leader && this.#options.reaches(id));
    }

    this.#send({ type: "CHOSEN", follower });
    return follower ?? leader;
  }

  /** Called for each step of the peer chart, which connects to the master and synchronizes. */
  peerStepped(from: string, to: string): void {
    const type = progressIn(to);
    if (type !== progressIn(from)) this.#send({ type });
  }

  // --- the socket of an inquiry; events of other sockets are ignored

  connected(socket: number): void {
    if (this.#inquiry?.connection.link.socket !== socket) return;

    this.#send({ type: "INQUIRY_CONNECTED", follower: this.#inquiry.follower });
  }

  /** `chunk` is valid only during this call. */
  data(socket: number, chunk: Buffer): void {
    if (this.#inquiry?.connection.link.socket !== socket) return;

    this.#answer += chunk.toString("latin1", 0, MAX_LOGGED_BYTES - this.#answer.length);
    this.#inquiry.connection.data(chunk);
  }

  closed(socket: number): void {
    if (this.#inquiry?.connection.link.socket === socket) this.#send({ type: "INQUIRY_CLOSED" });
  }

  /** The chart, which is started if it has not been yet. */
  get #startedChart(): ObservedServer["chart"] {
    if (this.chart.state === "") this.chart.start();
    return this.chart;
  }

  #send(event: ObservedServerEvent): void {
    this.#startedChart.send(event);
  }

  /** The next of the followers that fit, in turn. Those that are avoided now are left out. */
  #nextFollower(fits: (voter: ServerId) => boolean): ServerId | null {
    const { voters, nowMs } = this.#options;
    const followers = voters().filter(
      (id) => fits(id) && nowMs() >= (this.#avoided.get(id)?.untilMs ?? 0),
    );
    if (followers.length === 0) return null;

    const follower = followers[this.#followerIndex % followers.length] as ServerId;
    this.#followerIndex++;
    return follower;
  }

  #perform(effect: ObservedServerEffect): void {
    const options = this.#options;
    const { look } = this.chart.context;
    const follower = this.chart.context.follower as ServerId;

    switch (effect.type) {
      case "election.look":
        if (look !== null) options.look(look.zxid, look.currentEpoch);
        return;

      case "inquiry.open":
        this.#openInquiry();
        return;

      case "inquiry.introduce":
        this.#introduce();
        return;

      case "inquiry.close":
        this.#closeInquiry();
        return;

      case "follower.avoid": {
        // What an inquiry has received tells the operator more than the chart's description.
        const hasAnswer = this.chart.matches("atLeader") && this.#answer !== "";
        this.#avoid(follower, hasAnswer ? this.#answer : effect.answer);
        return;
      }

      case "follower.trust":
        this.#avoided.delete(follower);
        return;

      case "clients.pause":
        options.clients.pauseRequests();
        return;

      case "master.leave":
        options.leave(`server ${follower} ${effect.because}`);
        return;
    }
  }

  /** Connects to the next follower. Only LEADERINFO shows that it accepts observers. */
  #openInquiry(): void {
    const { config, leader, connect, nowMs } = this.#options;
    const follower = this.#nextFollower((id) => id !== leader());
    const socket = follower === null ? null : connect(follower);
    if (follower === null || socket === null) {
      this.#send({ type: "INQUIRY_CLOSED" });
      return;
    }

    const connection = new LeaderConnection(new PacketLink(socket, nowMs()), {
      self: config.serverId,
      event: ({ type }) =>
        this.#send({ type: type === "LEADERINFO" ? "INQUIRY_ACCEPTED" : "INQUIRY_REFUSED" }),
      leadersConfiguration: () => {},
      hot: () => this.#send({ type: "INQUIRY_REFUSED" }),
      nowMs,
    });
    this.#inquiry = { follower, connection };
    this.#answer = "";
  }

  #introduce(): void {
    const { acceptedEpoch, configVersion } = this.#options.introduction();
    const connection = this.#inquiry?.connection;
    connection?.introduce("OBSERVERINFO", acceptedEpoch, configVersion);

    // Only the links of roles are flushed at the end of the turn.
    connection?.link.flush(this.#options.effects());
  }

  #closeInquiry(): void {
    if (this.#inquiry === null) return;

    const { connection } = this.#inquiry;
    this.#options.effects().push({ type: "socket.destroy", socket: connection.link.socket });
    this.#inquiry = null;
    connection.detach();
  }

  /** Leaves the follower alone for a time, which doubles with each wrong answer. */
  #avoid(follower: ServerId, answer: string): void {
    const { config, logger, nowMs } = this.#options;
    const lastMs = this.#avoided.get(follower)?.forMs ?? INQUIRY_INTERVAL_MS;
    const forMs = Math.min(2 * lastMs, MAX_AVOID_MS);
    this.#avoided.set(follower, { forMs, untilMs: nowMs() + forMs });

    logger({
      level: "warn",
      message:
        `server ${follower} does not serve observers on its observerMasterPort ` +
        `${config.observerMasterPort}; another program may use this port`,
      data: { answer, nextAttemptInMs: forMs },
    });
  }
}

/** How far an observer has come with its master in a state of the peer chart. */
function progressIn(
  state: string,
): "MASTER_CONNECTED" | "MASTER_ACCEPTED" | "OBSERVING" | "MASTER_LOST" {
  if (!peerStates.matches(state, "observing") || peerStates.hasTag(state, "unconnected")) {
    return "MASTER_LOST";
  }
  if (peerStates.hasTag(state, "unanswered")) return "MASTER_CONNECTED";
  return peerStates.hasTag(state, "established") ? "OBSERVING" : "MASTER_ACCEPTED";
}
