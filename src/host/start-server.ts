/** `zoetrope/server`: runs a server in this process, configured by a zoo.cfg. */
import type { Logger } from "../common/io/environment.ts";
import { loadConfig, prepareDirectories } from "./config/load-config.ts";
import { type RunningServer, runServer } from "./server-host.ts";

export type { Logger, LogMessage as Report } from "../common/io/environment.ts";
export { ConfigError } from "../server/config/config.ts";
export type { AuthProvider } from "../server/config/security/auth-providers.ts";
export { StartError } from "./config/load-config.ts";
export type { RunningServer } from "./server-host.ts";

/**
 * Resolves when the server is starting. It serves clients when it has read its data and, in an
 * ensemble, found a leader.
 * @param file a zoo.cfg
 * @param report receives messages for the operator; default: they are discarded
 * @param properties Java system properties such as `zookeeper.snapCount`; the file has precedence
 * @throws ConfigError for wrong settings, StartError for unusable files and directories; their
 * messages are full sentences
 */
export async function startServer(
  file: string,
  logger: Logger = () => {},
  properties: ReadonlyMap<string, string> = new Map(),
): Promise<RunningServer> {
  const { config, warnings } = loadConfig(file, properties);
  for (const message of warnings) logger({ level: "warn", message });
  prepareDirectories(config);
  return runServer(config, logger);
}
