/** The `type` and `state` of a WatcherEvent (Watcher.Event). */

export const EventType = {
  /**
   * The state of the connection changed. Clients create this event themselves; servers never send
   * it for a node.
   */
  none: -1,
  created: 1,
  deleted: 2,
  dataChanged: 3,
  childrenChanged: 4,
  /** Created by a client that removed its watch. */
  dataWatchRemoved: 5,
  childWatchRemoved: 6,
  persistentWatchRemoved: 7,
} as const;
export type EventType = (typeof EventType)[keyof typeof EventType];

/**
 * Servers send `syncConnected` with every node event; client libraries report the others to the
 * application.
 */
export const KeeperState = {
  disconnected: 0,
  syncConnected: 3,
  authFailed: 4,
  connectedReadOnly: 5,
  saslAuthenticated: 6,
  expired: -112,
  closed: 7,
} as const;
export type KeeperState = (typeof KeeperState)[keyof typeof KeeperState];
