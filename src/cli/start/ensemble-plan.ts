/**
 * The options of `zoetrope start`, and the plan that follows from them: which servers will run on
 * this machine, with which ports and directories, and the zoo.cfg of each.
 */
import { createHash } from "node:crypto";
import { join, resolve } from "node:path";
import { escapedValue } from "../../server/config/properties.ts";
import { commandLine, integer, type OptionsOf, UsageError } from "../command-line.ts";

/** One server of the ensemble. */
export interface MemberPlan {
  readonly id: number;
  /** An observer serves clients, but has no vote. */
  readonly isObserver: boolean;
  readonly clientPort: number;
  readonly quorumPort: number;
  readonly electionPort: number;
  /** The port of the AdminServer, which serves HTTP for operators. */
  readonly adminPort: number;
  /** data/N, which contains myid, zoo.cfg and version-2. */
  readonly directory: string;
}

export interface EnsemblePlan {
  readonly members: readonly MemberPlan[];
  readonly dataDir: string;
}

/**
 * The other ports keep their usual distance from the client port: 2181 for clients, 2888 for the
 * quorum, 3888 for elections.
 */
const QUORUM_OFFSET = 2888 - 2181;
const ELECTION_OFFSET = 3888 - 2181;
const ADMIN_PORT = 8080;

const MAX_OBSERVERS = 10;

export const HOST = "127.0.0.1";

export const startCommandLine = commandLine(
  "zoetrope start",
  "Runs an ensemble on this machine, one process per server. " +
    "A killed server is restarted after 5 seconds.",
)
  .option("--servers <1|3|5>", "number of servers that vote", integer(1), 3)
  .option(
    "--observers <n>",
    "number of observers: additional servers that do not vote",
    integer(0, MAX_OBSERVERS),
    0,
  )
  .option(
    "--client-port <port>",
    "client port of the first server; the others use the next ports",
    integer(1),
    2181,
  )
  .option("--data <dir>", "directory for the servers' data", "./data");

/**
 * The plan with the preferred ports. free-ports.ts replaces those that are taken.
 * @throws UsageError
 */
export function planEnsemble({
  servers,
  observers,
  clientPort: first,
  data,
}: OptionsOf<typeof startCommandLine>): EnsemblePlan {
  if (![1, 3, 5].includes(servers))
    throw new UsageError(`--servers must be 1, 3 or 5, not ${servers}.`);

  const count = servers + observers;
  const maxPort = 65_536 - count;
  if (first > maxPort) {
    throw new UsageError(`--client-port must be a port from 1 to ${maxPort}, not ${first}.`);
  }

  const dataDir = resolve(data);
  const members = Array.from({ length: count }, (_, index) => ({
    id: index + 1,
    isObserver: index >= servers,
    clientPort: first + index,
    quorumPort: first + QUORUM_OFFSET + index,
    electionPort: first + ELECTION_OFFSET + index,
    adminPort: ADMIN_PORT + index,
    directory: join(dataDir, String(index + 1)),
  }));
  return { members, dataDir };
}

/** The file with the secret from which all servers derive the passwords of sessions. */
export function sessionSecretFile({ dataDir }: EnsemblePlan): string {
  return join(dataDir, "session-secret");
}

/** The file with the password of the user "super", whom no ACL restricts. */
export function superPasswordFile({ dataDir }: EnsemblePlan): string {
  return join(dataDir, "super-password");
}

/** The text of one server's zoo.cfg. */
export function zooCfg(plan: EnsemblePlan, member: MemberPlan, superPassword: string): string {
  const superHash = createHash("sha1").update(`super:${superPassword}`).digest("base64");

  // The live page of each server also reads from the AdminServers of the others.
  const origins = plan.members.flatMap(({ adminPort }) =>
    [HOST, "localhost"].map((host) => `http://${host}:${adminPort}`),
  );

  const lines = [
    "# Overwritten by every `zoetrope start`. To change it, make a copy.",
    "tickTime=2000",
    "initLimit=10",
    "syncLimit=5",
    `dataDir=${escapedValue(member.directory)}`,
    `clientPort=${member.clientPort}`,
    `clientPortAddress=${HOST}`,
    `zoetrope.sessionSecretFile=${escapedValue(sessionSecretFile(plan))}`,
    `DigestAuthenticationProvider.superDigest=super:${superHash}`,
    "4lw.commands.whitelist=*",
    `admin.serverAddress=${HOST}`,
    `admin.serverPort=${member.adminPort}`,
    "zoetrope.adminClients=local",
    `zoetrope.adminOrigins=${origins.join(",")}`,
  ];

  // A single server gets no server lines, so that it runs standalone.
  if (plan.members.length > 1) {
    for (const { id, quorumPort, electionPort, isObserver } of plan.members) {
      const role = isObserver ? ":observer" : "";
      lines.push(`server.${id}=${HOST}:${quorumPort}:${electionPort}${role}`);
    }
  }

  // A single voter would otherwise run standalone too, and so have no observers.
  if (plan.members.some(({ isObserver }) => isObserver)) lines.push("standaloneEnabled=false");
  if (member.isObserver) lines.push("peerType=observer");

  return `${lines.join("\n")}\n`;
}
