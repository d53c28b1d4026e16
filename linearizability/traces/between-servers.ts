/**
 * The part of the trace check (check.ts) that compares the traces of different servers: every
 * packet and vote that one received must have been sent by the other. Servers without a trace are
 * ignored.
 */
import { formatZxid, type Zxid } from "../../spec/vocabulary.ts";
import { TraceRefused } from "./violation.ts";

/** Packets whose zxid does not identify their content. */
const ANONYMOUS: ReadonlySet<string> = new Set(["REQUEST", "PING", "REVALIDATE", "SYNC"]);

/** All packets of one type from one server to another: their zxids, and their lines in the file. */
interface Received {
  readonly from: number;
  readonly what: string;
  readonly file: string;
  readonly zxids: number[];
  readonly lines: number[];
}

export class CrossServerCheck {
  readonly #traced = new Set<number>();
  /** By "from>to PACKET". */
  readonly #sent = new Map<string, Set<number>>();
  readonly #received = new Map<string, Received>();
  /** "from>to vote"; `to` is "any" for the vote with which a server greets every new channel. */
  readonly #votesSent = new Set<string>();
  readonly #votesReceived = new Map<string, { from: number; file: string; line: number }>();

  /** Notes that this server has a trace. */
  traced(self: number): void {
    this.#traced.add(self);
  }

  sent(from: number, to: number, packet: string, zxid: number): void {
    if (ANONYMOUS.has(packet)) return;
    const key = `${from}>${to} ${packet}`;
    const zxids = this.#sent.get(key);
    if (zxids === undefined) {
      this.#sent.set(key, new Set([zxid]));
    } else {
      zxids.add(zxid);
    }
  }

  received(
    from: number,
    to: number,
    packet: string,
    zxid: number,
    file: string,
    line: number,
  ): void {
    if (ANONYMOUS.has(packet)) return;
    const key = `${from}>${to} ${packet}`;
    let received = this.#received.get(key);
    if (received === undefined) {
      received = { from, what: `${packet} from ${from} to ${to}`, file, zxids: [], lines: [] };
      this.#received.set(key, received);
    }
    received.zxids.push(zxid);
    received.lines.push(line);
  }

  voteSent(from: number, to: number | "any", vote: string): void {
    this.#votesSent.add(`${from}>${to} ${vote}`);
  }

  voteReceived(from: number, to: number, vote: string, file: string, line: number): void {
    const key = `${from}>${to} ${vote}`;
    if (!this.#votesReceived.has(key)) this.#votesReceived.set(key, { from, file, line });
  }

  /**
   * Called after all traces were read: compares received with sent messages.
   * @throws TraceRefused
   */
  finish(): void {
    for (const [key, { from, what, file, zxids, lines }] of this.#received) {
      if (!this.#traced.has(from)) continue;
      const sent = this.#sent.get(key);
      const at = zxids.findIndex((zxid) => sent === undefined || !sent.has(zxid));
      if (at < 0) continue;
      throw new TraceRefused({
        rule: "sent",
        file,
        line: lines[at] as number,
        found: `${what} with zxid ${formatZxid(zxids[at] as Zxid)}`,
        expected: `a packet that the trace of server ${from} shows as sent`,
      });
    }

    for (const [vote, { from, file, line }] of this.#votesReceived) {
      const wasSent =
        this.#votesSent.has(vote) || this.#votesSent.has(vote.replace(/>\d+/, ">any"));
      if (wasSent || !this.#traced.has(from)) continue;
      throw new TraceRefused({
        rule: "sent",
        file,
        line,
        found: `the notification ${vote}`,
        expected: `one that the trace of server ${from} shows as sent`,
      });
    }
  }
}
