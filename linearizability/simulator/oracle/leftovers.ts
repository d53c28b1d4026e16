/**
 * When all clients are gone and all faults are over, a server must come to hold nothing for them.
 */
import type { Server } from "../../../src/server/server.ts";

/** What the server still holds, and the counters that cannot be right, as `name=value`. */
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
  const counted = [view.counters, ...learners.map(({ traffic }) => traffic)].flatMap((it) =>
    Object.entries(it),
  );
  return [
    ...Object.entries(held).filter(([, value]) => value !== 0),
    ...counted.filter(([, value]) => typeof value === "number" && !(value >= 0)),
  ].map(([name, value]) => `${name}=${value}`);
}
