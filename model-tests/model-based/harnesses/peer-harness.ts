/**
 * The test harness (see ../replay.ts) for the peer chart in a real server. The chart's
 * events are caused by inputs: votes of other servers, packets of a leader (learner-side.ts) or of
 * learners (leader-side.ts), answers of the disk, timers, and sockets. The outputs are read from
 * the server's effects and from its trace.
 */
import type { EventObject } from "xstate";
import type { PeerContext, PeerEvent } from "../../../spec/peer/setup.ts";
import {
  type Epoch,
  makeZxid,
  type ServerId,
  type Vote,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import type { Effect } from "../../../src/common/io/inputs-and-effects.ts";
import { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import {
  NOTIFICATION_VERSION,
  writeInitialMessage,
  writeNotification,
} from "../../../src/common/protocol/quorum/notification.ts";
import { VERSION_LINE } from "../../../src/common/protocol/quorum/peer-version.ts";
import { packetName } from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { COMMIT_MARK_FILE } from "../../../src/server/persistence/commit-mark.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";
import { IsolatedServer, isLogWrite, type Line, PacketReader, stepsIn } from "./isolated-server.ts";
import { LeaderSide } from "./leader-side.ts";
import { LearnerSide } from "./learner-side.ts";
import { OUTVOTED, type PeerVariant } from "./peer-alphabet.ts";
import { diskWith } from "./peer-disks.ts";

const ELECTION_PORT = 3888;
const QUORUM_PORT = 2888;
/** Events of the chart that come from the disk. */
const DISK_ANSWERS = [
  "ACCEPTED_EPOCH_WRITTEN",
  "CURRENT_EPOCH_WRITTEN",
  "LOG_TRUNCATED",
  "SNAPSHOT_TAKEN",
  "LOG_APPENDED",
] as const;
const TICK_MS = 2000;
const INIT_LIMIT = 5;
export const INIT_LIMIT_MS = INIT_LIMIT * TICK_MS;

export class PeerHarness extends RecordingHarness {
  readonly timers = "peer";
  readonly isolated: IsolatedServer;
  readonly #variant: PeerVariant;
  readonly #learner: LearnerSide;
  readonly #leader: LeaderSide;
  /** Election channels to the other servers, by id. */
  readonly #channels = new Map<number, number>();
  /** The socket of the server's connection to its leader; 0 if there is none. */
  #leaderSocket = 0;
  /** Whether the leader has accepted the connection. */
  #linked = false;
  #fromServer = new PacketReader();
  /** The epoch that the chart last requested to be written. */
  #epochWanted = 0;
  /** Whether learners may connect before the election is decided. */
  #listensEarly = false;
  /** The output that is expected when an observer's delay before an election is over. */
  #delayedLook = "";
  /** Events that the preparation of another event may cause. */
  #sideEvents: ReadonlySet<string> = new Set();

  constructor(variant: PeerVariant) {
    super();
    this.#variant = variant;
    this.isolated = new IsolatedServer(variant.self, configOf(variant), diskWith(variant.disk));
    this.#learner = new LearnerSide(this.isolated);
    this.#leader = new LeaderSide(this.isolated, variant);

    this.isolated.input({ type: "STARTED" });
    this.#readOutputs();
    for (const id of this.#others()) if (id > variant.self) this.#callFrom(id);
  }

  override mayFollow({ type }: EventObject): boolean {
    return (
      ["SETTLED", "HISTORY_LOGGED", "LEARNER_LEFT"].includes(type) ||
      this.#sideEvents.has(type) ||
      this.#electsAlone(type)
    );
  }

  override payloadIsOpen(type: string): boolean {
    return [
      "RECOVERED",
      "ELECTED",
      "STANDALONE_REFUSED",
      "STORAGE_FAILED",
      "TRUNC",
      "SNAP",
      "SETTLED",
      "LOG_APPENDED",
      "LEADERSHIP_TRANSFERRED",
    ].includes(type);
  }

  environmentKey(): string {
    const { pendingDiskOps } = this.isolated;
    const logging = pendingDiskOps.some(isLogWrite);
    let disk = "";
    if (pendingDiskOps.length > 0) disk = logging ? "logging" : "disk busy";
    return [disk, this.#learner.environmentKey(), this.#leader.environmentKey()].join(",");
  }

  provoke(event: EventObject, chart: Reference): Obstacle {
    this.#sideEvents = new Set();
    const reason = this.#provoke(event as PeerEvent, chart.context as unknown as PeerContext);

    // No event stands for the empty commit mark, but later steps wait for all earlier writes.
    if (event.type === "RECOVERED") {
      this.isolated.answer((effect) => "file" in effect && effect.file === COMMIT_MARK_FILE);
    }

    this.#readOutputs();
    return reason;
  }

  #provoke(event: PeerEvent, context: PeerContext): Obstacle {
    const { isolated } = this;
    if ((event.type as string).startsWith("xstate.after")) {
      return isolated.fire(`peer:${event.type}`) ? null : "that timer does not run";
    }

    switch (event.type) {
      case "STORAGE_FAILED":
        if (!isolated.failDisk(event.code)) {
          return "no disk operation is under way that could fail";
        }
        return this.#hasReceived(event.type)
          ? null
          : "the failed operation belonged to a cancelled snapshot";

      case "RECOVERED":
      case "STANDALONE_REFUSED":
      case "SETTLED":
      case "LOG_TRUNCATED":
        if (event.type === "LOG_TRUNCATED" && isolated.server.storage.health.damage !== null) {
          return "no TRUNC is under way";
        }
        // All other pending disk operations are answered first.
        this.#sideEvents = new Set(DISK_ANSWERS);
        return this.#answerDiskUntil(event.type, () => true);

      case "SNAPSHOT_TAKEN":
        return this.#answerDiskUntil(
          event.type,
          (file) => file.includes("snapshot") || file === "disk.list",
        );

      case "ACCEPTED_EPOCH_WRITTEN":
      case "CURRENT_EPOCH_WRITTEN": {
        const file = event.type === "ACCEPTED_EPOCH_WRITTEN" ? "acceptedEpoch" : "currentEpoch";

        // A leader that is a quorum by itself stores the ensemble's id between the two epochs.
        const isNeeded = (name: string) => name.includes(file) || name.startsWith("ensembleId");
        return this.#answerDiskUntil(event.type, isNeeded);
      }

      case "HISTORY_LOGGED":
        return "this event comes only in the same step as the disk's answer";

      case "LOG_APPENDED":
        return this.#appendLog(context);

      case "ELECTED":
        return this.#elect(event);

      case "TREE_DIFFERS":
      case "EPOCH_OVERTAKEN":
      case "DISK_UNUSABLE":
        // The tests in model-tests/scenarios cause them with heartbeats.
        isolated.act(() => isolated.server.member.peer.send(event));
        return null;

      case "LEADER_MISSED":
        isolated.clock.nowMs += TICK_MS;
        isolated.input({ type: "TIMER", id: "tick" });
        return this.#hasReceived(event.type)
          ? null
          : "the tree may have uncommitted txns, so read-only clients are not served";

      case "LEADER_CONNECTED":
        this.#linked = true;
        return this.#socketInput({ type: "SOCKET_CONNECTED", socket: this.#leaderSocket });

      case "LEADER_CONNECT_FAILED":
        return this.#socketInput({
          type: "SOCKET_CLOSED",
          socket: this.#leaderSocket,
          error: "refused",
        });

      case "OUTVOTED":
        return this.#outvote();

      case "LEADER_LOST":
        if (event.reason === OUTVOTED) return this.#outvote();
        if (!this.#linked) return "the link to the leader is not open yet";
        return this.#socketInput({
          type: "SOCKET_CLOSED",
          socket: this.#leaderSocket,
          error: event.reason,
        });

      case "MEMBERSHIP_CHANGED":
        return this.#reconfigure(event.quorum.voters);

      case "LISTEN_FAILED":
        isolated.input({ type: "LISTEN_FAILED", port: "quorum", error: event.message });
        return null;

      case "LEARNER_PING": {
        const obstacle = this.#leader.provoke(event, context, () => {});
        const isPassedOn = isolated.server.member.primary !== null || this.#hasReceived(event.type);
        return obstacle ?? (isPassedOn ? null : "the learner's handler has dropped the ping");
      }

      case "LEARNER_JOINED":
      case "EPOCH_ACKED":
      case "NEWLEADER_ACKED":
      case "LEARNER_LEFT":
      case "QUORUM_LOST":
      case "COUNTER_EXHAUSTED":
      case "LEADERSHIP_TRANSFERRED":
      case "ACK":
      case "REQUEST":
      case "LEARNER_REVALIDATE":
      case "LEARNER_CAUGHT_UP":
        return this.#leader.provoke(event, context, (types) => {
          this.#sideEvents = new Set(types);
        });

      default:
        if (this.#leaderSocket === 0) {
          return "the server has closed its link, so no packet of the leader arrives";
        }
        return this.#learner.send(event, this.#leaderSocket, context);
    }
  }

  expected(effect: ChartEffect, chart: Reference): readonly string[] {
    const context = chart.context as unknown as PeerContext;
    const { self } = this.#variant;

    switch (effect.type) {
      case "storage.recover":
      case "storage.repair":
        return [`recovery start null`];
      case "storage.distrust":
        this.#learner.takeUncommitted();
        this.#leader.takeUncommitted();
        return [];
      case "acceptedEpoch.write":
      case "currentEpoch.write":
        this.#epochWanted = effect["epoch"] as number;
        return [];
      case "log.truncate":
        return [`recovery start ${effect["zxid"]}`];

      case "election.start": {
        const look = `election LOOK ${effect["zxid"]} ${effect["currentEpoch"]}`;
        if (!this.#variant.delaysElections) return [look, ...this.#listensForElection()];

        this.#delayedLook = look;
        return [];
      }
      case "uncommitted.apply":
        return [...this.#learner.takeUncommitted(), ...this.#leader.takeUncommitted()];

      case "leader.connect":
        return [`dial s${effect["leader"]}:${QUORUM_PORT}`];
      case "leader.disconnect":
        return ["hangup leader"];
      case "packet.send":
        return [`leader ${sentPacket(effect, self)}`];
      case "history.open":
        this.#learner.opened(effect["after"] as Zxid);
        return [];
      case "history.log":
        return this.#learner.logged();
      case "learner.open":
        return [
          `election EPOCH_ESTABLISHED ${effect["epoch"]}`,
          ...this.#learner.served(context.kind),
        ];
      case "learner.close":
        this.#learner.closed();
        return [];

      case "learners.listen": {
        const isOpen = this.#listensEarly;
        this.#listensEarly = false;
        return isOpen ? [] : [`quorum listen ${QUORUM_PORT}`];
      }
      case "learners.close":
        this.#leader.ended();
        return ["quorum unlisten"];
      case "learners.announceEpoch":
        return this.#leader.expectedAtHandlers("EPOCH_ANNOUNCED");
      case "learners.synchronize":
        return this.#leader.expectedAtHandlers("SYNCHRONIZE");
      case "broadcast.open":
        this.#leader.opened(effect["epoch"] as number);
        return [
          `election EPOCH_ESTABLISHED ${effect["epoch"]}`,
          ...this.#leader.expectedAtHandlers("SERVING"),
        ];
      case "standalone.open":
        this.#leader.opened(0, context.lastZxid);
        return [];

      case "history.keep":
        return ["process exit 1 HISTORY_AT_STAKE"];
      case "server.exit":
        return [`process exit ${effect["code"]} ${this.#exitReason(effect["reason"] as string)}`];
      default:
        return [];
    }
  }

  /** An event about an epoch file may only arrive when the file contains that epoch. */
  expectedOf(event: EventObject): readonly string[] {
    const { type } = event;
    if (type === "ELECTED" && this.#variant.delaysElections) return [this.#delayedLook];

    if (
      type === "ELECTED" &&
      this.#listensEarly &&
      (event as PeerEvent & { leader: number }).leader !== this.#variant.self
    ) {
      this.#listensEarly = false;
      return ["quorum unlisten"];
    }

    if (type === "RECOVERED" && !this.#variant.standalone) {
      return [
        `recovered ${this.#epochOnDisk("accepted")} ` +
          `${"damaged" in event ? -1 : this.#epochOnDisk("current")}`,
      ];
    }

    return type === "ACCEPTED_EPOCH_WRITTEN" || type === "CURRENT_EPOCH_WRITTEN"
      ? [`epoch ${this.#epochWanted}`]
      : [];
  }

  expectedHot(handler: string): readonly string[] {
    return handler.startsWith("leader.") || handler.startsWith("standalone.")
      ? this.#leader.hot(handler)
      : this.#learner.hot(handler, this.#variant.kind);
  }

  /** A voter opens its quorum port when the election begins, unless the port is open already. */
  #listensForElection(): readonly string[] {
    if (this.#listensEarly || !this.#variant.voters.includes(this.#variant.self)) return [];
    this.#listensEarly = true;
    return [`quorum listen ${QUORUM_PORT}`];
  }

  /** The reason without its details, because the environment determines which file failed. */
  #exitReason(reason: string): string {
    return reason.split(":")[0] as string;
  }

  #electsAlone(type: string): boolean {
    return type === "ELECTED" && this.#variant.voters.length === 1;
  }

  #others(): number[] {
    return [...this.#variant.voters, ...this.#variant.observers].filter(
      (id) => id !== this.#variant.self,
    );
  }

  #socketInput(input: Parameters<IsolatedServer["input"]>[0]): string | null {
    if (this.#leaderSocket === 0) return "there is no link to a leader";
    this.isolated.input(input);
    return null;
  }

  /** Whether the peer chart has got this event since the trace was last read. */
  #hasReceived(type: string): boolean {
    return stepsIn(this.isolated.lines).some(
      ({ chart, event }) => chart === "peer" && event.type === type,
    );
  }

  /** Answers the disk's operations on the chosen files until the peer chart gets the event. */
  #answerDiskUntil(type: string, chosen: (file: string) => boolean): string | null {
    const { isolated } = this;
    const which = (effect: {
      readonly type: string;
      readonly file?: string;
      readonly from?: string;
    }) => chosen(effect.file ?? effect.from ?? effect.type);
    for (;;) {
      if (this.#hasReceived(type)) return null;
      if (!isolated.answer(which)) return "no pending disk operation leads to this event";
    }
  }

  #appendLog(context: PeerContext): string | null {
    const { isolated } = this;
    if (context.standalone && !this.#leader.writeAlone())
      return "the client's request has caused no write to the log";
    if (!isolated.answer(isLogWrite)) return "no write to the log is under way";

    const appended = isolated.lines.findLast(
      ([, kind, fact]) => kind === "disk" && fact === "LOG_APPENDED",
    );
    if (appended === undefined)
      return "the log was replaced, so the end of that write is not reported";
    this.#learner.durableUpTo = appended[3] as Zxid;
    this.#leader.durableUpTo = appended[3] as Zxid;
    return null;
  }

  #epochOnDisk(kind: string): string {
    // The second line is the server's own epoch metadata.
    return String(this.isolated.disk.files("snap").get(`${kind}Epoch`)).split("\n", 1)[0] as string;
  }

  // --- the election

  /** Another server opens its election channel to this one. */
  #callFrom(id: number): void {
    const socket = this.isolated.accept("election");
    const writer = new JuteWriter(64);
    writeInitialMessage(writer, { sid: id as ServerId, addresses: [`s${id}:${ELECTION_PORT}`] });
    this.isolated.data(socket, writer.take());
    this.#channels.set(id, socket);
    this.#readOutputs();
  }

  /** The other voters agree with this server's vote for itself, or say that they have a leader. */
  #elect({ leader, doubtsLeader }: Extract<PeerEvent, { type: "ELECTED" }>): string | null {
    const chart = this.isolated.server.member.election?.chart;
    if (chart === undefined) return "a standalone server has no election";

    // An observer may still wait before it begins the election and opens its channels.
    const timers = [...this.isolated.host.timers.keys()];
    const delay = timers.find((id) => id.startsWith("observed:xstate.after.lookDelay"));
    if (delay !== undefined) {
      this.isolated.fire(delay);
      this.#readOutputs();
    }

    if (chart.matches("settled")) return "the election has ended, and no other one has begun";

    const { round, initialVote } = chart.context;
    const { self } = this.#variant;
    const voters = this.#variant.voters.filter((id) => id !== self);
    const vote: Vote = {
      ...initialVote,
      leader,
      zxid: Math.max(initialVote.zxid, 1) as Zxid,
      electionEpoch: round,
      // An empty server doubts a leader that has been a member, but not one that has run alone.
      ...(doubtsLeader && { peerEpoch: 1 as Epoch, zxid: makeZxid(1, 1) }),
    };

    for (const from of voters) {
      if (leader === self) {
        this.#notify(from, initialVote, "LOOKING");
      } else {
        this.#notify(from, vote, from === leader ? "LEADING" : "FOLLOWING");
      }
    }
    return null;
  }

  /** The other voters have begun a later round, so the elected leader has no chance any more. */
  #outvote(): string | null {
    const chart = this.isolated.server.member.election?.chart;
    if (!chart?.matches("settled.awaitingEpoch")) return "no elected leader waits for its epoch";

    const { round, initialVote } = chart.context;
    const voters = this.#variant.voters.filter((id) => id !== this.#variant.self);
    const leader = voters[0] as ServerId;
    const vote = { ...initialVote, leader, zxid: 1 as Zxid, electionEpoch: round + 1 };

    const hasEnded = () => this.#hasReceived("LEADER_LOST") || this.#hasReceived("OUTVOTED");
    for (const from of voters) {
      if (!hasEnded()) this.#notify(from, vote, "LOOKING");
    }
    return hasEnded() ? null : "the other servers' votes do not arrive";
  }

  /** Tells the server that the txn of a reconfig to these voters was applied. */
  #reconfigure(voters: readonly number[]): string | null {
    const { member } = this.isolated.server;
    if (!member.peer.hasTag("established")) return "txns are committed only in the broadcast phase";

    const servers = voters.map((id) => `${serverLine(id)}:participant`);
    const version = makeZxid(member.peer.context.newEpoch, 1).toString(16);
    this.isolated.act(() => member.reconfigApplied([...servers, `version=${version}`].join("\n")));
    return null;
  }

  #notify(from: number, vote: Vote, state: "LOOKING" | "FOLLOWING" | "LEADING"): void {
    const socket = this.#channels.get(from);
    if (socket === undefined) return;
    const writer = new JuteWriter(256);
    writeNotification(writer, { state, vote, version: NOTIFICATION_VERSION, config: "" });
    this.isolated.data(socket, writer.take());
  }

  // --- what the server did

  /** Reads the server's trace and effects. Reading an effect may cause further ones. */
  #readOutputs(): void {
    for (;;) {
      const lines = this.isolated.takeLines();
      const effects = this.isolated.takeEffects();
      if (lines.length + effects.length === 0) return;

      this.#readLines(lines);
      for (const effect of effects) this.#readEffect(effect);
    }
  }

  #readLines(lines: readonly Line[]): void {
    for (const { chart, event, to } of stepsIn(lines)) {
      if (chart === "peer" && event.type !== "xstate.init") {
        this.steps.push({ event, to });
        const file = /^(ACCEPTED|CURRENT)_EPOCH_WRITTEN$/.exec(event.type)?.[1]?.toLowerCase();
        if (file !== undefined) this.outputs.push(`epoch ${this.#epochOnDisk(file)}`);
        if (event.type === "RECOVERED" && !this.#variant.standalone) {
          const { acceptedEpoch, currentEpoch } = event as unknown as PeerContext;
          this.outputs.push(`recovered ${acceptedEpoch} ${currentEpoch}`);
        }
      } else if (chart === "recovery" && event.type === "xstate.init") {
        const { input } = event as unknown as { input: { truncateTo: number | null } };
        this.outputs.push(`recovery start ${input.truncateTo}`);
      } else if (chart === "election" && event.type === "LOOK") {
        const { zxid, currentEpoch } = event as unknown as { zxid: number; currentEpoch: number };
        this.outputs.push(`election LOOK ${zxid} ${currentEpoch}`);
      } else if (chart === "election" && event.type === "EPOCH_ESTABLISHED") {
        this.outputs.push(
          `election EPOCH_ESTABLISHED ${(event as unknown as { epoch: number }).epoch}`,
        );
      } else if (
        chart.startsWith("learner.") &&
        ["EPOCH_ANNOUNCED", "SYNCHRONIZE", "SERVING"].includes(event.type)
      ) {
        this.outputs.push(`told:${chart} ${event.type}`);
      }
    }

    for (const [, kind, zxid] of lines) {
      if (kind === "log" || kind === "apply") this.outputs.push(`${kind} ${zxid}`);
    }
  }

  #readEffect(effect: Effect): void {
    switch (effect.type) {
      case "timer.set":
        if (effect.id.startsWith("peer:")) {
          this.outputs.push(`timer ${effect.id} ${effect.delayMs}`);
        }
        return;
      case "timer.clear":
        if (effect.id.startsWith("peer:")) this.outputs.push(`timer ${effect.id} off`);
        return;
      case "socket.connect":
        this.#dialled(effect.socket, effect.host, effect.port);
        return;
      case "socket.destroy":
        if (effect.socket === this.#leaderSocket && effect.socket !== 0) {
          this.outputs.push("hangup leader");
          this.#learner.linkClosed();
          this.#leaderSocket = 0;
        }
        return;
      case "socket.write":
        if (effect.socket === this.#leaderSocket) {
          for (const { type, zxid, data } of this.#fromServer.read(effect.bytes)) {
            this.outputs.push(`leader ${packetName(type)} ${zxid} ${hexWithoutLineage(data)}`);
          }
        } else {
          this.#leader.received(effect.socket, effect.bytes);
        }
        return;
      case "listen":
        if (effect.port === "quorum") this.outputs.push(`quorum listen ${effect.number}`);
        return;
      case "unlisten":
        this.outputs.push("quorum unlisten");
        return;
      case "process.exit":
        this.outputs.push(`process exit ${effect.code} ${this.#exitReason(effect.reason)}`);
        return;
      default:
    }
  }

  #dialled(socket: number, host: string, port: number): void {
    if (port === QUORUM_PORT) {
      this.#leaderSocket = socket;
      this.#linked = false;
      this.#fromServer = new PacketReader();
      this.outputs.push(`dial ${host}:${port}`);
      return;
    }

    // An election channel opens at once, if this server has the larger id.
    const id = Number(host.slice(1));
    if (id > this.#variant.self) return;
    this.#channels.set(id, socket);
    this.isolated.input({ type: "SOCKET_CONNECTED", socket });
  }
}

