import {
  type ClientOptions,
  connect as connectClient,
  type ZooKeeper,
} from "../../src/client/index.ts";

/**
 * A client that ends when a server ends its session, and only then, so that a new session hides no
 * fault of a server.
 */
export function connect(connectString: string, options: ClientOptions = {}): ZooKeeper {
  return connectClient(connectString, { renewSession: false, localExpiry: false, ...options });
}
