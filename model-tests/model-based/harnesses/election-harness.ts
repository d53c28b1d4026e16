/**
 * The test harness (see ../replay.ts) for the election chart in a real ElectionRole. The
 * harness plays the other servers: votes are sent and received as bytes on election channels, the
 * connections between the servers' election ports.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { ElectionContext, ElectionEvent } from "../../../spec/election/counting.ts";
import {
  type Epoch,
  NO_ZXID,
  type PeerState,
  type ServerId,
  type Vote,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import type { Effect } from "../../../src/common/io/inputs-and-effects.ts";
import { Timers } from "../../../src/common/io/timers.ts";
import { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import {
  ElectionDecoder,
  NOTIFICATION_VERSION,
  writeInitialMessage,
  writeNotification,
} from "../../../src/common/protocol/quorum/notification.ts";
import { Tracer } from "../../../src/common/telemetry/tracer.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";
import { type Electorate, IsolatedElectionRole, peerAt } from "./isolated-election-role.ts";

export interface ElectionVariant extends Electorate {
  /** The server's own last zxid in LOOK. */
  readonly zxid: number;
  /** The voters after a change of the configuration; by default there is no change. */
  readonly laterVoters?: readonly number[];
}

/** Number of rounds that this server starts, and the round of other servers. */
const ROUNDS = 2;
const LATER_ROUND = 7;
/** A server that is only in the larger configuration. */
const JOINED = 8;
/** A server that is in no configuration. */
const NOBODY = 9;

/** The events to try in a state, for the server of this variant. */
export function electionAlphabet(
  variant: ElectionVariant,
): (snapshot: AnyMachineSnapshot) => readonly EventObject[] {
  const { self, voters } = variant;
  const others = voters.filter((id) => id !== self);

  return (snapshot) => {
    const context = snapshot.context as ElectionContext;

    return listedIn(snapshot).flatMap((type): EventObject[] => {
      switch (type) {
        case "LOOK":
          return context.round >= ROUNDS
            ? []
            : [{ type, zxid: variant.zxid, currentEpoch: 1 } as EventObject];
        case "CHANNEL_UP":
        case "CHANNEL_DOWN":
          return others.map((peer) => ({ type, peer }) as EventObject);
        case "MEMBERSHIP_CHANGED":
          return variant.laterVoters === undefined
            ? []
            : [{ type, quorum: { voters: variant.laterVoters } } as EventObject];
        case "EPOCH_ESTABLISHED":
          return [{ type, epoch: 2 } as EventObject];
        case "APPOINTED":
          return [{ type, vote: vote(others[0] ?? self, 6, 0) } as EventObject];
        case "NOTIFICATION":
          return notificationsFor(variant, context);
        default:
          return [{ type }];
      }
    });
  };
}

const vote = (leader: number, zxid: number, electionEpoch: number): Vote =>
  ({ leader, zxid, electionEpoch, peerEpoch: 1 }) as Vote;

const notification = (from: number, state: PeerState, cast: Vote) =>
  ({ type: "NOTIFICATION", from, vote: cast, state }) as unknown as EventObject;

/** The notifications that the server may get. Its own last zxid is 5, unless it has no history. */
function notificationsFor(
  { self, voters, observers }: ElectionVariant,
  { round, proposal }: ElectionContext,
): EventObject[] {
  const others = voters.filter((id) => id !== self);
  const first = others[0] as number;

  const ofVoters = others.flatMap((from) => [
    // A worse vote, a better one, and the same one.
    notification(from, "LOOKING", vote(from, 4, round)),
    notification(from, "LOOKING", vote(from, 6, round)),
    notification(from, "LOOKING", { ...proposal, electionEpoch: round }),
    // A later round, an earlier one, and a server without history.
    ...(round > ROUNDS ? [] : [notification(from, "LOOKING", vote(from, 4, round + 1))]),
    notification(from, "LOOKING", vote(from, 9, round - 1)),
    notification(from, "LOOKING", vote(from, NO_ZXID, round)),
    // Servers that have decided, in this round or in another.
    notification(from, "LEADING", vote(from, 6, round)),
    notification(from, "FOLLOWING", vote(first, 6, round)),
    notification(from, "LEADING", vote(from, 6, LATER_ROUND)),
    notification(from, "FOLLOWING", vote(first, 6, LATER_ROUND)),
  ]);

  // These servers were restarted with a configuration of one more server.
  const ofLargerEnsemble = others
    .slice(1)
    .flatMap((other) => [
      notification(first, "FOLLOWING", vote(other, 6, LATER_ROUND)),
      notification(other, "LEADING", vote(other, 6, LATER_ROUND)),
      notification(other, "LEADING", vote(NOBODY, 6, LATER_ROUND)),
    ])
    .map((event) => ({ ...event, quorum: { voters: [...voters, JOINED] } }) as EventObject);

  const observer = observers.find((id) => id !== self);
  if (observer === undefined) return [...ofVoters, ...ofLargerEnsemble];
  return [
    ...ofVoters,
    ...ofLargerEnsemble,
    notification(observer, "LOOKING", vote(1, 4, round)),
    notification(observer, "OBSERVING", vote(1, 4, round)),
  ];
}

