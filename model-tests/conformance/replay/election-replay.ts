/**
 * Replays a run of the election model, as the model checker found it, with real election roles
 * (ElectionRole with its ElectionChannels). After each step, the phase, round and vote of every
 * server and the messages in transit must be the same as in the model.
 */
import type { Vote } from "../../../spec/vocabulary.ts";
import { ElectionDecoder } from "../../../src/common/protocol/quorum/notification.ts";
import type { TraceStep } from "../../checker/trace.ts";
import { changesOf } from "../../checker/trace-changes.ts";
import {
  type ElectionModel,
  type ElectionState,
  voteText,
} from "../../models/election/election-model.ts";
import { actionOf } from "../../models/election/election-system.ts";
import { ballotText } from "./real-ballots.ts";
import { RealVoter } from "./real-voter.ts";
import type { ReplayedStep, ReplayResult } from "./zab-replay.ts";

export class ElectionReplay {
  readonly #model: ElectionModel;
  /** null if the server does not run. */
  readonly #voters: (RealVoter | null)[];
  /** "1 3": the last message from server 1 to server 3 that has not been delivered. */
  readonly #inTransit = new Map<string, Buffer>();
  /** Channels that are open, as "1 3" and "3 1". */
  readonly #open = new Set<string>();

  constructor(model: ElectionModel) {
    this.#model = model;
    const { voters, observers } = model.elects;
    this.#voters = new Array<null>(voters + observers).fill(null);
  }

  /** Performs the trace's steps up to the first one after which the real servers differ. */
  run(trace: readonly TraceStep[]): ReplayResult {
    const changes = changesOf(this.#model, trace);
    const steps: ReplayedStep[] = [];

    for (const [at, step] of trace.entries()) {
      const state = this.#model.decode(step.words, undefined);
      if (step.action === null) this.#begin(state);
      const impossible = step.action === null ? null : this.#perform(step.action, state);
      const differences = [
        ...(impossible === null ? [] : [impossible]),
        ...this.#differences(state),
      ];
      if (step.action === null && differences.length === 0) continue;

      const { text, facts } = changes[at - 1] ?? { text: "at the start", facts: [] };
      steps.push({
        text,
        changed: facts.map(({ name, from, to }) => `${name} ${from} → ${to}`).join("; "),
        differences,
      });
      if (differences.length > 0) return { steps, departedAt: Math.max(0, at - 1) };
    }
    return { steps, departedAt: null };
  }

  /** All running servers have started their election; then all channels opened. */
  #begin(state: ElectionState): void {
    const awake = state.servers
      .filter(({ phase }) => phase !== "idle")
      .map(({ self }) => self as number);
    for (const id of awake) this.#start(id, state);
    for (const id of awake) for (const other of awake) if (other < id) this.#connect(id, other);
  }

  /** @returns why real servers cannot do this */
  #perform(action: number, state: ElectionState): string | null {
    const { kind, server, other } = actionOf(action);
    const id = server + 1;
    const peer = other + 1;
    const voter = this.#voters[server] ?? null;

    if (kind === "Start") {
      this.#closeChannels(id);
      this.#start(id, state);
      return null;
    }
    if (voter === null) return `server ${id} does not run`;

    const { currentEpoch, lastZxid } = state.historyOf(voterId(id));
    switch (kind) {
      case "Crash":
        this.#voters[server] = null;
        for (let from = 1; from <= this.#voters.length; from++) {
          this.#inTransit.delete(`${from} ${id}`);
          if (this.#voters[from - 1] === null) this.#closeChannels(id, from);
        }
        return null;
      case "Connect":
        this.#connect(Math.max(id, peer), Math.min(id, peer));
        return null;
      case "Break":
        this.#closeChannels(id, peer);
        return null;
      case "NoticeDown":
        this.#closeChannels(id, peer);
        voter.lose(peer);
        return null;
      case "Deliver": {
        const bytes = this.#inTransit.get(`${peer} ${id}`);
        if (bytes === undefined) return "nothing was said to it";
        this.#inTransit.delete(`${peer} ${id}`);
        voter.receive(peer, bytes);
        if (voter.outvoted && state.servers[server]?.phase === "looking") {
          voter.look(lastZxid, currentEpoch);
        }
        return null;
      }
      case "Repeat":
        return voter.fire("interval") ? null : "it has nothing to repeat";
      case "EndWait":
        return voter.fire("finalizeWait") ? null : "it does not wait";
      case "LookAnew":
        voter.look(lastZxid, currentEpoch);
        return null;
      case "Establish":
        voter.established(currentEpoch);
        return null;
    }
  }

