/** Picks out the steps of one process that concern a violation, while that process is replayed. */
import type { Subject } from "../../linearizability/report/replay-subjects.ts";
import { captureStack, serverFramesOf } from "../../linearizability/steps/call-stack.ts";
import type { RecordedProcess } from "../../linearizability/steps/recordings.ts";
import { collectTransitions, type Taken } from "../../linearizability/steps/transitions.ts";
import { type Deed, Narrator } from "../../model-tests/simulator/changes/narration.ts";
import { actionsOf } from "../../model-tests/simulator/changes/turns.ts";
import { epochOf, formatSessionId, type SessionId, type Zxid } from "../../spec/vocabulary.ts";
import type { Effect } from "../../src/common/io/inputs-and-effects.ts";
import type { Txn } from "../../src/common/protocol/txn.ts";
import type { RecordedInput, RecordedTurn } from "../../src/host/recording/format.ts";
import { LeaderBroadcast } from "../../src/server/replication/leader/leader-broadcast.ts";
import { ClientService } from "../../src/server/requests/client-service.ts";
import type { ClientConnection } from "../../src/server/requests/connection/client-connection.ts";
import { Requests } from "../../src/server/requests/requests.ts";
import { PrepareChange } from "../../src/server/requests/write/prepare-change.ts";
import { causeOf, type RunStep } from "./replay.ts";

/**
 * One of the subject's requests, its session, its wrong step or one before that, or its event or
 * txn.
 */
export type Topic = Subject["requests"][number] | "session" | "step" | "before" | "other";

/** A step that concerns the violation. The effects of a turn belong to its last step. */
export interface Told {
  readonly process: RecordedProcess;
  readonly step: number;
  readonly atMs: number;
  readonly topics: Set<Topic>;
  readonly input: readonly Deed[];
  readonly effects: readonly Deed[];
  readonly taken: Taken[];

  /**
   * Set if the step produces what is wrong: a forbidden action, a txn or a response, with its call
   * stack; an event; a crash.
   */
  culprit?: readonly string[];

  /** If it has made a wrong txn: the functions that have checked and prepared its changes. */
  preparedBy?: readonly string[];

  /** Set if it applies the change whose watch event is missing. */
  appliesChange?: true;
}

/** The fields of decoded messages by which they are recognized (changes/streams.ts). */
interface Content {
  readonly xid?: number;
  readonly zxid?: Zxid;
  readonly sessionId?: SessionId;
  readonly path?: string;
  readonly bytes?: Buffer;
  readonly txn?: Txn;
  readonly txns?: readonly Txn[];
}

/** Of an input that concerns nothing in particular, so many messages are shown. */
const MAX_OTHER_DEEDS = 3;

/** Of the turn with the wrong step, so many effects are shown. */
const MAX_EFFECTS = 10;

/** So many steps before the wrong one are searched for steps of the charts. */
const MAX_STEPS_BEFORE = 500;

const PEER_AT_END = /(socket \d+|\d+\.\d+\.\d+\.\d+)$/;

/** Is told of each response at the moment when the server produces it. */
let onReply: ((connection: ClientConnection, xid: number) => void) | null = null;

const { replied } = Requests.prototype;
Requests.prototype.replied = function (...args) {
  onReply?.(args[0], args[2]);
  replied.apply(this, args);
};

/** Is told of each txn at the moment when a leader proposes it. */
let onProposal: ((zxid: Zxid) => void) | null = null;

const { propose } = LeaderBroadcast.prototype;
LeaderBroadcast.prototype.propose = function (...args) {
  onProposal?.(args[0].zxid);
  return propose.apply(this, args);
};

/** The methods of `PrepareChange` that were called for the latest request. */
const preparers = new Set<string>();

for (const name of Object.getOwnPropertyNames(PrepareChange.prototype)) {
  const method: unknown = Object.getOwnPropertyDescriptor(PrepareChange.prototype, name)!.value;
  if (name === "constructor" || typeof method !== "function") continue;

  Reflect.set(PrepareChange.prototype, name, function (this: PrepareChange, ...args: unknown[]) {
    if (name === "begin") {
      preparers.clear();
    } else {
      preparers.add(`PrepareChange.${name}`);
    }
    return method.apply(this, args);
  });
}

