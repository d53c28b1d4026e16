/** Connects sockets between servers to their logins (`QuorumLogin`), until these release them. */
import type { Socket } from "node:net";
import type { TraceSink } from "../../common/charts/chart-trace.ts";
import type { Logger } from "../../common/io/environment.ts";
import {
  type LoginInput,
  type LoginOutput,
  QuorumLogin,
  type QuorumLoginOptions,
} from "../../server/auth/quorum-login.ts";
import type { Take } from "./shared-receive-buffer.ts";
import { closeOnError, type Transport } from "./transport.ts";

export interface QuorumAuthOptions extends QuorumLoginOptions {
  readonly logger: Logger;
  readonly traced?: TraceSink | undefined;
}

/** A connection with a login in progress passes its bytes to this function. */
interface LoggingIn extends Socket {
  login?: ((input: LoginInput) => void) | undefined;
}

export function withLogins(inner: Transport, options: QuorumAuthOptions): Transport {
  const { auth, port, logger, traced } = options;
  let logins = 0;
  const taking = (take: Take) => (socket: LoggingIn, bytes: Buffer) => {
    // TLS may still deliver records that arrived together with a refused login.
    if (socket.destroyed) return;
    if (socket.login === undefined) {
      take(socket, bytes);
    } else {
      socket.login({ type: "RECEIVED", bytes });
    }
  };
  return {
    server: (accepted, take) =>
      inner.server(
        (socket, tls) => begin(socket, "ACCEPTED", () => accepted(socket, tls), take),
        taking(take),
      ),
    connect(host, number, ready, take) {
      const socket = inner.connect(
        host,
        number,
        () => begin(socket, "CONNECTED", ready, take),
        taking(take),
      );
      return socket;
    },
  };

  function begin(
    socket: LoggingIn,
    type: "ACCEPTED" | "CONNECTED",
    announce: () => void,
    take: Take,
  ): void {
    const { write, end, remoteAddress, remotePort } = socket;
    const login = new QuorumLogin(options);
    const name = `login.${port}.${++logins}`;
    let timer: NodeJS.Timeout | undefined;
    const step = (input: LoginInput): void => login.step(input).forEach(perform);
    function perform(effect: LoginOutput): unknown {
      switch (effect.type) {
        case "socket.write":
          return write.call(socket, effect.bytes);
        case "socket.end":
          return socket.end();
        case "connection.announce":
          return announce();
        case "output.hold":
          return Object.assign(socket, {
            write: (bytes: Buffer) => step({ type: "WRITE", bytes }),
            end: () => step({ type: "FINISH" }),
          });
        case "output.release":
          return Object.assign(socket, { write, end });
        case "input.release":
          socket.login = undefined;
          return effect.bytes.length > 0 && take(socket, effect.bytes);
        case "connection.refuse": {
          const message = `A server's login on the ${port} port is refused: ${effect.reason}`;
          logger({
            level: "warn",
            message,
            data: { remote: { host: remoteAddress, port: remotePort } },
          });
          return socket.destroy();
        }
        case "connection.abandon": {
          const data = { server: `${remoteAddress}:${remotePort}`, user: auth.login?.username };
          logger({
            level: "error",
            message: `Another server ${effect.reason} on its ${port} port`,
            data,
          });
          return socket.destroy();
        }
        case "timer":
          clearTimeout(timer);
          if (effect.delayMs !== null) {
            timer = setTimeout(step, effect.delayMs, { type: "TIMER_FIRED", id: effect.id });
          }
          return;
      }
    }
    socket.login = step;
    socket.on("error", closeOnError);
    socket.once("end", () => step({ type: "ENDED" })).once("close", () => step({ type: "CLOSED" }));
    login.chart.onTransition = (from, event, to) =>
      traced?.(name, from, event, to, performance.now());
    login.chart.start();
    step({ type });
  }
}
