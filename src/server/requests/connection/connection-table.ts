/**
 * The statechart of a client's connection (spec/connection/server-connection.machine.ts), compiled
 * to a table in which a state is an integer, and the questions that other code asks about a state.
 *
 * Each question is an array with one answer per state: `isServed[connection.state]`. The answers
 * are derived from the events that a state handles, so they follow the chart when it changes.
 */
import {
  type ServerConnectionEvent,
  serverConnectionMachine,
} from "../../../../spec/connection/server-connection.machine.ts";
import { compileTable, UNEXPECTED } from "../../../common/charts/compiled-table.ts";

export const connectionTable = compileTable(serverConnectionMachine);

export type ConnectionEventType = ServerConnectionEvent["type"];

/** The table's column for each event. */
export const connectionEvents: Readonly<Record<ConnectionEventType, number>> =
  connectionTable.events;

function forEachState(predicate: (state: number) => boolean): readonly boolean[] {
  return connectionTable.states.map((_, state) => predicate(state));
}

function handles(state: number, event: ConnectionEventType): boolean {
  return connectionTable.next(state, connectionEvents[event]) !== UNEXPECTED;
}

/** No ConnectRequest has been handled, and no four-letter word has been answered completely. */
export const awaitsFirstFrame = forEachState((state) => handles(state, "SESSION_REQUESTED"));

/** A session was requested, and the ensemble has not answered. */
export const awaitsSession = forEachState((state) => handles(state, "SESSION_CONFIRMED"));

/** The client must log in before its requests are served. */
export const awaitsIdentity = forEachState((state) => handles(state, "IDENTIFIED"));

/**
 * Reading may be paused. A client that must log in first is never paused: its credentials are few,
 * and nothing else is accepted from it.
 */
export const canBePaused = forEachState((state) => handles(state, "PAUSED"));

/** Reading is paused. */
export const isPaused = forEachState((state) => handles(state, "RESUMED"));

/** The session is served here: replies and watch events may be written. */
export const isServed = forEachState(
  (state) => handles(state, "OVERFLOWED") && !handles(state, "FLUSHED"),
);

/** The connection closes as soon as its output has been passed to the socket. */
export const isDraining = forEachState((state) => handles(state, "FLUSHED"));

/** The server has closed the socket or lost it. Nothing more is read or written. */
export const isClosed = forEachState((state) => connectionTable.isFinal(state));
