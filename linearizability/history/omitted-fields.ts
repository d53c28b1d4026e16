/**
 * Fills in the fields that the lines of a history may leave out (docs/history-format.md), so that
 * the schemas of `format.ts` and the checker see complete lines. Most get the value that stands for
 * "unknown". The others follow from earlier lines, or have a default.
 *
 * A value that is only a guess must never cause a violation. So this file also notes what was left
 * out, and whether anything speaks against its guesses.
 */
import { parentOf } from "../../spec/models/znode-tree.ts";
import type { Omissions } from "./history.ts";

/** A line, or a part of one, that has not been validated yet. */
type Fields = Record<string, unknown>;

/** In a history without times, the lines count as this far apart. */
const LINE_US = 1000;

/** Made-up session ids begin here. Servers have the ids 1 to 254, which are the first byte. */
const FIRST_MADE_UP_SESSION = 0xffn << 56n;

const NO_SESSION = "0x0";

interface OpenRequest {
  readonly line: Fields;

  /** The names of the arguments that it has left out. */
  readonly defaults: readonly string[];
}

/** The session in which a client was last seen. */
interface CurrentSession {
  readonly id: unknown;
  readonly isMadeUp: boolean;

  /** Whether a line without a session has been given this one. */
  wasAssumed: boolean;
  hasEnded: boolean;
}

/** Completes the lines of one history, which it must be given in their order. */
export class OmittedFields {
  /** The requests that have no completion yet, by id. */
  readonly #requests = new Map<unknown, OpenRequest>();

  /** By session: the client with which it was last seen. By client: its session. */
  readonly #procs = new Map<unknown, unknown>();
  readonly #sessions = new Map<unknown, CurrentSession>();

  #madeUpProcs = 0;
  #madeUpSessions = 0n;
  #hasNamedProc = false;
  #hasSharedSession = false;

  readonly #fields = new Set<string>();
  #guessed: string | null = null;
  readonly #guessedArguments = new Map<string, string>();

  /** By parent and path: the session of the last create that has left out its mode. */
  readonly #mayBeEphemeral = new Map<string, Map<string, CurrentSession | undefined>>();

  /** Whether the header says that the recorder writes every argument. */
  #isComplete = false;

  #lines = 0;
  #hasTimes: boolean | undefined;
  #latestUs = 0;

  /** Changes the line in place. What is no object is left for the schema to refuse. */
  fillIn(line: unknown): void {
    this.#lines++;
    if (!isObject(line)) return;

    if (line["kind"] === "header") {
      this.#isComplete = line["complete"] === true;
      this.#fill(line, "startedAt", 0);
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
        this.#fill(line, "zxid", -1);
        return this.#fillClient(line);
      case "conn":
        return this.#fillConnection(line);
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

  /** What the lines so far have left out. */
  get omissions(): Omissions {
    // A made-up number may stand for a client that other lines call by its real number.
    const mayBeAnother = this.#madeUpProcs > 0 ? this.#hasNamedProc : this.#hasSharedSession;
    const isProcGuessed = this.#fields.has("proc") && mayBeAnother;
    return {
      fields: this.#fields,
      guessedField: this.#guessed ?? (isProcGuessed ? "proc" : null),
      guessedArguments: this.#guessedArguments,
    };
  }

  /** Gives a field that is left out this value, and notes that. */
  #fill(line: Fields, field: string, value: unknown): void {
    if (line[field] !== undefined) return;
    this.#fields.add(field);
    line[field] = value;
  }

  /** Notes that a field is left out, although it has no value that stands for "unknown". */
  #expect(part: Fields, field: string): void {
    if (part[field] === undefined) this.#fields.add(field);
  }

  /**
   * The first line decides whether the history has times, since real and made-up ones do not mix.
   */
  #fillTime(line: Fields): void {
    this.#hasTimes ??= line["t"] !== undefined;
    if (!this.#hasTimes) line["t"] = undefined;

    // The time of the last line says nothing that a rule needs.
    if (line["kind"] === "end" && this.#hasTimes) line["t"] ??= this.#latestUs;
    this.#fill(line, "t", this.#latestUs + (this.#hasTimes ? 0 : LINE_US));

    if (typeof line["t"] === "number") this.#latestUs = Math.max(this.#latestUs, line["t"]);
  }

  // ---- clients and sessions

  #fillClient(line: Fields): void {
    this.#fillProc(line);
    this.#fillSession(line);
    this.#fill(line, "conn", 0);
    line["server"] ??= 0;
  }

  /** Each session is one client, unless other lines name several for it. */
  #fillProc(line: Fields): void {
    const { proc, session, kind, state } = line;
    if (proc !== undefined) {
      this.#hasNamedProc = true;
      if (session === undefined || session === NO_SESSION) return;

      this.#hasSharedSession ||= (this.#procs.get(session) ?? proc) !== proc;
      this.#procs.set(session, proc);
      return;
    }

    // The schema refuses a line that has neither.
    if (session === undefined) return;

