/**
 * Adds the SASL login between servers (`quorum.auth.*`) to a transport. `QuorumLogin` decides what
 * happens, without I/O; this file passes it the events of a socket and performs its effects. Once
 * the login has released a connection, its bytes flow directly between the socket and the server.
 */

import type { Socket } from "node:net";
import type { TraceSink } from "../../common/charts/chart-trace.ts";
import type { Logger } from "../../common/io/environment.ts";
import {
  type LoginInput,
  type LoginOutput,
  QuorumLogin,
  type QuorumLoginOptions,
} from "../../server/auth/quorum-login.ts";
import { setLongTimeout } from "../long-timeout.ts";
import type { OnData } from "./shared-receive-buffer.ts";
import { closeOnError, type Transport } from "./transport.ts";

export interface QuorumAuthOptions extends QuorumLoginOptions {
  readonly logger: Logger;
  readonly traced?: TraceSink | undefined;
}

interface LoginSocket extends Socket {
  /** While the login is in progress, received bytes go to this function and not to the server. */
  login?: ((input: LoginInput) => void) | undefined;
}

/** Returns a transport like `inner`, whose connections begin with a login. */
export function withLogins(inner: Transport, options: QuorumAuthOptions): Transport {
  const { auth, port, logger, traced } = options;

  /** Numbers the logins, for the trace. */
  let loginCount = 0;

  const throughLogin = (onData: OnData) => (socket: LoginSocket, bytes: Buffer) => {
    // TLS may still deliver records that arrived together with a refused login.
    if (socket.destroyed) return;

    if (socket.login === undefined) {
      onData(socket, bytes);
    } else {
      socket.login({ type: "RECEIVED", bytes });
    }
  };

  return {
    server: (accepted, onData) =>
      inner.server(
        (socket, tls) => beginLogin(socket, "ACCEPTED", () => accepted(socket, tls), onData),
        throughLogin(onData),
      ),
    connect(host, portNumber, ready, onData) {
      const socket = inner.connect(
        host,
        portNumber,
        () => beginLogin(socket, "CONNECTED", ready, onData),
        throughLogin(onData),
      );
      return socket;
    },
  };

  /** @param announce tells the server that it has this connection */
  function beginLogin(
    socket: LoginSocket,
    type: "ACCEPTED" | "CONNECTED",
    announce: () => void,
    onData: OnData,
  ): void {
    const { write, end, remoteAddress, remotePort } = socket;
    const login = new QuorumLogin(options);
    loginCount++;
    const name = `login.${port}.${loginCount}`;
    let cancelTimer = (): void => {};

    const step = (input: LoginInput): void => login.step(input).forEach(perform);

    function perform(effect: LoginOutput): void {
      switch (effect.type) {
        case "socket.write":
          write.call(socket, effect.bytes);
          break;

        case "socket.end":
          socket.end();
          break;

        case "connection.announce":
          announce();
          break;

        // Until "output.release", what the server writes to the socket goes to the login.
        case "output.hold":
          Object.assign(socket, {
            write: (bytes: Buffer) => step({ type: "WRITE", bytes }),
            end: () => step({ type: "FINISH" }),
          });
          break;

        case "output.release":
          Object.assign(socket, { write, end });
          break;

        case "input.release":
          socket.login = undefined;
          if (effect.bytes.length > 0) onData(socket, effect.bytes);
          break;

        case "connection.refuse":
          logger({
            level: "warn",
            message: `Server authentication failed on the ${port} port: ${effect.reason}`,
            data: { remote: { host: remoteAddress, port: remotePort } },
          });
          socket.destroy();
          break;

        case "connection.abandon":
          logger({
            level: "error",
            message: `Another server ${effect.reason} on its ${port} port`,
            data: { server: `${remoteAddress}:${remotePort}`, user: auth.login?.username },
          });
          socket.destroy();
          break;

        case "timer":
          cancelTimer();
          if (effect.delayMs !== null) {
            const fire = () => step({ type: "TIMER_FIRED", id: effect.id });
            cancelTimer = setLongTimeout(fire, effect.delayMs);
          }
          break;
      }
    }

    socket.login = step;
    socket.on("error", closeOnError);
    socket.once("end", () => step({ type: "ENDED" }));
    socket.once("close", () => step({ type: "CLOSED" }));

    login.chart.onTransition = (from, event, to) =>
      traced?.(name, from, event, to, performance.now());
    login.chart.start();
    step({ type });
  }
}
