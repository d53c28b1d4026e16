/**
 * `zoetrope check-migration`: guides an operator who replaces the servers of a running Apache ZooKeeper ensemble one after
 * the other, or returns to Apache ZooKeeper. Changes nothing.
 */

import { BadArguments } from "../../client/errors.ts";
import { escapeLines } from "../../common/untrusted-text.ts";
import { commandLine, runnable, UsageError } from "../command-line.ts";
import { formatTable } from "../table.ts";
import { checkFiles, type FilesCheck } from "./check-files.ts";
import { nameOf, planFor } from "./plan.ts";
import { type Member, type Software, survey } from "./survey.ts";

const command = commandLine(
  "zoetrope check-migration",
  `Tells how to replace the servers of a running Apache ZooKeeper ensemble by Zoetrope, one after the other, while clients
  work. Call it before each step and after the last one. It checks that every server is caught up, and names the next one.
  It changes nothing.

  Exit code 0: the next server can be replaced, or all are. 1: not yet, and why.`,
)
  .argument("<servers>", "the client addresses of all servers: zk1:2181,zk2:2181,zk3:2181 (without TLS)")
  .option(
    "--config <file>",
    "on the machine of the next server: its zoo.cfg. Checks the settings and the data directory too",
  )
  .option("--back", "from Zoetrope to Apache ZooKeeper");

export const checkMigrationCommand = runnable(command, async (servers, { back, config = null }) => {
  try {
    return await check(servers, back ? "ZooKeeper" : "Zoetrope", config);
  } catch (error) {
    throw error instanceof BadArguments ? new UsageError(error.message) : error;
  }
});

async function check(servers: string, to: Software, file: string | null): Promise<number> {
  const files: FilesCheck = file === null ? { id: null, problems: [], remarks: [] } : await checkFiles(file, to);
  const found = await survey(servers);
  say(...table(found.members));
  const { problems, next, remarks } = planFor(found, to, files.id);
  if (next === null && problems.length === 0) {
    say("", `All servers run ${to} and are caught up. Nothing is left to replace.`);
    return 0;
  }
  const mistaken: string[] = [];
  if (next !== null && files.id !== null && files.id !== next.id) {
    const isKnown = found.members.some(({ id }) => id === files.id);
    const state = isKnown ? `runs ${to} already` : "is not among these addresses";
    mistaken.push(`${file} belongs to server ${files.id}, which ${state}.`);
  }
  const all = [...problems, ...files.problems, ...mistaken];
  if (file !== null && files.remarks.length > 0) say("", `${file}:`, ...files.remarks.map((remark) => `  ${remark}`));
  if (next === null || all.length > 0) {
    say("", "Not ready:", ...all.map((problem) => `  ${problem}`));
    return 1;
  }
  say("", `Ready. Replace this server next: ${nameOf(next)}. ${remarks.join(" ")}`, ...steps(to, file, servers));
  return 0;
}

function steps(to: Software, file: string | null, servers: string): string[] {
  const config = file ?? "/etc/zookeeper/conf/zoo.cfg";
  const back = to === "ZooKeeper" ? " --back" : "";
  const commands =
    to === "Zoetrope"
      ? [
          ["zkServer.sh stop", "# or systemctl stop zookeeper"],
          [`zoetrope server ${config}`, "# the same zoo.cfg and data directory, as the same user"],
        ]
      : [
          ["systemctl stop zoetrope", "# or SIGTERM to its process"],
          [`zkServer.sh start ${config}`, "# Apache's, with the same zoo.cfg and data directory, as the same user"],
        ];
  return [
    "On its machine:",
    ...formatTable(commands, { indent: 2 }),
    "Then check again:",
    `  zoetrope check-migration${back} ${servers}`,
  ];
}

function table(members: readonly Member[]): string[] {
  const rows = members.map(({ address, id, software, version, mode, problem }) => [
    id === null ? "server ?" : `server ${id}`,
    address,
    software === null ? "unknown" : software === "Zoetrope" ? software : `${software} ${version}`,
    mode ?? "does not serve",
    problem === null ? "caught up" : "not caught up",
  ]);
  return formatTable(rows);
}

function say(...lines: readonly string[]): void {
  process.stdout.write(`${escapeLines(lines.join("\n"))}\n`);
}
