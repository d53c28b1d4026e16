/**
 * Reads a history file (`history.jsonl`, one JSON object per line, see format.ts) into memory, and
 * pairs each request with its completion. Histories may come from other people's tools, so every
 * line is validated, and one error names all mistakes with their lines.
 */

import { statSync } from "node:fs";
import { type Codec, decodeSync } from "effect/Schema";
import { decodeAllFields, parseJson } from "../../src/cli/json-files.ts";
import { readLines } from "../../src/cli/text-files.ts";
import { required } from "../../src/common/assert.ts";
import { FileFormatError } from "../../src/common/errors.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import {
  argumentsSchema,
  type Completion,
  Header,
  type Invoke,
  Line,
  type OpName,
  resultSchema,
  type Where,
} from "./format.ts";
import type { History, WithLine } from "./history.ts";
import { HistoryError } from "./history-error.ts";
import { OPS, Op, Operations, Outcome } from "./operations.ts";
import { OptionalFields } from "./optional-fields.ts";

/**
 * Minimum size of an operation's two lines, to estimate the number of operations: columns that are
 * large enough from the start need not be copied, and unused memory costs nothing.
 */
const MIN_OPERATION_BYTES = 300;

const NO_HEADER =
  "expected a history: lines of JSON, " +
  'of which the first begins with {"kind":"header" (docs/history-format.md).';
