/** The client of the ensemble tests, which keeps to its first session. */
import {
  type ClientOptions,
  connect as connectClient,
  type ZooKeeper,
} from "../../src/client/index.ts";

/**
 * Connects a client that ends when a server ends its session, and only then. A client that opened a
 * new session instead would hide the fault of a server that has lost the old one.
 */
export function connect(connectString: string, options: ClientOptions = {}): ZooKeeper {
  return connectClient(connectString, { renewSession: false, localExpiry: false, ...options });
}
