/**
 * `zoetrope script-settings CONFIG`: gives the zk*.sh scripts what they need of a zoo.cfg. Only
 * these keys are read, because the others may need flags and secrets that only the server has.
 */
import { join } from "node:path";
import { parseServerId } from "../../spec/vocabulary.ts";
import { readText, startFailure } from "../host/config/load-config.ts";
import { readIfThere } from "../host/disk/files.ts";
import { address } from "../server/config/keys/value-kinds.ts";
import { shellWord } from "../server/config/operator-advice.ts";
import { lastValueOf, parseProperties } from "../server/config/properties.ts";
import { ServerLines } from "../server/config/server-lines.ts";
import { commandLine, runnable } from "./command-line.ts";

const command = commandLine(
  "zoetrope script-settings",
  "For the zk*.sh scripts. Prints the directories of a server as assignments for a shell.",
)
  .argument("<config>", "its zoo.cfg")
  .option("--address", "print the address for its clients instead");

export const scriptSettingsCommand = runnable(command, (file, options) => {
  try {
    const text = readText(file, "configuration");
    const variables = options.address ? clientAddressIn(file, text) : directoriesIn(text);
    for (const [name, value] of Object.entries(variables)) {
      process.stdout.write(`${name}=${shellWord(value)}\n`);
    }
    return 0;
  } catch (error) {
    const sentence = startFailure(error);
    if (sentence === null) throw error;

    process.stderr.write(`${sentence}\n`);
    return 1;
  }
});

function directoriesIn(text: string): Record<string, string> {
  const DATADIR = lastValueOf(text, "dataDir") ?? "";
  return { DATADIR, DATALOGDIR: lastValueOf(text, "dataLogDir") || DATADIR };
}

/** The port without TLS is preferred. Each port is in the server's line, or has keys of its own. */
function clientAddressIn(file: string, text: string): Record<string, string> {
  const dynamicFile = lastValueOf(text, "dynamicConfigFile");
  const members = dynamicFile ? readText(dynamicFile, "dynamic configuration") : text;
  const lines = new ServerLines();
  for (const entry of parseProperties(members)) lines.read(dynamicFile || file, entry);

  // A standalone server may have a line, but needs no myid.
  const myid = readIfThere(join(lastValueOf(text, "dataDir") ?? "", "myid"))?.trim();
  const line = lines.servers.findLast(
    ({ id }) => !myid || id === parseServerId(myid.split(/\s/)[0]!),
  );

  for (const kind of ["client", "secureClient"] as const) {
    const port = line?.[kind]?.port ?? Number(lastValueOf(text, `${kind}Port`) ?? 0);
    if (port === 0) continue;

    const configured = address.parse(lastValueOf(text, `${kind}PortAddress`) ?? "");
    const name = line?.[kind]?.host ?? configured ?? "localhost";
    const host = name.includes(":") ? `[${name}]` : name;
    return { port: `${port}`, host, ssl: `${kind === "secureClient"}` };
  }
  return {};
}
