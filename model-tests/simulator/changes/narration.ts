/** Tells a recorded run (turns.ts) in words: what each server receives, and what it does. */

import { formatValue } from "../../../linearizability/server-rules/difference.ts";
import type { Input } from "../../../src/common/io/inputs-and-effects.ts";
import { decodeTxn, type Txn } from "../../../src/common/protocol/txn.ts";
import {
  isLogHeader,
  LOG_HEADER_BYTES,
  RECORD_HEAD_BYTES,
  RECORD_LENGTH_AT,
  RECORD_OVERHEAD_BYTES,
} from "../../../src/server/persistence/log/log-format.ts";
import { type Streams, streamsOf } from "./streams.ts";
import type { Action, Cause, Turn } from "./turns.ts";

/** Something that a server does, or that happens to it. An action can consist of several. */
export interface Deed {
  /** Its kind, without names and numbers, such as "sends PROPOSAL". */
  readonly kind: string;

  /** Such as "sends PROPOSAL to s2". */
  readonly what: string;
  readonly content: object;
  readonly isRoutine?: boolean | undefined;
}

/** The deeds of each cause and each action of a run. */
export type Narration = ReadonlyMap<Cause | Action, readonly Deed[]>;

export function narrate(turns: readonly Turn[]): Narration {
  const narration = new Map<Cause | Action, readonly Deed[]>();
  const narrators = new Map<number, Narrator>();

  for (const { server, causes, actions } of turns) {
    const narrator = narrators.get(server) ?? new Narrator();
    narrators.set(server, narrator);

    for (const cause of causes) narration.set(cause, narrator.deedsOfCause(cause));
    for (const action of actions) narration.set(action, narrator.deedsOfAction(action));
  }
  return narration;
}

const MAX_LINE_LENGTH = 200;

/** One line, such as `sends COMMIT to s2 (zxid 0x100000001)`. */
export function describeDeed({ what, content }: Deed, maxLength = MAX_LINE_LENGTH): string {
  const fields = Object.entries(content)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) =>
      key === "bytes" ? `${value.length} bytes` : `${key} ${formatValue(value, key)}`,
    );

  const line = fields.length === 0 ? what : `${what} (${fields.join(", ")})`;
  return line.length > maxLength ? `${line.slice(0, maxLength)}…` : line;
}

interface Connection {
  /** The other host, and the purpose of the connection: "s2", and "a quorum link". */
  readonly peer: string;
  readonly purpose: string;
  readonly streams: Streams;
}

const PURPOSES = {
  client: "a client's connection",
  secureClient: "a client's connection",
  election: "an election channel",
  quorum: "a quorum link",
  observerMaster: "an observer's link",
};

const VERBS: Partial<Record<Action["type"], string>> = {
  "socket.drain": "asks to be told when its bytes have left",
  "socket.close": "closes",
  "socket.destroy": "resets",
  "socket.pause": "stops reading from",
  "socket.resume": "reads again from",
  "disk.list": "lists",
  "disk.read": "reads",
  "disk.deflate": "compresses a part of",
  "disk.write": "writes",
  "disk.rename": "renames",
  "disk.remove": "removes",
  "disk.truncate": "truncates",
  listen: "opens a port",
  unlisten: "closes a port",
  "process.exit": "exits",
};

/** Follows the connections of one server. A new process uses their ids again, and replaces them. */
export class Narrator {
  readonly #connections = new Map<unknown, Connection>();

  deedsOfCause(cause: Cause): Deed[] {
    switch (cause.type) {
      case "changed code":
        return [];

      case "step":
        return [deed(`chart ${cause.chart}: ${withoutPrefix(cause.event)} leads to ${cause.to}`)];

      case "input":
        return this.#deedsOfInput(cause.input, cause.peer);
    }
  }

