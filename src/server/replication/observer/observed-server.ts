/**
 * Chooses the server that an observer connects to, and when; controlled by the observed-server
 * chart.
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
import { LeaderConnection } from "../leader-connection.ts";
import { PacketLink } from "../packet-link.ts";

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
  /** Sorted by id. */
  voters(): readonly ServerId[];
  /**
   * Whether there is a connection to this voter's election port. After its restart, there is none
   * until an election.
   */
  reaches(voter: ServerId): boolean;
  leader(): ServerId | null;
  /** Starts an election. */
  look(zxid: Zxid, currentEpoch: Epoch): void;
  /** Opens a connection to a follower's `observerMasterPort`; null if its address is unknown. */
  connect(follower: ServerId): number | null;
  /** What an observer tells about itself. */
  introduction(): { readonly acceptedEpoch: Epoch; readonly configVersion: number };
  readonly clients: {
    pauseRequests(): void;
    readonly isEverythingAnswered: boolean;
  };
  /** Ends the connection to the master. */
  leave(reason: string): void;
  readonly logger: Logger;
  effects(): Effects;
  nowMs(): number;
  /** From 0 to 1, exclusive. */
  random(): number;
}

/**
 * If another program uses a follower's port, the time until the next attempt doubles up to this.
 */
const MAX_BETWEEN_MS = 600_000;
/** The part of a wrong answer that is reported. */
const MAX_REPORTED_BYTES = 60;

interface ObservedFunctions {
  TURN_ENDED(): void;
}

export class ObservedServer {
  /** Starts when this server first needs it, so never on a voter. */
  readonly chart: RunningChart<typeof observedServerMachine, ObservedFunctions>;
  readonly #options: ObservedServerOptions;
  /** Each observer starts with another follower. */
  #turn: number;
  /** Followers whose port did not answer as an observer master does. */
  readonly #avoided = new Map<ServerId, { readonly forMs: number; readonly untilMs: number }>();
  /**
   * The connection that asks a follower whether it accepts observers, and the beginning of the
   * answer.
   */
  #inquiry: { readonly follower: ServerId; readonly connection: LeaderConnection } | null = null;
  #answer = "";

  constructor(options: ObservedServerOptions) {
    const { config, charts, clients } = options;
    const usesFollowers = config.observerMasterPort !== null;
    this.#options = options;
    this.#turn = usesFollowers ? Math.floor(options.random() * 2 ** 16) : 0;
    this.chart = charts.run(observedServerMachine, {
      name: "observed",
      input: () => ({ usesFollowers, syncLimitMs: config.syncLimitTicks * config.tickTimeMs }),
      perform: (effect: ObservedServerEffect) => this.#perform(effect),
      handlers: (): HandlersOf<ObservedServerHot, ObservedFunctions> => ({
        "clients.check": () =>
          clients.isEverythingAnswered && this.#send({ type: "CLIENTS_ANSWERED" }),
      }),
    });
  }

  /**
   * The follower for which this observer has left the leader, until it connects; otherwise null.
   */
  get changesTo(): ServerId | null {
    return this.chart.matches("changing") ? this.chart.context.follower : null;
  }

  /** Starts an election, at once or after a random time. */
  look(zxid: Zxid, currentEpoch: Epoch): void {
    const { config, random } = this.#options;
    const connects = config.observerMasterPort === null || this.chart.matches("seeking");
    const mostMs = this.#started.context.hasObserved ? config.observerElectionDelayMs : 0;
    const delayMs =
      Math.floor(random() * mostMs) +
      (connects ? Math.floor(random() * config.observerReconnectDelayMs) : 0);
    this.#send({ type: "LEADERLESS", look: { zxid, currentEpoch, delayMs } });
  }

  /** Called for each attempt to connect. */
  choose(leader: ServerId): ServerId {
    const { usesFollowers, hasGivenUpOnFollowers } = this.#started.context;
    let follower = this.changesTo === leader ? null : this.changesTo;
    if (usesFollowers && !hasGivenUpOnFollowers) {
      follower ??= this.#nextFollower((id) => id !== leader && this.#options.reaches(id));
    }
    this.#send({ type: "CHOSEN", follower });
    return follower ?? leader;
  }

  /** Called for each step of the peer chart. */
  peerStepped(from: string, to: string): void {
    const type = progressIn(to);
    if (type !== progressIn(from)) this.#send({ type });
  }

  // --- sockets that are not the master's

  connected(socket: number): void {
    if (this.#inquiry?.connection.link.socket !== socket) return;
    this.#send({ type: "INQUIRY_CONNECTED", follower: this.#inquiry.follower });
  }

  /** `chunk` is valid only during this call. */
  data(socket: number, chunk: Buffer): void {
    if (this.#inquiry?.connection.link.socket !== socket) return;
    this.#answer += chunk.toString("latin1", 0, MAX_REPORTED_BYTES - this.#answer.length);
    this.#inquiry.connection.data(chunk);
  }

  closed(socket: number): void {
    if (this.#inquiry?.connection.link.socket === socket) this.#send({ type: "INQUIRY_CLOSED" });
  }

  get #started(): ObservedServer["chart"] {
    if (this.chart.state === "") this.chart.start();
    return this.chart;
  }

  #send(event: ObservedServerEvent): void {
    this.#started.send(event);
  }

  /** The followers take turns, except those that are avoided at present. */
  #nextFollower(fits: (voter: ServerId) => boolean): ServerId | null {
    const { voters, nowMs } = this.#options;
    const followers = voters().filter(
      (id) => fits(id) && nowMs() >= (this.#avoided.get(id)?.untilMs ?? 0),
    );
    return followers.length === 0 ? null : (followers[this.#turn++ % followers.length] as ServerId);
  }

  #perform(effect: ObservedServerEffect): void {
    const options = this.#options;
    const { look } = this.chart.context;
    const follower = this.chart.context.follower as ServerId;
    const connection = this.#inquiry?.connection;
    switch (effect.type) {
      case "election.look":
        if (look !== null) options.look(look.zxid, look.currentEpoch);
        return;
      case "inquiry.open":
        return this.#ask();
      case "inquiry.introduce": {
        const { acceptedEpoch, configVersion } = options.introduction();
        connection?.introduce("OBSERVERINFO", acceptedEpoch, configVersion);
        return void connection?.link.flush(options.effects());
      }
      case "inquiry.close":
        if (connection !== undefined) {
          options.effects().push({ type: "socket.destroy", socket: connection.link.socket });
        }
        this.#inquiry = null;
        return connection?.detach();
      case "follower.avoid":
        return this.#avoid(
          follower,
          (this.chart.matches("atLeader") && this.#answer) || effect.answer,
        );
      case "follower.trust":
        return void this.#avoided.delete(follower);
      case "clients.pause":
        return options.clients.pauseRequests();
      case "master.leave":
        return options.leave(`server ${follower} ${effect.because}`);
    }
  }

  #ask(): void {
    const { config, leader, connect, nowMs } = this.#options;
    const follower = this.#nextFollower((id) => id !== leader());
    const socket = follower === null ? null : connect(follower);
    if (follower === null || socket === null) return this.#send({ type: "INQUIRY_CLOSED" });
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

  #avoid(follower: ServerId, answer: string): void {
    const { config, logger, nowMs } = this.#options;
    const forMs = Math.min(
      2 * (this.#avoided.get(follower)?.forMs ?? INQUIRY_INTERVAL_MS),
      MAX_BETWEEN_MS,
    );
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
