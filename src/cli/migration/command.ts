/**
 * `zoetrope check-migration`: checks a server's files, and guides an operator who replaces the
 * servers of a running Apache ZooKeeper ensemble one after the other, or returns to Apache
 * ZooKeeper. Changes nothing.
 */

import { existsSync } from "node:fs";
import { BadArguments } from "../../client/errors.ts";
import { escapeLines, quoted } from "../../common/untrusted-text.ts";
import { commandLine, runnable, UsageError } from "../command-line.ts";
import { stdout } from "../output.ts";
import { formatTable } from "../table.ts";
import { checkFiles, type FilesCheck } from "./check-files.ts";
import { nameOf, planFor } from "./plan.ts";
import { type Member, type Software, survey } from "./survey.ts";

const command = commandLine(
  "zoetrope check-migration",
  `With a zoo.cfg: reads its settings, key stores, JAAS file and data directory, and says what would
  work, what would differ, and what would stop the start. It loads the tree, and says how much
  memory it needs. Exit code 0: the server would start. 1: it would not, or its tree would be full.

  With servers: shows how to replace the servers of a running Apache ZooKeeper ensemble with
  Zoetrope, one at a time, while clients work. Run it before each step and after the last. It
  checks that every server is caught up, and names the next one. Exit code 0: the next server can be
  replaced, or all are. 1: not yet, and why.

  It changes nothing.`,
)
  .argument(
    "[zoo.cfg|servers]",
    "a file, or the client addresses of all servers: zk1:2181,zk2:2181,zk3:2181 (without TLS)",
  )
  .option(
    "--config <file>",
    "with a list of servers: also check this zoo.cfg of the server that is replaced next; run " +
      "the command on that server's machine",
  )
  .option(
    "-D <key=value>",
    "a system property that the server will get, in addition to those in JVMFLAGS and java.env",
    (property, earlier: string[] | undefined) => [...(earlier ?? []), `-D${property}`],
  )
  .option("--back", "plan the rollback, from Zoetrope to Apache ZooKeeper");

export const checkMigrationCommand = runnable(
  command,
  async (target, { back, config = null, D = [] }) => {
    // The argument is either a file or a connect string.
    const isFile =
      target !== undefined &&
      config === null &&
      (/^[./]|\.(cfg|properties)$/.test(target) || existsSync(target));
    const file = isFile ? target : config;
    const files = file === null ? null : await checkFiles(file, D);

    if (target === undefined || isFile) {
      if (files === null || back) {
        throw new UsageError("Give a zoo.cfg, or the servers of a running ensemble.");
      }
      return reportFiles(files);
    }

    try {
      return await checkEnsemble(target, back ? "ZooKeeper" : "Zoetrope", file, files);
    } catch (error) {
      throw error instanceof BadArguments ? new UsageError(error.message) : error;
    }
  },
);

/** Prints the findings about one server's files, and returns the exit code. */
function reportFiles({ works, differs, refuses, stops }: FilesCheck): number {
  say(
    ...section("Works:", works),
    ...section("Differs:", differs),
    ...section("Needs more memory:", refuses),
    ...section("Stops the start:", stops),
  );

  if (stops.length > 0) {
    say("Zoetrope would not start.");
    return 1;
  }
  if (refuses.length > 0) {
    say("Zoetrope would start, but reject writes that add data.");
    return 1;
  }

  say("Zoetrope would start.");
  return 0;
}

function section(title: string, sentences: readonly string[]): string[] {
  return sentences.length === 0 ? [] : [title, ...sentences.map((sentence) => `  ${sentence}`), ""];
}

/**
 * Prints the state of a running ensemble and the next step of its migration, and returns the exit
 * code. `file` is the zoo.cfg of the server that the operator wants to replace, if it was given,
 * and `files` has the findings about it.
 */
async function checkEnsemble(
  servers: string,
  to: Software,
  file: string | null,
  files: FilesCheck | null,
): Promise<number> {
  const id = files?.id ?? null;
  const found = await survey(servers);
  say(...table(found.members));

  const { problems, next, remarks } = planFor(found, to, id);
  if (next === null && problems.length === 0) {
    say("", `All servers run ${to} and are caught up. Nothing is left to replace.`);
    return 0;
  }

  // The given zoo.cfg must be that of the next server, and lead to its data.
  const fileProblems: string[] = [];
  if (next !== null && id !== null && id !== next.id) {
    const isKnown = found.members.some((member) => member.id === id);
    const state = isKnown ? `runs ${to} already` : "is not among these addresses";
    fileProblems.push(`${file} belongs to server ${id}, which ${state}.`);
  }
  if (files?.isEmpty)
    fileProblems.push(`The data directory that ${file} names has no snapshots or logs.`);

  if (to === "Zoetrope") fileProblems.push(...(files?.refuses ?? []));

  // On the way back, differences do not matter: Apache's servers accept all settings that ours do,
  // and ignore the rest.
  const differences = to === "Zoetrope" ? (files?.differs ?? []) : [];
  const findings = [...(files?.works ?? []), ...differences];
  if (findings.length > 0) say("", `${file}:`, ...findings.map((finding) => `  ${finding}`));

  const obstacles = [...problems, ...(files?.stops ?? []), ...fileProblems];
  if (next === null || obstacles.length > 0) {
    say("", "Not ready:", ...obstacles.map((obstacle) => `  ${obstacle}`));
    return 1;
  }

  say(
    "",
    `Ready. Replace this server next: ${nameOf(next)}. ${remarks.join(" ")}`,
    ...instructions(to, file, servers),
  );
  return 0;
}

/** The commands that replace one server. */
function instructions(to: Software, file: string | null, servers: string): string[] {
  const config = file ?? "/etc/zookeeper/conf/zoo.cfg";
  const back = to === "ZooKeeper" ? " --back" : "";

  const commands =
    to === "Zoetrope"
      ? [
          ["zkServer.sh stop", "# or systemctl stop zookeeper"],
          [
            quoted("zoetrope", "server", config),
            "# the same zoo.cfg and data directory, as the same user",
          ],
        ]
      : [
          ["systemctl stop zoetrope", "# or SIGTERM to its process"],
          [
            `zkServer.sh start ${config}`,
            "# Apache's, with the same zoo.cfg and data directory, as the same user",
          ],
        ];

  return [
    "On its machine:",
    ...formatTable(commands, { indent: 2 }),
    "Then check again:",
    `  zoetrope check-migration${back} ${servers}`,
  ];
}

/** One line for each server. */
function table(members: readonly Member[]): string[] {
  const rows = members.map((member) => [
    member.id === null ? "server ?" : `server ${member.id}`,
    member.address,
    softwareText(member),
    member.mode ?? "does not serve",
    member.problem === null ? "caught up" : "not caught up",
  ]);
  return formatTable(rows);
}

function softwareText({ software, version }: Member): string {
  if (software === null) return "unknown";

  // The version that Zoetrope reports is that of the protocol, and not its own.
  return software === "Zoetrope" ? software : `${software} ${version}`;
}

/**
 * Prints lines. Control characters are escaped, because servers and files provide parts of them.
 */
function say(...lines: readonly string[]): void {
  stdout.print(`${escapeLines(lines.join("\n"))}\n`);
}
