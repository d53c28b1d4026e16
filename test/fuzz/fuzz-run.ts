/**
 * One run of the fuzzer (`npm run check -- fuzz`). Several hostile clients send extreme requests to
 * an in-memory server. One well-behaved client, the "witness", reads and writes after each step,
 * and must not be affected.
 */

import type { StandaloneClient } from "../../harness/in-memory/standalone-server.ts";
import { StandaloneServer } from "../../harness/in-memory/standalone-server.ts";
import { request } from "../../harness/wire/raw-client.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { Random } from "../../src/testing/random.ts";
import { HostileRequests } from "./hostile-requests.ts";

const HOSTILE_CLIENTS = 5;
const MAX_PIPELINED = 12;
const MIB = 2 ** 20;
const MEMORY_BYTES = 48 * MIB;

/** The memory that one turn may add before the limits are checked: one answer for each client. */
const TURN_BYTES = 64 * MIB;

/** The maximum number of turns until all requests are answered. */
const LAST_TURNS = 3000;

export interface FuzzOutcome {
  readonly requests: number;
  readonly answers: number;
  /** CPU time of the longest turn, in ms. */
  readonly longestTurnMs: number;
  /** A description of the failure, or null. */
  readonly problem: string | null;
}

/** Runs the fuzzer for this many steps. The same seed sends the same requests. */
export function fuzz(seed: number, steps: number): FuzzOutcome {
  const run = new FuzzRun(seed);
  let problem: string | null = null;
  try {
    for (let step = 0; step < steps; step++) run.step();
    run.end();
  } catch (error) {
    problem = (error as Error).stack ?? String(error);
  }

  return {
    requests: run.requests,
    answers: run.answers,
    longestTurnMs: run.longestTurnMs,
    problem,
  };
}

class FuzzRun {
  requests = 0;
  answers = 0;
  longestTurnMs = 0;
  readonly #random: Random;
  readonly #hostile: HostileRequests;
  readonly #server = new StandaloneServer({
    clientMemoryBytes: MEMORY_BYTES,
    watchMemoryBytes: 4 * MIB,
    maxIdentities: 200,
    keeperExtensions: true,
  });
  readonly #witness = this.#server.connect(40_000);
  readonly #clients: StandaloneClient[] = [];

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.#hostile = new HostileRequests(this.#random);

    this.#expect(
      this.#witness.one(...op.create("/witness")).err === ErrorCode.OK,
      "the witness has a node",
    );

    for (let i = 0; i < HOSTILE_CLIENTS; i++) this.#clients.push(this.#server.connect(40_000));
    this.#server.immediate = false;
  }

  /**
   * One hostile client sends requests, some writes are committed, and the witness takes its turn.
   */
  step(): void {
    const at = this.#random.below(HOSTILE_CLIENTS);
    this.#timed(() => this.#ask(at));
    this.#timed(() => this.#server.commit(this.#random.below(20)));
    this.#timed(() => this.#server.endTurn());
    this.#checkWitness();
  }

  /** All other clients leave, and all memory must be released. */
  end(): void {
    const server = this.#server;
    for (const client of this.#clients) if (!client.closed) client.hangUp();
    for (let turn = 0; turn < LAST_TURNS && server.counters.outstanding > 0; turn++) this.#turn();
    this.#turn();
    this.#checkWitness();

    const { totalBytes } = server.service.memory.usage();
    this.#expect(server.service.connectionCount === 1, "only the witness is left");
    this.#expect(
      server.service.watches.watchCount === 0,
      `${server.service.watches.watchCount} watches are left`,
    );
    this.#expect(
      server.counters.outstanding === 0,
      `${server.counters.outstanding} requests are left`,
    );
    this.#expect(totalBytes < MIB, `${totalBytes} bytes are still kept`);

    this.#expect(
      server.unexpected.length === 0,
      `events that no chart expects: ${server.unexpected.join()}`,
    );
    const errors = server.logMessages.filter(({ level }) => level === "error");
    this.#expect(errors.length === 0, `errors: ${JSON.stringify(errors.slice(0, 3))}`);
  }

  /**
   * A hostile client sends a few requests, split at a random byte, or reconnects if it is closed.
   */
  #ask(at: number): void {
    let client = this.#clients[at] as StandaloneClient;
    if (client.closed) {
      client = this.#server.connect(40_000);
      this.#clients[at] = client;
      return;
    }

    const frames: Buffer[] = [];
    for (let left = this.#random.below(MAX_PIPELINED); left >= 0; left--) {
      const [type, write] = this.#hostile.next();
      this.requests += 1;
      frames.push(request(this.requests, type, write));
    }

    const bytes = Buffer.concat(frames);
    const cut = this.#random.below(bytes.length);
    client.send(bytes.subarray(0, cut));
    if (!client.closed) client.send(bytes.subarray(cut));

    // Some clients read slowly, some never.
    if (at > 1) this.#read(client);
  }

  #read(client: StandaloneClient): void {
    this.answers += client.frames().length;
    if (client.drainAsked && !client.closed) client.drain();
  }

  /**
   * Reads must be answered in their turn, writes when they are committed, and modest clients must
   * not be disconnected.
   */
  #checkWitness(): void {
    const { service } = this.#server;
    const [read] = this.#witness.ask(...op.getData("/witness"));
    this.#expect(read?.err === ErrorCode.OK, "the witness's read is answered at once");

    this.#witness.ask(OpCode.setData, op.setData("/witness", "still here")[1]);
    this.#server.commit();
    this.#server.endTurn();
    const [written] = this.#witness.replies();
    this.#expect(
      written?.err === ErrorCode.OK,
      "the witness's write is answered when it is committed",
    );

    const { totalBytes } = service.memory.usage();
    this.#expect(
      totalBytes <= MEMORY_BYTES + TURN_BYTES,
      `${totalBytes} bytes are kept for clients`,
    );
  }

  #turn(): void {
    this.#server.commit();
    this.#server.endTurn();
  }

  #timed(act: () => void): void {
    const before = process.cpuUsage();
    act();
    const { user, system } = process.cpuUsage(before);
    this.longestTurnMs = Math.max(this.longestTurnMs, (user + system) / 1000);
  }

  #expect(holds: boolean, what: string): void {
    if (!holds) throw new Error(`Not so: ${what}`);
  }
}
