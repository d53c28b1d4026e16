/**
 * The election chart in a real ElectionRole: votes are sent and received as bytes on election
 * channels.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { ElectionContext, ElectionEvent } from "../../../../spec/election/counting.ts";
import {
  type Epoch,
  NO_ZXID,
  type PeerState,
  type ServerId,
  type Vote,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import type { Effect } from "../../../../src/common/io/inputs-and-effects.ts";
import { Timers } from "../../../../src/common/io/timers.ts";
import { JuteWriter } from "../../../../src/common/protocol/jute/jute-writer.ts";
import {
  ElectionDecoder,
  NOTIFICATION_VERSION,
  writeInitialMessage,
  writeNotification,
} from "../../../../src/common/protocol/quorum/notification.ts";
import { Tracer } from "../../../../src/common/telemetry/tracer.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, RecordingRig, type Reference } from "../replay.ts";
import { type Electorate, IsolatedElectionRole, peerAt } from "./isolated-election-role.ts";

export interface ElectionVariant extends Electorate {
  /** The server's own last zxid in LOOK. */
  readonly zxid: number;
}

/** Number of rounds that this server starts, and the round of other servers. */
const ROUNDS = 2;
const LATER_ROUND = 7;
/** A server that is only in the larger configuration. */
const JOINED = 8;
/** A server that is in no configuration. */
const NOBODY = 9;

export function electionAlphabet(
  variant: ElectionVariant,
): (snapshot: AnyMachineSnapshot) => readonly EventObject[] {
  const { self, voters, observers } = variant;
  const others = voters.filter((id) => id !== self);
  return (snapshot) => {
    const { round, proposal } = snapshot.context as ElectionContext;
    const vote = (leader: number, zxid: number, electionEpoch: number): Vote =>
      ({ leader, zxid, electionEpoch, peerEpoch: 1 }) as Vote;
    const told = (from: number, state: PeerState, cast: Vote) =>
      ({ type: "NOTIFICATION", from, vote: cast, state }) as unknown as EventObject;
    // Events from servers that were restarted with a configuration of one more server.
    const longer = (event: EventObject) =>
      ({ ...event, quorum: { voters: [...voters, JOINED] } }) as EventObject;
    const observer = observers.find((id) => id !== self);
    return listedIn(snapshot).flatMap((type): EventObject[] => {
      switch (type) {
        case "LOOK":
          return round >= ROUNDS
            ? []
            : [{ type, zxid: variant.zxid, currentEpoch: 1 } as EventObject];
        case "CHANNEL_UP":
        case "CHANNEL_DOWN":
          return others.map((peer) => ({ type, peer }) as EventObject);
        case "MEMBERSHIP_CHANGED":
          return [];
        case "EPOCH_ESTABLISHED":
          return [{ type, epoch: 2 } as EventObject];
        case "APPOINTED":
          return [{ type, vote: vote(others[0] ?? self, 6, 0) } as EventObject];
        case "NOTIFICATION":
          return [
            ...others.flatMap((from) => [
              told(from, "LOOKING", vote(from, 4, round)),
              told(from, "LOOKING", vote(from, 6, round)),
              told(from, "LOOKING", { ...proposal, electionEpoch: round }),
              ...(round > ROUNDS ? [] : [told(from, "LOOKING", vote(from, 4, round + 1))]),
              told(from, "LOOKING", vote(from, 9, round - 1)),
              told(from, "LOOKING", vote(from, NO_ZXID, round)),
              told(from, "LEADING", vote(from, 6, round)),
              told(from, "FOLLOWING", vote(others[0] as number, 6, round)),
              told(from, "LEADING", vote(from, 6, LATER_ROUND)),
              told(from, "FOLLOWING", vote(others[0] as number, 6, LATER_ROUND)),
            ]),
            ...others
              .slice(1)
              .flatMap((other) => [
                longer(told(others[0] as number, "FOLLOWING", vote(other, 6, LATER_ROUND))),
                longer(told(other, "LEADING", vote(other, 6, LATER_ROUND))),
                longer(told(other, "LEADING", vote(NOBODY, 6, LATER_ROUND))),
              ]),
            ...(observer === undefined
              ? []
              : [
                  told(observer, "LOOKING", vote(1, 4, round)),
                  told(observer, "OBSERVING", vote(1, 4, round)),
                ]),
          ];
        default:
          return [{ type }];
      }
    });
  };
}

