import type { Environment } from "../../../common/io/environment.ts";
import type { ConnectionThrottleSettings } from "../../config/settings.ts";

/** The setting that says how many tokens each kind of session takes, if weights are enabled. */
const WEIGHTS = {
  new: "globalSessionWeight",
  local: "localSessionWeight",
  renewed: "renewSessionWeight",
} as const;

/**
 * Limits the rate at which clients open or resume sessions (BlueThrottle, configured by
 * `connection_throttle_*`).
 *
 * It is a token bucket: each session takes tokens, which are refilled over time, so short bursts
 * are possible. Under constant overload, clients that connect late in each refill interval would
 * never get a token. So clients are also refused at random, with a probability that rises while the
 * bucket is empty (the BLUE algorithm).
 */
export class ConnectionThrottle {
  readonly #settings: ConnectionThrottleSettings;
  readonly #environment: Pick<Environment, "monotonicMs" | "random">;

  /** Capacity of the bucket; 0 turns the throttle off. */
  readonly #maxTokens: number;
  /** Tokens that are added in each `throttleFillTimeMs`. */
  readonly #refillTokens: number;
  #tokens: number;

  /** When tokens were last added, and when the probability was last adapted; monotonic. */
  #filledMs: number;
  #adaptedMs: number;

  /** Probability of a random refusal. */
  #dropProbability = 0;

  constructor(
    settings: ConnectionThrottleSettings,
    environment: Pick<Environment, "monotonicMs" | "random">,
  ) {
    this.#settings = settings;
    this.#environment = environment;

    // The settings are expressed in units of one global session.
    const { throttleTokens, throttleFillCount, throttleWeighted, globalSessionWeight } = settings;
    const unit = throttleWeighted ? globalSessionWeight : 1;
    this.#maxTokens = throttleTokens * unit;
    this.#refillTokens = throttleFillCount * unit;
    this.#tokens = this.#maxTokens;

    this.#filledMs = environment.monotonicMs();
    this.#adaptedMs = this.#filledMs;
  }

  get dropProbability(): number {
    return this.#dropProbability;
  }

  /** Returns whether a client may open or resume a session. If so, its tokens are taken. */
  admits(kind: keyof typeof WEIGHTS): boolean {
    if (this.#maxTokens === 0) return true;

    const { throttleFreezeTimeMs, throttleWeighted } = this.#settings;
    const nowMs = this.#environment.monotonicMs();
    this.#addTokens(nowMs);

    // A negative freeze time turns random refusals off.
    if (throttleFreezeTimeMs >= 0) {
      this.#adapt(nowMs);
      if (this.#environment.random() < this.#dropProbability) return false;
    }

    // A session that weighs more than the whole bucket would never be admitted.
    const weight = throttleWeighted ? this.#settings[WEIGHTS[kind]] : 1;
    const neededTokens = Math.min(weight, this.#maxTokens);
    if (this.#tokens < neededTokens) return false;

    this.#tokens -= neededTokens;
    return true;
  }

  #addTokens(nowMs: number): void {
    const { throttleFillTimeMs } = this.#settings;
    const elapsedMs = nowMs - this.#filledMs;

    if (elapsedMs > throttleFillTimeMs) {
      const added = Math.floor((elapsedMs * this.#refillTokens) / throttleFillTimeMs);
      this.#tokens = Math.min(this.#maxTokens, this.#tokens + added);
      this.#filledMs = nowMs;
    }
  }

  /**
   * At most once per freeze time: raises the probability if the bucket is empty, and lowers it if
   * the bucket is nearly full.
   */
  #adapt(nowMs: number): void {
    const {
      throttleFreezeTimeMs,
      throttleDropIncrease,
      throttleDropDecrease,
      throttleDecreaseRatio,
    } = this.#settings;

    if (nowMs - this.#adaptedMs <= throttleFreezeTimeMs) return;
    this.#adaptedMs = nowMs;

    const spent = this.#maxTokens - this.#tokens;
    if (this.#tokens === 0) {
      this.#dropProbability = Math.min(1, this.#dropProbability + throttleDropIncrease);
    } else if (spent <= Math.round(this.#maxTokens * throttleDecreaseRatio)) {
      this.#dropProbability = Math.max(0, this.#dropProbability - throttleDropDecrease);
    }
  }
}
