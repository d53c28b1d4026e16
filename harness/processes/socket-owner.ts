/** Finds the process that has opened a TCP connection. */
import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { execaSync } from "execa";

/**
 * The member of a process group that has a connection from this local port; null if there is none.
 * If it has forked, its children have the socket too, and the result is the one that began first.
 */
export function ownerOfPort(port: number, group: number): number | null {
  const owners = existsSync("/proc/net/tcp")
    ? ownersByProc(port, group)
    : ownersByLsof(port, group);
  return owners.length === 0 ? null : Math.min(...owners);
}

function ownersByProc(port: number, group: number): number[] {
  const localEnd = `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  const sockets = ["/proc/net/tcp", "/proc/net/tcp6"]
    .flatMap((table) => unlessGone(() => readFileSync(table, "utf8").split("\n")) ?? [])
    .map((row) => row.trim().split(/\s+/))
    .filter(([, local]) => local?.endsWith(localEnd))
    .map((columns) => `socket:[${columns[9]}]`);

  // The name of the command is in parentheses, and may contain spaces.
  const groupOf = (pid: string) =>
    Number(readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)!.split(" ")[2]);
  const hasSocket = (pid: string) =>
    readdirSync(`/proc/${pid}/fd`).some((fd) =>
      sockets.includes(unlessGone(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? ""),
    );

  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => unlessGone(() => groupOf(pid) === group && hasSocket(pid)))
    .map(Number);
}

/** For macOS. */
function ownersByLsof(port: number, group: number): number[] {
  const args = ["-t", "-a", "-g", String(group), `-iTCP:${port}`];
  const { stdout = "" } = execaSync("lsof", args, { reject: false });
  return stdout.split("\n").filter(Boolean).map(Number);
}

/** Processes and their descriptors can end at any time. */
function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
