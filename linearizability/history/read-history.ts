/** Reads the lines of a history (format.ts) into columns. An invalid line causes an error with its number. */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { OperatingError } from "../../src/common/errors.ts";
import { type Completion, HISTORY_FORMAT, HISTORY_VERSION, type Line, type Where } from "./format.ts";
import type { History, Noted } from "./history.ts";
import { LineReader } from "./line-reader.ts";
import { Op, Operations, Outcome } from "./operations.ts";

/**
 * - NOT_JSON, NOT_A_HISTORY, BAD_LINE: a file of another kind, or a faulty writer.
 * - NO_INVOKE: a completion without a request, or a second completion. ID_USED_TWICE: two operations in progress have
 *   the same id.
 */
export class HistoryError extends OperatingError<
  "NOT_JSON" | "NOT_A_HISTORY" | "BAD_LINE" | "NO_INVOKE" | "ID_USED_TWICE"
> {}

const CHUNK_BYTES = 1 << 18;
const LINE_FEED = 0x0a;
/**
 * Minimum size of an operation's two lines, to estimate the number of operations: columns that are large enough from
 * the start need not be copied, and unused memory costs nothing.
 */
const LEAST_BYTES = 300;

/** Throws HistoryError, and errors of the file system. */
export function readHistoryFile(path: string): History {
  const file = openSync(path, "r");
  const builder = new HistoryBuilder(Math.ceil(fstatSync(file).size / LEAST_BYTES));
  try {
    let chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    let kept = 0;
    for (;;) {
      const read = readSync(file, chunk, kept, chunk.length - kept, null);
      if (read === 0) break;
      const length = kept + read;
      const end = chunk.subarray(0, length).lastIndexOf(LINE_FEED) + 1;
      builder.lines(chunk.subarray(0, end));
      kept = length - end;
      // The line is longer than the chunk, which must be enlarged.
      const rest = kept === chunk.length ? Buffer.allocUnsafe(2 * kept) : chunk;
      chunk.copy(rest, 0, end, length);
      chunk = rest;
    }
    // A last line without a line feed was truncated while it was written. It is ignored, and the `end` line is missing
    // too.
  } finally {
    closeSync(file);
  }
  return builder.finish();
}

/** Builds a history from lines in memory. */
export function historyOf(lines: Iterable<Line>): History {
  const builder = new HistoryBuilder();
  for (const line of lines) builder.line(line);
  return builder.finish();
}

class HistoryBuilder {
  readonly #operations: Operations;
  readonly #reader: LineReader;
  readonly #events: History["events"][number][] = [];
  readonly #connections: History["connections"][number][] = [];
  readonly #faults: History["faults"][number][] = [];
  readonly #servers: History["servers"][number][] = [];
  readonly #phases: History["phases"][number][] = [];
  readonly #digests: History["digests"][number][] = [];
  /** Operations without a completion, by id. */
  readonly #open = new Map<number, number>();
  #lines = 0;
  #startedAt = 0;
  #endedAt = 0;
  #ending: History["ending"] = "cut off";

  /** `expected`: upper estimate of the number of operations. */
  constructor(expected = 0) {
    this.#operations = new Operations(Math.max(1024, expected));
    this.#reader = new LineReader(this.#operations.sessions);
  }

  /** `bytes` contains only complete lines. */
  lines(bytes: Buffer): void {
    for (let from = 0; from < bytes.length; ) {
      const next = this.#lines === 0 ? -1 : this.#reader.read(bytes, from);
      if (next >= 0) {
        this.#usual(this.#reader);
        from = next;
      } else {
        const end = bytes.indexOf(LINE_FEED, from);
        this.text(bytes.toString("utf8", from, end));
        from = end + 1;
      }
    }
  }

