/**
 * An adapter injects faults into a "given" ensemble, one that somebody else has started (`npm run
 * faults -- --connect`). The user says how to stop, pause or isolate a server and how to undo that:
 * with a JavaScript module, with shell commands, or by naming containers.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { containerEngine } from "../../harness/processes/shell.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { messageOf } from "../../src/common/errors.ts";
import { quoted } from "../../src/common/untrusted-text.ts";

/** One address of the connect string. Ids count from 1, in its order. */
export interface Address {
  readonly id: number;
  readonly host: string;
  readonly port: number;
}

/** The actions in pairs: each fault, and the action that ends it. */
const PAIRS = [
  ["stop", "start"],
  ["pause", "resume"],
  ["isolate", "rejoin"],
] as const;
export type Action = (typeof PAIRS)[number][number];
export const ACTIONS: readonly Action[] = PAIRS.flat();

/** The fault that this action ends; undefined if the action is itself a fault. */
export const faultEndedBy = (action: Action): Action | undefined =>
  PAIRS.find(([, cure]) => cure === action)?.[0];

/** A function returns, or resolves, when its work is done, and throws if that fails. */
export type Adapter = Partial<Record<Action, (server: Address) => unknown>>;

/** The options of the command line: a shell command per action, a module, or containers. */
export interface AdapterOptions extends Partial<Record<Action, string>> {
  readonly adapter?: string;
  readonly containers?: readonly string[];
}

/** The nemeses that work on a given ensemble. Each row begins with the action that they need. */
const NEMESES: readonly (readonly [Action | null, ...nemeses: string[]])[] = [
  [
    "stop",
    "kill-leader",
    "kill-one",
    "kill-quorum",
    "kill-all",
    "kill-loop",
    "stop-one",
    "rolling-restart",
  ],
  ["pause", "pause-leader", "pause-one", "pause-all"],
  ["isolate", "partition-leader", "partition-one"],
  [null, "partition-clients", "connection-storm", "slow-readers"],
];

/** Returns a sentence that says why this nemesis cannot run with the adapter; null if it can. */
export function adapterLacks(adapter: Adapter, nemesis: string): string | null {
  const [action] = NEMESES.find((row) => row.includes(nemesis)) ?? [];
  if (action === undefined) return "it needs servers that this command starts itself";
  if (action === null || adapter[action]) return null;

  const pair = PAIRS.find(([fault]) => fault === action)!;
  return (
    `it needs --${pair.join(" and --")}, or an --adapter that exports ` +
    "functions with these names"
  );
}

/**
 * Builds the adapter. A shell command overrides the module's function, and that overrides the
 * action on containers.
 * @throws UsageError
 */
export async function adapterOf(options: AdapterOptions): Promise<Adapter> {
  const adapter = {
    ...(options.containers && ofContainers(options.containers)),
    ...(options.adapter && (await ofModule(options.adapter))),
  } as Adapter;
  for (const action of ACTIONS) {
    const line = options[action];
    if (line !== undefined) adapter[action] = (server) => inShell(line, server);
  }

  const half = PAIRS.find(([fault, cure]) => !adapter[fault] !== !adapter[cure]);
  if (half) {
    throw new UsageError(
      `"${half[0]}" and "${half[1]}" are needed together, so that every fault can be ended.`,
    );
  }
  return adapter;
}

/**
 * Runs a user's command for a server. If the command starts a server, that must outlive this
 * process and its Ctrl-C, and must not keep a pipe open. So the shell is detached, and its errors
 * go to a file.
 */
async function inShell(line: string, server: Address): Promise<void> {
  const filled = line.replaceAll(/\{(id|host|port)\}/g, (_, name: keyof Address) =>
    quoted(String(server[name])),
  );

  const file = join(mkdtempSync(join(tmpdir(), "zoetrope-adapter-")), "stderr");
  const { failed, exitCode } = await execa("sh", ["-c", `exec 2> ${quoted(file)}\n${filled}`], {
    detached: true,
    stdio: "ignore",
    reject: false,
  });

  const errors = readFileSync(file, "utf8").trim();
  rmSync(dirname(file), { recursive: true });
  if (failed)
    throw new Error(
      `the command ${filled} ended with exit code ${exitCode}${errors && `: ${errors}`}`,
    );
}

function ofContainers(names: readonly string[]): Adapter {
  const engine = containerEngine();
  const run =
    (...args: string[]) =>
    ({ id }: Address) =>
      execa(engine, [...args, names[id - 1]!], { detached: true });

  // `pause` freezes all processes of a container, but needs cgroups. The fallback, a signal,
  // reaches only the first process.
  return {
    stop: (server) => run("kill")(server).then(() => run("wait")(server)),
    start: run("start"),
    pause: (server) => run("pause")(server).catch(() => run("kill", "--signal=STOP")(server)),
    resume: (server) => run("unpause")(server).catch(() => run("kill", "--signal=CONT")(server)),
  };
}

async function ofModule(file: string): Promise<Adapter> {
  const module = await import(pathToFileURL(resolve(file)).href).catch((error: unknown) => {
    throw new UsageError(`The adapter ${file} cannot be loaded: ${messageOf(error)}`);
  });

  const exported = module.default ?? module;
  const actions = ACTIONS.filter((action) => typeof exported[action] === "function");
  if (actions.length === 0) {
    throw new UsageError(
      `The adapter ${file} exports none of the functions ${ACTIONS.join(", ")}.`,
    );
  }

  return Object.fromEntries(
    actions.map((action) => [action, (server: Address) => exported[action](server)]),
  );
}
