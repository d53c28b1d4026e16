/**
 * The contract for what a history may leave out (docs/history-format.md): an optional field is on
 * all lines to which it applies, or on none. This file refuses lines that break the contract, and
 * fills in the others, so that the schemas of `format.ts` and the checker see complete lines.
 */
import { Header } from "./format.ts";

/** A line, or a part of one, that has not been validated yet. */
type Fields = Record<string, unknown>;

/** In a history without times, the lines count as this far apart. */
const LINE_US = 1000;

/** Made-up session ids begin here. Servers have the ids 1 to 254, which are the first byte. */
const FIRST_MADE_UP_SESSION = 0xffn << 56n;

const NO_SESSION = "0x0";

/** The groups of lines that must agree on a field, as an error message names them. */
const Lines = {
  all: "all lines between the header and the end",
  ofClients: "all invoke, event and conn lines",
  requests: "all invoke lines",
  answers: "all ok and fail lines",
  events: "all event lines",
  connected: "all lines with the state connected",
} as const;

/** Completes the lines of one history, which it must be given in their order. */
export class OptionalFields {
  /** The names of the fields that the history leaves out. */
  readonly omitted = new Set<string>();

  readonly #refuse: (field: string, problem: string) => void;

  /** By group of lines and field: the first such line, which decides for the others. */
  readonly #firstUses = new Map<string, Map<string, { line: number; isGiven: boolean }>>();

  /** The requests that have no completion yet, by id. */
  readonly #requests = new Map<unknown, Fields>();

  /** By session: the first client that has used it. */
  readonly #owners = new Map<unknown, unknown>();

  /** The clients whose handshakes are recorded. Only they can take over another's session. */
  readonly #withHandshakes = new Set<unknown>();

  /** By client: its current session, in a history that names none. */
  readonly #madeUp = new Map<unknown, { readonly id: string; hasEnded: boolean }>();
  #lastMadeUp = FIRST_MADE_UP_SESSION;

  /** Whether the header says that the recorder writes every argument. */
  #isComplete = false;

  #lineNumber = 0;
  #lines = 0;
  #latestUs = 0;

  /** @param refuse reports a mistake in the current line */
  constructor(refuse: (field: string, problem: string) => void) {
    this.#refuse = refuse;
  }

  /** Changes the line in place. What is no object is left for the schema to refuse. */
  fillIn(line: unknown, lineNumber: number): void {
    this.#lineNumber = lineNumber;
    this.#lines++;
    if (!isObject(line)) return;

    if (line["kind"] === "header") return this.#fillHeader(line);
    if (line["kind"] === "end") {
      if (this.omitted.has("t") || line["t"] === undefined) line["t"] = this.#latestUs;
      line["lines"] ??= this.#lines;
      return;
    }

    // "0x0A" and "0xa" are one session.
    const { session } = line;
    if (typeof session === "string")
      line["session"] = session.toLowerCase().replace(/^0x0+\B/, "0x");

    // A time that is refused must not also be blamed for its order among the made-up ones.
    this.#fill(line, "t", Lines.all, this.#latestUs);
    if (!this.#isTimed) line["t"] = this.#latestUs + LINE_US;
    if (typeof line["t"] === "number") this.#latestUs = Math.max(this.#latestUs, line["t"]);

    switch (line["kind"]) {
      case "invoke":
        return this.#fillRequest(line);
      case "ok":
      case "fail":
      case "info":
        return this.#fillCompletion(line);
      case "event":
        this.#fill(line, "zxid", Lines.events, -1);
        return this.#fillClient(line);
      case "conn":
        return this.#fillConnection(line);
    }
  }

  get #isTimed(): boolean {
    return this.#firstUses.get(Lines.all)?.get("t")?.isGiven ?? false;
  }

  #fillHeader(line: Fields): void {
    // The default of a misspelt field would change the verdict.
    const known = Object.keys(Header.fields);
    for (const field of Object.keys(line).filter((name) => !known.includes(name))) {
      this.#refuse(field, `a header has no such field. Its fields are ${known.join(", ")}`);
    }

