/** The zoo.cfg of a server under test. */
import { HOST, type ServerPorts } from "./ports.ts";

export type Settings = Readonly<Record<string, string>>;

/** A short tick, so that failures are noticed soon. Session timeouts are 2 to 20 ticks. */
export const TICK_MS = 500;

const DEFAULTS = [
  `tickTime=${TICK_MS}`,
  "initLimit=20",
  "syncLimit=8",
  "4lw.commands.whitelist=*",
  "admin.enableServer=false",
];

/** Of several lines with the same key, only the last is written. */
export function zooCfg(dataDir: string, clientPort: number, lines: readonly string[] = []): string {
  const all = [
    ...DEFAULTS,
    `dataDir=${dataDir}`,
    `clientPort=${clientPort}`,
    `clientPortAddress=${HOST}`,
    ...lines,
  ];
  const byKey = new Map(all.map((line) => [line.split("=")[0], line]));
  return `${[...byKey.values()].join("\n")}\n`;
}

export function serverLine({ id, quorum, election }: ServerPorts, role = "participant"): string {
  return `server.${id}=${HOST}:${quorum}:${election}:${role}`;
}
