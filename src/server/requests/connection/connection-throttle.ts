import type { Environment } from "../../../common/io/environment.ts";
import type { ConnectionThrottleSettings } from "../../config/settings.ts";

const WEIGHTS = {
  new: "globalSessionWeight",
  local: "localSessionWeight",
  renewed: "renewSessionWeight",
} as const;

/**
 * Limits the rate at which sessions are opened or continued (BlueThrottle). Each takes tokens,
 * which are refilled over time, so short bursts are possible. Under constant load, clients that
 * connect late in each interval would never get a token; random refusals, with a probability that
 * depends on the load, distribute them evenly.
 */
export class ConnectionThrottle {
  readonly #settings: ConnectionThrottleSettings;
  readonly #environment: Pick<Environment, "monotonicMs" | "random">;
  readonly #most: number;
  readonly #refill: number;
  #tokens: number;
  #filledMs: number;
  #adaptedMs: number;
  /** Probability of a random refusal. */
  #dropProbability = 0;

  constructor(
    settings: ConnectionThrottleSettings,
    environment: Pick<Environment, "monotonicMs" | "random">,
  ) {
    const { throttleTokens, throttleFillCount, throttleWeighted, globalSessionWeight } = settings;
    // The settings are expressed in units of one global session.
    const unit = throttleWeighted ? globalSessionWeight : 1;
    this.#settings = settings;
    this.#environment = environment;
    this.#most = throttleTokens * unit;
    this.#refill = throttleFillCount * unit;
    this.#tokens = this.#most;
    this.#filledMs = environment.monotonicMs();
    this.#adaptedMs = this.#filledMs;
  }

  get dropProbability(): number {
    return this.#dropProbability;
  }

  /** Whether a client may open a new session or reconnect to an existing one. */
  admits(session: keyof typeof WEIGHTS): boolean {
    if (this.#most === 0) return true;
    const { throttleFillTimeMs, throttleFreezeTimeMs, throttleWeighted } = this.#settings;
    const nowMs = this.#environment.monotonicMs();
    const elapsedMs = nowMs - this.#filledMs;
    if (elapsedMs > throttleFillTimeMs) {
      this.#tokens = Math.min(
        this.#most,
        this.#tokens + Math.floor((elapsedMs * this.#refill) / throttleFillTimeMs),
      );
      this.#filledMs = nowMs;
    }
    if (throttleFreezeTimeMs >= 0) {
      this.#adapt(nowMs);
      if (this.#environment.random() < this.#dropProbability) return false;
    }
    const price = throttleWeighted ? this.#settings[WEIGHTS[session]] : 1;
    if (this.#tokens < price) return false;
    this.#tokens -= price;
    return true;
  }

  #adapt(nowMs: number): void {
    const {
      throttleFreezeTimeMs,
      throttleDropIncrease,
      throttleDropDecrease,
      throttleDecreaseRatio,
    } = this.#settings;
    if (nowMs - this.#adaptedMs <= throttleFreezeTimeMs) return;
    this.#adaptedMs = nowMs;
    const spent = this.#most - this.#tokens;
    if (this.#tokens === 0) {
      this.#dropProbability = Math.min(1, this.#dropProbability + throttleDropIncrease);
    } else if (spent <= Math.round(this.#most * throttleDecreaseRatio)) {
      this.#dropProbability = Math.max(0, this.#dropProbability - throttleDropDecrease);
    }
  }
}