/** Is told of each txn at the moment when a server applies it. */
let onApplied: ((zxid: Zxid) => void) | null = null;

const { committed } = ClientService.prototype;
ClientService.prototype.committed = function (...args) {
  onApplied?.(args[0].zxid);
  committed.apply(this, args);
};

export class Follower {
  readonly told: Told[] = [];

  readonly #subject: Subject;
  readonly #process: RecordedProcess;
  readonly #narrator = new Narrator();

  /** The session of each client's socket. */
  readonly #sessions = new Map<number, SessionId>();

  /** What to call the other side of a socket, if that is known. */
  readonly #peers = new Map<number, string>();

  /** The txns and the writes to the disk that belong to a topic. */
  readonly #txns = new Map<number, Topic>();
  readonly #writes = new Map<number, readonly Topic[]>();

  /** An ACK or a COMMIT may cover earlier txns too, so the first one on each link counts. */
  readonly #covered = new Set<string>();

  /** The socket on which the marked request waits for its response. */
  #waiting: number | null = null;

  /** The number of the subject's wrong step, if this process takes it; otherwise -1. */
  readonly #wrongStep: number;

  constructor(subject: Subject, process: RecordedProcess) {
    const name = subject.step?.name ?? "";
    const prefix = `${process.name}.`;
    this.#wrongStep = name.startsWith(prefix) ? Number(name.slice(prefix.length)) : -1;
    this.#subject = subject;
    this.#process = process;
    if (subject.zxid > 0) this.#txns.set(subject.zxid, "other");
  }

  /** For `ReplayOptions.watch`. */
  readonly watch = (turn: RecordedTurn, firstStep: number): RunStep | null => {
    const wasWaiting = this.#waiting !== null;
    const stepsToGo = this.#wrongStep - firstStep;
    const hasWrongStep = stepsToGo >= 0 && stepsToGo < turn.steps.length;

    const steps = turn.steps.map(({ input }, at): Told => {
      const topics = new Set<Topic>();
      const isLast = at === turn.steps.length - 1;
      return {
        process: this.#process,
        step: firstStep + at,
        atMs: turn.atMs,
        topics,
        input: this.#tellInput(input, topics),
        effects: isLast ? this.#tellEffects(turn, topics, { showsAll: hasWrongStep }) : [],
        taken: [],
      };
    });

    const last = steps.at(-1)!;
    if (turn.error !== undefined && this.#subject.crashedServer === this.#process.server) {
      last.topics.add("other");
      last.culprit = turn.error.split("\n").map((line) => line.trim());
    }

    if (hasWrongStep) {
      steps[stepsToGo]!.topics.add("step");
      steps[stepsToGo]!.culprit = this.#subject.step!.stack;
      last.topics.add("step");
    }

    const leadsToWrongStep = stepsToGo >= 0 && stepsToGo < MAX_STEPS_BEFORE;
    const isRelevant = steps.some(({ topics }) => topics.size > 0);

    // No input shows in which turn a txn is applied.
    const mayApply = this.#subject.lacksEvent && !this.told.some((it) => it.appliesChange);
    if (!isRelevant && !wasWaiting && !leadsToWrongStep && !mayApply) return null;

    return (at, run) => {
      const step = steps[at]!;
      try {
        this.#run(step, run);
      } finally {
        if (step.topics.size > 0) this.told.push(step);
        if (step === last) this.#blameEvent(steps);
      }
    };
  };

  #run(step: Told, run: () => void): void {
    const { requests, isTxnWrong, lacksEvent, zxid, session } = this.#subject;
    const marked = requests.find(({ isMarked }) => isMarked);

