/**
 * The numbers in a WatcherEvent, the message by which a server tells a client that a watch fired.
 */

/** What has happened (Watcher.Event.EventType). */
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
  /** A client creates this event and the next two itself, when it has removed a watch. */
  dataWatchRemoved: 5,
  childWatchRemoved: 6,
  persistentWatchRemoved: 7,
} as const;
export type EventType = (typeof EventType)[keyof typeof EventType];

/**
 * The state of the client's connection (Watcher.Event.KeeperState). Servers send `syncConnected`
 * with every event of a node; client libraries report the others to the application.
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
