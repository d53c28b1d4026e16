/**
 * Checks one life of one server: the lines of its trace from a start of its process to the end of
 * that process (check.ts). The charts are driven by the recorded events and must enter the recorded
 * states, and everything between their steps must be allowed in their current states. links.ts
 * checks the packets.
 *
 * A hot event is a frequent one, such as PROPOSAL, that a state admits without a step of its chart.
 */

import { type ElectionContext, hasLostHistory } from "../../spec/election/counting.ts";
import type { peerMachine } from "../../spec/peer/peer.machine.ts";
import { isVoter, type QuorumConfig, votersOf } from "../../spec/quorum.ts";
import { epochOf, formatZxid, type ServerId, type Vote, type Zxid } from "../../spec/vocabulary.ts";
import type {
  TracedEvent,
  TraceHeader,
  TraceLine,
} from "../../src/common/telemetry/trace.schema.ts";
import type { CrossServerCheck } from "./between-servers.ts";
import { Causes, causeNeededBy, factCausedBy, factOf } from "./causes.ts";
import { type AskedEffect, ChartReplay, type ReplayCoverage } from "./chart-replay.ts";
import { DiskAnswers } from "./disk-answers.ts";
import { LeaderLink, LearnerLink, type LinkOwner } from "./links.ts";
import { LogPosition } from "./log-position.ts";
import { type Refuse, TraceRefused } from "./violation.ts";

type LineOf<K extends TraceLine[1]> = Extract<TraceLine, readonly [number, K, ...unknown[]]>;

/** An event that must come next, because it was received and a chart handles it. */
interface Due {
  readonly chart: string;
  readonly event: string;
  /** The data that the event has from the packet: its zxid, or the epoch in it. */
  readonly zxid: number;
  /** An event that may come instead if the packet is invalid. */
  readonly otherwise: string;
}

