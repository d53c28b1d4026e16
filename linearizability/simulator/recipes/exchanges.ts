/**
 * Models of queues, counters and barriers: what was acknowledged has happened once, and what was
 * refused has not.
 */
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
import { fallbackOn } from "../../../src/client/trees.ts";
import { ACL, type CallOptions, HOME, type RecipeModel, type Stage, UNREADABLE } from "./stage.ts";

const PATH = `${HOME}/a/b`;
const ONCE_ERRORS: readonly number[] = [
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
];

/** A write that cannot be repeated fails with its connection or its session. */
const excused = ({ code }: ZooKeeperError): boolean => ONCE_ERRORS.includes(code);

/**
 * The writes of a model by their ids: true if acknowledged, false if refused, undefined if their
 * outcome is open.
 */
class Ledger {
  readonly #stage: Stage;
  readonly #outcomes: (boolean | undefined)[] = [];
  #open = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  write(
    zk: Parameters<Stage["call"]>[0],
    timeoutMs: number | undefined,
    work: (id: number, options: CallOptions) => Promise<unknown>,
  ): void {
    const id = this.#outcomes.push(undefined) - 1;
    const settle = (outcome: boolean | undefined): void => {
      this.#outcomes[id] = outcome;
      this.#open--;
      this.#stage.note(outcome === undefined ? "an unknown outcome" : "a known outcome");
    };
    this.#open++;
    const failed = (unknown: boolean) => settle(unknown ? undefined : false);
    this.#stage.call(zk, timeoutMs, (options) => work(id, options), {
      done: () => settle(true),
      failed,
      excused,
    });
  }

  /** Waits for the calls, and for what they may have left in the network. */
  async rest(): Promise<void> {
    await this.#stage.eventually("Progress", () =>
      this.#open === 0 ? null : `${this.#open} writes go on.`,
    );
    await this.#stage.sleep(2 * this.#stage.sessionMs);
  }

  get bounds(): [least: number, most: number] {
    return [
      this.#outcomes.filter((it) => it).length,
      this.#outcomes.filter((it) => it !== false).length,
    ];
  }

  /** @param mayLack so many acknowledged writes may be missing */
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

async function intrude(zk: Operations, choice: number): Promise<void> {
  await zk
    .create(`${PATH}/foreign0000000000`, null, { parents: true, acl: ACL })
    .catch(fallbackOn([NodeExists], null));
  await zk.create(`${PATH}/foreign${choice}`, null, { acl: UNREADABLE });
}

export function queueModel(stage: Stage): RecipeModel {
  const ledger = new Ledger(stage);
  const taken: number[] = [];
  let mayLack = 0;
  return {
    use({ zk }, choice, timeoutMs) {
      if (choice % 2 === 0) {
        return ledger.write(zk, timeoutMs, (id, options) => enqueue(zk, PATH, `${id}`, options));
      }
      stage.call(zk, timeoutMs, (options) => dequeue(zk, PATH, options), {
        done: (item) => void taken.push(Number(item)),
        failed: (unknown) => (mayLack += Number(unknown)),
        excused,
      });
    },
    intrude,
    async finish() {
      await ledger.rest();
      const names = await stage.witness((zk) => zk.getChildren(PATH).catch(() => []));
      if (stage.calls > 0 && names.some((name) => name.startsWith("qn-"))) {
        stage.fail("Progress", "A consumer waits although there is an item.");
      }
      for (const abort of [...stage.aborts]) abort();
      const { zk } = stage.actors[0]!;
      for (;;) {
        const item = await dequeue(zk, PATH, { timeoutMs: 3000 }).catch(
          fallbackOn([OperationTimeout], null),
        );
        if (item === null) return ledger.compare(taken, mayLack);
        taken.push(Number(item));
      }
    },
  };
}

/** A counter, and `update` of a list. */
export function counterModel(stage: Stage): RecipeModel {
  const additions = new Ledger(stage);
  const appends = new Ledger(stage);
  const counter = `${PATH}/counter`;
  const list = `${PATH}/list`;
  const results = new Set<number>();
  return {
    use({ zk }, choice, timeoutMs) {
      if (choice % 2 === 0) {
        additions.write(zk, timeoutMs, async (_, options) => {
          const result = await new Counter(zk, counter, { acl: options.acl }).add(1, options);
          if (results.size === results.add(result).size) {
            stage.fail("ExactlyOnce", `Two additions result in ${result}.`);
          }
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
      const [least, most] = additions.bounds;
      if (count < least || count > most) {
        stage.fail("ExactlyOnce", `The counter is ${count}, not ${least} to ${most}.`);
      }
      const ids = await stage.witness(
        async (zk) => (await zk.exists(list)) && (await zk.get(list, { as: "json" })).value,
      );
      appends.compare((ids ?? []) as number[]);
    },
  };
}

export function gateModel(stage: Stage): RecipeModel {
  /**
   * Whether the gate is closed for certain, and the number of opens so far. An open of unknown
   * outcome never ends.
   */
  let isClosed = false;
  let opens = 0;
  let opening = 0;
  let passing = 0;
  return {
    use({ zk }, choice, timeoutMs) {
      const wasClosed = isClosed;
      const opensBefore = opens;
      const wasOpening = opening > 0;
      if (choice % 5 === 0) {
        isClosed = false;
        opens = opens + 1;
        opening = opening + 1;
        const failed = (unknown: boolean) => unknown || opening--;
        stage.call(zk, timeoutMs, (options) => openBarrier(zk, PATH, options), {
          done: () => opening--,
          failed,
          excused,
        });
      } else if (choice % 5 < 3) {
        const done = () => (isClosed ||= opens === opensBefore && !wasOpening);
        stage.call(zk, timeoutMs, (options) => closeBarrier(zk, PATH, options), { done, excused });
      } else {
        const done = (): void => {
          passing--;
          stage.note("a pass");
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

export function doubleBarrierModel(stage: Stage): RecipeModel {
  const MEMBERS = 2;
  /**
   * For each member between entering and leaving: whether it still has the session in which it
   * entered.
   */
  const inside = new Set<() => boolean>();
  const leftEarly: (() => boolean)[] = [];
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
          stage.note("an entry");
          if (arrivals < MEMBERS) {
            stage.fail("StartTogether", "The first member has entered alone.");
          }
          inside.add(isAlive);
          stage.keep(async () => {
            inside.delete(isAlive);
            leaving++;
            const done = (): void => {
              leaving--;
              leftEarly.push(...earlier.filter((member) => inside.has(member)));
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
      if (leftEarly.some((isAlive) => isAlive())) {
        stage.fail("FinishTogether", "One has left while another was inside.");
      }
    },
  };
}
