/** The commands that walk a tree or a log, and what each must print. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { TOP } from "./shapes.ts";

export interface TreeCommand {
  readonly title: string;
  readonly argv: readonly string[];
  readonly input?: string;
  readonly exitCode?: number;

  /** A text, and how often the output must contain it. Such a command changes nothing. */
  readonly prints?: readonly [text: string, times: number];

  /** The number of nodes at and below the top that the server must have afterwards. */
  readonly leaves?: number;

  /** Whether it loads the tree, and so may take as much memory as the server. */
  readonly loadsTree?: boolean;
}

/** What is known about the tree. The counts include the top. */
export interface TreeFacts {
  readonly nodes: number;
  readonly parents: number;
  readonly childrenOfTop: number;
}

/** A command may use the files of earlier ones, so each must run before the next is taken. */
export function* commandsFor(server: ServerProcess, facts: TreeFacts): Generator<TreeCommand> {
  const { nodes, parents, childrenOfTop } = facts;
  const bin = (...words: string[]) => ({
    title: words.join(" ").replaceAll(`${server.directory}/`, ""),
    argv: [inCheckout(`bin/${words[0]}`), ...words.slice(1)],
  });
  const loading = (...words: string[]) => ({ ...bin(...words), loadsTree: true });
  const shell = (...words: string[]) => bin("zkCli.sh", "-server", server.address, ...words);

  const backup = join(server.directory, "backup");
  const restored = join(server.directory, "restored");
  const empty = join(server.directory, "empty");
  yield bin("zoetrope", "backup", "--once", server.dataDir, backup);
  yield loading("zoetrope", "restore", backup, "--to", restored);
  yield loading("zoetrope", "restore", backup, "--to", empty, "--only", "/zookeeper");

  const log = fileIn(backup, "log.");
  yield { ...bin("zkTxnLogToolkit.sh", log), prints: [TOP, nodes] };
  yield { ...bin("zoetrope", "inspect", "--txns", backup), prints: [TOP, nodes] };
  yield { ...bin("zoetrope", "inspect", "--node", TOP, backup), prints: ["created", 1] };
  yield { ...bin("zoetrope", "inspect", "--nodes", "--at", "0x1", backup), prints: [TOP, 0] };

  const snapshot = fileIn(restored, "snapshot.");
  const emptySnapshot = fileIn(empty, "snapshot.");
  const comparison = ["-l", emptySnapshot, "-r", snapshot, "-b", "0", "-n", "0"];
  yield { ...loading("zoetrope", "inspect", "--json", snapshot), prints: [TOP, nodes] };
  yield { ...loading("zkSnapShotToolkit.sh", "-d", snapshot), prints: [TOP, nodes] };
  yield { ...loading("zkSnapShotToolkit.sh", "-json", snapshot), prints: ['"name":"n', nodes - 1] };
  yield { ...loading("zkSnapshotComparer.sh", ...comparison), prints: [TOP, nodes] };
  yield {
    ...loading("zkSnapshotRecursiveSummaryToolkit.sh", snapshot, "/", "0"),
    prints: [TOP, parents],
  };
  yield {
    ...loading("zoetrope", "compare", emptySnapshot, snapshot),
    prints: [TOP, nodes],
    exitCode: 1,
  };

  yield { ...shell("ls", TOP), prints: [", n", childrenOfTop - 1] };
  yield { ...shell("ls", "-R", TOP), prints: [TOP, nodes] };
  yield { ...shell("tree", TOP), prints: ["── ", nodes - 1] };
  yield { ...shell("--json", "tree", TOP), prints: ['"name"', nodes] };
  yield { ...shell(), input: `get ${TOP}\n`.repeat(500), prints: ["x\n", 500] };

  const into = ["zoetrope", "restore", "--into", server.address];
  yield shell("setAcl", "-R", TOP, "ip:127.0.0.1:cdrwa");
  yield { ...loading(...into, backup, "--dry-run"), prints: [`ACL of ${TOP}`, nodes] };
  yield { ...shell("deleteall", TOP), leaves: 0 };
  yield { ...loading(...into, backup), leaves: nodes };
  yield { ...bin(...into, empty, "--replace"), leaves: 0 };
  yield { ...loading(...into, restored), leaves: nodes };

  const program = `
    const { connect } = await import(process.argv[1]);
    const zk = connect("${server.address}");
    await zk.deleteAll("${TOP}");
    await zk.close();`;
  const client = new URL("../../src/client/index.ts", import.meta.url).href;
  yield {
    title: "the client's deleteAll",
    argv: [process.execPath, "--input-type=module", "--eval", program, client],
    leaves: 0,
  };
}

function fileIn(dataDir: string, prefix: string): string {
  const folder = join(dataDir, "version-2");
  return join(folder, readdirSync(folder).find((name) => name.startsWith(prefix))!);
}