    // Clients that have no session yet cannot be told apart. And a proxy begins a new client in the
    // same session if the old one may have missed some of its answers.
    const isAnonymous = session === NO_SESSION && kind !== "conn";
    if (isAnonymous || state === "resuming") this.#guessed ??= "proc";

    if (session !== NO_SESSION && !this.#procs.has(session)) {
      this.#procs.set(session, ++this.#madeUpProcs);
    }
    this.#fill(line, "proc", this.#procs.get(session) ?? 0);
  }

  /** A client keeps its session until it closes it, or is told that it has expired. */
  #fillSession(line: Fields): void {
    const { proc, session, kind, state } = line;
    if (session === NO_SESSION) return;
    const current = this.#sessions.get(proc);

    if (session !== undefined) {
      if (current?.id === session) return;

      // The lines without a session may have been in this one already.
      if (current?.wasAssumed && (current.isMadeUp || !current.hasEnded)) {
        this.#guessed ??= "session";
      }
      this.#sessions.set(proc, {
        id: session,
        isMadeUp: false,
        wasAssumed: false,
        hasEnded: false,
      });
      return;
    }

    // Events and changes of the connection can still follow the end of a session.
    const beginsAnew = kind === "invoke" || state === "connected" || state === "readOnly";
    if (current !== undefined && !(current.hasEnded && beginsAnew)) {
      current.wasAssumed = true;
      this.#fill(line, "session", current.id);
    } else if (state === "connecting") {
      this.#fill(line, "session", NO_SESSION);
    } else {
      if (current?.isMadeUp === false) this.#guessed ??= "session";

      const id = `0x${(FIRST_MADE_UP_SESSION + ++this.#madeUpSessions).toString(16)}`;
      this.#sessions.set(proc, { id, isMadeUp: true, wasAssumed: true, hasEnded: false });
      this.#fill(line, "session", id);
    }
  }

  #endSession({ proc, session }: Fields): void {
    const current = this.#sessions.get(proc);
    if (current !== undefined && current.id === session) current.hasEnded = true;
  }

  #fillConnection(line: Fields): void {
    this.#fillClient(line);

    const { state } = line;
    if (state === "expired" || state === "closed") this.#endSession(line);
    if (state === "connected") {
      this.#expect(line, "timeoutMs");
      this.#expect(line, "lastZxidSeen");
    }
  }

  // ---- requests and answers

  #fillRequest(line: Fields): void {
    this.#fillClient(line);
    this.#fill(line, "xid", 0);
    line["args"] ??= {};

    const defaults = fillArguments(line, { isComplete: this.#isComplete });
    if (this.#isComplete) {
      for (const name of defaults) this.#fields.add(name);
      this.#guessed ??= defaults[0] ?? null;
    }

    if (WATCHING_READS.has(line["op"]) && isObject(line["args"]))
      this.#expect(line["args"], "watch");

    this.#requests.set(line["id"], { line, defaults });
    if (line["op"] === "closeSession") this.#endSession(line);
  }

  #fillCompletion(line: Fields): void {
    // A completion without a request is refused for that reason, and not for what it then lacks.
    const { line: request, defaults } = this.#requests.get(line["id"]) ?? NO_REQUEST;
    this.#requests.delete(line["id"]);

    const namesProc = line["proc"] !== undefined;
    for (const field of ["proc", "session", "conn", "server"]) line[field] ??= request[field];
    if (namesProc) this.#fillProc(line);
    line["xid"] ??= 0;

    // A request can be sent before its client has a session, but cannot succeed without one.
    if (line["kind"] === "ok" && line["session"] === NO_SESSION) line["session"] = undefined;
    if (line["session"] !== request["session"]) this.#fillSession(line);

    if (line["kind"] === "info") {
      line["err"] ??= "";
      line["zxid"] ??= -1;
    }
    this.#fill(line, "zxid", -1);

    if (line["kind"] === "ok") {
      line["res"] ??= {};
      this.#fillResult(line["res"], request);
    }

    const contradicted = defaults.find((name) => contradictsDefault(name, request, line));
    for (const path of contradicted === undefined ? [] : pathsOf(request)) {
      this.#guessedArguments.set(path, contradicted!);
    }
    this.#followUnknownModes(request, defaults, line);

    if (line["err"] === "SESSIONEXPIRED") this.#endSession(line);
  }

  /** A znode that is gone when its creator's session has ended may have been ephemeral. */
  #followUnknownModes(request: Fields, defaults: readonly string[], end: Fields): void {
    const { kind, err, res, proc } = end;
    const named = pathsOf(request);
    const isCreate = request["op"] === "create" || defaults.includes("mode");

    const suspect = (path: string): void => {
      const creator = this.#mayBeEphemeral.get(parentOf(path))?.get(path);
      if (creator?.hasEnded) this.#guessedArguments.set(path, "mode");
    };
    if (err === "NONODE" || (isCreate && kind === "ok")) named.forEach(suspect);

    if (isObject(res) && Array.isArray(res["children"])) {
      const listed = new Set(res["children"]);
      for (const path of this.#mayBeEphemeral.get(named[0]!)?.keys() ?? []) {
        if (!listed.has(path.slice(path.lastIndexOf("/") + 1))) suspect(path);
      }
    }

    if (!defaults.includes("mode") || kind === "fail") return;
    for (const path of named) {
      const siblings = this.#mayBeEphemeral.get(parentOf(path)) ?? new Map();
      this.#mayBeEphemeral.set(parentOf(path), siblings.set(path, this.#sessions.get(proc)));
    }
  }

  #fillResult(res: unknown, { op, args }: Fields): void {
    if (!isObject(res) || !isObject(args)) return;

    // Only the name of a sequential node is news to its client.
    if (op === "create" && !String(args["mode"]).includes("Sequential")) {
      res["path"] ??= args["path"];
    }
    if (op === "multi" || op === "keeperMulti") this.#fill(res, "results", []);
    this.#guessed ??= missingFromResult(args, res);
    if (OPS_WITH_STAT.has(op)) this.#expect(res, "stat");

    // A real owner cannot be compared with made-up session ids.
    const { stat } = res;
    if (this.#madeUpSessions > 0n && isObject(stat) && stat["ephemeralOwner"] !== NO_SESSION) {
      delete stat["ephemeralOwner"];
    }
  }
}

