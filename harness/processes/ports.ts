/**
 * Reserves TCP ports on 127.0.0.1 for servers under test. A reservation holds across processes, so
 * that tests can run in parallel, and ends when its process exits.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { portProblem } from "../../src/cli/start/free-ports.ts";

export const HOST = "127.0.0.1";

/**
 * Ports are drawn from this range. It is below the one that Linux uses for outgoing connections
 * (32768–60999), so that no client can occupy a port.
 */
const FIRST_PORT = 10_000;
const LAST_PORT = 32_000;

/**
 * A directory with one file per reserved port, which holds the pid of its owner. A port may be
 * unused for seconds, before its server listens or between restarts. Without the file, another test
 * could take it, and clients would reach the wrong ensemble. Each user has a directory, because
 * nobody else may write to it.
 */
const CLAIMS = join(tmpdir(), `zoetrope-ports-${process.getuid?.()}`);

/** The ports that this process has reserved. */
const reserved = new Set<number>();

/** Random ports on which nobody listens and that are not reserved, by this or another process. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = FIRST_PORT + Math.floor(Math.random() * (LAST_PORT - FIRST_PORT));
    if (await reserve(port)) ports.push(port);
  }
  return ports;
}

/** The first of `count` ports that follow each other, and are free as those of `freePorts`. */
export async function consecutiveFreePorts(count: number): Promise<number> {
  for (;;) {
    const [first] = await freePorts(1);
    let next = first! + 1;
    while (next < first! + count && (await reserve(next))) next++;
    if (next === first! + count) return first!;
  }
}

/** Returns false if the port is reserved already, or if somebody listens on it. */
async function reserve(port: number): Promise<boolean> {
  return !reserved.has(port) && claim(port) && (await portProblem(port)) === null;
}

/** The ports of one server. */
export interface ServerPorts {
  readonly id: number;

  /** Default: HOST. */
  readonly host?: string;

  readonly client: number;
  readonly quorum: number;
  readonly election: number;

  /** The HTTP port of the AdminServer. */
  readonly admin: number;
}

/** Free ports for the servers with the ids 1 to `count`. */
export function serverPorts(count: number): Promise<ServerPorts[]> {
  return Promise.all(
    Array.from({ length: count }, async (_, index) => {
      const [client, quorum, election, admin] = (await freePorts(4)) as [
        number,
        number,
        number,
        number,
      ];
      return { id: index + 1, client, quorum, election, admin };
    }),
  );
}

/** Reserves a port. Returns false if another process has it. */
function claim(port: number): boolean {
  const file = join(CLAIMS, String(port));
  mkdirSync(CLAIMS, { recursive: true });
  if (isHeld(file)) return false;

  try {
    rmSync(file, { force: true });
    writeFileSync(file, String(process.pid), { flag: "wx" });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }

  if (reserved.size === 0) process.once("exit", release);
  reserved.add(port);
  return true;
}

/** Whether the process that reserved the port is still running. */
function isHeld(file: string): boolean {
  try {
    process.kill(Number(readFileSync(file, "utf8")), 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

function release(): void {
  for (const port of reserved) rmSync(join(CLAIMS, String(port)), { force: true });
}
