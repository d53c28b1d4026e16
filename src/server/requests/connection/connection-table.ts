import {
  type ServerConnectionEvent,
  serverConnectionMachine,
} from "../../../../spec/connection/server-connection.machine.ts";
import { compileTable } from "../../../common/charts/compiled-table.ts";

/** The server-connection chart as a table, in which the state of a connection is an integer. */
export const connectionTable = compileTable(serverConnectionMachine);

export type ConnectionEventType = ServerConnectionEvent["type"];
export const connectionEvents: Readonly<Record<ConnectionEventType, number>> =
  connectionTable.events;

function whichStates(holds: (state: number) => boolean): readonly boolean[] {
  return connectionTable.states.map((_, state) => holds(state));
}

function lists(state: number, event: ConnectionEventType): boolean {
  return connectionTable.next(state, connectionEvents[event]) >= 0;
}

/** The client must log in before its requests are served. */
export const awaitsIdentity = whichStates((state) => lists(state, "IDENTIFIED"));
/** The first message has not arrived yet. */
export const awaitsFirstFrame = whichStates((state) => lists(state, "SESSION_REQUESTED"));
/** A session was requested, and the ensemble has not answered. */
export const awaitsSession = whichStates((state) => lists(state, "SESSION_CONFIRMED"));
/**
 * Reading may be paused. Credentials are always read: they are few, and nothing else is accepted
 * before them.
 */
export const canBePaused = whichStates((state) => lists(state, "PAUSED"));
/** Reading is paused. */
export const isPaused = whichStates((state) => lists(state, "RESUMED"));
/** The session is served here: replies and watch events may be written. */
export const isServed = whichStates(
  (state) => lists(state, "OVERFLOWED") && !lists(state, "FLUSHED"),
);
/** The connection closes when its output was passed to the socket. */
export const isDraining = whichStates((state) => lists(state, "FLUSHED"));
export const isClosed = whichStates((state) => connectionTable.isFinal(state));
