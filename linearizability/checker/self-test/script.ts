/**
 * A small language for the checker's test cases. Each script defines a valid history and an invalid
 * one ("bad twin"). The lines are executed in order by history-writer.ts, which computes all
 * answers; only the errors are written explicitly:
 *
 *     1 create /a 0            client 1 sends a request and is answered
 *     1 set /a x as w          … and this write is called w
 *     2 get /a ! @w-1          in the bad twin, this read sees the tree just before w
 *     2 get /a ! data=y        in the bad twin, the answer contains "y"
 *     1 ask set /a y as v      only the request; then "order v" (by the leader) and "answer v"
 *     1 sees dataChanged /a    an event arrives, by default for the last txn
 *     1 lose, 1 connect s2     the connection breaks; the client reconnects to server 2
 *     1 expires, 1 told        the leader closes its session; the client is notified
 *     log 2 cut w              server 2's log ends before w (see tamper.ts)
 *     ! … and ~ …              a line only in the bad twin, or only in the valid history
 */

import { OPEN } from "../../../harness/wire/raw-requests.ts";
import type { ClientStat } from "../../../spec/models/znode-tree.ts";
import { formatSessionId } from "../../../spec/vocabulary.ts";
import type { Line, StatRecord, SubOperation, WatchEvent } from "../../history/format.ts";
import type { ServerLog } from "../zxid-check/logs/server-log.ts";
import { HistoryWriter, type PendingRequest, statRecord } from "./history-writer.ts";
import { type ClientRequest, create } from "./requests.ts";
import { tamperedLogs } from "./tamper.ts";

export type Twin = "legal" | "bad";

export interface Played {
  readonly lines: readonly Line[];
  readonly logs: readonly ServerLog[];
}

/**
 * Executes a script, and returns one of its two histories with the servers' logs. Throws if the
 * script is invalid.
 */
export function play(script: string, twin: Twin): Played {
  const player = new Player(twin);
  for (const line of script.split("\n")) player.line(line.trim());
  return player.finish();
}

const SERVERS = [1, 2, 3];

/** The fields that the result of any operation needs, besides path and Stat. */
const EMPTY_RESULTS = { data: "", children: [], acl: [], results: [] };

class Player {
  readonly #twin: Twin;
  readonly #writer = new HistoryWriter();
  readonly #named = new Map<string, PendingRequest>();
  readonly #tampering: (readonly string[])[] = [];

  constructor(twin: Twin) {
    this.#twin = twin;
  }

