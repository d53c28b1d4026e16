/** `zoetrope lead SERVER`: makes this server the leader of its running ensemble. */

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

/** An answer to `/commands/lead`. */
interface Answer {
  readonly status: number;
  readonly error: string | null;
}

/** Answer of a server that does not lead. */
const MISDIRECTED = 421;
/** Time limit in ms for the answer of a server; longer than a server needs. */
const PATIENCE_MS = 15_000;

export const leadCommand = runnable(command, lead);

async function lead(
  successor: string,
  { admin, auth }: OptionsOf<typeof command>,
): Promise<number> {
  if (parseServerId(successor) === null) {
    throw new UsageError(`The server is given by its number, such as 2, not "${successor}".`);
  }
  // Not checked by commander, whose message would repeat the password.
  if (auth === undefined || !/^digest:\P{Cc}+$/u.test(auth)) {
    throw new UsageError("Only the super user may do this: give --auth digest:USER:PASSWORD.");
  }
  const problems: string[] = [];
  let leaderIsElsewhere = false;
  for (const address of admin.split(",")) {
    const { status, error } = await ask(address.trim(), successor, auth);
    if (error === null) {
      process.stdout.write(`Server ${successor} leads.\n`);
      return 0;
    }
    problems.push(`${address}: ${error}.`);
    leaderIsElsewhere = status === MISDIRECTED || (status === 0 && leaderIsElsewhere);
    // Any other answer comes from the leader, or would be the same from all servers.
    if (status !== MISDIRECTED && status !== 0) break;
  }
  if (leaderIsElsewhere) problems.push("Name the leader's AdminServer with --admin.");
  process.stderr.write(`${problems.map(escapeControls).join("\n")}\n`);
  return 1;
}

/** Status 0: the server did not answer, or does not know the command, like Apache ZooKeeper. */
async function ask(address: string, successor: string, auth: string): Promise<Answer> {
  const base = /^https?:\/\//.test(address) ? address : `http://${address}`;
  // `digest:user:password` as the header `digest user:password`, in UTF-8
  const authorization = Buffer.from(auth.replace(":", " ")).toString("latin1");
  try {
    const response = await fetch(`${base}/commands/lead?server=${successor}`, {
      method: "POST",
      headers: { authorization },
      signal: AbortSignal.timeout(PATIENCE_MS),
    });
    const text = await response.text();
    const reason = response.status === 403 ? `: ${text.replace(/\.\n$/, "")}` : "";
    const error = text.startsWith("{")
      ? (JSON.parse(text) as Answer).error
      : `HTTP status ${response.status}${reason}`;
    const isKnown = text.startsWith("{") && error?.startsWith("Unknown command") !== true;
    return { status: isKnown ? response.status : 0, error };
  } catch (error) {
    const { message, cause } = error as Error;
    return { status: 0, error: `no answer: ${cause instanceof Error ? cause.message : message}` };
  }
}
