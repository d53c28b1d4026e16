/**
 * The runtime of a client in production. The client's connection does no I/O; it describes what it
 * wants as effects (io.ts). This runtime performs them with the sockets, timers and event loop of
 * this process.
 */

import type { ClientRuntime } from "../io.ts";
import { atTurnEnd, systemEnvironment, Timers } from "./clock.ts";
import { Sockets, type TlsOptions } from "./socket.ts";

/**
 * Creates a runtime whose clients connect with these options.
 * @param tls options of Node's `tls.connect`; undefined for plain connections
 */
export const runtimeWith = (tls?: TlsOptions): ClientRuntime => ({
  environment: systemEnvironment,
  open: (client) => {
    const sockets = new Sockets(client, tls);
    const timers = new Timers((id) => client.timerFired(id));
    const endTurn = (): void => client.turnEnded();

    return (effect) => {
      switch (effect.type) {
        case "socket.connect":
          return sockets.connect(effect.socket, effect.address);
        case "socket.write":
          return sockets.write(effect.socket, effect.bytes);
        case "socket.destroy":
          return sockets.destroy(effect.socket);
        case "timer.set":
          return timers.set(effect.id, effect.delayMs);
        case "timer.clear":
          return timers.clear(effect.id);
        case "turn.end":
          return atTurnEnd(endTurn);
      }
    };
  },
});

/** The runtime for plain connections. */
export const systemRuntime: ClientRuntime = runtimeWith();
