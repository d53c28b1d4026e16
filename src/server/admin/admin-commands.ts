/**
 * Answers the operator's commands as JSON, for the HTTP route `/commands/<name>`. Names and formats
 * are those of Apache's AdminServer (Commands.runCommand, JsonOutputter), so that existing
 * monitoring tools work. The commands themselves are defined in commands/.
 */
import { type Arguments, type Command, CommandError } from "./command.ts";
import { COMMANDS } from "./commands/index.ts";
import { type JsonObject, printJson } from "./json.ts";
import type { OperatedServer } from "./view.ts";

const NOT_SERVING = "This ZooKeeper instance is not currently serving requests";

/** Each command under its long name and under each of its short names. */
const BY_NAME: ReadonlyMap<string, Command> = new Map(
  COMMANDS.flatMap((command) => command.names.map((name) => [name, command] as const)),
);

/** Long names of all commands, sorted, for the index page. */
export const ADMIN_COMMAND_NAMES: readonly string[] = COMMANDS.flatMap(({ names }) =>
  names.slice(0, 1),
).sort();

/** Whether the data directories should be listed before this command is answered. */
export function showsFiles(name: string): boolean {
  return BY_NAME.get(name)?.showsFilesIn.includes("json") ?? false;
}

/** Whether the answer to this command has paths of znodes. */
export function showsPaths(name: string): boolean {
  return BY_NAME.get(name)?.showsPaths ?? false;
}

/**
 * Runs a command, and returns its JSON answer in short pieces. Errors are answers too: the member
 * `error` has the message, and is null otherwise.
 */
export function answerCommand(
  server: OperatedServer,
  name: string,
  args: Arguments,
): Iterable<string> {
  return printJson(answer(server, name, args));
}

function answer(server: OperatedServer, name: string, args: Arguments): JsonObject {
  const command = BY_NAME.get(name);
  if (command === undefined) return { command: name, error: `Unknown command: ${name}` };

  const longName = command.names[0] as string;

  const isAvailable = command.whileNotServing === "all" || server.view.mode() !== null;
  if (!isAvailable) {
    return { command: longName, error: NOT_SERVING };
  }

  try {
    return { ...command.json(server, args), command: longName, error: null };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { error: error.message, command: longName };
  }
}