  /** Starts a new process of the server, which begins an election with its history in the model. */
  #start(id: number, state: ElectionState): void {
    const { voters, observers } = this.#model.elects;
    const ids = Array.from({ length: voters + observers }, (_, i) => i + 1);
    const electorate = { self: id, voters: ids.slice(0, voters), observers: ids.slice(voters) };
    const voter = new RealVoter(electorate, (to, bytes) => {
      // Copied, because a server writes many messages into one buffer.
      if (this.#open.has(`${id} ${to}`)) this.#inTransit.set(`${id} ${to}`, Buffer.from(bytes));
    });
    this.#voters[id - 1] = voter;
    const { currentEpoch, lastZxid } = state.historyOf(voterId(id));
    voter.look(lastZxid, currentEpoch);
  }

  #connect(larger: number, smaller: number): void {
    this.#open.add(`${larger} ${smaller}`).add(`${smaller} ${larger}`);
    this.#voters[larger - 1]?.reach(smaller);
    this.#voters[smaller - 1]?.reached(larger);
  }

  /** Closes the channel between two servers, or all channels of one. */
  #closeChannels(id: number, peer: number | null = null): void {
    for (let other = 1; other <= this.#voters.length; other++) {
      if (peer !== null && other !== peer) continue;
      for (const way of [`${id} ${other}`, `${other} ${id}`]) {
        this.#open.delete(way);
        this.#inTransit.delete(way);
      }
    }
  }

  /** Compares the servers' votes, and the messages in transit, with the model's. */
  #differences(state: ElectionState): string[] {
    const found: string[] = [];
    const compare = (what: string, real: string, modelled: string): void => {
      if (real !== modelled) found.push(`${what}: ${real}, not ${modelled}`);
    };

    for (const { self, phase, round, vote } of state.servers) {
      const real = this.#voters[self - 1]?.ballot ?? null;
      compare(
        `server ${self}'s vote`,
        real === null ? "down" : ballotSummary(real),
        phase === "idle" ? "down" : ballotSummary({ phase, round, vote }),
      );
    }

    const sent = new Map(
      this.#model.storyboard
        .channels(state)
        .map(({ from, to, packets }) => [`${from + 1} ${to + 1}`, packets[0]]),
    );
    for (const way of new Set([...sent.keys(), ...this.#inTransit.keys()])) {
      compare(
        `what is sent from ${way.replace(" ", " to ")}`,
        messageText(this.#inTransit.get(way)),
        sent.get(way) ?? "nothing",
      );
    }
    return found;
  }
}

const voterId = (id: number) => id as Parameters<ElectionState["historyOf"]>[0];

const ballotSummary = ({
  phase,
  round,
  vote,
}: {
  phase: string;
  round: number;
  vote: Vote;
}): string => `${phase}, round ${round}, for ${voteText(vote)}`;

/** A message in transit as text, in the form that the model uses. */
function messageText(bytes: Buffer | undefined): string {
  if (bytes === undefined) return "nothing";
  const decoder = new ElectionDecoder("initiator");
  decoder.push(bytes);
  const message = decoder.next();
  return message?.type === "NOTIFICATION"
    ? ballotText(message.notification)
    : "something that is no vote";
}
