/**
 * Plays one path (paths.ts) of the check `zab`. "The server" is the one real process under
 * test. Its four peers are Zoetrope's production code on the simulated host, so the server gets
 * only what correct peers can send. The path decides the elections, when each packet of a handshake
 * arrives, and when the peers' disks work.
 */
import { mkdirSync, mkdtempSync, watch } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CpuAdjustedClock } from "../../../harness/processes/cpu-adjusted-clock.ts";
import { Ensemble } from "../../../harness/processes/ensemble.ts";
import type { ServerPorts } from "../../../harness/processes/ports.ts";
import { ServerProcess } from "../../../harness/processes/server-process.ts";
import type { System } from "../../../harness/processes/system.ts";
import { sleep } from "../../../harness/processes/until.ts";
import { serverLine, zooCfg } from "../../../harness/processes/zoo-cfg.ts";
import { bytesOf, create, type RawRequest } from "../../../harness/wire/raw-requests.ts";
import type { Epoch, PeerState, SessionId, Vote } from "../../../spec/vocabulary.ts";
import { UsageError } from "../../../src/cli/command-line.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import {
  PacketType,
  writeRequestPacket,
} from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { parseConfig, withMyId } from "../../../src/server/config/config.ts";
import { VirtualClock } from "../../../src/testing/host/clock.ts";
import { SimServer } from "../../../src/testing/host/sim-server.ts";
import { Random } from "../../../src/testing/random.ts";
import { Judge } from "./judge.ts";
import type { Link } from "./link.ts";
import { after, DECISIONS, type Position, START, STEPS, type Step } from "./paths.ts";
import { readStored } from "./stored.ts";
import { SERVER, Switchboard } from "./switchboard.ts";

/** These peers take part in every epoch, and are a quorum of the five servers. */
const REGULARS = [2, 3, 4] as const;

/** This peer joins only when the server leads, and is then the learner that the path is about. */
const STRAGGLER = 1;

/** The number of txns of the step "propose-many". */
const MANY = 200;

/** No timeout of Zab ends within the time that the server has for an answer. */
const SETTINGS = [
  "tickTime=100",
  "initLimit=3000",
  "syncLimit=3000",
  "preAllocSize=64",
  "zoetrope.suspectAfter=0",
];

const ANSWER_WITHIN_MS = 20_000;
const SESSION_MS = 3_600_000;

/** The time that the server gets to act on the last packets, before a fault and after a finding. */
const REACTION_MS = { fault: 15, finding: 150 };

/** The result of a play. */
export interface Played extends Pick<Judge, "findings" | "counts" | "transcript"> {
  /** The steps that were taken, up to the first finding. */
  readonly path: readonly Step[];

  /** The server's output. */
  readonly log: string;
}

/** Thrown to end a play at its first finding. */
class Ended extends Error {}

/**
 * Starts a new server, and plays the steps. `ports` are those of all five servers.
 * @throws UsageError if the server does not start
 */
export async function play(
  system: System,
  ports: readonly ServerPorts[],
  steps: Iterable<Step>,
): Promise<Played> {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-zab-"));
  const server = new ServerProcess({
    ...system,
    ports: ports[SERVER - 1]!,
    directory,
    zooCfg: configOf(SERVER, ports, directory),
  });
  await using _ = new Ensemble([server], directory);
  return await new Player(server, ports).play(steps);
}

function configOf(id: number, ports: readonly ServerPorts[], dataDir: string): string {
  return zooCfg(dataDir, ports[id - 1]!.client, [
    ...SETTINGS,
    ...ports.map((member) => serverLine(member)),
  ]);
}

const isMoreRecent = (one: Vote, other: Vote): boolean =>
  (one.peerEpoch - other.peerEpoch || one.zxid - other.zxid) > 0;

/** The paths begin the first epoch with a quorum, and not with all five servers. */
function startPeer(peer: SimServer): void {
  const epoch = Number.parseInt(String(peer.disk.files("snap").get("currentEpoch")), 10);
  if (!(epoch > 0)) peer.disk.put("data", "force-new-ensemble", Buffer.alloc(0));
  peer.start();
}

