/**
 * Reads a history file (`history.jsonl`, one JSON object per line, see format.ts) into memory, and
 * pairs each request with its completion. Histories may come from other people's tools, so every
 * line is validated, and an error names the line.
 */

import { statSync } from "node:fs";
import { decodeJson, decodeValue, readLines } from "../../src/cli/json-files.ts";
import { FileFormatError } from "../../src/common/errors.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { type Completion, Header, type Invoke, Line, resultSchema, type Where } from "./format.ts";
import type { History, WithLine } from "./history.ts";
import { OPS, Op, Operations, Outcome } from "./operations.ts";

/**
 * Minimum size of an operation's two lines, to estimate the number of operations: columns that are
 * large enough from the start need not be copied, and unused memory costs nothing.
 */
const MIN_OPERATION_BYTES = 300;

const NO_HEADER =
  "expected a history: lines of JSON, " +
  'of which the first begins with {"kind":"header" (docs/history-format.md).';
const JEPSEN_HINT = " For a history of Jepsen, add --model register or --model kv.";
const LOOKS_LIKE_JEPSEN = /:invoke\b|jepsen|^\s*[[(;]/;

/**
 * Reads a history file. A torn last line is ignored; the `end` line is then missing too.
 * @throws FileFormatError, and errors of the file system
 */
export function readHistoryFile(file: string): History {
  const builder = new HistoryBuilder(file, Math.ceil(statSync(file).size / MIN_OPERATION_BYTES));

  const [firstLine = ""] = readLines(file);
  if (!/^\s*\{.*"kind"/.test(firstLine)) {
    const hint = LOOKS_LIKE_JEPSEN.test(firstLine) ? JEPSEN_HINT : "";
    throw new FileFormatError(file, 1, "", `${NO_HEADER}${hint}`);
  }

  let lineNumber = 0;
  let latestUs = 0;
  for (const text of readLines(file, { dropTorn: true })) {
    lineNumber++;
    const line =
      lineNumber === 1
        ? decodeJson(Header, text, file, lineNumber)
        : decodeJson(Line, text, file, lineNumber);

    // Answers must be in the order of time. Requests are exempt, because a request is stamped a
    // moment before its line is written.
    if (line.kind === "ok" || line.kind === "fail" || line.kind === "invoke") {
      if (line.kind !== "invoke" && line.t < latestUs) {
        throw new FileFormatError(
          file,
          lineNumber,
          "t",
          `expected ${latestUs} or later, because lines are in the order of time`,
        );
      }
      latestUs = Math.max(latestUs, line.t);
    }

    if (line.kind === "fail" && !isErrorName(line.err)) {
      throw new FileFormatError(
        file,
        lineNumber,
        "err",
        `expected the name of an error in capitals, such as NONODE, and not "${line.err}"`,
      );
    }

    builder.line(line);
  }

  return builder.finish();
}

function isErrorName(err: string): boolean {
  return err in ErrorCode || /^(CLOSING|-\d+)$/.test(err);
}

/** Builds a history from lines in memory. */
export function historyOf(lines: Iterable<Line>): History {
  const builder = new HistoryBuilder("history");
  for (const line of lines) builder.line(line);
  return builder.finish();
}

class HistoryBuilder {
  readonly #operations: Operations;
  readonly #file: string;
  readonly #events: History["events"][number][] = [];
  readonly #connections: History["connections"][number][] = [];
  readonly #faults: History["faults"][number][] = [];
  readonly #servers: History["servers"][number][] = [];
  readonly #phases: History["phases"][number][] = [];
  readonly #digests: History["digests"][number][] = [];

  /** The indices of the operations that have no completion yet, by id. */
  readonly #open = new Map<number, number>();

  #lines = 0;
  #startedAt = 0;
  #endedAt = 0;
  #ending: History["ending"] = "cut off";

  /** `expected`: upper estimate of the number of operations. */
  constructor(file: string, expected = 0) {
    this.#file = file;
    this.#operations = new Operations(Math.max(1024, expected));
  }

  line(line: Line): void {
    const at = this.#lines++;
    this.#ending = "cut off";
    if (line.kind !== "header") this.#endedAt = line.t;

    switch (line.kind) {
      case "header":
        this.#startedAt = line.startedAt;
        return;
      case "invoke":
        return this.#addRequest(line, at);
      case "ok": {
        const i = this.#complete(line, Outcome.ok, at);
        const schema = resultSchema(OPS[this.#operations.op[i]!]!);
        this.#operations.answer(i, decodeValue(schema, line, this.#file, this.#lines).res);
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
        this.#operations.completed[i] = Number.POSITIVE_INFINITY;
        this.#operations.zxid[i] = -1;
        this.#operations.err[i] = line.err;
        return;
      }

      case "event":
        this.#events.push(withLine(line, at));
        return;
      case "conn":
        this.#connections.push(withLine(line, at));
        return;
      case "fault":
        this.#faults.push(withLine(line, at));
        return;
      case "server":
        this.#servers.push(withLine(line, at));
        return;
      case "phase":
        this.#phases.push(withLine(line, at));
        return;
      case "digest":
        this.#digests.push(withLine(line, at));
        return;
      case "end":
        this.#ending = line.lines === this.#lines ? "whole" : "lines missing";
        return;
    }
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

  #addRequest(line: Invoke, at: number): void {
    if (this.#open.has(line.id)) {
      throw this.#wrongId(`another operation in progress has the id ${line.id}`);
    }

    const operations = this.#operations;
    const i = operations.add(Op[line.op], line.args);
    this.#open.set(line.id, i);
    operations.id[i] = line.id;
    operations.invoked[i] = line.t;
    operations.invokeLine[i] = at;
    this.#setClient(i, line);
    operations.xid[i] = line.xid;
  }

  /** Records a completion, and returns the index of its operation. */
  #complete(line: Completion, outcome: number, at: number): number {
    const i = this.#open.get(line.id);
    if (i === undefined) throw this.#wrongId(`no operation in progress has the id ${line.id}`);
    const operations = this.#operations;

    this.#open.delete(line.id);
    operations.outcome[i] = outcome;
    operations.completed[i] = line.t;
    operations.completeLine[i] = at;
    operations.zxid[i] = line.zxid;

    // If the request was not sent, the completion may contain less information than the request.
    if (line.session !== "0x0" || line.conn > 0) this.#setClient(i, line);
    if (line.xid !== 0) operations.xid[i] = line.xid;
    return i;
  }

  #setClient(i: number, { proc, session, conn, server }: Where): void {
    const operations = this.#operations;
    operations.proc[i] = proc;
    operations.session[i] = operations.sessions.index(session);
    operations.conn[i] = conn;
    operations.server[i] = server;
  }

  #wrongId(problem: string): FileFormatError {
    return new FileFormatError(this.#file, this.#lines, "id", problem);
  }
}

function withLine<T extends object>(line: T, at: number): WithLine<T> {
  return { ...line, line: at };
}
