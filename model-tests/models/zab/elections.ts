/** The interface between the Zab models and the part that elects leaders. */

import type { Words } from "../../checker/model.ts";
import type { ElectionPort, ServerInfo } from "./machines.ts";

export interface Elections extends ElectionPort {
  /** Emits all possible next steps of the election. */
  successors(words: Words, steps: ElectionSteps): void;
  /**
   * Whether no message of an election is in transit. Zab's timeouts are longer than these messages
   * take.
   */
  isQuiet(words: Words): boolean;
  /** Called after every step: executes steps of the election that take no time. */
  tidy(words: Words, steps: ElectionSteps): void;
  /** Whether the state is within the bounds. */
  isWithin(words: Words): boolean;
}

export interface ElectionSteps {
  info(server: number): ServerInfo;
  /** A copy of the state, to be changed and emitted. */
  fresh(): Words;
  /** Notifies the server of its leader. */
  elected(next: Words, server: number, leader: number): void;
  /** Its leader will not be established. */
  outvoted(next: Words, server: number): void;
  emit(next: Words, action: number): void;
  mayConnect(server: number, leader: number): boolean;
}
