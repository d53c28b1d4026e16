/**
 * `zoetrope lead SERVER`: makes this server the leader of its running ensemble.
 *
 * The order must go to the current leader, through its AdminServer (the HTTP port for operators).
 * The user need not know which server that is: the given addresses are tried one after another.
 */

import { parseServerId } from "../../spec/vocabulary.ts";
import { escapeControls } from "../common/untrusted-text.ts";
import { commandLine, type OptionsOf, runnable, UsageError } from "./command-line.ts";

const command = commandLine(
  "zoetrope lead",
  "Makes a server the leader. Clients keep their connections, and no request fails.",
)
  .argument("<server>", "the number of the server (its myid)")
  .option(
    "--admin <host:port,…>",
    "AdminServers of the ensemble; the present leader must be among them. " +
      "With https:// in front of an address, TLS is used",
    "127.0.0.1:8080",
  )
  .option(
    "--auth <digest:user:password>",
    "the super user (DigestAuthenticationProvider.superDigest in zoo.cfg); required",
  );

/** An answer to `/commands/lead`: its HTTP status, and its error, which is null after a success. */
interface Answer {
  readonly status: number;
  readonly error: string | null;
}

/** The HTTP status with which a server answers that it does not lead. */
const MISDIRECTED = 421;

/** Our own status for a server that did not answer, or does not know the command, like Apache's. */
const NO_ANSWER = 0;

/**
 * The time limit for one server's answer, which is longer than a transfer of the leadership takes.
 */
const ANSWER_TIMEOUT_MS = 15_000;

export const leadCommand = runnable(command, lead);

async function lead(
  successor: string,
  { admin, auth }: OptionsOf<typeof command>,
): Promise<number> {
  if (parseServerId(successor) === null) {
    throw new UsageError(`Give the new leader by its server id, such as 2, not as "${successor}".`);
  }

  // This is not left to commander, whose error message would repeat the password.
  if (auth === undefined || !/^digest:\P{Cc}+$/u.test(auth)) {
    throw new UsageError("Only the super user may do this: give --auth digest:USER:PASSWORD.");
  }

  const problems: string[] = [];
  let leaderIsElsewhere = false;
  for (const address of admin.split(",")) {
    const { status, error } = await requestTransfer(address.trim(), successor, auth);
    if (error === null) {
      process.stdout.write(`Server ${successor} leads.\n`);
      return 0;
    }

    problems.push(`${address}: ${error}.`);
    if (status === NO_ANSWER) continue;

    // Any other refusal comes from the leader, or would be the same from all servers.
    leaderIsElsewhere = status === MISDIRECTED;
    if (!leaderIsElsewhere) break;
  }

  if (leaderIsElsewhere) problems.push("Name the leader's AdminServer with --admin.");
  process.stderr.write(`${problems.map(escapeControls).join("\n")}\n`);
  return 1;
}

/** Asks the AdminServer at this address to transfer the leadership. Never throws. */
async function requestTransfer(address: string, successor: string, auth: string): Promise<Answer> {
  const base = /^https?:\/\//.test(address) ? address : `http://${address}`;

  // `digest:user:password` becomes the header `digest user:password`. fetch sends each character of
  // a header as one byte, so the UTF-8 bytes are passed as Latin-1 characters.
  const authorization = Buffer.from(auth.replace(":", " ")).toString("latin1");

  try {
    const response = await fetch(`${base}/commands/lead?server=${successor}`, {
      method: "POST",
      headers: { authorization },
      signal: AbortSignal.timeout(ANSWER_TIMEOUT_MS),
    });
    return parseAnswer(response.status, await response.text());
  } catch (error) {
    const { message, cause } = error as Error;
    const reason = cause instanceof Error ? cause.message : message;
    return { status: NO_ANSWER, error: `it does not respond: ${reason}` };
  }
}

function parseAnswer(status: number, body: string): Answer {
  // Only an AdminServer that has accepted the request answers with JSON.
  if (!body.startsWith("{")) {
    const reason = status === 403 ? `: ${body.replace(/\.\n$/, "")}` : "";
    return { status: NO_ANSWER, error: `it responds with the HTTP status ${status}${reason}` };
  }

  const { error } = JSON.parse(body) as Answer;
  const isUnknownCommand = error?.startsWith("Unknown command") === true;
  return { status: isUnknownCommand ? NO_ANSWER : status, error };
}
