/**
 * Lets the TypeScript client run in a browser. The client does no I/O itself: a runtime performs
 * its effects. Here its connections are WebSockets to a server's AdminServer
 * (src/host/http/web-clients.ts), which carry the ordinary client protocol.
 */
import type { ClientRuntime, ClientSocketId } from "../../client/io.ts";

/**
 * The server accepts messages of up to 1 MiB. Smaller chunks keep the connection responsive while a
 * large value is sent.
 */
const CHUNK_BYTES = 65_536;

/**
 * A runtime whose connections all lead to one server, whatever host the client asks for.
 *
 * @param url of the AdminServer, such as `http://127.0.0.1:8080`
 */
export function remoteRuntime(url: string): ClientRuntime {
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
          // A socket that the client has destroyed itself is no longer in the map.
          if (sockets.delete(id)) {
            client.socketClosed(
              id,
              "The server is down, does not serve, or does not accept this page as a client.",
            );
          }
        };
      };

      const write = (id: ClientSocketId, bytes: Uint8Array): void => {
        for (let offset = 0; offset < bytes.length; offset += CHUNK_BYTES) {
          sockets.get(id)?.send(new Uint8Array(bytes.subarray(offset, offset + CHUNK_BYTES)));
        }
      };

      const destroy = (id: ClientSocketId): void => {
        const socket = sockets.get(id);
        sockets.delete(id);
        socket?.close();
      };

      const setTimer = (id: string, delayMs: number): void => {
        clearTimeout(timers.get(id));
        const timer = setTimeout(() => client.timerFired(id), delayMs);
        timers.set(id, timer);
      };

      return (effect) => {
        switch (effect.type) {
          case "socket.connect":
            return connect(effect.socket);
          case "socket.write":
            return write(effect.socket, effect.bytes);
          case "socket.destroy":
            return destroy(effect.socket);
          case "timer.set":
            return setTimer(effect.id, effect.delayMs);
          case "timer.clear":
            return clearTimeout(timers.get(effect.id));
          case "turn.end":
            return queueMicrotask(() => client.turnEnded());
        }
      };
    },
  };
}
