/**
 * Finds leaks in a simulated server. When all clients are gone and all faults are over, a server
 * must soon hold nothing for them (the rule NothingLeaks).
 */
import type { Server } from "../../../src/server/server.ts";

/** Lists, as `name=value`, what the server still holds, and its negative or NaN counters. */
export function leftoversOf({ view, database }: Server): string[] {
  const learners = [...(view.leader()?.synced ?? []), ...(view.observers() ?? [])];
  const held = {
    sessions: database.sessions.size,
    localSessions: view.sessions.localCount(),
    ephemerals: view.ephemeralCount(),
    ephemeralPathBytes: database.ephemeralPathBytes,
    connections: view.connectionCount(),
    watches: view.watches.watchCount(),
    watchedPaths: view.watches.dataWatchedPaths(),
    outstanding: view.counters.outstanding,
    pendingSyncs: view.leader()?.pendingSyncs ?? 0,
    unackedTxns: Math.max(0, ...learners.map(({ unackedTxns }) => unackedTxns)),
    clientMemory: view.clientMemory.now().totalBytes,
  };

  const counters = [view.counters, ...learners.map(({ traffic }) => traffic)].flatMap((group) =>
    Object.entries(group),
  );

  return [
    ...Object.entries(held).filter(([, value]) => value !== 0),
    ...counters.filter(([, value]) => typeof value === "number" && !(value >= 0)),
  ].map(([name, value]) => `${name}=${value}`);
}