  text(text: string): void {
    let line: Line;
    try {
      line = JSON.parse(text) as Line;
    } catch (error) {
      throw new HistoryError({ code: "NOT_JSON", line: this.#lines + 1, text: text.slice(0, 80) }, { cause: error });
    }
    this.line(line);
  }

  line(line: Line): void {
    const at = this.#lines++;
    if (at === 0 && (line.kind !== "header" || line.format !== HISTORY_FORMAT || line.version !== HISTORY_VERSION)) {
      throw new HistoryError({ code: "NOT_A_HISTORY", line: 1, wanted: `${HISTORY_FORMAT} ${HISTORY_VERSION}` });
    }
    this.#ending = "cut off";
    if (line.kind !== "header") this.#endedAt = line.t;
    switch (line.kind) {
      case "header":
        this.#startedAt = line.startedAt;
        return;
      case "invoke": {
        const op = Op[line.op];
        if (op === undefined || typeof line.args !== "object") throw this.#error("BAD_LINE", { op: line.op });
        return this.#invoked(line, this.#operations.add(op, line.args), at);
      }
      case "ok": {
        const i = this.#complete(line, Outcome.ok, at);
        this.#operations.answer(i, line.res);
        return;
      }
      case "fail": {
        const i = this.#complete(line, Outcome.fail, at);
        this.#operations.err[i] = line.err;
        if (line.res !== undefined) {
          this.#operations.extra[i] = { ...this.#operations.extra[i]!, results: line.res.results };
        }
        return;
      }
      case "info": {
        const i = this.#complete(line, Outcome.info, at);
        this.#gaveUp(i);
        this.#operations.err[i] = line.err;
        return;
      }
      case "event":
        this.#events.push(noted(line, at));
        return;
      case "conn":
        this.#connections.push(noted(line, at));
        return;
      case "fault":
        this.#faults.push(noted(line, at));
        return;
      case "server":
        this.#servers.push(noted(line, at));
        return;
      case "phase":
        this.#phases.push(noted(line, at));
        return;
      case "digest":
        this.#digests.push(noted(line, at));
        return;
      case "end":
        this.#ending = line.lines === this.#lines ? "whole" : "lines missing";
        return;
      default:
        throw this.#error("BAD_LINE", { kind: (line as { kind?: unknown }).kind });
    }
  }

  /** A line of an operation that was parsed without creating an object. */
  #usual(line: LineReader): void {
    const at = this.#lines++;
    const operations = this.#operations;
    this.#ending = "cut off";
    this.#endedAt = line.t;
    if (line.outcome === null) {
      const { op, path, data, version, mode, watch } = line;
      return this.#invoked(line, operations.addPlain(op, path, data ?? null, version, mode, watch), at);
    }
    const i = this.#complete(line, line.outcome, at);
    if (line.outcome !== Outcome.ok) {
      if (line.outcome === Outcome.info) this.#gaveUp(i);
      operations.err[i] = line.err;
      return;
    }
    const { created, data, hasStat, children } = line;
    if (created !== null) operations.created[i] = created;
    if (data !== undefined) operations.data[i] = data;
    if (hasStat) operations.answerStat(i, line.stat);
    if (children !== null) operations.extra[i] = { children };
  }

  finish(): History {
    return {
      operations: this.#operations,
      events: this.#events,
      connections: this.#connections,
      faults: this.#faults,
      servers: this.#servers,
      phases: this.#phases,
      digests: this.#digests,
      startedAt: this.#startedAt,
      endedAt: this.#endedAt,
      lines: this.#lines,
      ending: this.#ending,
    };
  }

  #invoked(
    line: Where & { readonly id: number; readonly t: number; readonly xid: number },
    i: number,
    at: number,
  ): void {
    if (this.#open.has(line.id)) throw this.#error("ID_USED_TWICE", { id: line.id });
    const operations = this.#operations;
    this.#open.set(line.id, i);
    operations.id[i] = line.id;
    operations.invoked[i] = line.t;
    operations.invokeLine[i] = at;
    this.#where(i, line);
    operations.xid[i] = line.xid;
  }

  #gaveUp(i: number): void {
    this.#operations.completed[i] = Number.POSITIVE_INFINITY;
    this.#operations.zxid[i] = -1;
  }

  #complete(line: Completion, outcome: number, at: number): number {
    const i = this.#open.get(line.id);
    if (i === undefined) throw this.#error("NO_INVOKE", { id: line.id });
    const operations = this.#operations;
    this.#open.delete(line.id);
    operations.outcome[i] = outcome;
    operations.completed[i] = line.t;
    operations.completeLine[i] = at;
    operations.zxid[i] = line.zxid;
    // If the request was not sent, the completion may contain less information than the request.
    if (line.session !== "0x0" || line.conn > 0) this.#where(i, line);
    if (line.xid !== 0) operations.xid[i] = line.xid;
    return i;
  }

  #where(i: number, { proc, session, conn, server }: Where): void {
    const operations = this.#operations;
    operations.proc[i] = proc;
    operations.session[i] = operations.sessions.index(session);
    operations.conn[i] = conn;
    operations.server[i] = server;
  }

  #error(code: HistoryError["code"], facts: object): HistoryError {
    return new HistoryError({ code, line: this.#lines, ...facts });
  }
}

function noted<T extends object>(line: T, at: number): Noted<T> {
  return { ...line, line: at };
}
