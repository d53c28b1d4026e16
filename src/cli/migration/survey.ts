/**
 * Asks each server of a running ensemble what it is, and whether it is caught up. Works with Apache
 * ZooKeeper's servers too.
 */
import { setTimeout as passes } from "node:timers/promises";
import { parseConnectString } from "../../client/connection/connect-string.ts";
import { connect } from "../../client/index.ts";
import { askFourLetterWord } from "../four-letter-query.ts";

export type Software = "Zoetrope" | "ZooKeeper";

export interface Member {
  /** `host:port` for clients. */
  readonly address: string;
  /** Its `myid`; null if no session could be opened. */
  readonly id: number | null;
  readonly software: Software | null;
  /** Such as 3.8.0; null if it did not tell. */
  readonly version: string | null;
  /** leader, follower, observer, standalone or read-only; null if it does not serve. */
  readonly mode: string | null;
  /** Why it is not caught up, as the end of a sentence that begins with its name; null if it is. */
  readonly problem: string | null;
}

export interface Survey {
  readonly members: readonly Member[];
  /** The ids in the ensemble's own list; empty if it has none. */
  readonly listed: readonly number[];
}

/** Time in ms for a session and a `sync`. */
const PATIENCE_MS = 10_000;

/** @throws BadArguments if the connect string is invalid */
export async function survey(connectString: string): Promise<Survey> {
  const { servers } = parseConnectString(connectString);
  const answers = await Promise.all(servers.map(({ host, port }) => ask(host, port)));
  const list = answers.find(({ config }) => config !== "")?.config ?? "";
  const listed = [...list.matchAll(/^server\.(\d+)=/gm)].map(([, id]) => Number(id));
  const members = answers.map(({ member }) => ({
    ...member,
    id: listed.find((id) => id % 256 === member.id) ?? member.id,
  }));
  return { members, listed };
}

interface Answer {
  readonly member: Member;
  /** The content of /zookeeper/config. */
  readonly config: string;
}

async function ask(host: string, port: number): Promise<Answer> {
  const address = `${host.includes(":") ? `[${host}]` : host}:${port}`;
  const silent = { address, id: null, software: null, version: null, mode: null };
  let text: string;
  try {
    text = await askFourLetterWord(host, port, "srvr");
  } catch (error) {
    return {
      member: { ...silent, problem: `does not answer: ${(error as Error).message}` },
      config: "",
    };
  }
  const version = /^Zookeeper version: ([\d.]+)/m.exec(text)?.[1] ?? null;
  if (version === null) return { member: { ...silent, problem: refusalIn(text) }, config: "" };
  const software = /^Zookeeper version: \S*-zoetrope-/m.test(text) ? "Zoetrope" : "ZooKeeper";
  const mode = /^Mode: (.+)$/m.exec(text)?.[1] ?? null;
  const { id, config, problem } = await caughtUp(address);
  return { member: { address, id, software, version, mode, problem }, config };
}

function refusalIn(answer: string): string {
  if (answer.includes("not in the whitelist")) {
    return "does not answer the four-letter word srvr; add it to 4lw.commands.whitelist in its zoo.cfg";
  }
  if (answer.includes("not currently serving")) {
    return "does not serve: it has no leader, or has not received the leader's data yet";
  }
  return "does not answer like a ZooKeeper server, or requires TLS on this port";
}

/** A `sync` is answered when the server has applied everything that the leader had committed. */
async function caughtUp(
  address: string,
): Promise<{ id: number | null; config: string; problem: string | null }> {
  const zk = connect(address, { sessionTimeoutMs: PATIENCE_MS });
  const late = new AbortController();
  let id: number | null = null;
  let config = "";
  const check = async (): Promise<string | null> => {
    await zk.connected();
    // Servers put the lowest byte of their number into the ids of the sessions that they create.
    id = Number((zk.sessionId >> 56n) & 0xffn);
    await zk.sync("/");
    config = (await zk.getConfig()).data?.toString() ?? "";
    return null;
  };
  const patience = passes(
    PATIENCE_MS,
    `did not catch up with the leader within ${PATIENCE_MS / 1000} s`,
    {
      signal: late.signal,
    },
  ).catch(() => null);
  const problem = await Promise.race([
    check().catch((error: Error) => `does not serve a client: ${error.message}`),
    patience,
  ]);
  late.abort();
  // Without an answer, its session expires.
  await Promise.race([zk.close().catch(() => {}), passes(1000)]);
  return { id, config, problem };
}
