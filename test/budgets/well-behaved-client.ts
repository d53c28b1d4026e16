/**
 * The client that the check `budgets` runs beside an expensive one, to see whether it is
 * affected. One session sends a read and a write every 50 ms, and ten more only send pings. The
 * client measures how long its requests wait, and counts the connections that it loses.
 */

import { mainThreadMs } from "../../bench/load/process-usage.ts";
import { create, getData, type RawRequest, setData } from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";

const EVERY_MS = 50;
const PING_EVERY_MS = 1300;
const SESSION_TIMEOUT_MS = 4000;
const PINGING_SESSIONS = 10;
const PATH = "/well-behaved";

/** A request that has waited for longer than this counts as unanswered. */
const UNANSWERED_AFTER_MS = 1000;

export interface Waits {
  /** Milliseconds between a request and its answer, sorted. */
  readonly waitsMs: readonly number[];

  /**
   * The part of each wait during which the server's event loop was busy, sorted. On a busy machine,
   * much of a wait is not caused by the server.
   */
  readonly workMs: readonly number[];

  /** The number of requests that are still waiting after a second. */
  readonly unanswered: number;

  readonly lostConnections: number;
}

export class WellBehavedClient {
  readonly #sessions: TcpClient[] = [];

  /** The pending requests by xid, with the time and the server's CPU time when they were sent. */
  readonly #sent = new Map<number, { readonly atMs: number; readonly workMs: number }>();

  /** The process of the measured server. */
  readonly #pid: number;

  readonly #timers: NodeJS.Timeout[] = [];
  #waitsMs: number[] = [];
  #workMs: number[] = [];
  #xid = 0;
  #lostConnections = 0;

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
      session.onLost = () => {
        client.#lostConnections++;
      };
      client.#sessions.push(session);
    }

    const [activeSession] = client.#sessions as [TcpClient];
    activeSession.onReply = ({ xid }) => client.#recordReply(xid);
    client.#send(activeSession, create(PATH));

    client.#timers.push(
      setInterval(() => {
        client.#send(activeSession, getData(PATH));
        client.#send(activeSession, setData(PATH, "still here"));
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

    const overdueMs = performance.now() - UNANSWERED_AFTER_MS;
    const unanswered = [...this.#sent.values()].filter(({ atMs }) => atMs < overdueMs).length;
    return { waitsMs, workMs, unanswered, lostConnections: this.#lostConnections };
  }

  /** Stops sending, and drops all connections. */
  async stop(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    for (const session of this.#sessions) session.drop();
  }

  #send(session: TcpClient, request: RawRequest): void {
    this.#xid++;
    this.#sent.set(this.#xid, { atMs: performance.now(), workMs: mainThreadMs(this.#pid) });
    session.pipeline([request], this.#xid);
  }

  #recordReply(xid: number): void {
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