export class Life implements LinkOwner {
  readonly self: ServerId;
  /** As of the last MEMBERSHIP_CHANGED. */
  quorum: QuorumConfig;
  readonly disk: LogPosition;
  readonly crossServer: CrossServerCheck;
  readonly #header: TraceHeader;
  readonly #answers: DiskAnswers;
  readonly #coverage: ReplayCoverage;
  /** By their names in the trace, such as "peer" and "learner.7". */
  readonly #charts = new Map<string, ChartReplay>();
  readonly #causes = new Causes();
  readonly #learners = new Map<string, LearnerLink>();
  #leader: LeaderLink | null = null;
  #due: Due | null = null;
  /**
   * By chart, the epoch in the learner's introduction: a leader may delay or refuse a new learner.
   */
  readonly #introduced = new Map<string, number>();
  /** Notifications that the election chart has requested and that were not sent yet. */
  #votes: {
    readonly to: number;
    readonly vote: Vote;
    readonly settled: boolean;
    readonly observes?: true | undefined;
  }[] = [];
  /** How far the server has come as a leader, according to the effects of its peer chart. */
  #epochAnnounced: number | null = null;
  #synchronizing = false;
  #serving = false;
  /**
   * The learners that were connected when the broadcast phase began, and have not got SERVING yet.
   * A learner's ACK can begin that phase. Its chart is then still handling the ACK, so SERVING has
   * to wait, and the phase may be over before the event is delivered.
   */
  readonly #awaitingServing = new Set<string>();
  /** The number that the last line had within this life. */
  #lastNumber = 1;
  /** The position of the line that is being checked, for messages. */
  file: string;
  line: number;
  /** The vote with which new election connections begin. */
  #greeting: Vote | null = null;

  constructor(
    header: TraceHeader,
    file: string,
    line: number,
    coverage: ReplayCoverage,
    crossServer: CrossServerCheck,
  ) {
    this.#header = header;
    this.self = header.self as ServerId;
    this.quorum = header.quorum as unknown as QuorumConfig;
    this.file = file;
    this.line = line;
    this.#coverage = coverage;
    this.crossServer = crossServer;
    this.disk = new LogPosition(header, this.refuse);
    this.#answers = new DiskAnswers(header, this.refuse);
    crossServer.traced(this.self);
  }

  readonly refuse: Refuse = (rule, found, expected) => {
    throw new TraceRefused({ rule, file: this.file, line: this.line, found, expected });
  };

  get peer(): ChartReplay<typeof peerMachine> {
    return (
      this.#charts.get("peer") ??
      this.refuse(
        "chart-from",
        "no peer chart has started",
        "a line that starts the peer chart, before this one",
      )
    );
  }

  /**
   * Checks the next line, which is line `at` of the file.
   *
   * @throws TraceRefused
   */
  take(line: TraceLine, at: number): void {
    this.line = at;
    if (line[0] !== this.#lastNumber + 1)
      this.refuse("numbered", `line ${line[0]}`, `line ${this.#lastNumber + 1}`);
    this.#lastNumber = line[0];
    if (this.#due !== null) this.#checkDue(this.#due, line);

    switch (line[1]) {
      case "in":
        return line[2].startsWith("learner.")
          ? this.#fromLearner(line[2], line[3], line[4])
          : this.#fromLeader(line[3], line[4]);
      case "out":
        return this.#linkOf(line[2]).sent(line[3], line[4] as Zxid);
      case "log":
        return this.#log(line[2] as Zxid);
      case "apply":
        return this.#apply(line[2] as Zxid);
      case "disk":
        return this.#persisted(line);
      case "ask":
        return this.#answers.ask(line[2], line[3], line[4], line[5], this.disk.lastLogged);
      case "done":
        return this.#answers.done(line[2]);
      case "step":
        return this.#step(line[2], line[3], line[4], line[5]);
      case "vote":
        return this.#voted(line);
      case "first":
        return this.#coverage.inState(line[2], line[3], line[4]);
      case "unexpected":
        return this.refuse(
          "expected",
          `the chart ${line[2]} got the event ${line[4]} in the state ${line[3]}`,
          "an event that this state handles",
        );
      case "server":
      case "end":
        return;
    }
  }

  // --- charts

  /** The line must be the step for the event that is due, with the data that was received. */
  #checkDue({ chart, event, zxid, otherwise }: Due, line: TraceLine): void {
    this.#due = null;
    const isDueEvent =
      (line[1] === "step" && line[2] === chart && [event, otherwise].includes(line[4].type)) ||
      (line[1] === "unexpected" && line[2] === chart);
    if (!isDueEvent) this.refuse("acted-on", describe(line), `${chart} takes ${event}`);

    if (line[1] !== "step" || line[4].type !== event) return;
    const [name, value] = carriedField(event, zxid);
    if (line[4][name] !== value) {
      this.refuse(
        "acted-on",
        JSON.stringify(line[4]),
        `${name} ${value}, as in the packet that was received`,
      );
    }
  }

  /** Repeats a recorded step in the chart, which must arrive in the recorded state. */
  #step(name: string, from: string, event: TracedEvent, to: string): void {
    const chart =
      event.type === "xstate.init" ? this.#start(name, event) : this.#sendEvent(name, from, event);
    if (chart.state !== to) {
      const what = event.type === "xstate.init" ? "starts" : `on ${event.type} from ${from}`;
      this.refuse(
        "chart-step",
        `${name} goes to ${to} ${what}`,
        `${chart.state}, as the chart does`,
      );
    }

    this.#effects(name, chart);
  }

  #start(name: string, event: TracedEvent): ChartReplay {
    const id = machineOf(name);
    if (id === null) {
      this.refuse(
        "readable",
        `a chart named ${name}`,
        "peer, election, recovery, observed, reconfig, serving, transfer, " +
          "learner.N or login.PORT.N",
      );
    }

    // Only recovery runs more than once in a life.
    const before = this.#charts.get(name);
    if (before !== undefined && name !== "recovery") {
      this.refuse("chart-from", `${name} starts again`, `a step from ${before.state}`);
    }

    const input = event["input"] as Readonly<Record<string, unknown>>;
    if (name === "peer" || name === "election") {
      if (
        input["self"] !== this.self ||
        JSON.stringify(input["quorum"]) !== JSON.stringify(this.#header.quorum)
      ) {
        this.refuse(
          "caused",
          `${name} starts with another server's input`,
          `the input of server ${this.self}`,
        );
      }
    }

    if (id === "learner-handler") this.#checkHandlerInput(name, input);
    const chart = new ChartReplay(id, input, this.#coverage);
    this.#charts.set(name, chart);
    if (id === "learner-handler") this.#learners.set(name, new LearnerLink(chart, this));
    return chart;
  }

  /**
   * The handler of a learner must start with exactly the leader's current state. A follower that
   * serves an observer starts its handler as a leader in the broadcast phase would.
   */
  #checkHandlerInput(name: string, input: Readonly<Record<string, unknown>>): void {
    const found = [input["epochAnnounced"], input["synchronizing"], input["serving"]].join(", ");
    const expected = this.#servesObservers
      ? [this.peer.context["newEpoch"], true, true].join(", ")
      : [this.#epochAnnounced, this.#synchronizing, this.#serving].join(", ");
    if (found !== expected) this.refuse("caused", `${name} starts with ${found}`, expected);
  }

  /** Sends the event to its chart, if the chart can have got it now. */
  #sendEvent(name: string, from: string, event: TracedEvent): ChartReplay {
    const chart = this.#charts.get(name);
    if (chart === undefined)
      this.refuse(
        "chart-from",
        `${name} takes a step from the state ${from}`,
        "a line that starts this chart, before its first step",
      );
    if (chart.state !== from) {
      this.refuse(
        "chart-from",
        `${name} takes ${event.type} in the state ${from}`,
        `a step from the state ${chart.state}, in which the previous step has left ${name}`,
      );
    }
    if (event.type.startsWith("xstate.after.") && !chart.timerRuns(event.type)) {
      this.refuse(
        "caused",
        `the timer ${event.type} fired`,
        "that this timer was set, and not cancelled",
      );
    }

    if (!chart.lists(event.type)) {
      this.refuse(
        "chart-step",
        `${name} takes ${event.type} in ${from}`,
        "an event that this state handles",
      );
    }
    if (chart.hot(event.type)) {
      this.refuse(
        "chart-step",
        `${name} takes a step for ${event.type}`,
        "no step, because this event goes directly to its handler (it is hot)",
      );
    }

    this.#checkCause(name, chart, event);
    this.#checkAllSent(name);
    chart.step(event);
    return chart;
  }

  /** The event must have a cause in the earlier lines. */
  #checkCause(name: string, chart: ChartReplay, event: TracedEvent): void {
    const fact = causeNeededBy(event);
    if (fact !== null && !this.#causes.take(fact)) {
      this.refuse(
        "caused",
        `${name} gets the event ${fact}`,
        "an earlier line that causes this event",
      );
    }

    const missing = (expected: string): never =>
      this.refuse("caused", `${name} gets the event ${event.type}`, expected);
    switch (event.type) {
      case "HISTORY_LOGGED":
      case "SETTLED":
        if (!this.disk.isAllDurable) {
          missing(`LOG_APPENDED up to ${formatZxid(this.disk.lastLogged)} first`);
        }

        if (event.type === "SETTLED" && chart.context["treeInDoubt"] === false) {
          if (event["lastZxid"] !== this.disk.lastLogged) {
            missing(`lastZxid ${formatZxid(this.disk.lastLogged)}`);
          }
        }
        return;

      case "SUCCESSOR_ACKED": {
        const successor = [...this.#learners.values()].findLast(
          ({ sid }) => sid === chart.context["successor"],
        );
        if (successor === undefined || successor.acked <= this.disk.lastLogged) {
          missing("the successor's ACK of a transaction that this server has not logged");
        }
        return;
      }

      case "LEADER_FOUND":
        // A standalone server is its own leader.
        if (this.peer.matches("standalone")) return;
        if (!this.peer.hasTag("established") || this.peer.context["leader"] !== event["leader"]) {
          missing(`the broadcast phase of leader ${event["leader"]}`);
        }
        return;

      case "MEMBERSHIP_CHANGED":
        this.quorum = event["quorum"] as QuorumConfig;
        return;

      case "FOLLOWERINFO":
      case "OBSERVERINFO": {
        const [field, value] = carriedField(event.type, this.#introduced.get(name) ?? -1);
        if (event[field] !== value)
          missing(`${field} ${value}, as in the packet that was received`);
        return;
      }

      case "EPOCH_ANNOUNCED":
        if (event["epoch"] !== this.#epochAnnounced) missing(`epoch ${this.#epochAnnounced}`);
        return;
      case "SYNCHRONIZE":
        if (!this.#synchronizing) missing("that the leader is in the synchronization phase");
        return;
      case "SERVING":
        if (this.#serving) {
          this.#awaitingServing.delete(name);
        } else if (!this.#awaitingServing.has(name)) {
          missing("that the leader is in the broadcast phase");
        }
        return;

      case "MASTER_CONNECTED":
        if (!this.peer.matches("observing.discovery.awaitingLeaderInfo")) {
          missing("LEADER_CONNECTED first");
        }
        return;
      case "OBSERVING":
        if (!this.peer.matches("observing.broadcast"))
          missing("that the observer is in the broadcast phase");
        return;

      case "PROPOSED":
        if (!this.peer.matches("leading.broadcast"))
          missing("that the leader is in the broadcast phase");
        return;
      case "ESTABLISHED":
        if (!this.peer.hasTag("established")) missing("that the server is in the broadcast phase");
        return;

      case "HISTORY_SENT":
        if (this.#learners.get(name)?.historySent !== true) {
          missing("DIFF, TRUNC or SNAP sent first");
        }
        return;

      case "NOTIFICATION": {
        const { leader, zxid, electionEpoch, peerEpoch } = event["vote"] as Vote;
        const vote = [event["state"], leader, zxid, electionEpoch, peerEpoch].join(" ");
        this.crossServer.voteReceived(
          event["from"] as number,
          this.self,
          vote,
          this.file,
          this.line,
        );
        return;
      }
    }
  }

  /** Before its next step, a chart's requested packets and votes must all have been sent. */
  #checkAllSent(name: string): void {
    const missing = this.#firstUnsent(name);
    if (missing !== undefined) {
      this.refuse(
        "asked-for",
        `the next step of ${name}`,
        `that ${missing} is sent first, because the chart has requested it`,
      );
    }
  }

  #firstUnsent(name: string): string | undefined {
    if (name === "peer") return this.#leader?.missing;
    if (name === "election") return this.#votes.map(({ to }) => `a notification to ${to}`)[0];
    return this.#learners.get(name)?.missing;
  }

  /** Notes what the effects of the chart's last step allow or demand of the following lines. */
  #effects(name: string, chart: ChartReplay): void {
    // An established server sends its vote on every new channel, without an effect of its chart.
    if (name === "election") {
      this.#greeting =
        chart.state === "settled.established" ? (chart.context["proposal"] as Vote) : null;
    }
    if ((name === "election" || name === "peer") && this.#greeting !== null) {
      const { leader, zxid, electionEpoch, peerEpoch } = this.#greeting;
      this.crossServer.voteSent(
        this.self,
        "any",
        [this.#role(leader), leader, zxid, electionEpoch, peerEpoch].join(" "),
      );
    }

    const sid = chart.context["sid"] ?? -1;
    for (const effect of chart.asked) {
      const fact = factCausedBy(effect, sid);
      if (fact !== null) this.#causes.happened(fact);
      this.#effect(name, chart, effect);
    }
  }

  #effect(name: string, chart: ChartReplay, effect: AskedEffect): void {
    switch (effect.type) {
      case "leader.connect":
        this.#leader = new LeaderLink(effect["leader"] as ServerId, this);
        return;
      case "acceptedEpoch.write":
      case "currentEpoch.write":
        return this.#answers.forget(`snap/${effect.type.slice(0, -".write".length)}`);
      case "packet.send":
        return this.#linkOf(name === "peer" ? "leader" : name).ask(effect);
      case "snapshot.take":
        return this.disk.replaced(effect["zxid"] as Zxid);
      case "notification.broadcast":
        for (const to of (effect["to"] as ServerId[] | undefined) ?? votersOf(this.quorum)) {
          if (to !== this.self) {
            this.#votes.push({ to, vote: effect["vote"] as Vote, settled: false });
          }
        }
        return;
      case "notification.answer": {
        const { to, vote, settled, observes } = effect as unknown as {
          observes?: true;
          to: number;
          vote: Vote;
          settled: boolean;
        };
        this.#votes.push({ to, vote, settled, observes });
        return;
      }
      case "uncommitted.apply":
        this.disk.adopted = this.disk.durable;
        return;
      case "learners.listen":
        this.#epochAnnounced = null;
        this.#synchronizing = false;
        return;
      case "learners.announceEpoch":
        this.#epochAnnounced = effect["epoch"] as number;
        return;
      case "learners.synchronize":
        this.#synchronizing = true;
        return;
      case "broadcast.open":
        this.#serving = true;
        for (const learner of this.#learners.keys()) this.#awaitingServing.add(learner);
        return;
      case "broadcast.close":
        this.#serving = false;
        return;
      case "leader.tellUpToDate":
        if (this.#awaitingServing.delete(name)) return;
        if (!this.peer.hot("LEARNER_CAUGHT_UP") && !this.#servesObservers) {
          this.refuse("admitted", "LEARNER_CAUGHT_UP", "that the leader is in the broadcast phase");
        }
        return;
      case "leader.tellLinkClosed":
        this.#learners.delete(name);
        this.#awaitingServing.delete(name);
        if (!chart.matches("closed")) {
          this.refuse(
            "chart-step",
            `the connection of ${name} is reported as closed`,
            "that its chart is in the state closed",
          );
        }
        return;
    }
  }

  // --- what happens between steps

  /** A follower may be the observer master of any server without a vote. */
  get #servesObservers(): boolean {
    return this.peer.matches("following.broadcast");
  }

  /** The link of this name. An observer's link to a follower is named "master.ID". */
  #linkOf(name: string): LeaderLink | LearnerLink {
    const link = name.startsWith("learner.") ? this.#learners.get(name) : this.#leader;
    if (link instanceof LeaderLink && name.startsWith("master.")) {
      link.leader = Number(name.slice("master.".length)) as ServerId;
    }
    return (
      link ??
      this.refuse("admitted", `a packet of ${name}`, "packets only on a connection that is open")
    );
  }

  /** A packet from the leader is either hot, or the peer chart's next event. */
  #fromLeader(packet: string, zxid: number): void {
    const { peer } = this;
    const link = this.#linkOf("leader") as LeaderLink;
    link.received(packet, zxid as Zxid);

    if (peer.hot(packet)) return;
    this.#due = { chart: "peer", event: packet, zxid, otherwise: "LEADER_LOST" };
  }

  /** A packet from a learner is an event of its handler. A hot one must suit the peer chart too. */
  #fromLearner(name: string, packet: string, zxid: number): void {
    const link = this.#linkOf(name) as LearnerLink;
    link.received(packet, zxid as Zxid);

    const chart = this.#charts.get(name);
    if (chart?.hot(packet) !== true) {
      if (packet === "FOLLOWERINFO" || packet === "OBSERVERINFO") {
        this.#introduced.set(name, zxid);
      } else {
        this.#due = { chart: name, event: packet, zxid, otherwise: "BAD_PACKET" };
      }
      return;
    }

    const event = packet === "PING" || packet === "REVALIDATE" ? `LEARNER_${packet}` : packet;
    if (!this.peer.hot(event) && !this.#servesObservers) {
      this.refuse(
        "admitted",
        `${event} while ${this.peer.state}`,
        "a state that accepts this packet",
      );
    }
  }

  /** A learner logs only what was proposed to it, and a leader only in the broadcast phase. */
  #log(zxid: Zxid): void {
    const { peer } = this;
    if (peer.matches("following") || peer.matches("observing")) {
      const proposed = this.#leader?.proposed ?? (-1 as Zxid);
      if (zxid > proposed) {
        this.refuse(
          "caused",
          `${formatZxid(zxid)} logged`,
          `only a zxid that was proposed; the last proposal was ${formatZxid(proposed)}`,
        );
      }
    } else if (!peer.matches("leading.broadcast") && !peer.matches("standalone")) {
      this.refuse(
        "admitted",
        `${formatZxid(zxid)} logged while ${peer.state}`,
        "a state in which transactions are logged",
      );
    }

    this.disk.log(zxid);
  }

  /** A txn is applied only by a role that applies txns, or if the previous role has left it. */
  #apply(zxid: Zxid): void {
    const { peer } = this;
    const what = `${formatZxid(zxid)} applied`;
    if (zxid <= this.disk.adopted) return;

    // A standalone server is outside the proved protocol, so no refinement check judges this.
    if (peer.matches("standalone")) {
      if (zxid > this.disk.durable)
        this.refuse("caused", what, "LOG_APPENDED for this transaction first");
      return;
    }

    const isLearner = peer.matches("following") || peer.matches("observing");
    if (!isLearner && !peer.matches("leading.broadcast")) {
      this.refuse(
        "admitted",
        `${what} while ${peer.state}`,
        "a state in which transactions are applied",
      );
    }
  }

  /** A fact of the storage needs its answer from the disk, and is the cause of a chart's event. */
  #persisted(line: LineOf<"disk">): void {
    switch (line[2]) {
      case "LOG_APPENDED":
        this.disk.appended(line[3] as Zxid);
        this.#answers.logged(line[3] as Zxid);
        if (this.peer.hot("LOG_APPENDED")) return;
        this.#due = { chart: "peer", event: "LOG_APPENDED", zxid: line[3], otherwise: "" };
        return;

      case "SNAPSHOT_TAKEN":
        this.#answers.named(`snap/snapshot.${line[3].toString(16)}`);
        this.#causes.happened(factOf("SNAPSHOT_TAKEN", line[3]));
        return;

      case "EPOCH_WRITTEN":
        this.#checkAsked(factOf("disk EPOCH_WRITTEN", line[3], line[4]));
        this.#answers.named(`snap/${line[3]}`);
        this.#causes.happened(
          factOf(
            line[3] === "acceptedEpoch" ? "ACCEPTED_EPOCH_WRITTEN" : "CURRENT_EPOCH_WRITTEN",
            line[4],
          ),
        );
        return;

      case "RECOVERED": {
        const [, , , lastZxid, currentEpoch, acceptedEpoch] = line;
        this.#checkAsked(factOf("disk RECOVERED", lastZxid, currentEpoch, acceptedEpoch));
        this.disk.replaced(lastZxid as Zxid);
        this.#causes.happened(factOf("RECOVERED", lastZxid, currentEpoch, acceptedEpoch));
        this.#causes.happened(factOf("LOG_TRUNCATED", lastZxid, currentEpoch));
        return;
      }

      case "STORAGE_FAILED":
        this.#causes.happened(factOf("STORAGE_FAILED", line[3]));
    }
  }

  #checkAsked(fact: string): void {
    if (!this.#causes.take(fact))
      this.refuse("caused", fact, "that a chart has requested this disk operation");
  }

  /** A notification that leaves must be the next one that the election chart has asked for. */
  #voted([, , to, state, leader, zxid, electionEpoch, peerEpoch]: LineOf<"vote">): void {
    const asked = this.#votes.shift();
    const sentVote = [leader, zxid, electionEpoch, peerEpoch].join(" ");
    const found = `the notification ${sentVote} to ${to}, ${state}`;
    if (asked === undefined) {
      this.refuse(
        "asked-for",
        found,
        "no notification, because the election chart has requested none",
      );
    }

    const { vote } = asked;
    const wanted = [vote.leader, vote.zxid, vote.electionEpoch, vote.peerEpoch].join(" ");
    const settledRole = asked.observes ? "OBSERVING" : this.#role(vote.leader);
    const role = asked.settled ? settledRole : "LOOKING";
    if (asked.to !== to || wanted !== sentVote || role !== state) {
      this.refuse("asked-for", found, `${wanted} to ${asked.to}, ${role}`);
    }

    this.crossServer.voteSent(this.self, to, `${state} ${sentVote}`);
  }

  /** The state that the server names in its notifications once it has decided for this leader. */
  #role(leader: number): string {
    if (leader === this.self && (this.peer.matches("leading") || this.peer.matches("looking"))) {
      return "LEADING";
    }

    // A server without a history is no witness for a leader until it has that leader's history.
    const election = this.#charts.get("election")!;
    const awaitsHistory =
      election.state === "settled.awaitingEpoch" &&
      hasLostHistory(election.context as unknown as ElectionContext);
    return isVoter(this.quorum, this.self) && !awaitsHistory ? "FOLLOWING" : "OBSERVING";
  }
}