  /** Executes one line: `[! or ~] words [! alteration]`. */
  line(text: string): void {
    const [, mark, body = "", alteration = ""] = /^([!~]?)\s*(.*?)(?:\s+!\s+(.*))?$/.exec(text)!;
    if (body === "" || mark === (this.#twin === "legal" ? "!" : "~")) return;

    const words = body.split(/\s+/);
    this.#act(words, this.#twin === "bad" && alteration !== "" ? alteration.split(/\s+/) : []);
  }

  finish(): Played {
    const lines = this.#writer.end();
    const zxidOf = (name: string): number => this.#requestNamed(name).zxid;
    return { lines, logs: tamperedLogs(SERVERS, this.#writer, this.#tampering, zxidOf) };
  }

  #act(words: readonly string[], alteration: readonly string[]): void {
    const writer = this.#writer;
    const [first, ...rest] = words as [string, ...string[]];
    const [name = "", path = ""] = rest;
    if (/^\d+$/.test(first)) {
      this.#client(Number(first), rest, alteration);
      return;
    }

    switch (first) {
      case "order":
        writer.order(this.#requestNamed(name));
        break;
      case "answer":
        this.#answer(this.#requestNamed(name), rest.slice(1), alteration);
        break;
      case "asked":
        this.#askedNow(this.#requestNamed(name).id);
        break;
      case "wait":
        writer.wait(Number(name));
        break;
      case "log":
        this.#tampering.push(rest);
        break;
      case "digest":
        writer.digest(Number(name), path);
        break;
      case "server":
        writer.line({
          kind: "server",
          t: writer.now,
          server: Number(name),
          state: path as "looking",
        });
        break;
      case "fault":
        writer.fault(name, [1]);
        break;
      default:
        throw new Error(
          `The test history contains "${words.join(" ")}", which its notation does not know.`,
        );
    }
  }

  /** Executes a line that begins with the number of a client. */
  #client(proc: number, words: readonly string[], alteration: readonly string[]): void {
    const writer = this.#writer;
    const actor = writer.actor(proc);
    const [verb, ...rest] = words as [string, ...string[]];
    const at = rest.find((word) => word.startsWith("@"));

    switch (verb) {
      case "connect":
        writer.connect(actor, Number((rest[0] ?? "s1").slice(1)));
        this.#alter(writer.lines.at(-1)!, alteration);
        break;

      case "lose": {
        const from = writer.lines.length;
        writer.lose(actor);
        const gone = writer.lines.slice(from).find(({ kind }) => kind === "conn");
        this.#alter(gone!, alteration);
        break;
      }

      case "expires":
        writer.expire(actor);
        break;

      case "told":
        writer.notifyExpired(actor);
        break;

      case "sees": {
        const zxid = at === undefined ? writer.last : this.#parseZxid(at.slice(1));
        const event = writer.event(actor, rest[0] as WatchEvent["type"], rest[1]!, zxid);
        this.#alter(event, alteration);
        break;
      }

      case "ask":
        this.#ask(proc, rest);
        break;

      default: {
        const pending = this.#ask(
          proc,
          words.filter((word) => word !== at),
        );
        this.#answer(pending, at === undefined ? [] : [at], alteration);
      }
    }
  }

  #ask(proc: number, words: readonly string[]): PendingRequest {
    const as = words.lastIndexOf("as");
    const pending = this.#writer.ask(
      this.#writer.actor(proc),
      parseRequest(as < 0 ? words : words.slice(0, as)),
    );
    if (as >= 0) this.#named.set(words[as + 1]!, pending);
    return pending;
  }

  #answer(pending: PendingRequest, words: readonly string[], alteration: readonly string[]): void {
    const at = alteration.find((word) => word.startsWith("@")) ?? words[0];
    const line = this.#writer.answer(
      pending,
      at === undefined ? undefined : this.#parseZxid(at.slice(1)),
    );
    this.#alter(
      this.#writer.lines.findLast((other) => other === line)!,
      alteration.filter((word) => !word.startsWith("@")),
      pending,
    );
  }

  #requestNamed(name: string): PendingRequest {
    const pending = this.#named.get(name);
    if (pending === undefined)
      throw new Error(`The test history refers to "${name}", but does not define that name.`);
    return pending;
  }

  /** Zxid of `w`, `w-1` or `last-2`; `-1` means none. */
  #parseZxid(text: string): number {
    if (text === "-1") return -1;
    const [, name, offset] = /^(\w+?)([+-]\d+)?$/.exec(text)!;
    return (
      (name === "last" ? this.#writer.last : this.#requestNamed(name!).zxid) + Number(offset ?? 0)
    );
  }

  /** Moves the time of the request to now. */
  #askedNow(id: number): void {
    const { lines } = this.#writer;
    const at = lines.findIndex((line) => line.kind === "invoke" && line.id === id);
    const [line] = lines.splice(at, 1);
    this.#writer.wait(1);
    lines.push({ ...(line as Line & { kind: "invoke" }), t: this.#writer.now });
  }

  /** Replaces a recorded line by a copy with the changes of the bad twin, such as `data=y`. */
  #alter(line: Line, alteration: readonly string[], pending?: PendingRequest): void {
    if (alteration.length === 0) return;

    const changed = structuredClone(line) as unknown as Loose;
    for (const word of alteration) this.#alterOne(changed, word, pending);
    const { lines } = this.#writer;
    lines[lines.indexOf(line)] = changed as unknown as Line;
  }

  #alterOne(line: Loose, word: string, pending: PendingRequest | undefined): void {
    const [key = "", value = ""] = word.split("=");
    const number = (): number => (/^-?\d+$/.test(value) ? Number(value) : this.#parseZxid(value));

    switch (key) {
      case "err":
        line.kind = "fail";
        line["err"] = value;
        delete line.res;
        return;

      case "ok":
        line.kind = "ok";
        delete line["err"];
        line.res = {
          ...EMPTY_RESULTS,
          path: pathOf(pending!),
          stat: this.#statFor(pending!, line["zxid"] as number),
        };
        return;

      case "zxid":
      case "xid":
      case "lastZxidSeen":
      case "server":
        line[key] = number();
        return;

      case "type":
      case "broken":
        line[key] = value;
        return;

      case "data":
      case "path":
        line.res![key] = value;
        return;

      case "children":
      case "results":
        line.res![key] = value === "" ? [] : value.split(",");
        return;

      case "owner":
        line.res!.stat!["ephemeralOwner"] =
          value === "none" ? "0x0" : formatSessionId(this.#writer.actor(Number(value)).session);
        return;

      case "sub": {
        // In the first result of a multi.
        (line.res!["results"] as { stat: Record<string, unknown> }[])[0]!.stat["version"] =
          Number(value);
        return;
      }

      default:
        line.res!.stat![key] = number();
    }
  }

  /** The Stat that the operation would have returned if it had succeeded. */
  #statFor(pending: PendingRequest, zxid: number): StatRecord {
    const stat = this.#writer.tree(zxid).stat(pathOf(pending));
    const blank = {
      czxid: zxid,
      mzxid: zxid,
      pzxid: zxid,
      ctime: 0,
      mtime: 0,
      version: 0,
      cversion: 0,
      aversion: 0,
    };

    return statRecord(
      stat ?? ({ ...blank, ephemeralOwner: 0n, dataLength: 0, numChildren: 0 } as ClientStat),
    );
  }
}

