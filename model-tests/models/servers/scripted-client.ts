/**
 * A client of the `servers` searches: production's client core, which makes the calls of a script
 * on the simulated host. The oracle judges its connections. Its public fields are for the goals of
 * a search.
 */

import {
  addWatch,
  create,
  exists,
  getData,
  type RawRequest,
  remove,
  setData,
  sync,
} from "../../../harness/wire/raw-requests.ts";
import {
  formatZxid,
  type LearnerKind,
  type SessionId,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { ConnectionCore } from "../../../src/client/connection/connection-core.ts";
import { Request } from "../../../src/client/connection/request.ts";
import type { ReplyInfo } from "../../../src/client/observer.ts";
import { ErrorCode, errorName } from "../../../src/common/protocol/error-codes.ts";
import { AddWatchMode, OpCode } from "../../../src/common/protocol/opcodes.ts";
import { ReconfigRequest } from "../../../src/common/protocol/records.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import { kindOf, RequestKind } from "../../../src/server/requests/base/request-kinds.ts";
import { CLIENT_PORT } from "../../../src/testing/ensemble-config.ts";
import type { SimEnsemble } from "../../../src/testing/host/sim-ensemble.ts";
import { ClientWire, type Habit } from "./client-wire.ts";

const SESSION_TIMEOUT_MS = 3000;
/** The xid of a script's first request; client A has made three before, to set up the run. */
export const FIRST_XID = 4;

const reconfig = (joiningServers: string | null, leavingServers: string | null): RawRequest => [
  OpCode.reconfig,
  (writer) =>
    ReconfigRequest.write(writer, {
      joiningServers,
      leavingServers,
      newMembers: null,
      curConfigId: -1,
    }),
];
const leave = (id: number): RawRequest => reconfig(null, `${id}`);
const listAs = (kind: LearnerKind, ...ids: number[]): RawRequest =>
  reconfig(ids.map((id) => `server.${id}=s${id}:2888:3888:${kind};2181`).join(), null);

/** The requests that a script can make, by name. */
const CALLS = {
  "create /a": create("/a"),
  "set /a": setData("/a", null),
  "delete /none": remove("/none"),
  "get /a": getData("/a"),
  "watch /a": getData("/a", true),
  "follow /a": addWatch("/a", AddWatchMode.persistent),
  sync: sync("/"),
  "take /lock": create("/lock", { flags: 1 }),
  "take /b": create("/b", { flags: 1 }),
  "watch /lock": exists("/lock", true),
  "remove s1": leave(1),
  "remove s2": leave(2),
  "remove s3": leave(3),
  "demote s1": listAs("observer", 1),
  "demote s1 and s2": listAs("observer", 1, 2),
  "demote s2 and s3": listAs("observer", 2, 3),
  "promote s1": listAs("participant", 1),
  "promote s4": listAs("participant", 4),
} as const satisfies Record<string, RawRequest>;

/** The watch that a call sets, by the first word of its name. */
const WATCH_KINDS: Readonly<Record<string, "data" | "persistent">> = {
  watch: "data",
  follow: "persistent",
};

/** The data of a write is its number, which is unique even if xids repeat. */
export const numberOf = ({ body, cxid }: Txn): number =>
  body.type === OpCode.setData ? Number(body.data) : cxid;

export type Call = keyof typeof CALLS;

export interface ScriptedClientOptions {
  readonly name: string;
  /** Ids of the servers, in the order in which they are tried. */
  readonly servers: readonly number[];
  readonly habit: Habit | undefined;
  readonly ensemble: SimEnsemble;
  /** Adds a line to the history of the run. */
  happened(text: () => string): void;
}

export class ScriptedClient {
  readonly name: string;

  /** By their numbers: the zxids of the successful writes, and the requests without an answer. */
  readonly written = new Map<number, number>();
  readonly unanswered: number[] = [];

  /** The zxid of the answer to its last sync. */
  syncedZxid = 0;
  hasLock = false;
  /** The servers that it has left because they were silent. */
  readonly silentServers: string[] = [];
  readWithoutLeader = false;

  readonly wire: ClientWire;
  readonly #options: ScriptedClientOptions;
  readonly #core: ConnectionCore;

  /**
   * By the xid on the wire. Everything else names a request by its `number`, which never repeats.
   */
  readonly #pending = new Map<number, { readonly number: number; readonly call: Call }>();
  #calls = 0;
  #batches: (readonly Call[])[] = [];

  constructor(options: ScriptedClientOptions) {
    const { name, ensemble, happened } = options;
    this.name = name;
    this.#options = options;

    const runtime = ensemble.clientRuntime({ host: () => name });
    let lastPhase = "";

    this.#core = new ConnectionCore({
      servers: options.servers.map((id) => ({ host: `s${id}`, port: CLIENT_PORT })),
      shuffle: false,
      chroot: "",
      timeoutMs: SESSION_TIMEOUT_MS,
      readOnly: true,
      maxFrameBytes: 1_000_000,
      backoff: { firstMs: 25, maxMs: 200 },
      session: undefined,
      environment: runtime.environment,
      perform: (effect) => this.wire.perform(effect),
      deliver: () => {},
      stateChanged: () => {},
      logger: ({ level, message, data }) => {
        if (level === "error") {
          throw new Error(`${name} reports: ${message} ${JSON.stringify(data)}`);
        }
        if (!message.includes("is silent")) return;
        this.silentServers.push(this.server);
        happened(() => `${name} finds that ${this.server} is silent`);
      },
      observer: {
        replied: (reply) => this.#replied(reply),
        notified: ({ type, path }, zxid) => this.#notified(type, path ?? "", zxid),
        stateChanged: (phase, { server }) => {
          const isAttempt =
            phase === "connecting" || (phase === "disconnected" && lastPhase === "connecting");
          lastPhase = phase;

          // An eager client's attempts to connect carry requests. Other clients' attempts would
          // only clutter the history.
          if (isAttempt && options.habit !== "eager") return;
          happened(() => `${name} is ${phase}${server && ` (${hostOf(server)})`}`);
        },
      },
    });

    this.wire = new ClientWire(this.#core, runtime, ensemble.clock, options.habit);
    this.#core.start();
  }

  get phase(): string {
    const { habit, ensemble } = this.#options;
    const { phase } = this.#core;
    const doubts =
      habit === "staysConnected" &&
      ensemble.clock.nowMs - this.wire.lastReceivedMs >= (SESSION_TIMEOUT_MS * 2) / 3;
    return doubts && phase === "connected" ? "suspended" : phase;
  }

  get session(): SessionId {
    return this.#core.connection.sessionId as SessionId;
  }

  /** The host that it is connected to; "" if there is none. */
  get server(): string {
    return hostOf(this.#core.connection.server);
  }

  /** Number of connections that have served it. */
  get connections(): number {
    return this.#core.connection.generation;
  }

  /** Whether it has nothing left to do. */
  get idle(): boolean {
    const isServed = this.phase === "connected" || this.phase === "readOnly";
    return (
      this.phase === "expired" || (isServed && this.#pending.size + this.#batches.length === 0)
    );
  }

  /** The calls of a batch are sent together, when all earlier ones have been answered or lost. */
  run(...batches: readonly (readonly Call[])[]): void {
    this.#batches.push(...batches);
    this.#continue();
  }

  #continue(): void {
    if (this.#pending.size > 0) return;
    for (const call of this.#batches.shift() ?? []) this.#call(call);
  }

  #call(call: Call): void {
    if (this.phase === "expired") return;
    const number = this.#calls + 1;
    const [op, write] = call === "set /a" ? setData("/a", `${number}`) : CALLS[call];

    // The first request of each connection gets the same xid as the first of the script.
    const beginsConnection =
      number > FIRST_XID && this.phase !== "connected" && this.#pending.size === 0;
    if (this.#options.habit === "renumbers" && beginsConnection) {
      this.#core.stream.lastXid = FIRST_XID - 1;
    }

    const [verb = "", path = null] = call.split(" ");
    const watchKind = WATCH_KINDS[verb] ?? null;
    const watcher = watchKind === null ? null : () => {};
    const request = new Request(op, path, watcher, watchKind);
    const writer = this.#core.open(request);
    if (writer === null) return;
    write(writer);
    this.#core.seal(request);

    this.#calls = number;
    this.#pending.set(request.xid, {
      number,
      call,
    });
    const remark = request.xid === number ? "" : ` with xid ${request.xid}`;
    this.#options.happened(() => `${this.name} asks #${number} ${call}${remark}`);
  }

  #replied({ xid: sent, op, err, zxid }: ReplyInfo): void {
    const { ensemble, happened } = this.#options;
    const pending = this.#pending.get(sent);
    if (pending === undefined) return;
    const { number: xid, call } = pending;
    this.#pending.delete(sent);

    // The core is in the middle of its own step, so the next batch must wait until that is over.
    ensemble.clock.after(0, () => this.#continue());
    happened(
      () =>
        `${this.name} gets #${xid} ` +
        `${errorName(err)}${zxid < 0 ? "" : ` at ${formatZxid(zxid as Zxid)}`}`,
    );

    // Without a zxid, the reply is the client's own: no server has answered.
    if (zxid < 0) this.unanswered.push(xid);
    if (err !== ErrorCode.OK) return;

    if (kindOf(op) === RequestKind.write) this.written.set(xid, zxid);
    this.readWithoutLeader ||= this.phase === "readOnly";
    if (call === "sync") this.syncedZxid = zxid;
    if (call === "take /lock") this.hasLock = true;
  }

  /** After a watch event, the client watches /a again, or tries to take the lock. */
  #notified(type: string, path: string, zxid: number): void {
    const { ensemble, happened } = this.#options;
    happened(
      () => `${this.name} sees ${type} ${path}${zxid < 0 ? "" : ` at ${formatZxid(zxid as Zxid)}`}`,
    );
    ensemble.clock.after(0, () => this.#call(path === "/a" ? "watch /a" : "take /lock"));
  }
}

const hostOf = (address: string): string => address.replace(/:.*/, "");
