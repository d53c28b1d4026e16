/**
 * A well-behaved client: a read and a write every 50 ms, and sessions that only send pings. Measures delays and lost
 * sessions.
 */
import { create, getData, type RawRequest, setData } from "../../src/testing/support/raw-requests.ts";
import { TcpClient } from "../../src/testing/support/tcp-client.ts";
import { mainThreadMs } from "../load/process-usage.ts";

const EVERY_MS = 50;
const PING_EVERY_MS = 1300;
const SESSION_TIMEOUT_MS = 4000;
const PINGING_SESSIONS = 10;
const PATH = "/witness";

export interface Testimony {
  /** Milliseconds between a request and its answer, sorted. */
  readonly waitsMs: readonly number[];
  /**
   * The part of each wait during which the server's event loop was busy. On a busy machine, much of a wait is not
   * caused by the server.
   */
  readonly workMs: readonly number[];
  /** Number of requests that were never answered. */
  readonly unanswered: number;
  readonly lostConnections: number;
}

export class Witness {
  readonly #sessions: TcpClient[] = [];
  readonly #sent = new Map<number, { readonly atMs: number; readonly workMs: number }>();
  readonly #pid: number;
  readonly #timers: NodeJS.Timeout[] = [];
  #waitsMs: number[] = [];
  #workMs: number[] = [];
  #xid = 0;
  #lost = 0;

  private constructor(pid: number) {
    this.#pid = pid;
  }

  /** Reads and writes at the first port, which belongs to the process `pid`; sends pings to all ports. */
  static async start(ports: readonly number[], pid: number): Promise<Witness> {
    const witness = new Witness(pid);
    for (let i = 0; i <= PINGING_SESSIONS; i++) {
      const session = await TcpClient.open({
        port: ports[i % ports.length] as number,
        timeOut: SESSION_TIMEOUT_MS,
      });
      session.onLost = () => void witness.#lost++;
      witness.#sessions.push(session);
    }
    const [asking] = witness.#sessions as [TcpClient];
    asking.onReply = ({ xid }) => witness.#answered(xid);
    witness.#ask(asking, create(PATH));
    witness.#timers.push(
      setInterval(() => {
        witness.#ask(asking, getData(PATH));
        witness.#ask(asking, setData(PATH, "still here"));
      }, EVERY_MS),
      setInterval(() => {
        for (const session of witness.#sessions) session.ping();
      }, PING_EVERY_MS),
    );
    return witness;
  }

  /** Returns the measurements since the last call. */
  testify(): Testimony {
    const [waitsMs, workMs] = [sorted(this.#waitsMs), sorted(this.#workMs)];
    this.#waitsMs = [];
    this.#workMs = [];
    const longAgo = performance.now() - 1000;
    const unanswered = [...this.#sent.values()].filter(({ atMs }) => atMs < longAgo).length;
    return { waitsMs, workMs, unanswered, lostConnections: this.#lost };
  }

  async leave(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    for (const session of this.#sessions) session.drop();
  }

  #ask(session: TcpClient, request: RawRequest): void {
    this.#xid++;
    this.#sent.set(this.#xid, { atMs: performance.now(), workMs: mainThreadMs(this.#pid) });
    session.pipeline([request], this.#xid);
  }

  #answered(xid: number): void {
    const sent = this.#sent.get(xid);
    if (sent === undefined) return;
    this.#sent.delete(xid);
    this.#waitsMs.push(performance.now() - sent.atMs);
    this.#workMs.push(mainThreadMs(this.#pid) - sent.workMs);
  }
}

function sorted(values: readonly number[]): number[] {
  return [...values].sort((a, b) => a - b);
}
