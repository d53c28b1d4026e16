/**
 * The interface between the Zab model and the part that elects its leaders. That part is either an
 * oracle (oracle.ts) or production's fast leader election (../joined/voted-elections.ts). Servers
 * are counted from 0, and `words` is a state of the model (see layout.ts).
 */

import type { Words } from "../../model-checker/model.ts";
import type { ElectionPort, ServerInfo } from "./machines.ts";

/** What the Zab model asks of the election. */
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

/** What the election can do with the Zab model while it builds the successors of a state. */
export interface ElectionSteps {
  /** Describes the server in the state that is being expanded. */
  info(server: number): ServerInfo;

  /** A copy of the state, to be changed and emitted. */
  fresh(): Words;

  /** Notifies the server of its leader. */
  elected(next: Words, server: number, leader: number): void;

  /** Notifies the server that the leader it has elected will not be established. */
  outvoted(next: Words, server: number): void;

  /** Passes a finished successor to the explorer. */
  emit(next: Words, action: number): void;

  /** Whether the leader listens, and has room for another connection of this server. */
  mayConnect(server: number, leader: number): boolean;
}
