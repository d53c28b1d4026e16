import type { JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import type { Request } from "./request.ts";

/** Functions for the chart's hot events. */
export interface ClientFunctions {
  /** Returns false if the request was refused and its promise rejected. */
  SEND(request: Request): boolean;
  REPLY(xid: number, reader: JuteReader): void;
  WATCH_EVENT(xid: number, reader: JuteReader): void;
  CONNECT_RESPONSE(reader: JuteReader): void;
}