function describe(line: TraceLine): string {
  return line[1] === "step" ? `${line[2]} takes ${line[4].type}` : JSON.stringify(line.slice(1));
}

/** The id of the chart that has this name in a trace; null if there is none. */
export function machineOf(chart: string): string | null {
  if (chart === "transfer") return "leadership-transfer";
  if (
    ["peer", "election", "recovery", "storage", "serving", "reconfig", "suspicion"].includes(chart)
  ) {
    return chart;
  }
  if (chart === "observed") return "observed-server";
  if (chart.startsWith("login.")) return "login";
  return /^learner\.\d+$/.test(chart) ? "learner-handler" : null;
}

/** The data that an event has from the packet or fact that caused it. */
function carriedField(
  event: string,
  zxid: number,
): readonly [name: string, value: number | undefined] {
  switch (event) {
    case "LEADERINFO":
    case "NEWLEADER":
      return ["epoch", epochOf(zxid as Zxid)];
    case "FOLLOWERINFO":
    case "OBSERVERINFO":
      return ["acceptedEpoch", epochOf(zxid as Zxid)];
    case "DIFF":
    case "TRUNC":
    case "SNAP":
    case "ACK":
      return ["zxid", zxid];
    case "ACKEPOCH":
      return ["lastZxid", zxid];
    case "LOG_APPENDED":
      return ["upTo", zxid];
    default:
      return ["zxid", undefined];
  }
}
