/** Builds the zoo.cfg of a simulated server, for the test ensemble, the simulator and the lab. */
import { parseConfig, type ServerConfig, withMyId } from "../server/config/config.ts";

/** Every simulated server has a host of its own, so all use the same port. */
export const CLIENT_PORT = 2181;

/**
 * The configuration of server `id`. The hosts are named `s1`, `s2`, …, with the voters first.
 *
 * @param lines additional lines of zoo.cfg, which override the defaults here
 */
export function memberConfig(
  id: number,
  voters: number,
  observers: number,
  lines: string,
): ServerConfig {
  const settings = new Map<string, string>([
    // Sessions expire up to one tick after their timeout, so a short tick makes tests more precise.
    ["tickTime", "500"],
    ["initLimit", "40"],
    ["syncLimit", "20"],
    // Heartbeats would make each advance of the clock several times as costly.
    ["zoetrope.suspectAfter", "0"],
    ["minSessionTimeout", "1000"],
    ["maxSessionTimeout", "3600000"],
    ["dataDir", "/data"],
    ["clientPort", String(CLIENT_PORT)],
    // A single voter is also run as an ensemble, so that it has epochs and `reset` can start a new
    // one.
    ["standaloneEnabled", "false"],
    ["4lw.commands.whitelist", "*"],
    ["admin.enableServer", "false"],
    // A test can then end a session of which it knows only the id.
    ["zoetrope.apacheSessionPasswords", "true"],
    // There is no need to preallocate files in memory.
    ["preAllocSize", "1"],
    // Few tests last as long as the scrubber's usual pause.
    ["zoetrope.scrubInterval", "0"],
    ["maxClientCnxns", "0"],
    ["extendedTypesEnabled", "true"],
  ]);

  for (const line of lines.split("\n")) {
    const equals = line.indexOf("=");
    if (equals > 0) settings.set(line.slice(0, equals).trim(), line.slice(equals + 1).trim());
  }

  const text = [...settings].map(([key, value]) => `${key}=${value}`);
  for (let other = 1; other <= voters + observers; other++) {
    text.push(`server.${other}=s${other}:2888:3888${other > voters ? ":observer" : ""}`);
  }

  return withMyId(parseConfig(text.join("\n"), "the ensemble's config"), String(id)).config;
}
