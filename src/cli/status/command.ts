/** `zoetrope status HOSTS`: shows the state of each server of a running ensemble in a table. */
import { parseConnectString } from "../../client/connection/connect-string.ts";
import { formatAddress, type ServerAddress } from "../../client/io.ts";
import { escapeLines } from "../../common/untrusted-text.ts";
import { readClientConfiguration } from "../../host/config/client-configuration.ts";
import {
  commaList,
  commandLine,
  integer,
  type OptionsOf,
  runnable,
  UsageError,
} from "../command-line.ts";
import { type Access, askAlarms, askState } from "./ask-server.ts";
import { type Finding, formatReport, reportOn } from "./report.ts";

const EXIT_CODES = { healthy: 0, degraded: 1, unavailable: 3 };

/** A server with one of these client ports is assumed to have the usual AdminServer too. */
const USUAL_CLIENT_PORTS = [2181, 2281];
const USUAL_ADMIN_PORT = 8080;

const MAX_TIMEOUT_MS = 3_600_000;

const command = commandLine(
  "zoetrope status",
  `Shows each server's role, epoch, last zxid, lag behind the leader (in txns), clients and alarms.
  A dash stands for what is not known. Works with Apache ZooKeeper's servers too.

  Exit code: 0 if all servers serve and no alarm is seen; 1 if there is a problem, but some server
  has a leader; 3 if none has; 2 for wrong usage.`,
)
  .argument("[hosts]", "the servers' client ports: host:port,host:port", "localhost:2181")
  .option(
    "--admin <host:port,…>",
    "the AdminServers, in the same order, which tell Zoetrope's alarms " +
      "(default: port 8080 of each server whose client port is 2181 or 2281). " +
      "With https:// in front of an address, TLS is used",
    commaList,
  )
  .option("--client-configuration <file>", "for TLS, in the format of zkCli.sh")
  .option("--timeout <ms>", "how long to wait for each answer", integer(1, MAX_TIMEOUT_MS), 5000)
  .option("--json", "print JSON");

export const statusCommand = runnable(command, status);

async function status(hosts: string, options: OptionsOf<typeof command>): Promise<number> {
  const { servers } = asUsage(() => parseConnectString(hosts));
  const { tls } = asUsage(() => readClientConfiguration(options.clientConfiguration ?? null));
  if (options.admin !== undefined && options.admin.length !== servers.length) {
    throw new UsageError(`--admin needs one address for each of the ${servers.length} servers.`);
  }

  // All servers are asked at the same time, so that their zxids can be compared.
  const access = { tls, timeoutMs: options.timeout };
  const findings = await Promise.all(
    servers.map((server, at) =>
      examine(server, options.admin?.[at]?.trim() ?? usualAdminOf(server), access),
    ),
  );

  const report = reportOn(findings);
  const text = options.json ? escapeLines(JSON.stringify(report, null, 2)) : formatReport(report);
  process.stdout.write(`${text}\n`);
  return EXIT_CODES[report.health];
}

async function examine(
  server: ServerAddress,
  admin: string | undefined,
  access: Access,
): Promise<Finding> {
  const state = await askState(server, access);
  const alarms =
    state.role === "unreachable" ? null : await askAlarms(server, state, admin, access);
  return { ...state, address: formatAddress(server), alarms };
}

/** With another client port, several servers may share the host, and port 8080 be another's. */
function usualAdminOf({ host, port }: ServerAddress): string | undefined {
  if (!USUAL_CLIENT_PORTS.includes(port)) return undefined;
  return formatAddress({ host, port: USUAL_ADMIN_PORT });
}

/** Reports a failure to read an argument as wrong usage. */
function asUsage<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
