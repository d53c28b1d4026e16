/** The real environment: sockets, timers and the event loop of this process. */

import type { ClientRuntime } from "../io.ts";
import { atTurnEnd, systemEnvironment, Timers } from "./clock.ts";
import { Sockets, type TlsOptions } from "./socket.ts";

/** `tls`: options of Node's `tls.connect`; undefined: plain connections. */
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

/** With plain connections. */
export const systemRuntime: ClientRuntime = runtimeWith();
