/**
 * Models of the client's queues, counters and barriers, for the simulated runs of run.ts. For
 * queues and counters, a write that was acknowledged must have happened exactly once, and one that
 * was refused must not have happened. A barrier must let nobody through too early.
 */

import { fallbackOn } from "../../../src/client/errors.ts";
import {
  ErrorCode,
  NodeExists,
  type Operations,
  OperationTimeout,
  type ZooKeeperError,
} from "../../../src/client/index.ts";
import {
  Counter,
  closeBarrier,
  dequeue,
  enqueue,
  enterBarrier,
  openBarrier,
  passBarrier,
} from "../../../src/client/recipes/index.ts";
import { ACL, type CallOptions, HOME, type RecipeModel, type Stage, UNREADABLE } from "./stage.ts";

const PATH = `${HOME}/a/b`;
const UNREPEATABLE_WRITE_ERRORS: readonly number[] = [
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
];

/** A write that cannot be repeated fails with its connection or its session. */
const isTolerated = ({ code }: ZooKeeperError): boolean => UNREPEATABLE_WRITE_ERRORS.includes(code);

/** Makes the writes of a model, and remembers the outcome of each. */
class WriteLog {
  readonly #stage: Stage;

  /** By id: true if the write was acknowledged, false if refused, undefined if that is unknown. */
  readonly #outcomes: (boolean | undefined)[] = [];

  /** Number of calls that have not settled. */
  #open = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Starts a write. `work` gets a new id, by which `compare` recognizes the write. */
  write(
    zk: Parameters<Stage["call"]>[0],
    timeoutMs: number | undefined,
    work: (id: number, options: CallOptions) => Promise<unknown>,
  ): void {
    const id = this.#outcomes.push(undefined) - 1;
    const settle = (outcome: boolean | undefined): void => {
      this.#outcomes[id] = outcome;
      this.#open--;
      this.#stage.count(outcome === undefined ? "an unknown outcome" : "a known outcome");
    };

    this.#open++;
    const failed = (unknown: boolean) => settle(unknown ? undefined : false);
    this.#stage.call(zk, timeoutMs, (options) => work(id, options), {
      done: () => settle(true),
      failed,
      isTolerated,
    });
  }

  /** Waits for the calls, and for what they may have left in the network. */
  async rest(): Promise<void> {
    await this.#stage.eventually("Progress", () =>
      this.#open === 0 ? null : `${this.#open} writes go on.`,
    );
    await this.#stage.sleep(2 * this.#stage.sessionMs);
  }

  /** How many of the writes must have happened, and how many can have. */
  get bounds(): [min: number, max: number] {
    return [
      this.#outcomes.filter((outcome) => outcome === true).length,
      this.#outcomes.filter((outcome) => outcome !== false).length,
    ];
  }

  /**
   * Judges the ids of the writes that have happened. `mayLack` acknowledged ones may be missing.
   */
  compare(applied: readonly number[], mayLack = 0): void {
    const fail = (detail: string) =>
      this.#stage.fail("ExactlyOnce", `${detail} Applied: ${applied}.`);
    const missing = this.#outcomes.flatMap((outcome, id) =>
      outcome && !applied.includes(id) ? id : [],
    );

    if (new Set(applied).size < applied.length) fail("A write has happened twice.");
    if (applied.some((id) => this.#outcomes[id] === false)) {
      fail("A write that was refused has happened.");
    }
    if (missing.length > mayLack) fail(`The acknowledged writes ${missing} are missing.`);
  }
}

/** Adds nodes that a recipe must ignore: one that looks sequential, and one that it cannot read. */
async function intrude(zk: Operations, choice: number): Promise<void> {
  await zk
    .create(`${PATH}/foreign0000000000`, null, { parents: true, acl: ACL })
    .catch(fallbackOn([NodeExists], null));
  await zk.create(`${PATH}/foreign${choice}`, null, { acl: UNREADABLE });
}

/** Each item that was enqueued is dequeued exactly once. */
export function queueModel(stage: Stage): RecipeModel {
  const enqueues = new WriteLog(stage);
  const taken: number[] = [];

  // A dequeue with an unknown outcome may have removed an item that nobody has got.
  let mayLack = 0;

  return {
    use({ zk }, choice, timeoutMs) {
      if (choice % 2 === 0) {
        enqueues.write(zk, timeoutMs, (id, options) => enqueue(zk, PATH, `${id}`, options));
        return;
      }

      stage.call(zk, timeoutMs, (options) => dequeue(zk, PATH, options), {
        done: (item) => {
          taken.push(Number(item));
        },
        failed: (outcomeUnknown) => {
          if (outcomeUnknown) mayLack++;
        },
        isTolerated,
      });
    },

    intrude,

    async finish() {
      await enqueues.rest();
      const names = await stage.witness((zk) => zk.getChildren(PATH).catch(() => []));
      if (stage.calls > 0 && names.some((name) => name.startsWith("qn-"))) {
        stage.fail("Progress", "A consumer waits although there is an item.");
      }

      // The waiting consumers give up, and one client takes the remaining items.
      for (const abort of [...stage.aborts]) abort();
      const { zk } = stage.actors[0]!;
      for (;;) {
        const item = await dequeue(zk, PATH, { timeoutMs: 3000 }).catch(
          fallbackOn([OperationTimeout], null),
        );
        if (item === null) break;
        taken.push(Number(item));
      }
      enqueues.compare(taken, mayLack);
    },
  };
}

