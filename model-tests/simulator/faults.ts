/** The faults of a simulated ensemble; see chaos.ts. */
export type Fault =
  | "kill"
  | "powerLoss"
  | "pause"
  | "cut"
  | "isolate"
  | "reset"
  | "wipe"
  /**
   * Writes of one server fail, sometimes after a part of their bytes. The server stops and is restarted with the data
   * that it has.
   */
  | "badDisk"
  /** A client is disconnected, sometimes for longer than its session timeout. */
  | "silence"
  /** Servers are restarted one by one with a larger or smaller configuration, in any order, with kills in between. */
  | "resize"
  /**
   * Invalid data, numbers of running servers, and impossible epochs and rounds are sent to the ports between servers.
   */
  | "unknown-peers";
