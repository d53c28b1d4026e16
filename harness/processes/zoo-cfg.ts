/** Writes the zoo.cfg of a server process that a test starts on this machine. */
import { HOST, type ServerPorts } from "./ports.ts";

/** Lines of zoo.cfg, by key. */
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

/** The text of a zoo.cfg. `lines` override the defaults, and a later line an earlier one. */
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

/** The line that makes a server a member, as a "participant" (a voter) or an "observer". */
export function serverLine({ id, quorum, election }: ServerPorts, role = "participant"): string {
  return `server.${id}=${HOST}:${quorum}:${election}:${role}`;
}
