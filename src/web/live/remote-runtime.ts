/**
 * A client in this page whose connections are WebSockets to a server's AdminServer
 * (src/host/http/web-clients.ts).
 */
import type { ClientRuntime, ClientSocketId } from "../../client/io.ts";

/**
 * The server accepts messages of up to 1 MiB. Smaller chunks keep the connection responsive while a
 * large value is sent.
 */
const MESSAGE_BYTES = 65_536;

/** @param url of the AdminServer, such as `http://127.0.0.1:8080` */
export function worldAt(url: string): ClientRuntime {
  const address = `${url.replace(/^http/, "ws")}/client`;
  return {
    environment: {
      monotonicMs: () => performance.now(),
      wallMs: () => Date.now(),
      random: Math.random,
    },
    open(client) {
      const sockets = new Map<ClientSocketId, WebSocket>();
      const timers = new Map<string, ReturnType<typeof setTimeout>>();
      const connect = (id: ClientSocketId): void => {
        const socket = new WebSocket(address);
        socket.binaryType = "arraybuffer";
        sockets.set(id, socket);
        socket.onopen = () => client.socketConnected(id);
        socket.onmessage = ({ data }) => client.socketData(id, Buffer.from(data as ArrayBuffer));
        socket.onclose = () => {
          if (sockets.delete(id)) {
            client.socketClosed(id, "The server does not take clients from this page.");
          }
        };
      };
      return (effect) => {
        switch (effect.type) {
          case "socket.connect":
            return connect(effect.socket);
          case "socket.write":
            for (let at = 0; at < effect.bytes.length; at += MESSAGE_BYTES) {
              sockets
                .get(effect.socket)
                ?.send(new Uint8Array(effect.bytes.subarray(at, at + MESSAGE_BYTES)));
            }
            return;
          case "socket.destroy": {
            const socket = sockets.get(effect.socket);
            sockets.delete(effect.socket);
            return socket?.close();
          }
          case "timer.set":
            clearTimeout(timers.get(effect.id));
            return void timers.set(
              effect.id,
              setTimeout(() => client.timerFired(effect.id), effect.delayMs),
            );
          case "timer.clear":
            return clearTimeout(timers.get(effect.id));
          case "turn.end":
            return queueMicrotask(() => client.turnEnded());
        }
      };
    },
  };
}