/** Whether the checker has made this session id up, so that it means nothing to a reader. */
export function isMadeUp(session: bigint): boolean {
  return BigInt.asUintN(64, session) >> 32n === FIRST_MADE_UP_SESSION >> 32n;
}

const NO_REQUEST: OpenRequest = {
  line: { proc: 0, session: NO_SESSION, conn: 0, server: 0 },
  defaults: [],
};

/** The operations whose answers always have a Stat on the wire. */
const OPS_WITH_STAT = new Set<unknown>(["getData", "exists", "setData", "getACL", "setACL"]);

const WATCHING_READS = new Set<unknown>(["getData", "exists", "getChildren"]);

const ARGUMENTS = new Set(["path", "data", "mode", "version", "acl", "ttlMs", "ops", "watch"]);

/** By operation: the arguments for which client libraries have defaults. */
const DEFAULTS = new Map<unknown, Fields>([
  ["create", { mode: "persistent" }],
  ["setData", { version: -1 }],
  ["setACL", { version: -1 }],
  ["delete", { version: -1 }],
  ["sync", { path: "/" }],
]);

/** By operation: the arguments that the schema lets a request omit, to mean "none" or "no". */
const OPTIONAL = new Map<unknown, readonly string[]>([
  ["create", ["acl"]],
  ["createIfNotExists", ["acl"]],
  ["getData", ["watch"]],
  ["exists", ["watch"]],
  ["getChildren", ["watch"]],
  ["filteredList", ["watch", "withStat", "withData"]],
  ["setWatches", ["relativeZxid", "watches"]],
]);

/**
 * Fills in the arguments that have defaults, and returns their names. If the recorder is `complete`
 * it also returns the names of the optional arguments that are missing.
 */
function fillArguments({ op, args }: Fields, options: { readonly isComplete: boolean }): string[] {
  if (!isObject(args)) return [];
  const isMissing = (name: string) => args[name] === undefined;

  const missing = options.isComplete ? (OPTIONAL.get(op)?.filter(isMissing) ?? []) : [];
  if (String(args["mode"]).endsWith("TTL") && isMissing("ttlMs")) missing.push("ttlMs");

  // An unknown argument may be a misspelt one, whose default would then hide the mistake.
  if (Object.keys(args).some((name) => !ARGUMENTS.has(name))) return missing;

  for (const [name, value] of Object.entries(DEFAULTS.get(op) ?? {})) {
    if (!isMissing(name)) continue;
    args[name] = value;
    missing.push(name);
  }

  const parts = Array.isArray(args["ops"]) ? args["ops"].filter(isObject) : [];
  return [...missing, ...parts.flatMap((part) => fillArguments(part, options))];
}

/** Whether an answer shows that its request cannot have had the default of this argument. */
function contradictsDefault(name: string, { op, args }: Fields, { err, res }: Fields): boolean {
  if (!isObject(args)) return false;

  // In a multi, another op may be the one that has failed.
  if (name === "version") {
    const parts: unknown[] = Array.isArray(args["ops"]) ? args["ops"] : [];
    const hasCondition = parts.some(
      (part) => isObject(part) && isObject(part["args"]) && Number(part["args"]["version"]) >= 0,
    );
    return err === "BADVERSION" && !hasCondition;
  }

  if (name !== "mode" || op !== "create" || !isObject(res)) return name === "ttlMs";
  const owner = isObject(res["stat"]) ? res["stat"]["ephemeralOwner"] : undefined;
  return res["path"] !== args["path"] || (owner ?? NO_SESSION) !== NO_SESSION;
}

/** The path of a request, or those of its ops. */
function pathsOf({ args }: Fields): string[] {
  if (!isObject(args)) return [];
  return Array.isArray(args["ops"])
    ? args["ops"].filter(isObject).flatMap(pathsOf)
    : [String(args["path"])];
}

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
