/** For `zoetrope status`: compares the states of the servers, and judges the ensemble. */
import type { MemoryUse } from "../../common/memory-use.ts";
import { escapeControls } from "../../common/untrusted-text.ts";
import { formatTable } from "../table.ts";
import type { ServerState, Vitals } from "./server-state.ts";

/** All that was learned about the server at one address. */
export interface Finding extends ServerState, Partial<Omit<Vitals, "alarms">> {
  readonly address: string;
  /** Null if they could not be read. */
  readonly alarms: readonly string[] | null;
  /** Why they could not be read from an address that the user has named. */
  readonly unreadAlarms?: string;
  /** What a server that does not serve says about that. */
  readonly explanation?: string | null;
}

/** What `--json` prints. */
export interface Report {
  readonly health: "healthy" | "degraded" | "unavailable";
  /** Sentences; there are none if the ensemble is healthy. */
  readonly problems: readonly string[];
  readonly servers: readonly Row[];
}

interface Row extends Omit<Finding, "zxid" | "problem" | "unreadAlarms" | "explanation"> {
  readonly epoch: number | null;
  readonly zxid: string | null;
  /** The number of txns by which the server is behind the leader; null if that is not known. */
  readonly lag: number | null;
}

export function reportOn(findings: readonly Finding[]): Report {
  const leaders = findings.filter(({ role }) => role === "leader" || role === "standalone");
  const leaderZxid = leaders.length === 1 ? leaders[0]!.zxid : null;

  const servers = findings.map(({ address, role, zxid, clients, alarms, ...more }) => ({
    address,
    role,
    epoch: zxid === null ? null : epochOf(zxid),
    zxid: zxid === null ? null : `0x${zxid.toString(16)}`,
    lag: lagOf(zxid, leaderZxid),
    clients,
    memory: more.memory ?? null,
    tree: more.tree ?? null,
    alarms,
    software: more.software,
    version: more.version,
  }));

  const problems = findings.flatMap(problemsOf);
  if (leaders.length > 1) {
    problems.push(
      "More than one server says that it is the leader: " +
        `${leaders.map(({ address }) => address).join(", ")}. Check whether these are only ` +
        "different names of the same server.",
    );
  }

  const standalone = findings.find(({ role }) => role === "standalone");
  if (standalone !== undefined && leaders.length === 1 && findings.length > 1) {
    problems.push(`${standalone.address} is a standalone server, not a member of an ensemble.`);
  }

  return { health: healthOf(findings, problems), problems, servers };
}

function healthOf(findings: readonly Finding[], problems: readonly string[]): Report["health"] {
  // A follower serves only while it has a leader, so the leader need not be among the findings.
  const takesWrites = findings.some(({ problem }) => problem === null);
  if (!takesWrites) return "unavailable";

  return problems.length === 0 ? "healthy" : "degraded";
}

function problemsOf({ address, problem, explanation, alarms, unreadAlarms }: Finding): string[] {
  const problems = problem === null ? [] : [`${address} ${problem}.`];
  if (explanation) problems.push(`${address} says: ${explanation}`);
  if (unreadAlarms !== undefined) problems.push(`The alarms of ${address} ${unreadAlarms}.`);
  if (alarms !== null && alarms.length > 0) {
    problems.push(
      `${address} reports the alarms ${alarms.join(", ")}. See docs/guide/troubleshoot.md.`,
    );
  }
  return problems;
}

function epochOf(zxid: bigint): number {
  return Number(zxid >> 32n);
}

function lagOf(zxid: bigint | null, leaderZxid: bigint | null): number | null {
  if (zxid === null || leaderZxid === null) return null;

  // A leader begins its epoch with the counter 0, which is no txn. Whoever serves under it has all
  // earlier txns, and shows the last of them.
  if (leaderZxid % (1n << 32n) === 0n && zxid < leaderZxid) return 0;

  // Each epoch counts from zero, and the zxids do not tell where the earlier epoch has ended.
  if (epochOf(zxid) !== epochOf(leaderZxid)) return null;

  // A server that has answered after the leader may seem to be ahead.
  return Math.max(Number(leaderZxid - zxid), 0);
}

/** The table, and the problems below it. A dash stands for what is not known. */
export function formatReport({ servers, problems }: Report): string {
  const rows = servers.map((server) =>
    [
      server.address,
      server.role,
      server.epoch,
      server.zxid,
      server.lag,
      server.clients,
      formatUse(server.memory),
      formatUse(server.tree),
      server.alarms === null ? null : server.alarms.join(",") || "none",
      server.software === null ? null : `${server.software} ${server.version}`,
    ].map((cell) => String(cell ?? "-")),
  );

  const heading = [
    "SERVER",
    "ROLE",
    "EPOCH",
    "ZXID",
    "LAG",
    "CLIENTS",
    "MEMORY",
    "TREE",
    "ALARMS",
    "VERSION",
  ];
  const table = formatTable([heading, ...rows], { right: [2, 4, 5, 6, 7] });
  const lines = problems.length === 0 ? table : [...table, "", ...problems];
  return lines.map(escapeControls).join("\n");
}

/** `212/512 MiB`. */
function formatUse(use: MemoryUse | null | undefined): string | null {
  const mebibytes = (bytes: number) => Math.round(bytes / 2 ** 20);
  return use ? `${mebibytes(use.usedBytes)}/${mebibytes(use.limitBytes)} MiB` : null;
}
