/** `zoetrope lead SERVER`: makes this server the leader of its running ensemble. */

import { parseArgs } from "node:util";
import { escapeControls } from "../common/untrusted-text.ts";

const HELP = `Usage: zoetrope lead [OPTIONS] SERVER

Makes the server with this number (its myid) the leader. Clients keep their connections, and no request fails.

  --admin HOST:PORT,…    AdminServers of the ensemble; the present leader must be among them (127.0.0.1:8080).
                         With https:// in front of an address, TLS is used
  --auth digest:USER:PASSWORD
                         the super user (DigestAuthenticationProvider.superDigest in zoo.cfg); required
`;

const OPTIONS = {
  admin: { type: "string", default: "127.0.0.1:8080" },
  auth: { type: "string" },
  help: { type: "boolean", short: "h" },
} as const;

/** An answer to `/commands/lead`. */
interface Answer {
  readonly status: number;
  readonly error: string | null;
}

/** Answer of a server that does not lead. */
const MISDIRECTED = 421;
/** Time limit in ms for the answer of a server; longer than a server needs. */
const PATIENCE_MS = 15_000;

export async function leadCommand(args: readonly string[]): Promise<number> {
  let given: ReturnType<typeof parsed>;
  try {
    given = parsed(args);
  } catch (error) {
    if (!(error instanceof TypeError && "code" in error)) throw error;
    process.stderr.write(`${error.message}\n`);
    return 2;
  }
  const { values, positionals } = given;
  if (values.help === true) {
    process.stdout.write(HELP);
    return 0;
  }
  const [successor = "", ...more] = positionals;
  if (!/^\d{1,3}$/.test(successor) || more.length > 0) {
    const given = positionals.join(" ");
    process.stderr.write(`SERVER is the number of one server, such as 2, not "${given}"; see zoetrope lead --help\n`);
    return 2;
  }
  if (values.auth === undefined || !/^digest:\P{Cc}+$/u.test(values.auth)) {
    process.stderr.write(
      "Only the super user may do this: give --auth digest:USER:PASSWORD; see zoetrope lead --help\n",
    );
    return 2;
  }
  const problems: string[] = [];
  let leaderIsElsewhere = false;
  for (const address of values.admin.split(",")) {
    const { status, error } = await ask(address.trim(), successor, values.auth);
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

function parsed(args: readonly string[]) {
  return parseArgs({ args: [...args], allowPositionals: true, options: OPTIONS });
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
    const error = text.startsWith("{") ? (JSON.parse(text) as Answer).error : `HTTP status ${response.status}${reason}`;
    const isKnown = text.startsWith("{") && error?.startsWith("Unknown command") !== true;
    return { status: isKnown ? response.status : 0, error };
  } catch (error) {
    const { message, cause } = error as Error;
    return { status: 0, error: `no answer: ${cause instanceof Error ? cause.message : message}` };
  }
}
