/**
 * How long a bystander may wait for a crowd. It is 250 ms, except where its request is one of
 * thousands in a queue that keeps its order. The wait then grows with the crowd, as it does in
 * Apache ZooKeeper. The times below are about twice the measured ones.
 */

import { MAX_WAIT_MS } from "./case.ts";
import { type Crowd, wakesClients } from "./crowd.ts";
import type { LongestWaits } from "./waits.ts";

/** The kernel reports sockets in order. This is for reading one, and answering or closing it. */
const MS_PER_CLIENT = 0.15;
const MS_PER_TLS_CLIENT = 0.6;

/** A multi is prepared in one step and applied in another, so that nobody sees a part of it. */
const MS_PER_OP_OF_MULTI = 0.02;

/** A write is applied after all earlier ones, which may fire watches. */
const MS_PER_EVENT = 0.0015;

/** The kernel hands out new connections in order, and the established clients get turns too. */
const MS_PER_NEWCOMER = 0.6;
const MS_PER_TLS_NEWCOMER = 5;

export function waitLimitsOf({ clients, operation, moment, watches, tls }: Crowd): LongestWaits {
  const opsOfMulti = operation.kind === "multi" ? (operation.size ?? 0) : 0;
  const events = wakesClients(moment) ? clients * (watches?.nodes ?? 0) : 0;

  const clientMs = tls ? MS_PER_TLS_CLIENT : MS_PER_CLIENT;
  const readMs = clients * clientMs + opsOfMulti * MS_PER_OP_OF_MULTI;
  const writeMs = 2 * readMs + events * MS_PER_EVENT;
  const connectMs = Math.max(writeMs, clients * (tls ? MS_PER_TLS_NEWCOMER : MS_PER_NEWCOMER));

  return {
    read: atLeastUsual(readMs),
    ping: atLeastUsual(readMs),
    write: atLeastUsual(writeMs),
    connect: atLeastUsual(connectMs),
  };
}

function atLeastUsual(ms: number): number {
  return Math.max(MAX_WAIT_MS, Math.ceil(ms));
}