    this.#isComplete = line["complete"] === true;
    if (line["startedAt"] === undefined) this.omitted.add("startedAt");
    line["startedAt"] ??= 0;
  }

  /** Whether the line has the field. Refuses the line if the first of these `lines` differs. */
  #has(line: Fields, field: string, lines: string): boolean {
    const isGiven = line[field] !== undefined;
    if (!isGiven) this.omitted.add(field);

    if (!this.#firstUses.has(lines)) this.#firstUses.set(lines, new Map());
    const firstUses = this.#firstUses.get(lines)!;
    const first = firstUses.get(field);

    if (first === undefined) {
      firstUses.set(field, { line: this.#lineNumber, isGiven });
    } else if (first.isGiven !== isGiven) {
      const difference = isGiven
        ? `this line has the field, but line ${first.line} does not`
        : `this line does not have the field, but line ${first.line} does`;
      this.#refuse(field, `${difference}. Give it on ${lines}, or on none`);
    }
    return isGiven;
  }

  #fill(line: Fields, field: string, lines: string, value: unknown): void {
    if (!this.#has(line, field, lines)) line[field] = value;
  }

  // ---- clients and sessions

  #fillClient(line: Fields): void {
    const hasProc = this.#has(line, "proc", Lines.ofClients);
    const hasSession = this.#has(line, "session", Lines.ofClients);

    // The schema refuses a line that has neither.
    if (hasSession && !hasProc) line["proc"] = this.#procOfSession(line);
    if (!hasSession) line["session"] = this.#sessionOfProc(line);
    this.#checkOwner(line);

    this.#fill(line, "conn", Lines.ofClients, 0);
    this.#fill(line, "server", Lines.ofClients, 0);
  }

  /** Each session is one client. */
  #procOfSession({ session, state }: Fields): unknown {
    if (session === NO_SESSION || state === "connecting" || state === "resuming") {
      this.#refuse("proc", "the session does not identify the client, so proc is needed");
    }
    return this.#owners.get(session) ?? this.#owners.size + 1;
  }

  /** A client keeps its session until it closes it, or is told that it has expired. */
  #sessionOfProc({ proc, kind, state }: Fields): string {
    if (state === "connecting" || state === "resuming") {
      this.#refuse("session", "the client may take over a session here, so session is needed");
    }

    // Events and changes of the connection can still follow the end of a session.
    const current = this.#madeUp.get(proc);
    const beginsAnew = kind === "invoke" || state === "connected" || state === "readOnly";
    if (current !== undefined && !(current.hasEnded && beginsAnew)) return current.id;

    const id = `0x${(++this.#lastMadeUp).toString(16)}`;
    this.#madeUp.set(proc, { id, hasEnded: false });
    return id;
  }

  #endSession({ proc, session }: Fields): void {
    const current = this.#madeUp.get(proc);
    if (current !== undefined && current.id === session) current.hasEnded = true;
  }

  /**
   * ZooKeeper orders the requests of a session. Two clients in one session would hide that order.
   */
  #checkOwner({ proc, session }: Fields): void {
    if (session === NO_SESSION) return;
    if (!this.#owners.has(session)) this.#owners.set(session, proc);

    const owner = this.#owners.get(session);
    if (owner === proc || this.#withHandshakes.has(proc)) return;
    this.#refuse(
      "proc",
      `the session ${session} belongs to proc ${owner}. A session is one client, even if several ` +
        "threads use it. Give its lines one proc, and record its requests in the order of sending",
    );
  }

  #fillConnection(line: Fields): void {
    const { state, proc } = line;
    if (state === "connecting" || state === "resuming") this.#withHandshakes.add(proc);
    this.#fillClient(line);

    if (state === "expired" || state === "closed") this.#endSession(line);
    if (state === "connected") {
      this.#has(line, "timeoutMs", Lines.connected);
      this.#has(line, "lastZxidSeen", Lines.connected);
    }
  }

  // ---- requests and answers

  #fillRequest(line: Fields): void {
    this.#fillClient(line);
    this.#fill(line, "xid", Lines.requests, 0);
    line["args"] ??= {};
    this.#fillArguments(line);

    this.#requests.set(line["id"], line);
    if (line["op"] === "closeSession") this.#endSession(line);
  }

  #fillArguments({ op, args }: Fields): void {
    if (!isObject(args)) return;

    if (String(args["mode"]).endsWith("TTL") && args["ttlMs"] === undefined) {
      this.#refuse("args.ttlMs", "a node with this mode needs its TTL");
    }

    for (const [name, value] of Object.entries(DEFAULTS.get(op) ?? {})) {
      if (args[name] !== undefined) continue;

      // An unknown argument may be a misspelt one, whose default would then hide the mistake.
      const unknown = Object.keys(args).find((key) => !ARGUMENTS.has(key));
      if (this.#isComplete) {
        this.#refuse(`args.${name}`, 'is missing, although the header says "complete"');
      } else if (unknown !== undefined) {
        this.#refuse(`args.${unknown}`, `${op} has no such argument`);
      }
      if (value !== undefined) args[name] = value;
    }

    for (const part of Array.isArray(args["ops"]) ? args["ops"] : []) {
      if (isObject(part)) this.#fillArguments(part);
    }
  }

  #fillCompletion(line: Fields): void {
    // A completion without a request is refused for that reason, and not for what it then lacks.
    const request = this.#requests.get(line["id"]) ?? NO_REQUEST;
    this.#requests.delete(line["id"]);

    for (const field of ["proc", "session", "conn"]) {
      if (line[field] !== undefined && this.omitted.has(field)) {
        this.#refuse(field, "this line has the field, but the invoke lines do not");
      }
    }
    for (const field of ["proc", "session", "conn", "server"]) line[field] ??= request[field];
    line["xid"] ??= 0;
    if (line["session"] !== request["session"]) this.#checkOwner(line);

    if (line["kind"] === "info") {
      line["err"] ??= "";
      line["zxid"] ??= -1;
    } else {
      this.#fill(line, "zxid", Lines.answers, -1);
    }

    if (line["kind"] === "ok") {
      line["res"] ??= {};
      this.#fillResult(line["res"], request);

      if (line["session"] === NO_SESSION && request !== NO_REQUEST) {
        this.#refuse("session", "a request cannot succeed without a session");
      }
    }
    if (line["err"] === "SESSIONEXPIRED") this.#endSession(line);
  }

  #fillResult(res: unknown, { op, args }: Fields): void {
    if (!isObject(res) || !isObject(args)) return;

    const missing = missingFromResult(args, res);
    if (missing !== null) this.#refuse(`res.${missing}`, "the response to this request needs it");

    // Only the name of a sequential node is news to its client.
    if (op === "create" && !String(args["mode"]).includes("Sequential")) {
      res["path"] ??= args["path"];
    }
    if (op === "multi" || op === "keeperMulti") {
      if (res["results"] === undefined) this.omitted.add("results");
      res["results"] ??= [];
    }

    const { stat } = res;
    if (OPS_WITH_STAT.has(op) && stat === undefined) this.omitted.add("stat");

    // A real owner cannot be compared with made-up session ids.
    if (this.omitted.has("session") && isObject(stat) && stat["ephemeralOwner"] !== NO_SESSION) {
      delete stat["ephemeralOwner"];
    }
  }
}

