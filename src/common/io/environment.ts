/**
 * Time, randomness and logging as interfaces. The server's code is deterministic: it never reads a
 * clock or writes to the console itself, so that a simulated run can be repeated exactly.
 */

/**
 * Clocks and randomness. The production host provides real ones; the simulator derives them from
 * its seed.
 */
export interface Environment {
  /** Milliseconds of a clock that never goes backwards; for timeouts and latencies only. */
  monotonicMs(): number;

  /** The wall clock in ms since 1970. It becomes the ctime and mtime of znodes. */
  wallMs(): number;

  /** A random number, uniformly distributed in [0, 1). */
  random(): number;
}

/** A message for the operator's log. */
export interface LogMessage {
  /** How serious the message is. */
  readonly level: "debug" | "info" | "warn" | "error";

  /** What has happened, in words. */
  readonly message: string;

  /**
   * Details that can be serialised as JSON. A `code` among them, such as `TORN_RECORD`, is stable,
   * so that operators can search for it.
   */
  readonly data?: Readonly<Record<string, unknown>>;

  /**
   * Whether the data should be kept even if the message is repeated very often. Other messages are
   * then only counted. The text of such a message must be one of a fixed few.
   */
  readonly isKept?: boolean;
}

/** Receives the messages for the operator. It is called synchronously, and must not throw. */
export type Logger = (logMessage: LogMessage) => void;