    onReply = ({ sessionId, socket }, xid) => {
      // A response that overtakes that to the marked request is what is wrong with it.
      const overtakes = socket === this.#waiting && xid > marked!.xid;
      const request = overtakes ? marked : this.#request(sessionId, xid);
      if (request !== undefined) step.topics.add(request);
      if (request?.isMarked && !isTxnWrong) step.culprit ??= serverFramesOf(captureStack());
    };
    onProposal = (proposed) => {
      if (!isTxnWrong || proposed !== zxid) return;
      step.topics.add(this.#txns.get(zxid)!);
      step.culprit = serverFramesOf(captureStack());

      // What is wrong with an expiry is its time, which a chart decides.
      if (session === null) step.preparedBy = [...preparers];
    };
    onApplied = (applied) => {
      if (!lacksEvent || applied !== zxid) return;
      step.topics.add(this.#txns.get(zxid)!);
      step.appliesChange = true;
    };
    try {
      collectTransitions(step.taken, run);
    } finally {
      onReply = null;
      onProposal = null;
      onApplied = null;
    }

    const changesPhase = step.taken.some((it) => "key" in it);
    if (changesPhase && step.step < this.#wrongStep) step.topics.add("before");

    // What becomes of a waiting request is decided when its server's role changes.
    const changesRole = step.taken.some((it) => it.chart === "peer" && "key" in it);
    if (marked !== undefined && this.#waiting !== null && changesRole) step.topics.add(marked);
  }

  /** A wrong event comes from the last step of its turn that concerns the violation. */
  #blameEvent(steps: readonly Told[]): void {
    const sendsEvent = steps.at(-1)!.effects.some(({ kind }) => kind === "sends a watch event");
    if (!sendsEvent || this.#subject.event === null) return;

    const cause = steps.slice(0, -1).findLast(({ topics }) => topics.size > 0) ?? steps.at(-1)!;
    cause.culprit = [];
  }

  /** The deeds of an input that concern the violation, or else its first ones. */
  #tellInput(input: RecordedInput, topics: Set<Topic>): Deed[] {
    const cause = causeOf(input);
    const deeds = cause === null ? [] : this.#narrator.deedsOfCause(cause);
    const writes = input.type === "DISK_DONE" ? this.#writes.get(input.id) : undefined;
    for (const topic of writes ?? []) topics.add(topic);

    const socket = "socket" in input ? input.socket : -1;
    if (input.type === "SOCKET_CLOSED" && socket === this.#waiting) this.#waiting = null;

    const own = this.#concerning(deeds, socket, topics);
    return this.#named(own.length > 0 ? own : deeds.slice(0, MAX_OTHER_DEEDS), socket);
  }

  #tellEffects({ effects }: RecordedTurn, topics: Set<Topic>, { showsAll = false }): Deed[] {
    const deeds = effects.flatMap((effect) => this.#tellEffect(effect, topics, { showsAll }));
    return showsAll ? deeds.slice(0, MAX_EFFECTS) : deeds;
  }

  #tellEffect(effect: Effect, topics: Set<Topic>, { showsAll = false }): Deed[] {
    // The data of a log message may use any names, and is no packet.
    if (effect.type === "logger.write") return [];

    const deeds = actionsOf([effect]).flatMap((action) => this.#narrator.deedsOfAction(action));
    const ownTopics = new Set<Topic>();
    const socket = "socket" in effect ? effect.socket : -1;
    const own = this.#concerning(deeds, socket, ownTopics);

    if (effect.type === "socket.connect" && effect.to === "quorum") {
      this.#peers.set(socket, "its leader");
    }
    if (effect.type === "disk.write" && own.length > 0) this.#writes.set(effect.id, [...ownTopics]);
    for (const topic of ownTopics) topics.add(topic);
    return this.#named(showsAll && !effect.type.startsWith("timer.") ? deeds : own, socket);
  }

  /**
   * The narrator knows only the number or the address of the other side. A session's password is
   * left out, because this output goes into bug reports.
   */
  #named(deeds: readonly Deed[], socket: number): Deed[] {
    const peer = this.#peers.get(socket) ?? "$1";
    return deeds.map((deed) => ({
      ...deed,
      what: deed.what.replace(PEER_AT_END, peer),
      content: { ...deed.content, passwd: undefined },
    }));
  }

  /** Those of the deeds that concern the violation. Adds what they are about to `topics`. */
  #concerning(deeds: readonly Deed[], socket: number, topics: Set<Topic>): Deed[] {
    return deeds.flatMap((deed) => {
      const { txn, txns = txn && [txn] } = deed.content as Content;
      const own = txns?.filter((it) => this.#topicOfTxn(it) !== undefined);
      const found = own?.map((it) => this.#topicOfTxn(it)!) ?? this.#topicsOf(deed, socket);
      if (found.length === 0 && this.#isOfSession(deed, socket)) found.push("session");
      for (const topic of found) topics.add(topic);
      if (found.length === 0) return [];

      // Of a write to the log, only the txns in question are shown.
      const brief = own?.map(({ zxid, cxid, body }) => ({ zxid, cxid, body }));
      return brief === undefined ? deed : { ...deed, content: { txns: brief } };
    });
  }

  /**
   * Whether this is traffic of the subject's session, or a packet between servers that names it.
   */
  #isOfSession({ content }: Deed, socket: number): boolean {
    const { session } = this.#subject;
    const { bytes, txn, txns } = content as Content;
    if (session === null || txn !== undefined || txns !== undefined) return false;

    const ofSocket = this.#sessions.get(socket);
    if (ofSocket !== undefined) return formatSessionId(ofSocket) === session;
    return bytes?.includes(session.slice("0x".length).padStart(16, "0"), 0, "hex") ?? false;
  }

  #topicOfTxn({ sessionId, cxid, zxid }: Txn): Topic | undefined {
    const request = this.#request(sessionId, cxid);
    if (request !== undefined) this.#txns.set(zxid, request);
    return this.#txns.get(zxid);
  }

  #topicsOf({ kind, what, content }: Deed, socket: number): Topic[] {
    const { xid, zxid = -1 as Zxid, sessionId, path, bytes } = content as Content;
    const session = this.#sessions.get(socket);

    // A client may send requests right behind its handshake, before it has the response.
    if (kind.startsWith("receives a handshake")) this.#sessions.set(socket, sessionId!);
    if (kind === "sends the response to a handshake") {
      this.#sessions.set(socket, sessionId!);
      this.#peers.set(socket, `session ${formatSessionId(sessionId!)}`);
    } else if (/^receives (FOLLOWER|OBSERVER)INFO /.test(kind)) {
      this.#peers.set(socket, `server ${bytes?.readBigInt64BE(0)}`);
    }

    if (xid !== undefined) {
      const request = this.#request(session, xid);
      if (request?.isMarked) this.#waiting = kind.startsWith("receives") ? socket : null;
      if (request !== undefined) return [request];

      const marked = this.#subject.requests.find(({ isMarked }) => isMarked);
      const overtakes = socket === this.#waiting && kind.startsWith("sends") && xid > marked!.xid;
      return overtakes ? [marked!] : [];
    }

    if (kind === "sends a watch event") {
      const { event } = this.#subject;
      const isSame = event !== null && event.path === path && event.zxid === zxid;
      return isSame && event.session === formatSessionId(session!) ? ["other"] : [];
    }

    // A forwarded request begins with its session and its xid.
    if (/^\w+ REQUEST\b/.test(kind) && bytes !== undefined && bytes.length >= 12) {
      const request = this.#request(bytes.readBigInt64BE(0) as SessionId, bytes.readInt32BE(8));
      return request === undefined ? [] : [request];
    }

    if (!/^\w+ (ACK|COMMIT|TRUNC)\b/.test(kind)) return [];
    return [...this.#txns].flatMap(([own, topic]) => {
      const covers = zxid >= own && epochOf(zxid) === epochOf(own as Zxid);
      const concerns = kind.includes("TRUNC") ? zxid < own : covers;
      if (!concerns || this.#covered.has(`${what} ${own}`)) return [];

      this.#covered.add(`${what} ${own}`);
      return [topic];
    });
  }

  #request(session: SessionId | undefined, xid: number) {
    return this.#subject.requests.find(
      (it) => it.xid === xid && session !== undefined && it.session === formatSessionId(session),
    );
  }
}
