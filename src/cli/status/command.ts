/** `zoetrope status HOSTS`: shows the state of each server of a running ensemble in a table. */
import { parseConnectString } from "../../client/connection/connect-string.ts";
import { formatAddress, type ServerAddress } from "../../client/io.ts";
import { escapeLines } from "../../common/untrusted-text.ts";
import { readClientConfiguration } from "../../host/config/client-configuration.ts";
import { systemProperties } from "../../server/config/properties.ts";
import {
  commaList,
  commandLine,
  integer,
  type OptionsOf,
  runnable,
  UsageError,
} from "../command-line.ts";
import {
  type Access,
  askState,
  askVitals,
  askVitalsOfApache,
  askWhyNotReady,
  reasonOf,
} from "./ask-server.ts";
import { type Finding, formatReport, reportOn } from "./report.ts";

const EXIT_CODES = { healthy: 0, degraded: 1, unavailable: 3 };

/** A server with one of these client ports is assumed to have the usual AdminServer too. */
const USUAL_CLIENT_PORTS = [2181, 2281];
const USUAL_ADMIN_PORT = 8080;

const MAX_TIMEOUT_MS = 3_600_000;

const command = commandLine(
  "zoetrope status",
  `Shows each server's role, epoch, last zxid, lag behind the leader (in transactions), clients,
  memory and alarms. MEMORY is that of the process, and TREE that of the znodes, each with its
  limit. A dash means that a value is not known. Works with Apache ZooKeeper's servers too.

  Exit code: 0 if all servers serve and no alarm is seen; 1 if there is a problem, but some server
  has a leader; 3 if none has; 2 for wrong usage.`,
)
  .argument("[hosts...]", "the servers' client ports: host:port,host:port", ["localhost:2181"])
  .option(
    "--admin <host:port,…>",
    "the addresses of the AdminServers, in the same order as the hosts; Zoetrope's memory and " +
      "alarms are read from them (default: port 8080 of each server whose client port is 2181 " +
      "or 2281). With https:// in front of an address, TLS is used",
    commaList,
  )
  .option(
    "--client-configuration <file>",
    "a file with settings for TLS, in the format of zkCli.sh",
  )
  .option(
    "-D <key=value>",
    "set one key of that file, such as -Dzookeeper.client.secure=true",
    (property, earlier: string[] | undefined) => [...(earlier ?? []), `-D${property}`],
  )
  .option("--timeout <ms>", "how long to wait for each response", integer(1, MAX_TIMEOUT_MS), 5000)
  .option("--json", "print JSON");

export const statusCommand = runnable(command, status);

async function status(hosts: string[], options: OptionsOf<typeof command>): Promise<number> {
  const file = hosts.find((host) => host.endsWith(".cfg"));
  if (file !== undefined) {
    throw new UsageError(`Name the servers as host:port, and not by a file such as ${file}.`);
  }

  const { servers } = asUsage(() => parseConnectString(hosts.join(",")));
  const { tls } = asUsage(
    () =>
      readClientConfiguration(
        options.clientConfiguration ?? null,
        systemProperties(options.D ?? []),
      ).clientOptions,
  );
  if (options.admin !== undefined && options.admin.length !== servers.length) {
    throw new UsageError(`--admin needs one address for each of the ${servers.length} servers.`);
  }

  // All servers are asked at the same time, so that their zxids can be compared.
  const access = { tls, timeoutMs: options.timeout };
  const findings = await Promise.all(
    servers.map((server, at) => examine(server, options.admin?.[at]?.trim(), access)),
  );

  const report = reportOn(findings);
  const text = options.json ? escapeLines(JSON.stringify(report, null, 2)) : formatReport(report);
  process.stdout.write(`${text}\n`);
  return EXIT_CODES[report.health];
}

/** @param namedAdmin the server's AdminServer, if the user has named it */
async function examine(
  server: ServerAddress,
  namedAdmin: string | undefined,
  access: Access,
): Promise<Finding> {
  const state = await askState(server, access);
  const finding = { ...state, address: formatAddress(server), alarms: null };
  if (state.software === "ZooKeeper") {
    return { ...finding, ...(await askVitalsOfApache(server, access)) };
  }

  const admin = namedAdmin ?? usualAdminOf(server);
  if (state.role === "unreachable" || admin === undefined) return finding;

  try {
    const vitals = await askVitals(admin, access);
    const explanation = state.role === "not serving" ? await askWhyNotReady(admin, access) : null;
    return { ...finding, ...vitals, explanation };
  } catch (error) {
    // Whoever names an AdminServer relies on its alarms. The usual one is only a guess.
    if (namedAdmin === undefined) return finding;
    return { ...finding, unreadAlarms: `cannot be read from ${admin}: ${reasonOf(error)}` };
  }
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