/** A line of a history that may be changed in any way. */
interface Loose {
  [key: string]: unknown;
  kind: string;
  res?: { stat?: Record<string, unknown>; [key: string]: unknown };
}

function pathOf({ asked }: PendingRequest): string {
  return (asked.args as { path?: string }).path ?? "/";
}

// ---- requests

function parseRequest(words: readonly string[]): ClientRequest {
  const [verb, path = "", ...rest] = words as [string, ...string[]];
  const watch = rest.includes("watch") ? { watch: true } : {};

  switch (verb) {
    case "get":
      return { op: "getData", args: { path, ...watch } };
    case "exists":
      return { op: "exists", args: { path, ...watch } };
    case "ls":
      return { op: "getChildren", args: { path, ...watch } };
    case "acl":
      return { op: "getACL", args: { path } };
    case "sync":
      return { op: "sync", args: { path } };
    case "close":
      return { op: "closeSession", args: {} };
    case "addWatch":
      return { op: "addWatch", args: { path, mode: rest[0] as "persistent" } };
    case "removeWatches":
      return { op: "removeWatches", args: { path, type: rest[0] as "any" } };
    case "setACL":
      return { op: "setACL", args: { path, version: versionOf(rest), acl: OPEN } };
    case "multi": {
      const subs = words.slice(1).join(" ").split(";");
      return {
        op: "multi",
        args: { ops: subs.map((sub) => parseSubOperation(sub.trim().split(/\s+/))) },
      };
    }
    default:
      return parseSubOperation(words) as ClientRequest;
  }
}

const MODES: Readonly<Record<string, Parameters<typeof create>[2]>> = {
  sequential: "persistentSequential",
  ephemeral: "ephemeral",
  ephemeralSequential: "ephemeralSequential",
  container: "container",
};

function parseSubOperation([verb, path = "", ...rest]: readonly string[]): SubOperation {
  switch (verb) {
    case "create":
      return create(path, rest[0] ?? "", MODES[rest[1] ?? ""] ?? "persistent") as SubOperation;
    case "set":
      return { op: "setData", args: { path, data: rest[0] ?? "", version: versionOf(rest) } };
    case "delete":
      return { op: "delete", args: { path, version: versionOf(rest) } };
    case "check":
      return { op: "check", args: { path, version: versionOf(rest) } };
    default:
      throw new Error(`The test history contains the unknown operation "${verb}".`);
  }
}

function versionOf(words: readonly string[]): number {
  const word = words.find((one) => /^v\d+$/.test(one));
  return word === undefined ? -1 : Number(word.slice(1));
}