  deedsOfAction(action: Action): Deed[] {
    const { type, fields, bytes, timer } = action;
    if (type.startsWith("disk.")) return [deedOnDisk(action)];

    switch (type) {
      case "socket.connect":
        return [this.#connects(fields)];

      case "socket.write": {
        const { peer, streams } = this.#connections.get(fields["socket"])!;
        return streams.sent(bytes!).map(({ name, content, isRoutine }) => {
          return { kind: `sends ${name}`, what: `sends ${name} to ${peer}`, content, isRoutine };
        });
      }

      case "timer.set":
        return [{ ...deed(`sets the timer ${withoutPrefix(timer!)}`, fields), isRoutine: true }];

      case "logger.write": {
        const { level, message, data = "{}" } = fields;
        return [deed(`logs "${message}"`, { level, ...JSON.parse(`${data}`) })];
      }

      case "word":
        return `${fields["text"]}`.split("\n").map((line) => deedOfLine(`${fields["word"]}`, line));

      default: {
        const connection = this.#connections.get(fields["socket"]);
        if (connection === undefined) return [deed(VERBS[type] ?? type, fields)];

        const kind = `${VERBS[type]} ${connection.purpose}`;
        return [{ kind, what: `${kind} with ${connection.peer}`, content: {} }];
      }
    }
  }

  #deedsOfInput(input: Input, acceptedPeer = "?"): Deed[] {
    switch (input.type) {
      case "SOCKET_ACCEPTED": {
        const purpose = PURPOSES[input.port];
        const streams = streamsOf(input.port, "acceptor");
        this.#connections.set(input.socket, { peer: acceptedPeer, purpose, streams });
        return [deed(`accepts ${purpose} from ${acceptedPeer}`)];
      }

      case "SOCKET_DATA": {
        const connection = this.#connections.get(input.socket);
        return (connection?.streams.received(input.chunk) ?? []).map(
          ({ name, content, isRoutine }) => {
            return { ...deed(`receives ${name} from ${connection!.peer}`, content), isRoutine };
          },
        );
      }

      case "SOCKET_CLOSED": {
        const { purpose, peer } = this.#connections.get(input.socket) ?? {};
        return [deed(`sees the end of ${purpose} with ${peer}`, { error: input.error })];
      }

      case "TIMER":
        return [{ ...deed(`the timer ${withoutPrefix(input.id)} fires`), isRoutine: true }];

      case "DISK_DONE":
        return [{ ...deed("the disk completes an operation"), isRoutine: true }];

      case "DISK_FAILED":
        return [deed(`the disk fails with ${input.code}`)];

      case "LISTENING":
      case "SOCKET_CONNECTED":
      case "SOCKET_DRAINED":
        return [{ ...deed(`gets the input ${input.type}`), isRoutine: true }];

      default:
        return [deed(`gets the input ${input.type}`)];
    }
  }

  #connects({ socket, host, to, timeoutMs }: Action["fields"]): Deed {
    const port = to as "election" | "quorum";
    const purpose = PURPOSES[port];
    const streams = streamsOf(port, "initiator");
    this.#connections.set(socket, { peer: `${host}`, purpose, streams });
    return {
      kind: `opens ${purpose}`,
      what: `opens ${purpose} to ${host}`,
      content: { timeoutMs },
    };
  }
}

function deed(what: string, content: object = {}): Deed {
  return { kind: withoutNumbers(what), what, content };
}

function deedOnDisk({ type, fields, bytes }: Action): Deed {
  const { area, file, from, ...details } = fields;
  const name = `${file ?? from ?? `the directory "${area}"`}`;
  const txns = type === "disk.write" && name.startsWith("log.") ? txnsIn(bytes!) : undefined;
  return {
    kind: `${VERBS[type]} ${name.replace(/\.[0-9a-f]+\b/, ".*")}`,
    what: `${VERBS[type]} ${name}`,
    content: { ...details, txns, bytes },
    isRoutine: type === "disk.read" || type === "disk.list",
  };
}

/** The txns that one write adds to a log; undefined if it is not a series of whole records. */
function txnsIn(bytes: Buffer): Txn[] | undefined {
  const txns: Txn[] = [];
  try {
    for (let at = isLogHeader(bytes) ? LOG_HEADER_BYTES : 0; at < bytes.length;) {
      const length = bytes.readInt32BE(at + RECORD_LENGTH_AT);
      txns.push(decodeTxn(bytes.subarray(at + RECORD_HEAD_BYTES, at + RECORD_HEAD_BYTES + length)));
      at += length + RECORD_OVERHEAD_BYTES;
    }
    return txns;
  } catch {
    return undefined;
  }
}

/** Most lines are a name and a value. */
function deedOfLine(word: string, line: string): Deed {
  const [, name = "a line", value = line] = /^([a-z][\w. /]*)(?:\t|=|: )(.*)/i.exec(line) ?? [];
  return deed(`shows ${name} in ${word}`, { value });
}

const withoutNumbers = (text: string): string => text.replaceAll(/\b(0x[0-9a-f]+|\d+)\b/g, "N");

/** xstate's names of timers all begin alike. */
const withoutPrefix = (name: string): string => name.replace("xstate.", "");
