/** The zoo.cfg of a server under test, and the command that starts it. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { apacheClassPath, apacheVersion } from "./installed.ts";
import type { Launch, SystemKind } from "./member.ts";
import type { Network, ServerPorts } from "./network/network.ts";

/** A short tick, so that failures are noticed soon. Session timeouts are 2 to 20 ticks. */
export const TICK_MS = 500;

const SETTINGS: Readonly<Record<string, string>> = {
  tickTime: String(TICK_MS),
  initLimit: "12",
  syncLimit: "6",
  cnxTimeout: "2000",
  maxClientCnxns: "0",
  // In KiB; small, because the run folder keeps all logs.
  preAllocSize: "512",
  "4lw.commands.whitelist": "*",
  "admin.enableServer": "false",
};

/**
 * Each server has its own ports in the list, and links instead of the other servers' ports. With `reconfigEnabled` all
 * servers need the same list, so there are no links. `listed`: the members of the ensemble.
 */
export function zooCfg(
  server: ServerPorts,
  network: Network,
  dataDir: string,
  more: Settings,
  listed = ids(network),
): string {
  const own = { dataDir, clientPort: server.client, clientPortAddress: "127.0.0.1" };
  const admin = { "admin.serverPort": server.admin, "admin.serverAddress": "127.0.0.1" };
  const settings = { ...SETTINGS, ...more, ...own, ...admin };
  const linked = more["reconfigEnabled"] !== "true";
  const members = network.servers
    .filter(({ id }) => listed.includes(id))
    .map(({ id, quorum, election }) => {
      const ports =
        id === server.id || !linked
          ? [quorum, election]
          : [network.link(server.id, id, "quorum").port, network.link(server.id, id, "election").port];
      return `server.${id}=127.0.0.1:${ports.join(":")}`;
    });
  const lines = [...Object.entries(settings).map(([key, value]) => `${key}=${value}`), ...members];
  return `${lines.join("\n")}\n`;
}

function ids({ servers }: Network): readonly number[] {
  return servers.map(({ id }) => id);
}

export type Settings = Readonly<Record<string, string>>;

const ROOT = fileURLToPath(new URL("../../", import.meta.url));

/** The build that contains this file, or the checkout's build when run from the sources. */
const OWN_BUILD = existsSync(join(ROOT, "bin", "build.js")) ? join(ROOT, "build") : ROOT;

const ENTRY = join("src", "cli", "main.js");

/** Whether the directory contains a server as compiled by `tsc --outDir`. */
export function isBuild(directory: string): boolean {
  return existsSync(join(directory, ENTRY));
}

/** `serverBuild`: build of the servers; null: the build that is running. */
export function launchOf(kind: SystemKind, serverBuild: string | null): (configFile: string) => Launch {
  if (kind === "zookeeper") return launchApache;
  const entry = join(serverBuild ?? OWN_BUILD, ENTRY);
  return (configFile) => ({ command: process.execPath, args: [entry, "server", configFile], ipc: true });
}

function launchApache(configFile: string): Launch {
  if (apacheClassPath === null) throw new Error("Apache ZooKeeper is not installed");
  const options = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-Dzookeeper.jmx.log4j.disable=true", "-cp", apacheClassPath];
  return { command: "java", args: [...options, "org.apache.zookeeper.server.quorum.QuorumPeerMain", configFile] };
}

export function systemName(kind: SystemKind): string {
  return kind === "zoetrope" ? "zoetrope" : `zookeeper ${apacheVersion ?? ""}`.trim();
}
