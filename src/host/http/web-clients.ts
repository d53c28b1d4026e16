/**
 * The two WebSockets of the AdminServer. `/client` carries ZooKeeper's client protocol for the live
 * page (src/web/live): the browser becomes a normal client with its own address, so the usual ACLs
 * apply. `/inspection` sends the steps of the server's statecharts (inspector.ts). The setting
 * `zoetrope.adminClients` decides which browsers may use them.
 */
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { WebSocket } from "ws";
import type { ServerConfig } from "../../server/config/config.ts";
import { foreignPageRefusal, isFromThisMachine, missingTlsRefusal, type Site } from "./callers.ts";
import type { Upgrade } from "./http-service.ts";

const CLIENT_PATH = "/client";
export const INSPECTION_PATH = "/inspection";

/** Larger requests are sent in several messages. */
const MAX_MESSAGE_BYTES = 2 ** 20;

export interface WebClientsOptions {
  readonly config: Pick<ServerConfig, "adminClients" | "clientPort" | "clientTls">;
  readonly site: Site;
  /** Accepts a client; `carrier` is the connection that carries the WebSocket. */
  readonly join: (stream: Duplex, carrier: Socket) => void;
  /** Sends the inspection of the charts. */
  readonly inspect: (webSocket: WebSocket) => void;
}

/** Returns the handler for requests to open one of the two WebSockets. */
export function webClients({ config, site, join, inspect }: WebClientsOptions): Upgrade {
  return async (request, socket, carrier) => {
    const refusal = refusalOf(request, carrier, config, site);
    if (refusal !== null) {
      refuse(socket, refusal);
      return;
    }

    // The library is loaded only now, since most servers never need it.
    const { WebSocketServer, createWebSocketStream } = await import("ws");
    const sockets = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: MAX_MESSAGE_BYTES,
    });
    sockets.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
      if (request.url === INSPECTION_PATH) {
        inspect(webSocket);
      } else {
        join(createWebSocketStream(webSocket), carrier);
      }
    });
  };
}

/** Returns why this caller may not be a client, or null if it may. */
export function refusalOf(
  { url = "", headers }: Pick<IncomingMessage, "url" | "headers">,
  carrier: Socket,
  config: WebClientsOptions["config"],
  site: Site,
): string | null {
  if (url !== CLIENT_PATH && url !== INSPECTION_PATH) {
    return `WebSocket connections are accepted only at ${CLIENT_PATH} and ${INSPECTION_PATH}`;
  }
  if (config.adminClients === "none") {
    return "This port accepts no clients, because zoetrope.adminClients=none is set";
  }
  if (headers.origin === undefined) {
    return "This WebSocket is only for web pages, and the Origin header is missing";
  }

  const refusal = foreignPageRefusal(headers, site) ?? missingTlsRefusal(carrier, config);
  if (refusal !== null || config.adminClients === "all") return refusal;

  if (isFromThisMachine(headers, carrier)) return null;
  return (
    "Only a browser on the server's own machine may connect as a client, and it must use the " +
    "address localhost (zoetrope.adminClients=local)"
  );
}

function refuse(socket: Duplex, reason: string): void {
  const body = `${reason}.\n`;
  socket.end(
    "HTTP/1.1 403 Forbidden\r\ncontent-type: text/plain\r\n" +
      `content-length: ${Buffer.byteLength(body)}\r\nconnection: close\r\n\r\n${body}`,
  );
}
