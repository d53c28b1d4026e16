/**
 * Clocks and randomness for deterministic cores. The host provides real ones, the simulator derives
 * them from its seed.
 */
export interface Environment {
  /** Milliseconds of a clock that never goes backwards; for timeouts and latencies only. */
  monotonicMs(): number;
  /** Wall clock, ms since 1970; becomes ctime and mtime. */
  wallMs(): number;
  /** Uniform in [0, 1). */
  random(): number;
}

/**
 * A message for the operator. `data` can be serialised as JSON; `code` is stable and can be
 * searched for (`TORN_RECORD`).
 */
export interface LogMessage {
  readonly level: "debug" | "info" | "warn" | "error";
  readonly message: string;
  readonly data?: Readonly<Record<string, unknown>>;
}
export type Logger = (logMessage: LogMessage) => void;
