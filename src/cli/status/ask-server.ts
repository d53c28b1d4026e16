/**
 * For `zoetrope status`: asks one server for its state. Only the monitoring command `srvr` is
 * needed, which Apache ZooKeeper allows by default too. No session is opened, so asking changes
 * nothing and needs no login.
 */
import type { ConnectionOptions } from "node:tls";
import type { ServerAddress } from "../../client/io.ts";
import { askFourLetterWord } from "../four-letter-query.ts";
import { alarmsIn, parseSrvr, type ServerState, withoutService } from "./server-state.ts";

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
    // If a name has several addresses, there is an error for each.
    const causes: Error[] = (error as AggregateError).errors ?? [error];
    const reason = causes.map(({ message }) => message.trim()).join(", ");
    return withoutService("unreachable", `does not answer: ${reason}`);
  }
}

/**
 * Reads the alarms from a server's metrics. Only the AdminServer has all of Zoetrope's; `mntr` has
 * those that Apache ZooKeeper has too. Returns null if they cannot be read.
 *
 * @param admin the address of the server's AdminServer, if it is known
 */
export async function askAlarms(
  server: ServerAddress,
  { software }: ServerState,
  admin: string | undefined,
  access: Access,
): Promise<string[] | null> {
  try {
    if (software === "ZooKeeper") return alarmsIn(await askWord(server, "mntr", access));
    if (admin === undefined) return null;

    const base = /^https?:\/\//.test(admin) ? admin : `http://${admin}`;
    const signal = AbortSignal.timeout(access.timeoutMs);
    return alarmsIn(await (await fetch(`${base}/metrics`, { signal })).text());
  } catch {
    return null;
  }
}

function askWord({ host, port }: ServerAddress, word: string, { tls, timeoutMs }: Access) {
  return askFourLetterWord(host, port, word, timeoutMs, tls);
}