interface Channel {
  readonly socket: number;
  readonly decoder: ElectionDecoder;
}

export class ElectionRig extends RecordingRig {
  readonly timers = "election";
  readonly #variant: ElectionVariant;
  readonly #voice: IsolatedElectionRole;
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
  /** The last connection that ended had been open. */
  #broke = false;
  #nextAccepted = 1;

  constructor(variant: ElectionVariant) {
    super();
    this.#variant = variant;
    this.#voice = new IsolatedElectionRole(variant, {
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

  mood(): string {
    return [...this.#channels.keys()].sort().join(",");
  }

  cause(event: EventObject): string | null {
    const reason = this.#cause(event as ElectionEvent);
    this.#perform();
    return reason;
  }

  #cause(event: ElectionEvent): string | null {
    if ((event.type as string).startsWith("xstate.after")) {
      if (!this.#armed.delete(`election:${event.type}`)) return "that timer does not run";
      this.#voice.role.chart.fire(`election:${event.type}`);
      return null;
    }
    switch (event.type) {
      case "MEMBERSHIP_CHANGED":
        return "all servers have one configuration here";
      case "LOOK":
        this.#voice.role.look(event.zxid, event.currentEpoch);
        return null;
      case "EPOCH_ESTABLISHED":
        this.#voice.role.established(event.epoch);
        return null;
      case "APPOINTED":
        this.#voice.role.chart.send(event);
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
    if (peer > this.#variant.self) {
      const socket = this.#nextAccepted;
      this.#nextAccepted += 2;
      this.#voice.port.channels.accepted(socket, `s${peer}:40000`);
      const hello = new JuteWriter(64);
      writeInitialMessage(hello, { sid: peer as ServerId, addresses: [`s${peer}:3888`] });
      this.#channels.set(peer, { socket, decoder: new ElectionDecoder("initiator") });
      this.#voice.port.channels.data(socket, hello.take());
      return null;
    }
    const socket = this.#dialled.get(peer);
    if (socket === undefined) return "nobody has called that server yet, or the channel stands";
    this.#dialled.delete(peer);
    this.#asked.delete(peer);
    this.#channels.set(peer, { socket, decoder: new ElectionDecoder("acceptor") });
    this.#voice.port.channels.connected(socket);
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
    this.#voice.nowMs += 1000;
    this.#voice.port.channels.closed(socket);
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
    this.#voice.port.channels.data(channel.socket, writer.take());
    return null;
  }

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
    if (this.#latest.has(peer) && chart.state === "settled.established") {
      const { self, voters } = this.#variant;
      const vote = chart.context["proposal"] as Vote;
      const learns = voters.includes(self) ? "FOLLOWING" : "OBSERVING";
      this.#latest.set(peer, `${vote.leader === self ? "LEADING" : learns} ${textOf(vote)}`);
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
        const vote = effect["vote"] as Vote;
        const settled =
          vote.leader === self ? "LEADING" : voters.includes(self) ? "FOLLOWING" : "OBSERVING";
        return this.#sends(
          effect["to"] as number,
          vote,
          effect["settled"] === true ? settled : "LOOKING",
        );
      }
      case "election.decided":
        return [`decided ${(chart.context["proposal"] as Vote).leader}`];
      case "election.outvoted":
        return ["outvoted"];
      default:
        return [];
    }
  }

  #dials(peer: number): string[] {
    const sinceMs = this.#unansweredMs.get(peer) ?? Number.POSITIVE_INFINITY;
    const answers = this.#channels.has(peer) && this.#voice.nowMs - sinceMs < 1000;
    if (answers || this.#asked.has(peer)) return [];
    this.#asked.add(peer);
    return [`dial ${peer}`];
  }

  #sends(to: number, vote: Vote, state: PeerState): string[] {
    const text = `${state} ${textOf(vote)}`;
    this.#latest.set(to, text);
    if (state === "LOOKING" && this.#channels.has(to) && !this.#unansweredMs.has(to)) {
      this.#unansweredMs.set(to, this.#voice.nowMs);
    }
    const wire = this.#channels.has(to) ? [`wire:${to} ${text}`] : this.#dials(to);
    return [`vote:${to} ${text}`, ...wire];
  }
}

const textOf = ({ leader, zxid, electionEpoch, peerEpoch }: Vote): string =>
  `${leader} ${zxid as Zxid} ${electionEpoch} ${peerEpoch as Epoch}`;
