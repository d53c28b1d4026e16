/**
 * The workload "generated". Its requests come from the simulator's generator (harness/requests),
 * which draws every kind of request, flag, version, ACL and watch that the reference model knows.
 * All clients send them to the same few znodes (subtrees.ts), each in its own manner (habits.ts).
 */

import { sendRequest } from "../../../harness/requests/send-request.ts";
import type { Request } from "../../../harness/wire/messages.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { Random } from "../../../src/testing/random.ts";
import type { RecordedClient } from "../../recording/recorded-client.ts";
import {
  attempt,
  type PrivateLinks,
  prepare,
  type Workload,
  type WorkloadContext,
} from "../workload-context.ts";
import {
  type ClientKind,
  drawHabits,
  type Habits,
  LONGEST_TIMEOUT_MS,
  PER_SECOND,
  RESIDENTS,
} from "./habits.ts";
import { Sendable } from "./sendable.ts";
import { type Subtree, type SubtreeOptions, Subtrees } from "./subtrees.ts";

const ROAMERS = 6;

/** The residents of an ensemble of any size send together as much as those of this many servers. */
const USUAL_SERVERS = 3;

const POLL_MS = 20;

/**
 * Only a session with a timeout up to this is made to expire, because its client idles meanwhile.
 */
const EXPIRES_UP_TO_MS = 1500;

const SETTINGS = {
  maxSessionTimeout: String(LONGEST_TIMEOUT_MS),
  enforceQuota: "true",
  extendedTypesEnabled: "true",

  // With the default of a minute, a run would hardly see a container being removed.
  "znode.container.checkIntervalMs": "100",
};

export const generated: Workload = {
  name: "generated",
  about:
    "every kind of request, flag, version, ACL and watch on a few shared znodes, " +
    "from sessions that pipeline, move and expire",
  settings: SETTINGS,
  ...workloadOn({ parent: "/generated", usesKeeper: false }),
};

export const keeper: Workload = {
  name: "keeper",
  about: "like generated, and also the requests of ClickHouse Keeper",
  settings: { ...SETTINGS, "zoetrope.keeperExtensions": "true" },
  lacks: (kind) =>
    kind === "zoetrope" ? null : "it needs Zoetrope's setting zoetrope.keeperExtensions",
  ...workloadOn({ parent: "/extended", usesKeeper: true }),
};

function workloadOn(options: SubtreeOptions): Omit<Workload, "name" | "about"> {
  const ofResidents = PER_SECOND.writer + 4 * PER_SECOND.reader + PER_SECOND.owner;

  return {
    perSecond: USUAL_SERVERS * ofResidents + ROAMERS * PER_SECOND.roamer,
    isContended: true,
    setUp: (_context, client) => prepare(client, [[options.parent]]),
    async run(context) {
      const subtrees = new Subtrees(context, options);
      const maintenance = context.actor(`maintenance of ${options.parent}`, async (client) => {
        const hasWorked =
          context.quietServers === null && (await attempt(() => subtrees.maintain(client)));
        if (!hasWorked) await context.sleep(5 * POLL_MS);
      });

      const residents = context.serverAddresses.flatMap((address, index) =>
        RESIDENTS.map((kind, place) => {
          const random = context.random(`resident ${index}.${place} of ${options.parent}`);
          return runClient({ context, subtrees, random, kind, addresses: address });
        }),
      );

      const roamers = context.crowd(ROAMERS, async (index) => {
        const random = context.random(`roamer ${index} of ${options.parent}`);
        const links = await context.openLinks();
        const { addresses } = links;
        await runClient({ context, subtrees, random, kind: "roamer", addresses, links });
        await links.close();
      });

      await Promise.all([maintenance, ...residents, roamers]);
    },
  };
}

interface ClientOptions {
  readonly context: WorkloadContext;
  readonly subtrees: Subtrees;
  readonly random: Random;
  readonly kind: ClientKind;
  readonly addresses: string;

  /** Only a roamer has links of its own, by which it is moved and cut off. */
  readonly links?: PrivateLinks;
}

/** Runs one session after the other, until the load ends. */
async function runClient(options: ClientOptions): Promise<void> {
  const { context } = options;
  while (context.running) {
    await (context.quietServers === null ? new Session(options).run() : context.sleep(POLL_MS));
  }
}

class Session {
  readonly #options: ClientOptions;
  readonly #habits: Habits;
  readonly #client: RecordedClient;
  readonly #sendable: Sendable;

  /** The requests without an answer. */
  readonly #pending = new Set<Promise<unknown>>();

  /** The subtrees to which it has sent a request. */
  readonly #visited = new WeakSet<Subtree>();

