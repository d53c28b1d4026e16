/**
 * The clients that the check `crowds` runs beside the load, to see whether they are affected.
 *
 * At each server, one session owns an ephemeral node. Every 50 ms it reads that node with a watch,
 * and writes it, unless its last write is unanswered. Ten more sessions only send pings, and a
 * newcomer connects every 100 ms.
 */

import { sleep } from "../../harness/processes/until.ts";
import { create, getData, setData } from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { BYSTANDER_TIMEOUT_MS, type Losses, noLosses } from "./case.ts";
import type { CaseClock } from "./case-clock.ts";
import { EPHEMERAL, range } from "./costs/cost.ts";
import { batchOf, Session } from "./session.ts";
import { type LongestWaits, noWaits, type WaitKind, Waits } from "./waits.ts";

const REQUEST_EVERY_MS = 50;
const NEWCOMER_EVERY_MS = 100;
const SAMPLE_EVERY_MS = 5;
const PING_EVERY_MS = 1300;
const PINGING_SESSIONS = 10;

export interface WatchedServer {
  readonly port: number;

  /** Reads the server's CPU time. */
  readonly cpuMs: () => number;

  /** The part of a core that it has. With less, it gets fewer requests and newcomers. */
  readonly cpuShare: number;
}

export class Bystanders implements Disposable {
  readonly losses: Losses = noLosses();

  /** The epochs in the answers to writes. Each leader has its own. */
  readonly #epochs = new Set<number>();

  readonly #sessions: Session[] = [];
  readonly #newcomers = new Set<TcpClient>();
  readonly #waits: Waits[] = [];
  readonly #timers: NodeJS.Timeout[] = [];

  /** For each server, a function that sends a write and measures its wait. */
  readonly #writers: (() => Promise<void>)[] = [];

  /** True from the intended loss of the leader until the next leader has committed a write. */
  #expectsElection = false;

  static async start(servers: readonly WatchedServer[], clock: CaseClock): Promise<Bystanders> {
    const bystanders = new Bystanders();
    await Promise.all(servers.map((server) => bystanders.#startAt(server, clock)));
    return bystanders;
  }

  get elections(): number {
    return this.#epochs.size - 1;
  }

  /** Forgets the figures so far. A request that was overdue still counts. */
  restartWaits(): void {
    for (const waits of this.#waits) {
      waits.longest = noWaits();
      waits.restartOpenWaits();
    }
  }

  /** The leader is to be killed. No wait counts until there is a new one. */
  expectElection(): void {
    this.#expectsElection = true;
    for (const session of this.#sessions) session.expectDisconnection();
  }

  /** The longest waits at any server. */
  longestWaits(): LongestWaits {
    const longest = noWaits();
    for (const kind of Object.keys(longest) as WaitKind[]) {
      longest[kind] = Math.max(...this.#waits.map((waits) => waits.longest[kind]));
    }
    return longest;
  }

  /** Waits for the last answers. Returns the kinds of requests that have ever been overdue. */
  async finish(): Promise<WaitKind[]> {
    for (const timer of this.#timers) clearInterval(timer);
    this.#every(PING_EVERY_MS, () => Promise.all(this.#sessions.map((session) => session.ping())));

    // One more write shows that each server still serves, and under which leader.
    for (const write of this.#writers) void write();
    await Promise.all(this.#waits.map(untilDecided));

    return [...new Set(this.#waits.flatMap(({ overdue }) => [...overdue]))];
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) clearInterval(timer);
    for (const session of this.#sessions) session.abandon();
    for (const newcomer of this.#newcomers) newcomer.drop();
  }

  async #startAt({ port, cpuMs, cpuShare }: WatchedServer, clock: CaseClock): Promise<void> {
    const waits = new Waits(cpuMs, () => clock.nowMs);
    this.#waits.push(waits);

    const path = `/bystander-${port}`;
    const read = batchOf([getData(path, true)]);
    const write = batchOf([setData(path, "still here")]);
    const active = this.#openSession(port);
    const pinging = range(PINGING_SESSIONS).map(() => this.#openSession(port));

    const sendWrite = async (batch = write) =>
      this.#recordEpoch(await waits.measure("write", active.send(batch)));
    this.#writers.push(sendWrite);

    void sendWrite(batchOf([create(path, { flags: EPHEMERAL })]));
    await untilDecided(waits);

    let pings = 0;
    this.#every(PING_EVERY_MS / PINGING_SESSIONS, () =>
      waits.measure("ping", pinging[pings++ % PINGING_SESSIONS]!.ping()),
    );

    this.#every(PING_EVERY_MS, () => active.ping());

    let isWriting = false;
    this.#every(REQUEST_EVERY_MS / cpuShare, async () => {
      // A client that has to connect again waits for its own timer, and a request behind a write
      // waits for that write. Neither would show how long the server needs for one answer.
      if (!active.isConnected || isWriting) return;

      isWriting = true;
      void waits.measure("read", active.send(read));
      await sendWrite();
      isWriting = false;
    });
    this.#every(NEWCOMER_EVERY_MS / cpuShare, () => this.#connectNewcomer(port, waits));
    this.#every(SAMPLE_EVERY_MS / cpuShare, async () => {
      if (!this.#expectsElection) await waits.sample();
    });
  }

  #openSession(port: number): Session {
    const options = { ports: [port], timeoutMs: BYSTANDER_TIMEOUT_MS, losses: this.losses };
    const session = new Session(options);
    this.#sessions.push(session);
    return session;
  }

  #every(ms: number, action: () => Promise<unknown>): void {
    this.#timers.push(setInterval(action, ms));
  }

  #recordEpoch(replyToWrite: { readonly zxid: number } | null): void {
    if (replyToWrite === null) return;

    const epoch = Math.floor(replyToWrite.zxid / 2 ** 32);
    if (this.#epochs.has(epoch)) return;
    this.#epochs.add(epoch);

    if (this.#expectsElection) {
      this.#expectsElection = false;
      for (const waits of this.#waits) waits.restartOpenWaits();
    }
  }

  async #connectNewcomer(port: number, waits: Waits): Promise<void> {
    if (this.#expectsElection) return;

    const newcomer = new TcpClient(port);
    this.#newcomers.add(newcomer);

    // If the listen backlog is full, the kernel tries again after a second, whatever the server
    // does meanwhile. So the wait begins when the kernel has made the connection.
    await new Promise((resolve) => newcomer.socket.once("connect", resolve).once("close", resolve));
    const isGranted = await waits.measure("connect", newcomer.openSession());

    if (isGranted) {
      await newcomer.close();
    } else if (!this.#expectsElection) {
      this.losses.disconnections++;
    }
    this.#newcomers.delete(newcomer);
  }
}

async function untilDecided(waits: Waits): Promise<void> {
  while (!waits.isDecided) {
    await sleep(SAMPLE_EVERY_MS);
    await waits.sample();
  }
}
