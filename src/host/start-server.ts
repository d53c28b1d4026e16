/**
 * `zoetrope/server`: runs a server inside a Node.js program, with real ports and files. For tests,
 * `zoetrope/testing` has an ensemble that needs neither.
 */
import { resolve } from "node:path";
import { messageOf } from "../common/errors.ts";
import type { Logger } from "../common/io/environment.ts";
import type { ParsedConfig } from "../server/config/config.ts";
import { identify, readConfigFile, readSettings, withAbsolutePaths } from "./config/load-config.ts";
import { type RunningServer, runServer } from "./server-host.ts";
import { checkArguments, type ServerOptions } from "./server-options.ts";

export type { Logger, LogMessage } from "../common/io/environment.ts";
export { ConfigError } from "../server/config/config-error.ts";
export type { AuthProvider } from "../server/config/security/auth-providers.ts";
export type { RunningServer } from "./server-host.ts";
export type {
  CommonServerOptions,
  OptionsWithConfigFile,
  OptionsWithSettings,
  ServerOptions,
  ServerSettings,
  SettingName,
  SettingValue,
} from "./server-options.ts";
export { StartError } from "./start-error.ts";

/**
 * Starts a server in this process.
 *
 * ```ts
 * const server = await startServer({ settings: { dataDir: "data", clientPort: 2181 } });
 * ```
 *
 * The promise resolves when the server has locked its directories and is starting. The server
 * serves clients once it has read its data and, in an ensemble, found a leader. If it fails after
 * this call, for example because a port is in use, it tells the `logger` why, and `ended` resolves
 * with an exit code other than 0.
 *
 * @throws TypeError for unknown, malformed or contradictory options
 * @throws ConfigError for wrong settings
 * @throws StartError for files and directories that cannot be used
 */
export function startServer(options: ServerOptions): Promise<RunningServer>;
export async function startServer(...args: [ServerOptions]): Promise<RunningServer> {
  checkArguments(args);
  const [options] = args;

  const { config, warnings } = identify(readOptions(options), options.serverId);

  // The program may change its current directory while the server runs.
  return runServer({ config: withAbsolutePaths(config), warnings }, guarded(options.logger));
}

/**
 * The server logs in the middle of its steps. An error of the program's logger must not leave such
 * a step half done, so it becomes a warning of the process.
 */
function guarded(logger: Logger | undefined): Logger {
  return (message) => {
    try {
      logger?.(message);
    } catch (error) {
      process.emitWarning(
        `The logger that was given to startServer has thrown an error: ${messageOf(error)}`,
      );
    }
  };
}

function readOptions(options: ServerOptions): ParsedConfig {
  return options.settings === undefined
    ? readConfigFile(resolve(options.configFile))
    : readSettings(options.settings);
}
