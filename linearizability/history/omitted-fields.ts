/**
 * Fills in the fields that the lines of a history may leave out (docs/history-format.md), so that
 * the schemas of `format.ts` and the checker see complete lines. Most get the value that stands for
 * "unknown". The others follow from earlier lines.
 */

/** A line, or a part of one, that has not been validated yet. */
type Fields = Record<string, unknown>;

/** In a history without times, the lines count as this far apart. */
const LINE_US = 1000;

/** Made-up session ids begin here. Servers have the ids 1 to 254, which are the first byte. */
const FIRST_MADE_UP_SESSION = 0xffn << 56n;

/** Completes the lines of one history, which it must be given in their order. */
export class OmittedFields {
  /** The requests that have no completion yet, by id. */
  readonly #requests = new Map<unknown, Fields>();

  /** For lines that name only their session: the number of its client. */
  readonly #procs = new Map<unknown, number>();

  /** For lines that name only their client: the id that is made up for its current session. */
  readonly #sessions = new Map<unknown, string>();
  #madeUpSessions = 0n;

  #lines = 0;
  #hasTimes: boolean | undefined;
  #latestUs = 0;

  /** Changes the line in place. What is no object is left for the schema to refuse. */
  fillIn(line: unknown): void {
    this.#lines++;
    if (!isObject(line)) return;

    if (line["kind"] === "header") {
      line["startedAt"] ??= 0;
      return;
    }

    this.#fillTime(line);
    switch (line["kind"]) {
      case "invoke":
        return this.#fillRequest(line);
      case "ok":
      case "fail":
      case "info":
        return this.#fillCompletion(line);
      case "event":
        line["zxid"] ??= -1;
        return this.#fillClient(line);
      case "conn":
        return this.#fillClient(line);
      case "end":
        line["lines"] ??= this.#lines;
    }
  }

  /**
   * Whether the times are the recorder's. Otherwise they are made up from the order of the lines.
   */
  get hasTimes(): boolean {
    return this.#hasTimes ?? false;
  }

  /**
   * The first line decides whether the history has times, since real and made-up ones do not mix.
   */
  #fillTime(line: Fields): void {
    this.#hasTimes ??= line["t"] !== undefined;
    if (this.#hasTimes) {
      line["t"] ??= this.#latestUs;
    } else {
      line["t"] = this.#latestUs + LINE_US;
    }

    if (typeof line["t"] === "number") this.#latestUs = Math.max(this.#latestUs, line["t"]);
  }

  #fillClient(line: Fields): void {
    const { proc, session } = line;
    if (proc === undefined && session !== undefined) {
      if (!this.#procs.has(session)) this.#procs.set(session, this.#procs.size + 1);
      line["proc"] = this.#procs.get(session);
    }

    if (session === undefined) {
      if (!this.#sessions.has(proc)) {
        const id = FIRST_MADE_UP_SESSION + ++this.#madeUpSessions;
        this.#sessions.set(proc, `0x${id.toString(16)}`);
      }
      line["session"] = this.#sessions.get(proc);
    }

    line["conn"] ??= 0;
    line["server"] ??= 0;
  }

  #fillRequest(line: Fields): void {
    this.#fillClient(line);
    line["xid"] ??= 0;
    line["args"] ??= {};
    fillArguments(line);

    this.#requests.set(line["id"], line);
    if (line["op"] === "closeSession") this.#endSession(line);
  }

  #fillCompletion(line: Fields): void {
    // A completion without a request is refused for that reason, and not for what it then lacks.
    const request = this.#requests.get(line["id"]) ?? NO_REQUEST;
    this.#requests.delete(line["id"]);

    for (const field of ["proc", "session", "conn", "server"]) line[field] ??= request[field];
    line["xid"] ??= 0;
    line["zxid"] ??= -1;

    if (line["kind"] === "info") line["err"] ??= "";
    if (line["kind"] === "ok") {
      line["res"] ??= {};
      this.#fillResult(line["res"], request);
    }

    if (line["err"] === "SESSIONEXPIRED") this.#endSession(line);
  }

  /** If the line's session is made up, the client's next request gets a new one. */
  #endSession({ proc, session }: Fields): void {
    if (this.#sessions.get(proc) === session) this.#sessions.delete(proc);
  }

  #fillResult(res: unknown, { op, args }: Fields): void {
    if (!isObject(res) || !isObject(args)) return;

    // Only the name of a sequential node is news to its client.
    if (op === "create" && !String(args["mode"]).includes("Sequential")) {
      res["path"] ??= args["path"];
    }
    if (op === "multi" || op === "keeperMulti") res["results"] ??= [];

    // A real owner cannot be compared with made-up session ids.
    const { stat } = res;
    if (this.#madeUpSessions > 0n && isObject(stat) && stat["ephemeralOwner"] !== "0x0") {
      delete stat["ephemeralOwner"];
    }
  }
}

/** Whether the checker has made this session id up, so that it means nothing to a reader. */
export function isMadeUp(session: bigint): boolean {
  return BigInt.asUintN(64, session) >> 32n === FIRST_MADE_UP_SESSION >> 32n;
}

const ARGUMENTS = new Set(["path", "data", "mode", "version", "acl", "ttlMs", "ops", "watch"]);

const NO_REQUEST: Fields = { proc: 0, session: "0x0", conn: 0, server: 0 };

/** Fills in the arguments for which client libraries have defaults. */
function fillArguments({ op, args }: Fields): void {
  // An unknown argument may be a misspelt one, whose default would then hide the mistake.
  if (!isObject(args) || Object.keys(args).some((name) => !ARGUMENTS.has(name))) return;

  switch (op) {
    case "create":
      args["mode"] ??= "persistent";
      return;
    case "setData":
    case "setACL":
    case "delete":
      args["version"] ??= -1;
      return;
    case "sync":
      args["path"] ??= "/";
      return;
    case "multi":
      if (Array.isArray(args["ops"])) args["ops"].filter(isObject).forEach(fillArguments);
  }
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