/** The harness's end of an open election channel. */
interface Channel {
  readonly socket: number;
  readonly decoder: ElectionDecoder;
}

export class ElectionHarness extends RecordingHarness {
  readonly timers = "election";
  readonly #variant: ElectionVariant;
  readonly #election: IsolatedElectionRole;
  readonly #effects: Effect[] = [];
  readonly #armed = new Set<string>();
  /** Sockets that the role has requested and that are not open yet, by peer. */
  readonly #dialled = new Map<number, number>();
  readonly #channels = new Map<number, Channel>();
  /** By peer: when a vote was sent on its channel after which nothing has arrived. */
  readonly #unansweredMs = new Map<number, number>();
  /** The last message that each peer should have received. */
  readonly #latest = new Map<number, string>();
  /** Peers to which a connection is being opened. */
  readonly #asked = new Set<number>();
  /** Whether the last connection that ended had been open. */
  #broke = false;
  #nextAccepted = 1;

  constructor(variant: ElectionVariant) {
    super();
    this.#variant = variant;

    this.#election = new IsolatedElectionRole(variant, {
      effects: () => this.#effects,
      timers: new Timers((id, delayMs) => {
        if (delayMs === null) {
          this.#armed.delete(id);
        } else {
          this.#armed.add(id);
        }
        this.outputs.push(`timer ${id} ${delayMs ?? "off"}`);
      }),
      unexpected: (_chart, state, event) => this.outputs.push(`unexpected ${event} in ${state}`),
      outvoted: () => this.outputs.push("outvoted"),
      elected: (leader) => this.outputs.push(`decided ${leader}`),
      tracer: new Tracer((line) => {
        const [, kind, to, state, leader, zxid, round, epoch] = JSON.parse(line) as [
          number,
          string,
          ...unknown[],
        ];
        if (kind === "vote") {
          this.outputs.push(`vote:${to} ${state} ${leader} ${zxid} ${round} ${epoch}`);
        }
      }),
      stepped: (_chart, _from, event, to) => {
        if (event.type !== "xstate.init") {
          this.steps.push({ event: { ...event } as EventObject, to });
        }
      },
    });
    this.#perform();
  }

  environmentKey(): string {
    return [...this.#channels.keys()].sort().join(",");
  }

  provoke(event: EventObject): Obstacle {
    const reason = this.#provoke(event as ElectionEvent);
    this.#perform();
    return reason;
  }

  #provoke(event: ElectionEvent): Obstacle {
    if ((event.type as string).startsWith("xstate.after")) {
      if (!this.#armed.delete(`election:${event.type}`)) return "that timer does not run";
      this.#election.role.chart.fire(`election:${event.type}`);
      return null;
    }

    switch (event.type) {
      case "MEMBERSHIP_CHANGED":
        this.#election.role.changeQuorum(event.quorum);
        return null;
      case "LOOK":
        this.#election.role.look(event.zxid, event.currentEpoch);
        return null;
      case "EPOCH_ESTABLISHED":
        this.#election.role.established(event.epoch);
        return null;
      case "APPOINTED":
        this.#election.role.chart.send(event);
        return null;
      case "CHANNEL_UP":
        return this.#open(event.peer);
      case "CHANNEL_DOWN":
        return this.#close(event.peer);
      case "NOTIFICATION":
        return this.#notify(event);
    }
  }

  #open(peer: number): string | null {
    if (peer > this.#variant.self || this.#dialled.has(peer)) this.#unansweredMs.delete(peer);

    // The server with the larger id opens a channel: either the peer connects, or the role has.
    if (peer > this.#variant.self) {
      const socket = this.#nextAccepted;
      this.#nextAccepted += 2;
      this.#election.port.channels.accepted(socket, `s${peer}:40000`);
      const hello = new JuteWriter(64);
      writeInitialMessage(hello, { sid: peer as ServerId, addresses: [`s${peer}:3888`] });
      this.#channels.set(peer, { socket, decoder: new ElectionDecoder("initiator") });
      this.#election.port.channels.data(socket, hello.take());
      return null;
    }

    const socket = this.#dialled.get(peer);
    if (socket === undefined) return "no connection to that server is being opened";
    this.#dialled.delete(peer);
    this.#asked.delete(peer);
    this.#channels.set(peer, { socket, decoder: new ElectionDecoder("acceptor") });
    this.#election.port.channels.connected(socket);
    return null;
  }

  #close(peer: number): string | null {
    const socket = this.#channels.get(peer)?.socket ?? this.#dialled.get(peer);
    if (socket === undefined) return "there is no connection to that server";
    this.#broke = this.#channels.delete(peer);
    if (!this.#broke) {
      this.#dialled.delete(peer);
      this.#asked.delete(peer);
    }

    // A broken channel is opened again at once, but at most once per second.
    this.#election.nowMs += 1000;
    this.#election.port.channels.closed(socket);
    return null;
  }

  #notify({
    from,
    vote,
    state,
    quorum,
  }: Extract<ElectionEvent, { type: "NOTIFICATION" }>): string | null {
    const channel = this.#channels.get(from);
    if (channel === undefined) return "there is no channel from that server";
    this.#unansweredMs.delete(from);

    const config = (quorum?.voters ?? [])
      .map((id) => `server.${id}=s${id}:2888:3888:participant\n`)
      .join("");
    const writer = new JuteWriter(256);
    writeNotification(writer, { state, vote, version: NOTIFICATION_VERSION, config });
    this.#election.port.channels.data(channel.socket, writer.take());
    return null;
  }

  /** Turns the role's socket effects into outputs. */
  #perform(): void {
    for (const effect of this.#effects.splice(0)) {
      if (effect.type === "socket.connect") {
        const peer = peerAt(effect.host);
        this.#dialled.set(peer, effect.socket);
        this.outputs.push(`dial ${peer}`);
      } else if (effect.type === "socket.write") {
        for (const [peer, channel] of this.#channels) {
          if (channel.socket === effect.socket) this.#read(peer, channel, effect.bytes);
        }
      }
    }
  }

  #read(peer: number, { decoder }: Channel, bytes: Buffer): void {
    decoder.push(Buffer.from(bytes));
    for (let message = decoder.next(); message !== null; message = decoder.next()) {
      if (message.type !== "NOTIFICATION") continue;
      const { state, vote } = message.notification;
      this.outputs.push(`wire:${peer} ${state} ${textOf(vote)}`);
    }
  }

  expectedOf(event: EventObject, chart: Reference): readonly string[] {
    const { peer } = event as unknown as { peer: number };
    // The larger id opens their channel, and opens it anew when it breaks.
    if (event.type === "CHANNEL_DOWN" && this.#broke) {
      return peer < this.#variant.self ? this.#dials(peer) : [];
    }

    if (event.type !== "CHANNEL_UP") return [];

    // A new channel begins with the last message for the peer, or with the established vote.
    if (this.#latest.has(peer) && chart.state === "settled.established") {
      const proposal = chart.context["proposal"] as Vote;
      this.#latest.set(peer, `${this.#settledState(proposal)} ${textOf(proposal)}`);
    }
    const latest = this.#latest.get(peer);
    return latest === undefined ? [] : [`wire:${peer} ${latest}`];
  }

  expected(effect: ChartEffect, chart: Reference): readonly string[] {
    const { self, voters } = this.#variant;
    const others = voters.filter((id) => id !== self);

    switch (effect.type) {
      case "channels.connect":
        return others.flatMap((peer) => this.#dials(peer));

      case "notification.broadcast":
        return ((effect["to"] as typeof others | undefined) ?? others).flatMap((peer) =>
          this.#sends(peer, effect["vote"] as Vote, "LOOKING"),
        );

      case "notification.answer": {
        const answer = effect["vote"] as Vote;
        const state = effect["settled"] === true ? this.#settledState(answer) : "LOOKING";
        const observes = effect["observes"] === true;
        return this.#sends(effect["to"] as number, answer, observes ? "OBSERVING" : state);
      }

      case "election.decided":
        return [`decided ${(chart.context["proposal"] as Vote).leader}`];
      case "election.outvoted":
        return ["outvoted"];
      default:
        return [];
    }
  }

  /** The state that the server names in its notifications once it has decided for this vote. */
  #settledState({ leader }: Vote): PeerState {
    const { self, voters } = this.#variant;
    if (leader === self) return "LEADING";
    return voters.includes(self) ? "FOLLOWING" : "OBSERVING";
  }

  /** A connection attempt is expected, unless one is in progress or the channel seems to work. */
  #dials(peer: number): string[] {
    const sinceMs = this.#unansweredMs.get(peer) ?? Number.POSITIVE_INFINITY;
    const answers = this.#channels.has(peer) && this.#election.nowMs - sinceMs < 1000;
    if (answers || this.#asked.has(peer)) return [];
    this.#asked.add(peer);
    return [`dial ${peer}`];
  }

  /** The expected outputs for one notification: a line in the trace, and bytes or a connection. */
  #sends(to: number, vote: Vote, state: PeerState): string[] {
    const text = `${state} ${textOf(vote)}`;
    this.#latest.set(to, text);
    if (state === "LOOKING" && this.#channels.has(to) && !this.#unansweredMs.has(to)) {
      this.#unansweredMs.set(to, this.#election.nowMs);
    }
    const wire = this.#channels.has(to) ? [`wire:${to} ${text}`] : this.#dials(to);
    return [`vote:${to} ${text}`, ...wire];
  }
}

const textOf = ({ leader, zxid, electionEpoch, peerEpoch }: Vote): string =>
  `${leader} ${zxid as Zxid} ${electionEpoch} ${peerEpoch as Epoch}`;
