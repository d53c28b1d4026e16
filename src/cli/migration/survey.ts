/**
 * For `zoetrope check-migration`: asks each server of a running ensemble which software and role it
 * has, and whether it is caught up with its leader. Only the monitoring command `srvr` and an
 * ordinary client session are used, so this works with Apache ZooKeeper's servers too.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { parseConnectString } from "../../client/connection/connect-string.ts";
import { connect } from "../../client/index.ts";
import { sessionPassword } from "../../common/protocol/session-password.ts";
import { askFourLetterWord } from "../four-letter-query.ts";

export type Software = "Zoetrope" | "ZooKeeper";

/** What is known about the server at one address. */
export interface Member {
  /** `host:port` for clients. */
  readonly address: string;
  /** Its `myid`; null if no session could be opened. */
  readonly id: number | null;
  readonly software: Software | null;
  /** A ZooKeeper version such as 3.8.0; null if the server did not report one. */
  readonly version: string | null;
  /** leader, follower, observer, standalone or read-only; null if it does not serve. */
  readonly mode: string | null;
  /** Why it is not caught up, as the end of a sentence that begins with its name; null if it is. */
  readonly problem: string | null;
  /** Whether its new sessions have passwords that Apache ZooKeeper cannot check. */
  readonly usesSecret: boolean;
}

export interface Survey {
  readonly members: readonly Member[];
  /** The server ids in the ensemble's configuration (/zookeeper/config); empty if it has none. */
  readonly listed: readonly number[];
}

/** The time limit for opening a session and completing a `sync`. */
const CATCH_UP_TIMEOUT_MS = 10_000;

/** The time limit for closing that session. */
const CLOSE_TIMEOUT_MS = 1000;

/**
 * Asks all servers of the connect string at the same time.
 * @throws BadArguments if the connect string is invalid
 */
export async function survey(connectString: string): Promise<Survey> {
  const { servers } = parseConnectString(connectString);
  const answers = await Promise.all(servers.map(({ host, port }) => askServer(host, port)));

  const configText = answers.find(({ config }) => config !== "")?.config ?? "";
  const listed = [...configText.matchAll(/^server\.(\d+)=/gm)].map(([, id]) => Number(id));

  // A session id reveals only the lowest byte of a server's id. The configuration has the rest.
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

async function askServer(host: string, port: number): Promise<Answer> {
  const address = `${host.includes(":") ? `[${host}]` : host}:${port}`;
  const unusable = (problem: string): Answer => ({
    member: {
      address,
      id: null,
      software: null,
      version: null,
      mode: null,
      problem,
      usesSecret: false,
    },
    config: "",
  });

  let text: string;
  try {
    text = await askFourLetterWord(host, port, "srvr");
  } catch (error) {
    return unusable(`does not respond: ${(error as Error).message}`);
  }

  const version = /^Zookeeper version: ([\d.]+)/m.exec(text)?.[1] ?? null;
  if (version === null) return unusable(problemIn(text));

  const software = /^Zookeeper version: \S*-zoetrope-/m.test(text) ? "Zoetrope" : "ZooKeeper";
  const mode = /^Mode: (.+)$/m.exec(text)?.[1] ?? null;
  const { config, ...session } = await checkCaughtUp(address);
  return { member: { address, software, version, mode, ...session }, config };
}

/** Explains an answer to `srvr` that does not contain a version. */
function problemIn(answer: string): string {
  if (answer.includes("not in the whitelist")) {
    return (
      "rejects the four-letter word srvr; " + "add it to 4lw.commands.whitelist in its zoo.cfg"
    );
  }
  if (answer.includes("not currently serving")) {
    return "does not serve: it has no leader, or has not received the leader's data yet";
  }
  return "does not respond like a ZooKeeper server, or requires TLS on this port";
}

/**
 * Opens a session and sends a `sync`, which is answered when the server has applied everything that
 * the leader had committed. On the way it learns the server's id and configuration.
 */
async function checkCaughtUp(
  address: string,
): Promise<Pick<Member, "id" | "problem" | "usesSecret"> & { config: string }> {
  const zk = connect(address, { sessionTimeoutMs: CATCH_UP_TIMEOUT_MS });
  let id: number | null = null;
  let usesSecret = false;
  let config = "";

  const check = async (): Promise<string | null> => {
    await zk.connected();
    // A server puts the lowest byte of its id into the highest byte of the session ids it creates.
    id = Number((zk.sessionId >> 56n) & 0xffn);
    usesSecret = !zk.sessionPassword.equals(sessionPassword(zk.sessionId as SessionId));
    await zk.sync("/");
    config = (await zk.getConfig()).data?.toString() ?? "";
    return null;
  };

  const timer = new AbortController();
  const tooSlow = `did not catch up with the leader within ${CATCH_UP_TIMEOUT_MS / 1000} s`;
  const timeout = sleep(CATCH_UP_TIMEOUT_MS, tooSlow, { signal: timer.signal }).catch(() => null);
  const problem = await Promise.race([
    check().catch((error: Error) => `does not serve a client: ${error.message}`),
    timeout,
  ]);
  timer.abort();

  // If the server does not answer the close either, the session is left to expire.
  await Promise.race([zk.close().catch(() => {}), sleep(CLOSE_TIMEOUT_MS)]);
  return { id, config, problem, usesSecret };
}