  constructor(options: ClientOptions) {
    const { context, random, kind, addresses } = options;
    this.#options = options;
    this.#habits = drawHabits(kind, random);
    this.#client = context.open(random, { timeoutMs: this.#habits.timeoutMs, addresses });
    this.#sendable = new Sendable(context, random);
  }

  async run(): Promise<void> {
    const { context, subtrees, random, kind } = this.#options;
    const { perSecond, burst } = this.#habits;

    if (kind === "owner" || kind === "holder") void this.#createOwnNode({ keeps: true });

    // With local sessions, the leader tracks only a session that has had an ephemeral node.
    if (kind === "idler" && random.chance(0.5)) void this.#createOwnNode({ keeps: false });

    const share = kind === "roamer" ? 1 : USUAL_SERVERS / context.serverAddresses.length;
    const sending =
      perSecond > 0 &&
      context.paced((share * perSecond) / burst, random, this.#client, () => this.#sendBurst());

    // The close need not wait for the requests that are under way.
    await this.#live();
    await context.close(this.#client);
    await Promise.all([sending, ...this.#pending]);

    for (const subtree of subtrees.inUse) subtree.sessionEnded(this.#client.proc);
  }

  async #createOwnNode({ keeps }: { readonly keeps: boolean }): Promise<void> {
    const { zk, proc } = this.#client;
    const path = `${this.#options.subtrees.parent}/owner${proc}`;

    await attempt(async () => {
      await zk.connected();
      await zk.create(path, null, { ephemeral: true });
      if (!keeps) await zk.delete(path);
    });
  }

  get #isActive(): boolean {
    return this.#options.context.running && this.#client.alive;
  }

  /** Returns when the session is to be closed, or has ended. */
  async #live(): Promise<void> {
    const { context, random, links, kind } = this.#options;
    const untilMs = context.time.nowMs() + this.#habits.lifeMs;

    // Without a connection, a close would only abandon the session.
    const isPatient = kind === "writer" || kind === "reader";
    const goesOn = () =>
      this.#client.zk.state !== "connected" ||
      (context.quietServers === null ? context.time.nowMs() < untilMs : isPatient);
    while (this.#isActive && goesOn()) {
      await context.sleep(random.int(POLL_MS, 300));
      if (links !== undefined && random.chance(0.2)) await this.#disturb(links);
    }
  }

  /** Moves the session or cuts it off, while requests are under way. */
  async #disturb(links: PrivateLinks): Promise<void> {
    const { context, random } = this.#options;
    const { timeoutMs } = this.#habits;
    if (this.#client.zk.state !== "connected") return;

    this.#send(random.int(0, 3));
    await context.sleep(random.below(3));

    const mayExpire = timeoutMs <= EXPIRES_UP_TO_MS;
    const how = random.weighted({ move: 12, silence: 2, expiry: mayExpire ? 3 : 0 });
    if (how === "move") {
      links.move(random.int(20, 200));
      return;
    }

    // What the client sends meanwhile reaches its old server late, perhaps after it has moved.
    const restore = links.cutOff();
    const silentMs = Math.min(timeoutMs, EXPIRES_UP_TO_MS);
    await context.sleep(silentMs * (how === "expiry" ? 1 + random.next() : random.next()));
    restore();
  }

  /** Waits until the window has room for a burst, and sends it. */
  async #sendBurst(): Promise<void> {
    const { burst, window } = this.#habits;

    // Answers come in the order of their requests.
    while (this.#pending.size > window - burst) await this.#pending.values().next().value;

    const { context, kind, addresses } = this.#options;
    if (kind === "writer" && context.quietServers?.includes(addresses)) return;
    if (this.#isActive && this.#client.zk.state === "connected") this.#send(burst);
  }

  /** Draws requests this many times, and sends them together. */
  #send(count: number): void {
    const { subtrees, random } = this.#options;
    const subtree = subtrees.take(random, count);
    if (subtree === null) return;

    const drawn = Array.from({ length: count }, () => this.#draw(subtree)).flat();
    for (const request of drawn.flatMap((one) => this.#sendable.of(one))) {
      const answered = attempt(() => sendRequest(this.#client.zk, request)).then((succeeded) => {
        this.#pending.delete(answered);
        if (succeeded) subtree.acknowledged(this.#client.proc, request);
      });
      this.#pending.add(answered);
    }
  }

  #draw(subtree: Subtree): Request[] {
    const { random, kind } = this.#options;
    const { requests, usagePath } = subtree;
    if (usagePath !== null && random.chance(0.03)) {
      return [{ type: OpCode.getData, path: usagePath, watch: false }];
    }

    if (kind === "reader") return requests.syncedRead(random);
    if (kind === "owner" || kind === "idler") return requests.syncedRead(random).slice(1);
    if (this.#visited.has(subtree)) return requests.next(random);

    this.#visited.add(subtree);
    return requests.first(random);
  }
}
