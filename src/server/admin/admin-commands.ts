/**
 * The operator's commands as JSON, under the names of Apache's AdminServer (Commands.runCommand,
 * JsonOutputter).
 */
import { type Arguments, type Command, CommandError } from "./command.ts";
import { COMMANDS } from "./commands/index.ts";
import { type JsonObject, printJson } from "./json.ts";
import type { OperatedServer } from "./view.ts";

const NOT_SERVING = "This ZooKeeper instance is not currently serving requests";

const BY_NAME: ReadonlyMap<string, Command> = new Map(
  COMMANDS.flatMap((command) => command.names.map((name) => [name, command] as const)),
);

/** Long names of all commands, sorted, for the index page. */
export const ADMIN_COMMAND_NAMES: readonly string[] = COMMANDS.flatMap(({ names }) =>
  names.slice(0, 1),
).sort();

/**
 * The answer as a sequence of strings. Errors are answers too: `error` has the message, and is null
 * otherwise.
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
  if (command.whileNotServing !== "all" && server.view.mode() === null) {
    return { command: longName, error: NOT_SERVING };
  }
  try {
    return { ...command.json(server, args), command: longName, error: null };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { error: error.message, command: longName };
  }
}
