/**
 * A well-behaved client: a read and a write every 50 ms, and sessions that only send pings.
 * Measures delays and lost sessions.
 */
import {
  create,
  getData,
  type RawRequest,
  setData,
} from "../../src/testing/support/raw-requests.ts";
import { TcpClient } from "../../src/testing/support/tcp-client.ts";
import { mainThreadMs } from "../load/process-usage.ts";

const EVERY_MS = 50;
const PING_EVERY_MS = 1300;
const SESSION_TIMEOUT_MS = 4000;
const PINGING_SESSIONS = 10;
const PATH = "/well-behaved";

export interface Waits {
  /** Milliseconds between a request and its answer, sorted. */
  readonly waitsMs: readonly number[];
  /**
   * The part of each wait during which the server's event loop was busy. On a busy machine, much of
   * a wait is not caused by the server.
   */
  readonly workMs: readonly number[];
  /** Number of requests that were never answered. */
  readonly unanswered: number;
  readonly lostConnections: number;
}

export class WellBehavedClient {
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

  /**
   * Reads and writes at the first port, which belongs to the process `pid`; sends pings to all
   * ports.
   */
  static async start(ports: readonly number[], pid: number): Promise<WellBehavedClient> {
    const client = new WellBehavedClient(pid);
    for (let i = 0; i <= PINGING_SESSIONS; i++) {
      const session = await TcpClient.open({
        port: ports[i % ports.length] as number,
        timeOut: SESSION_TIMEOUT_MS,
      });
      session.onLost = () => void client.#lost++;
      client.#sessions.push(session);
    }
    const [asking] = client.#sessions as [TcpClient];
    asking.onReply = ({ xid }) => client.#answered(xid);
    client.#ask(asking, create(PATH));
    client.#timers.push(
      setInterval(() => {
        client.#ask(asking, getData(PATH));
        client.#ask(asking, setData(PATH, "still here"));
      }, EVERY_MS),
      setInterval(() => {
        for (const session of client.#sessions) session.ping();
      }, PING_EVERY_MS),
    );
    return client;
  }

  /** Returns the measurements since the last call. */
  takeWaits(): Waits {
    const waitsMs = sorted(this.#waitsMs);
    const workMs = sorted(this.#workMs);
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