const JEPSEN_HINT = " For a Jepsen history, add --model register or --model kv.";
const LOOKS_LIKE_JEPSEN = /:invoke\b|jepsen|^\s*[[(;]/;

/**
 * Reads a history file. A torn last line is ignored; the `end` line is then missing too.
 * @throws HistoryError, and errors of the file system
 */
export function readHistoryFile(file: string): History {
  const [firstLine = ""] = readLines(file);
  if (!/^\s*\{.*"kind"/.test(firstLine)) {
    const hint = LOOKS_LIKE_JEPSEN.test(firstLine) ? JEPSEN_HINT : "";
    throw new HistoryError([`${file}:1: ${NO_HEADER}${hint}`]);
  }

  const expectedOperations = Math.ceil(statSync(file).size / MIN_OPERATION_BYTES);
  const reader = new HistoryReader(file, { needsHeader: true, expectedOperations });
  for (const text of readLines(file, { dropTorn: isTorn })) reader.readText(text);
  return reader.finish();
}

/**
 * Reads a history whose lines are objects, with the same validation as for a file. A list cannot be
 * cut off by accident, so it needs neither a header nor an end. Its first element is line 1.
 * @throws HistoryError
 */
export function readHistoryLines(lines: Iterable<unknown>): History {
  const reader = new HistoryReader("history");
  for (const line of lines) reader.readText(JSON.stringify(line) ?? "null");

  const history = reader.finish();
  return history.ending === "cut off" ? { ...history, ending: "whole" } : history;
}

/** Whether a last line without a line feed was cut off. Many editors merely omit the line feed. */
function isTorn(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch {
    return true;
  }
}

/** Validates lines. It goes on after a mistake, and builds the history only if there is none. */
class HistoryReader {
  readonly #file: string;
  readonly #needsHeader: boolean;
  readonly #builder: HistoryBuilder;
  readonly #optional = new OptionalFields((field, problem) => this.#refuse(field, problem));
  readonly #problems: string[] = [];

  /** The requests that have no completion yet, by id: the name of the operation, if it is known. */
  readonly #open = new Map<unknown, OpName | undefined>();

  /** After a line that is no JSON, a request or a completion may be missing. */
  #hasLostLine = false;

  #lineNumber = 0;
  #latestUs = 0;

  constructor(file: string, { needsHeader = false, expectedOperations = 0 } = {}) {
    this.#file = file;
    this.#needsHeader = needsHeader;
    this.#builder = new HistoryBuilder(expectedOperations);
  }

  readText(text: string): void {
    this.#lineNumber++;
    if (text.trim() === "") {
      this.#builder.skipBlankLine();
      return;
    }

    try {
      this.#read(parseJson(text, this.#file, this.#lineNumber));
    } catch (error) {
      if (!(error instanceof FileFormatError)) throw error;
      this.#problems.push(error.message);
      this.#hasLostLine = true;
    }
  }

  finish(): History {
    if (this.#problems.length > 0) throw new HistoryError(this.#problems);

    const history = this.#builder.finish();
    const { omitted } = this.#optional;
    const hasTimes = !omitted.has("t");

    // Times that were filled in cannot be compared with those of the servers' clocks.
    return { ...history, hasTimes, omitted, startedAt: hasTimes ? history.startedAt : 0 };
  }

  #read(value: unknown): void {
    this.#optional.fillIn(value, this.#lineNumber);
    const line =
      this.#lineNumber === 1 && this.#needsHeader
        ? this.#decode(Header, value)
        : this.#decode(Line, value);

    // The other rules are applied to a line with mistakes too, as far as its fields allow.
    const { kind, id, op, t, err } = (value ?? {}) as Record<string, unknown>;
    let details = {};
    if (kind === "invoke") {
      details = this.#readRequest(
        value,
        id,
        OPS.includes(op as OpName) ? (op as OpName) : undefined,
      );
    } else if (kind === "ok" || kind === "fail" || kind === "info") {
      details = this.#readCompletion(value, id, { hasResult: kind === "ok" });
    }
    if (typeof t === "number") this.#checkTime(kind, t);

    if (kind === "fail" && typeof err === "string" && !isErrorName(err)) {
      const expected = "expected the name of an error in capitals, such as NONODE";
      this.#refuse("err", `${expected}, and not "${err}"`);
    }

    if (this.#problems.length === 0) this.#builder.line(Object.assign(line!, details));
  }

  /** @returns the validated field `args` */
  #readRequest(line: unknown, id: unknown, op: OpName | undefined): object {
    if (this.#open.has(id) && id !== undefined && !this.#hasLostLine) {
      this.#refuse(
        "id",
        `this line begins an operation with the id ${id}, but another ` +
          "operation in progress has that id",
      );
    }
    this.#open.set(id, op);

    return (op && this.#decode(argumentsSchema(op), line)) ?? {};
  }

  /** @returns the validated field `res` */
  #readCompletion(line: unknown, id: unknown, { hasResult }: { hasResult: boolean }): object {
    const op = this.#open.get(id);
    if (!this.#open.delete(id) && id !== undefined && !this.#hasLostLine) {
      this.#refuse("id", noOperationWith(id));
    }

    return (hasResult && op && this.#decode(resultSchema(op), line)) || {};
  }

  /**
   * Answers must be in the order of time. Requests are exempt, because a request is stamped a
   * moment before its line is written.
   */
  #checkTime(kind: unknown, t: number): void {
    const isAnswer = kind === "ok" || kind === "fail";
    if (isAnswer && t < this.#latestUs) {
      this.#refuse(
        "t",
        `expected a time of ${this.#latestUs} or later, because the lines ` +
          "must be in chronological order",
      );

      // If the earlier line was the wrong one, all later lines must not be blamed for it too.
      this.#latestUs = t;
    }
    if (isAnswer || kind === "invoke") this.#latestUs = Math.max(this.#latestUs, t);
  }

  #decode<A, I>(schema: Codec<A, I>, value: unknown): A | null {
    return decodeAllFields(schema, value, (field, problem) => this.#refuse(field, problem));
  }

  #refuse(field: string, problem: string): void {
    const { message } = new FileFormatError(this.#file, this.#lineNumber, field, problem);
    if (message !== this.#problems.at(-1)) this.#problems.push(message);
  }
}

function isErrorName(err: string): boolean {
  return err in ErrorCode || /^(CLOSING|-\d+)$/.test(err);
}

/** Builds a history from complete lines that this project has made. */
export function historyOf(lines: Iterable<Line>): History {
  const builder = new HistoryBuilder();
  const ops = new Map<number, OpName>();

  for (const line of lines) {
    if (line.kind === "invoke") ops.set(line.id, line.op);

    // Decoding drops the fields that do not belong to the result of this operation.
    const result = line.kind === "ok" && decodeSync(resultSchema(ops.get(line.id)!))(line);
    builder.line(result ? { ...line, ...result } : line);
  }
  return builder.finish();
}

class HistoryBuilder {
  readonly #operations: Operations;
  readonly #events: History["events"][number][] = [];
  readonly #connections: History["connections"][number][] = [];
  readonly #faults: History["faults"][number][] = [];
  readonly #servers: History["servers"][number][] = [];
  readonly #phases: History["phases"][number][] = [];
  readonly #digests: History["digests"][number][] = [];

  /** The indices of the operations that have no completion yet, by id. */
  readonly #open = new Map<number, number>();

  #lines = 0;
  #blankLines = 0;
  #startedAt = 0;
  #endedAt = 0;
  #beginsEmpty = true;
  #hasOtherWriters = false;
  #ending: History["ending"] = "cut off";

  /** `expected`: upper estimate of the number of operations. */
  constructor(expected = 0) {
    this.#operations = new Operations(Math.max(1024, expected));
  }

  /** A blank line has a line number, but the `end` line does not count it. */
  skipBlankLine(): void {
    this.#lines++;
    this.#blankLines++;
  }

  line(line: Line): void {
    const at = this.#lines++;
    this.#ending = "cut off";
    if (line.kind !== "header") this.#endedAt = line.t;

    switch (line.kind) {
      case "header":
        this.#startedAt = line.startedAt;
        this.#beginsEmpty = line.beginsEmpty ?? true;
        this.#hasOtherWriters = line.hasOtherWriters ?? false;
        return;
      case "invoke":
        return this.#addRequest(line, at);
      case "ok":
        this.#operations.answer(this.#complete(line, Outcome.ok, at), line.res);
        return;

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
        this.#ending = line.lines === this.#lines - this.#blankLines ? "whole" : "lines missing";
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
      hasTimes: true,
      omitted: new Set(),
      beginsEmpty: this.#beginsEmpty,
      hasOtherWriters: this.#hasOtherWriters,
      endedAt: this.#endedAt,
      lines: this.#lines,
      ending: this.#ending,
    };
  }

  #addRequest(line: Invoke, at: number): void {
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
    const i = required(
      this.#open.get(line.id),
      "In a history, the line that ends an operation comes after the line that begins it.",
    );
    const operations = this.#operations;

    this.#open.delete(line.id);
    operations.outcome[i] = outcome;
    operations.completed[i] = line.t;
    operations.ended[i] = line.t;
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
}

function withLine<T extends object>(line: T, at: number): WithLine<T> {
  return { ...line, line: at };
}

function noOperationWith(id: unknown): string {
  return `this line ends the operation with the id ${id}, but no such operation is in progress`;
}