/** Each addition to a counter, and each `update` that appends to a list, happens exactly once. */
export function counterModel(stage: Stage): RecipeModel {
  const additions = new WriteLog(stage);
  const appends = new WriteLog(stage);
  const counter = `${PATH}/counter`;
  const list = `${PATH}/list`;
  const results = new Set<number>();

  return {
    use({ zk }, choice, timeoutMs) {
      if (choice % 2 === 0) {
        additions.write(zk, timeoutMs, async (_, options) => {
          const result = await new Counter(zk, counter, { acl: options.acl }).add(1, options);
          if (results.has(result)) stage.fail("ExactlyOnce", `Two additions result in ${result}.`);
          results.add(result);
        });
      } else {
        appends.write(zk, timeoutMs, (id, { acl, ...limits }) => {
          const append = (ids: unknown) => [...((ids ?? []) as number[]), id];
          return zk.with({ ...limits, retry: true }).update(list, append, { as: "json", acl });
        });
      }
    },

    intrude,

    async finish() {
      await Promise.all([additions.rest(), appends.rest()]);

      const count = await new Counter(stage.actors[0]!.zk, counter).get({ linearizable: true });
      const [min, max] = additions.bounds;
      if (count < min || count > max) {
        stage.fail("ExactlyOnce", `The counter is ${count}, not ${min} to ${max}.`);
      }

      const ids = await stage.witness(
        async (zk) => (await zk.exists(list)) && (await zk.get(list, { as: "json" })).value,
      );
      appends.compare((ids ?? []) as number[]);
    },
  };
}

/** Nobody passes a barrier that is closed, and everybody passes one that is open. */
export function barrierModel(stage: Stage): RecipeModel {
  // Whether the barrier is closed for certain.
  let isClosed = false;

  // The calls of `openBarrier` so far, and those that may still take effect. One with an unknown
  // outcome may do so at any later time.
  let opens = 0;
  let opening = 0;

  // The calls of `passBarrier` that have not settled.
  let passing = 0;

  return {
    use({ zk }, choice, timeoutMs) {
      const wasClosed = isClosed;
      const opensBefore = opens;
      const wasOpening = opening > 0;

      if (choice % 5 === 0) {
        isClosed = false;
        opens++;
        opening++;
        const failed = (outcomeUnknown: boolean): void => {
          if (!outcomeUnknown) opening--;
        };
        stage.call(zk, timeoutMs, (options) => openBarrier(zk, PATH, options), {
          done: () => opening--,
          failed,
          isTolerated,
        });
      } else if (choice % 5 < 3) {
        const done = (): void => {
          const overlapsAnOpen = wasOpening || opens !== opensBefore;
          if (!overlapsAnOpen) isClosed = true;
        };
        stage.call(zk, timeoutMs, (options) => closeBarrier(zk, PATH, options), {
          done,
          isTolerated,
        });
      } else {
        const done = (): void => {
          passing--;
          stage.count("a pass");
          if (wasClosed && opens === opensBefore) {
            stage.fail("ClosedGateHolds", "A client has passed a closed barrier.");
          }
        };
        passing++;
        stage.call(zk, timeoutMs, (options) => passBarrier(zk, PATH, options), {
          done,
          failed: () => passing--,
        });
      }
    },

    intrude: (zk, choice) => zk.setData(PATH, `${choice}`),

    finish: () =>
      stage.eventually("Progress", async () => {
        opens++;
        await stage.witness((zk) => zk.deleteAll(PATH));
        return passing === 0 ? null : `${passing} clients wait at an open barrier.`;
      }),
  };
}

/** Members enter a double barrier only together, and leave it only together. */
export function doubleBarrierModel(stage: Stage): RecipeModel {
  const MEMBERS = 2;

  // Each member between entering and leaving, as a function that says whether the member still has
  // the session in which it entered.
  const inside = new Set<() => boolean>();

  // The members that were still inside when a later member had left. Their sessions must be over.
  const leftBehind: (() => boolean)[] = [];

  let arrivals = 0;
  let entering = 0;
  let leaving = 0;

  return {
    use({ zk }, _, timeoutMs) {
      arrivals++;
      entering++;

      stage.call(zk, timeoutMs, (options) => enterBarrier(zk, PATH, MEMBERS, options), {
        failed: () => entering--,
        done(membership) {
          const session = zk.sessionId;
          const earlier = [...inside];
          const isAlive = () => zk.sessionId === session && !zk.ended.aborted;

          entering--;
          stage.count("an entry");
          if (arrivals < MEMBERS) {
            stage.fail("StartTogether", "The first member has entered alone.");
          }

          inside.add(isAlive);
          stage.keep(async () => {
            inside.delete(isAlive);
            leaving++;
            const done = (): void => {
              leaving--;
              leftBehind.push(...earlier.filter((member) => inside.has(member)));
            };
            stage.call(zk, timeoutMs, (options) => membership.leave(options), {
              done,
              failed: () => leaving--,
            });
          });
        },
      });
    },

    intrude,

    async finish() {
      await stage.eventually("Progress", () => {
        for (const release of [...stage.releases]) release();
        return entering < MEMBERS && leaving === 0
          ? null
          : `${entering} wait to enter and ${leaving} to leave.`;
      });

      // A client learns of the end of its session only later.
      await stage.sleep(2 * stage.sessionMs);
      if (leftBehind.some((isAlive) => isAlive())) {
        stage.fail("FinishTogether", "One has left while another was inside.");
      }
    },
  };
}
