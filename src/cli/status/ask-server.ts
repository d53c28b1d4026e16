/**
 * For `zoetrope status`: asks one server for its state. Only the monitoring command `srvr` is
 * needed, which Apache ZooKeeper allows by default too. No session is opened, so asking changes
 * nothing and needs no login.
 */
import { get as httpGet, type IncomingMessage } from "node:http";
import { get as httpsGet } from "node:https";
import { text } from "node:stream/consumers";
import type { ConnectionOptions } from "node:tls";
import type { ServerAddress } from "../../client/io.ts";
import { askFourLetterWord } from "../four-letter-query.ts";
import {
  parseSrvr,
  type ServerState,
  type Vitals,
  vitalsIn,
  withoutService,
} from "./server-state.ts";

const SERVICE_UNAVAILABLE = 503;

export interface Access {
  /** Undefined for a plain connection to the client port. */
  readonly tls: ConnectionOptions | undefined;
  readonly timeoutMs: number;
}

/** Never rejects: a server that does not answer has the role "unreachable". */
export async function askState(server: ServerAddress, access: Access): Promise<ServerState> {
  try {
    return parseSrvr(await askWord(server, "srvr", access));
  } catch (error) {
    // A port with TLS waits for more than four bytes.
    const reason = reasonOf(error);
    const mayNeedTls = access.tls === undefined && reason.startsWith("nothing arrived");
    const hint = mayNeedTls ? " (a port with TLS needs --client-configuration)" : "";
    return withoutService("unreachable", `does not respond: ${reason}${hint}`);
  }
}

/** Apache ZooKeeper's alarms, from `mntr`; null if they cannot be read. */
export function askVitalsOfApache(server: ServerAddress, access: Access): Promise<Vitals | null> {
  return askWord(server, "mntr", access).then(vitalsIn, () => null);
}

/**
 * Zoetrope's alarms and memory, from the metrics of its AdminServer.
 *
 * @param admin `host:port`, or a URL
 * @throws an error whose message says why they cannot be read
 */
export async function askVitals(admin: string, access: Access): Promise<Vitals> {
  const response = await askAdmin(admin, "/metrics", access);
  const vitals = vitalsIn(await text(response));
  if (vitals === null) throw new Error(`its response (HTTP ${response.statusCode}) has no metrics`);
  return vitals;
}

/** Why one of Zoetrope's servers is not ready, in its own words; null if it is ready. */
export async function askWhyNotReady(admin: string, access: Access): Promise<string | null> {
  const response = await askAdmin(admin, "/readyz", access);
  const explanation = (await text(response)).trim();
  return response.statusCode === SERVICE_UNAVAILABLE ? explanation : null;
}

function askAdmin(
  admin: string,
  path: string,
  { tls, timeoutMs }: Access,
): Promise<IncomingMessage> {
  const url = new URL(path, /^https?:\/\//.test(admin) ? admin : `http://${admin}`);

  // Unlike `fetch`, these take the client's certificates, and any port.
  const get = url.protocol === "https:" ? httpsGet : httpGet;
  return new Promise((resolve, reject) => {
    const options = { ...tls, agent: false, signal: AbortSignal.timeout(timeoutMs) };
    get(url, options, resolve).on("error", reject);
  });
}

/** If a name has several addresses, there is an error for each. */
export function reasonOf(error: unknown): string {
  const causes: Error[] = (error as AggregateError).errors ?? [error];
  return causes.map(({ message }) => message.trim()).join(", ");
}

function askWord({ host, port }: ServerAddress, word: string, { tls, timeoutMs }: Access) {
  return askFourLetterWord(host, port, word, timeoutMs, tls);
}