class Player {
  readonly #server: ServerProcess;
  readonly #peers: readonly SimServer[];
  readonly #clock = new VirtualClock();
  readonly #judge = new Judge(() => this.#frozen(() => readStored(this.#server.filesDir)));
  readonly #network: Switchboard;
  readonly #timeoutClockMs = new CpuAdjustedClock(() => [
    process.pid,
    ...(this.#server.running ? [this.#server.pid] : []),
  ]).nowMs;
  #position = START;

  /** The leader's vote. */
  #elected!: Vote;

  /** The session of the current epoch's txns; null before its first txn. */
  #session: SessionId | null = null;
  #requests = 0;
  #isRestarting = false;

  constructor(server: ServerProcess, ports: readonly ServerPorts[]) {
    this.#server = server;
    this.#network = new Switchboard(ports, this.#clock, this.#judge);

    this.#peers = [STRAGGLER, ...REGULARS].map(
      (id) =>
        new SimServer({
          name: String(id),
          clock: this.#clock,
          network: this.#network,
          random: new Random(id),
          diskDelayMs: () => 0.1,
          config: withMyId(
            parseConfig(`${configOf(id, ports, "/data")}commitLogCount=${1.5 * MANY}`, "zoo.cfg"),
            String(id),
          ).config,
          logger: ({ level, message, data }) => {
            if (level === "error" && data?.["code"] !== "DISK_STALLED") {
              this.#judge.reportIfFirst(
                "NoUnexpectedMessage",
                "A peer reports an error",
                `${message} ${JSON.stringify(data)}`,
              );
            }
          },
        }),
    );
  }

  async play(steps: Iterable<Step>): Promise<Played> {
    const server = this.#server;
    const judge = this.#judge;
    const path: Step[] = [];

    mkdirSync(server.filesDir);

    // The files are judged at the very moment at which currentEpoch changes.
    const watcher = watch(server.filesDir, (_, name) => {
      if (name === "currentEpoch") judge.files();
    });

    server.on("ended", (how, expected) =>
      judge.require(
        "Progress",
        expected,
        this.#isRestarting ? "It does not start again after a crash" : "It ends by itself",
        `It has ended with ${how}.`,
      ),
    );

    try {
      await this.#network.open();
      server.start();
      for (const peer of this.#peers) startPeer(peer);
      await this.#ballot().catch(() =>
        Promise.reject(
          new UsageError(
            `The server does not start to vote. Its output:\n${server.log.slice(-2000)}`,
          ),
        ),
      );

      for (const step of steps) {
        path.push(step);
        await this.#take(step);
      }
      await this.#finish();
    } catch (error) {
      if (!(error instanceof Ended)) throw error;
      await sleep(REACTION_MS.finding);
    } finally {
      watcher.close();
      this.#network.close();
    }

    return {
      findings: judge.findings,
      counts: judge.counts,
      transcript: judge.transcript,
      path,
      log: server.log,
    };
  }

  /** Whatever has happened, the server must come to serve the committed tree. */
  async #finish(): Promise<void> {
    this.#judge.transcript.push("The path is over. All goes on without faults.");
    const ending: Step[] = [
      "peer-leads",
      ...DECISIONS,
      "FOLLOWERINFO",
      "ACKEPOCH",
      "HISTORY_SENT",
      "ACK",
      "commit",
    ];

    for (const step of ending) if (after(this.#position, step) !== null) await this.#take(step);
    await this.#compareTree();
  }

  /** Performs a step, and waits for what must follow from it. */
  async #take(step: Step): Promise<void> {
    const from = this.#position;
    const to = after(this.#position, step)!;
    this.#judge.transcript.push(`${step}: ${STEPS[step]}`);

    await this.#perform(step, from, to);
    this.#position = to;

    if (!to.chart.hasTag("handshake")) await this.#awaitHistory();
    if (to.chart.matches("streaming") && !from.chart.matches("streaming")) {
      await this.#compareTree();
    }

    this.#settle();
  }

  async #perform(step: Step, from: Position, to: Position): Promise<void> {
    const judge = this.#judge;
    switch (step) {
      case "peer-leads":
      case "server-leads":
        return this.#elect({ wantsServer: step === "server-leads" });
      case "EPOCH_ANNOUNCED":
      case "SYNCHRONIZE":
      case "SERVING":
        return this.#decide(to.decisions);
      case "FOLLOWERINFO":
        await this.#join();
        return this.#pass(1);
      case "ACKEPOCH":
        return this.#pass(2);
      case "HISTORY_SENT":
        return this.#link.allowNewLeader();
      case "ACK":
        if (!from.chart.matches("streaming")) return this.#pass(3);
        return this.#until("acknowledge a txn", () => judge.acknowledged === judge.proposed);
      case "propose":
      case "propose-many":
        return this.#propose(step === "propose" ? 1 : MANY);
      case "commit":
        this.#setDisksStalled(false);
        return this.#until("commit", () => judge.committed === judge.proposed);
      default:
        return this.#fault(step, { endsEpoch: to.leader === null });
    }
  }

  /** Decides an election. As in a real one, the winner has the most recent history of a quorum. */
  async #elect({ wantsServer }: { wantsServer: boolean }): Promise<void> {
    const own = await this.#ballot();
    await this.#until("let its peers start", () =>
      REGULARS.every((id) => this.#election(id) !== null),
    );

    const best = REGULARS.map((id) => this.#election(id)!.context.initialVote as Vote).reduce(
      (a, b) => (isMoreRecent(b, a) ? b : a),
    );
    const serverLeads = wantsServer && !isMoreRecent(best, own);
    if (wantsServer && !serverLeads) {
      this.#judge.transcript.push("  Its history is too old for that, so a peer leads.");
    }

    this.#elected = serverLeads ? own : best;
    this.#judge.elected(this.#elected.zxid);
    this.#session = null;

    if (serverLeads) {
      this.#network.answer(new Map(REGULARS.map((id) => [id, "LOOKING"])), own);
    } else {
      this.#appoint(best.leader);
    }

    for (const id of this.#followers) this.#appoint(id);
    await this.#until("listen as the leader", () =>
      this.#followers.every((id) => this.#hasConnected(id)),
    );
  }

  /** Lets the followers' handshakes go on, until the leader has made this number of decisions. */
  async #decide(decisions: number): Promise<void> {
    const links = this.#followers.map((id) => this.#network.links.get(id)!);
    for (const link of links) {
      link.allowNewLeader();
      link.allow(decisions);
    }
    await this.#until(`get to ${DECISIONS[decisions - 1]}`, () =>
      links.every(
        ({ sent, fromLeader }) => sent > decisions || fromLeader.has(PacketType.UPTODATE),
      ),
    );
  }

  /** Tells the learner who leads, and waits until it has connected to that leader. */
  async #join(): Promise<void> {
    const { leader } = this.#elected;
    if (leader === SERVER) {
      await this.#until("let its learner go", () => this.#election(STRAGGLER) !== null);
    }

    const vote =
      leader === SERVER
        ? (this.#election(STRAGGLER)!.context.initialVote as Vote)
        : await this.#ballot();

    // A leader would yield to a learner with a more recent history, unless it is established.
    if (isMoreRecent(vote, this.#elected)) await this.#decide(DECISIONS.length);

    // Settled servers name their new epoch. A learner with a history would refuse an empty leader.
    const peerEpoch = Math.max(
      this.#elected.peerEpoch,
      ...REGULARS.map((id) => this.#peers[id - 1]!.server!.member.peer.context.currentEpoch),
    ) as Epoch;
    const settledVote = { ...this.#elected, peerEpoch };

    if (leader === SERVER) {
      this.#appoint(STRAGGLER, settledVote);
    } else {
      this.#network.answer(
        new Map(
          REGULARS.map((id): [number, PeerState] => [id, id === leader ? "LEADING" : "FOLLOWING"]),
        ),
        settledVote,
      );
    }

    await this.#until("connect", () => this.#hasConnected(this.#learner));
  }

  /** Waits until the leader has sent its history to the learner, up to NEWLEADER. */
  async #awaitHistory(): Promise<void> {
    const isSent = () => this.#link.fromLeader.has(PacketType.NEWLEADER);
    const peer = this.#peers[this.#elected.leader - 1];
    this.#settle();

    // A peer that leads may have to read its log, so its disk must work. That commits nothing: with
    // the server it is still no quorum.
    if (peer !== undefined && !isSent()) peer.isDiskStalled = false;
    await this.#until("send a history", () => isSent() || this.#judge.beginsAgain(this.#link));

    if (!this.#judge.beginsAgain(this.#link)) return;

    // After a TRUNC to the start of an epoch, the learner repeats the handshake.
    this.#link.close();
    await this.#join();
    await this.#pass(1);
    await this.#pass(2);
    await this.#until("send a history", isSent);
  }

  /** Waits until the learner has sent this number of handshake packets, and lets them arrive. */
  async #pass(packets: number): Promise<void> {
    await this.#until(
      `answer ${packets === 2 ? "LEADERINFO" : "NEWLEADER"}`,
      () => this.#link.sent >= packets,
    );

    this.#link.allow(packets);
  }

  /**
   * Makes the leader propose txns, by requests that seem to come from a follower. The first txn of
   * an epoch opens their session. The peers' disks stall, so that nothing is committed yet.
   */
  async #propose(count: number): Promise<void> {
    const follower = this.#followers[0]!;
    this.#setDisksStalled(true);
    const last = (this.#session === null ? 0 : this.#judge.proposed % 2 ** 32) + count;
    const before = this.#judge.proposed;

    for (let left = count; left > 0; left--) {
      this.#requests++;
      const cxid = this.#requests;
      const [op, write]: RawRequest =
        this.#session === null
          ? [OpCode.createSession, (writer) => writer.int(SESSION_MS)]
          : create(`/n${cxid}`);
      this.#session ??= ((BigInt(follower) << 56n) + BigInt(cxid)) as SessionId;
      const request = { sessionId: this.#session, cxid, op, body: bytesOf(write) };
      this.#network.links
        .get(follower)!
        .learnerWrote(bytesOf((writer) => writeRequestPacket(writer, request, [])));
    }

    await this.#until(
      "propose",
      () => this.#judge.proposed > before && this.#judge.proposed % 2 ** 32 >= last,
    );
  }

  /**
   * Breaks the learner's link, or crashes the server or all peers, and restarts what has crashed.
   */
  async #fault(step: Step, { endsEpoch }: { endsEpoch: boolean }): Promise<void> {
    await sleep(REACTION_MS.fault);
    this.#settle();

    const killed = step === "server-crashes" ? this.#server.kill() : null;
    this.#network.links.get(this.#learner)?.close();
    if (endsEpoch) {
      for (const peer of this.#peers) peer.crash({ losesPower: false });
      this.#setDisksStalled(false);
      for (const peer of this.#peers) startPeer(peer);
    }

    if (killed !== null) {
      await killed;
      this.#network.serverEnded();
      this.#judge.files();
      this.#isRestarting = true;
      this.#server.start();
    }

    if (endsEpoch || this.#learner === SERVER) await this.#ballot();
    this.#isRestarting = false;
  }

  /** Waits until the server has applied all that is committed, and judges its number of nodes. */
  async #compareTree(): Promise<void> {
    let nodes = 0;
    await this.#until("serve what is committed", async () => {
      const answer = await this.#server.ask("srvr").catch(() => "");
      const [, zxid, count] = /^Zxid: (\w+).*^Node count: (\d+)/ms.exec(answer) ?? [];
      nodes = Number(count);
      return zxid !== undefined && this.#judge.lastTxn(Number(zxid)) === this.#judge.committed;
    });
    this.#judge.checkNodeCount(nodes);
  }

  /** Waits until the server looks for a leader. Judges and returns its vote. */
  async #ballot(): Promise<Vote> {
    await this.#until("look for a leader", () => this.#network.isAsked);
    const { vote } = this.#network.ballot!;
    this.#judge.voted(vote);
    this.#settle();
    return vote;
  }

  /** The election chart of a peer; null unless the peer looks for a leader. */
  #election(id: number) {
    const chart = this.#peers[id - 1]!.server?.member.election?.chart;
    return chart?.matches("looking") ? chart : null;
  }

  /** Ends a peer's election with the leader that the path has chosen. */
  #appoint(id: number, vote: Vote = this.#elected): void {
    // Any input begins a turn, at whose end the effects are performed.
    this.#peers[id - 1]!.input({ type: "LISTENING", port: "client" });
    this.#election(id)!.send({ type: "APPOINTED", vote });
    this.#settle();
  }

  #setDisksStalled(isStalled: boolean): void {
    for (const id of REGULARS) this.#peers[id - 1]!.isDiskStalled = isStalled;
  }

  get #followers(): number[] {
    return REGULARS.filter((id) => id !== this.#elected.leader);
  }

  /** The learner whose link the path is about. */
  get #learner(): number {
    return this.#elected.leader === SERVER ? STRAGGLER : SERVER;
  }

  get #link(): Link {
    return this.#network.links.get(this.#learner)!;
  }

  #hasConnected(id: number): boolean {
    const link = this.#network.links.get(id);
    return link?.isOpen === true && link.sent > 0;
  }

  /** Pauses the server during a read of its files. If it ran on, a wrong order could go unseen. */
  #frozen<T>(read: () => T): T {
    if (!this.#server.running) return read();
    this.#server.pause();
    try {
      return read();
    } finally {
      this.#server.resume();
    }
  }

  /**
   * Lets the peers work for 3 ms of their virtual time.
   * @throws Ended after any finding
   */
  #settle(): void {
    const untilMs = this.#clock.nowMs + 3;
    while (this.#clock.next(untilMs));

    if (this.#judge.findings.length > 0) throw new Ended();
  }

  /**
   * Lets the peers work until the condition holds. If that takes too long, the finding is "It does
   * not" followed by `what`.
   */
  async #until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const untilMs = this.#timeoutClockMs() + ANSWER_WITHIN_MS;

    this.#settle();
    while (!(await holds())) {
      if (this.#timeoutClockMs() > untilMs) {
        this.#judge.require(
          "Progress",
          false,
          `It does not ${what}`,
          `It had ${ANSWER_WITHIN_MS / 1000} s.`,
        );
      }
      await sleep(3);
      this.#settle();
    }
  }
}
