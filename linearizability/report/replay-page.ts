/**
 * Links a violation to the servers' statecharts at its moment. The page that shows them is the one
 * of `zoetrope explain --page`, which is given the traces of the run's replayed servers.
 */
import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { execaNode } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import type { Judgement } from "../checker/check-run.ts";
import type { Violation } from "../checker/findings/violation.ts";
import { TRACES_FOLDER } from "./replay-subjects.ts";

const REPLAY_FILE = "charts.html";

/** Returns the link from a violation to the servers' charts; null if there is none. */
export type ChartsOf = (violation: Violation) => string | null;

/** The page in the report's folder, or why there is none although the run has a violation. */
interface Replay {
  readonly isWritten: boolean;
  readonly problem: string | null;
}

/** Writes the page if the replay has left traces in the folder, and removes an earlier one. */
export async function writeReplay(folder: string): Promise<Replay> {
  const page = join(folder, REPLAY_FILE);
  const traces = join(folder, TRACES_FOLDER);
  rmSync(page, { force: true });
  if (!existsSync(traces)) return { isWritten: false, problem: null };

  const traceFiles = readdirSync(traces).map((name) => join(traces, name));

  // The command may have to build the page first, and says so on stderr.
  const args = ["explain", "--page", page, "--", ...traceFiles];
  const { failed } = await execaNode(inCheckout("bin/zoetrope"), args, {
    nodeOptions: [],
    stdout: "ignore",
    stderr: "inherit",
    reject: false,
  });
  rmSync(traces, { recursive: true });

  const problem = "The servers' charts cannot be shown, because zoetrope explain failed.";
  return { isWritten: !failed, problem: failed ? problem : null };
}

/** The address of the page at the moment of a violation, relative to the report's folder. */
export function replayLinkOf(judgement: Judgement, violation: Violation): string | null {
  const moment = momentOf(judgement, violation);
  if (moment === null) return null;

  const server = moment.server > 0 ? `&server=${moment.server}` : "";
  return `${REPLAY_FILE}#at=${Math.round(moment.atMs)}${server}`;
}

interface Moment {
  /** In ms since 1970. */
  readonly atMs: number;

  /** The server to look at; 0 if it is not known. */
  readonly server: number;
}

/** null if the record has no time for the violation. */
function momentOf({ history, zxidCheck }: Judgement, violation: Violation): Moment | null {
  const { operations, connections, events, digests, servers, phases, startedAt } = history;
  const { ops, line, zxid, crashedServer, diverged, step, rule } = violation;
  if (startedAt === 0) return null;

  const at = (us: number, server = 0): Moment => ({ atMs: startedAt + us / 1000, server });

  const inServer = step ?? diverged;
  if (inServer !== undefined) return at(inServer.us, inServer.server);

  const [culprit] = ops;
  if (culprit !== undefined) {
    const times = operations.isAnswered(culprit) ? operations.completed : operations.invoked;
    return at(times[culprit]!, operations.server[culprit]!);
  }

  const exit = servers.find(({ server, state }) => server === crashedServer && state === "exited");
  const recorded = exit ?? [...connections, ...events, ...digests].find((one) => one.line === line);
  if (recorded !== undefined) {
    return at(recorded.t, "server" in recorded ? recorded.server : 0);
  }

  // A violation in the logs has the time at which the leader made its txn.
  const log = zxidCheck?.log;
  if (log?.orphans.has(zxid)) return { atMs: log.orphan(zxid).time, server: 0 };
  if (log && log.find(zxid) >= 0) return { atMs: log.txn(log.find(zxid)).time, server: 0 };

  // The run makes its other findings in its last phase.
  const final = phases.find(({ phase }) => phase === "final");
  return rule === "the run" && final !== undefined ? at(final.t) : null;
}