/** Whether the checker has made this session id up, so that it means nothing to a reader. */
export function isMadeUp(session: bigint): boolean {
  return BigInt.asUintN(64, session) >> 32n === FIRST_MADE_UP_SESSION >> 32n;
}

const NO_REQUEST: Fields = { proc: 0, session: NO_SESSION, conn: 0, server: 0 };

/** The operations whose answers always have a Stat on the wire. */
const OPS_WITH_STAT = new Set<unknown>(["getData", "exists", "setData", "getACL", "setACL"]);

/**
 * By operation: the arguments that have defaults. The schema itself allows the `undefined` ones.
 */
const DEFAULTS = new Map<unknown, Fields>([
  ["create", { mode: "persistent", acl: undefined }],
  ["createIfNotExists", { acl: undefined }],
  ["setData", { version: -1 }],
  ["setACL", { version: -1 }],
  ["delete", { version: -1 }],
  ["sync", { path: "/" }],
  ["getData", { watch: undefined }],
  ["exists", { watch: undefined }],
  ["getChildren", { watch: undefined }],
  ["filteredList", { watch: undefined, withStat: undefined, withData: undefined }],
  ["setWatches", { relativeZxid: undefined, watches: undefined }],
]);

const ARGUMENTS = new Set([
  "data",
  "ttlMs",
  "kind",
  ...[...DEFAULTS.values()].flatMap(Object.keys),
]);

/** The name of a field that a result must have for its request; null if it has all. */
function missingFromResult(args: Fields, res: Fields): string | null {
  if (args["withStat"] && res["childStats"] === undefined) return "childStats";
  if (args["withData"] && res["childData"] === undefined) return "childData";

  // Nothing else tells the name of a sequential node that a multi has created.
  const parts: unknown[] = Array.isArray(args["ops"]) ? args["ops"] : [];
  const results: unknown[] = Array.isArray(res["results"]) ? res["results"] : [];
  const lacksName = parts.some((part, at) => {
    const mode = isObject(part) && isObject(part["args"]) ? String(part["args"]["mode"]) : "";
    const result = results[at];
    return mode.includes("Sequential") && !(isObject(result) && "path" in result);
  });
  return lacksName ? "results" : null;
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