/** The lineage and the standing in an introduction are not the peer chart's. */
function hexWithoutLineage(data: Buffer | null): string {
  const text = data?.toString("latin1").replace(/\n#(lineage|standing)=.*/g, "") ?? "";
  return Buffer.from(text, "latin1").toString("hex");
}

/** The output that is expected for the effect `packet.send`: name, zxid, and data in hex. */
function sentPacket(effect: ChartEffect, self: number): string {
  const epoch = effect["epoch"] as number;
  const packet = effect["packet"] as string;
  if (packet === "ACK") return `ACK ${makeZxid(epoch, 0)} `;

  const data = Buffer.alloc(packet === "ACKEPOCH" ? 4 : 20);
  if (packet === "ACKEPOCH") {
    data.writeInt32BE(epoch);
    return `ACKEPOCH ${effect["zxid"]} ${data.toString("hex")}`;
  }

  // FOLLOWERINFO or OBSERVERINFO: the server's id, the protocol version, and the ensemble's id.
  data.writeBigInt64BE(BigInt(self));
  data.writeInt32BE(0x10000, 8);
  const lines = Buffer.from(`${VERSION_LINE}\n#secret=none\n#ensemble=none`);
  return `${packet} ${makeZxid(epoch, 0)} ${data.toString("hex")}${lines.toString("hex")}`;
}

const serverLine = (id: number): string => `server.${id}=s${id}:${QUORUM_PORT}:${ELECTION_PORT}`;

/** The lines of the server's zoo.cfg. */
function configOf(variant: PeerVariant): string[] {
  const { self, standalone, voters, observers, promotesObservers } = variant;
  const lines = [
    `tickTime=${TICK_MS}`,
    `initLimit=${INIT_LIMIT}`,
    "syncLimit=2",
    "dataDir=/data",
    "clientPort=2181",
    "readonlymode.enabled=true",
    "zoetrope.apacheSessionPasswords=true",
  ];
  lines.push("preAllocSize=64");
  if (standalone) return lines;

  lines.push("standaloneEnabled=false");
  for (const id of voters) lines.push(serverLine(id));
  for (const id of observers) lines.push(`${serverLine(id)}:observer`);
  if (variant.delaysElections) lines.push("observer.reconnectDelayMs=1000");
  if (promotesObservers) lines.push("reconfigEnabled=true");
  if (observers.includes(self)) lines.push("peerType=observer");
  return lines;
}
