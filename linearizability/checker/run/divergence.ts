/**
 * Finds the moment at which a server's tree began to differ from the others'. A server notices that
 * by the digest in a txn, and logs it. A client may get a wrong answer from it only much later, or
 * never, because the server repairs itself. If no fault has corrupted its files, the cause is a bug
 * all the same.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { greatest } from "d3-array";
import { readLines } from "../../../src/cli/text-files.ts";
import { type RunManifest, serverFolder } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { hex } from "../findings/describe.ts";
import { clientsRequest } from "../findings/phrases.ts";
import type { Violation } from "../findings/violation.ts";
import { lowerBound } from "../zxid-check/logs/merged-log.ts";
import type { Timeline } from "../zxid-check/timeline/timeline.ts";
import { faultThatChangedFiles } from "./other-evidence.ts";

/** A line of a server's log, which begins with its time. */
const LOG_LINE = /^(\d{4}-\d\d-\d\dT\S+) +(.*)/;

/** The errors of replica.ts and log-replay.ts, and the zxid that they name. */
const MISMATCH = /^ERROR .*(?:digest mismatch|DIGEST_MISMATCH).*\bzxid=(0x[0-9a-f]+)/;

/** A server has loaded its tree from its disk. */
const LOADED = /^INFO +Loaded the snapshot and the log/;

/** A leader has sent the server with this id a snapshot, or the txns that it lacks. */
const SYNCHRONIZED = /^INFO +synchronizing a learner sid=(\d+) plan=(\w+)/;

/** What a server has logged, and when, in µs since the start of the run. */
interface Logged {
  readonly server: number;
  readonly us: number;
  readonly text: string;
}

/** One violation for each server of Zoetrope that has found its own tree wrong. */
export function divergencesIn(
  folder: string,
  { servers, promises }: RunManifest,
  history: History,
  timeline: Timeline | null,
): Violation[] {
  const hasRotted = history.faults.some(({ nemesis }) => nemesis === "bit-rot");
  if (promises === "zookeeper" || hasRotted || faultThatChangedFiles(history)) return [];

  const logged = servers.flatMap((server) => linesOfInterest(folder, server, history.startedAt));
  const findings = servers.flatMap((server) => {
    const mismatch = logged.find((line) => line.server === server && MISMATCH.test(line.text));
    if (mismatch === undefined) return [];
    return { server, mismatch, zxid: Number(MISMATCH.exec(mismatch.text)![1]) };
  });

  return findings.map(({ server, zxid, mismatch }): Violation => {
    const lastLoad = lastLoadBefore(mismatch, logged);
    const isShared = findings.some((other) => other.server !== server && other.zxid === zxid);
    const row = timeline === null ? -1 : lowerBound(timeline.zxids, zxid);
    const op = timeline?.zxids[row] === zxid ? timeline.op[row]! : -1;

    // The server compares the digest after each txn, so the cause is that txn, or a new tree.
    const isOfLoad = !isShared && lastLoad !== null && mismatch.us - lastLoad.us < SOON_US;
    const txn = `transaction ${hex(zxid)}`;
    const cause = op < 0 ? txn : `${txn}, ${clientsRequest(history.operations, op)}`;
    const since = isOfLoad
      ? `That was ${seconds(mismatch.us - lastLoad.us)} after ${lastLoad.how}.`
      : `The mismatch began with ${cause}.`;
    const shared = isShared
      ? " Another server logged it too, so the leader may have prepared it from a wrong state."
      : "";

    return {
      property: "I10 digests agree",
      rule: "digests",
      anomaly: "server has diverged",
      summary:
        `The znodes of server ${server} have differed from what its leader expected since ` +
        `${seconds(mismatch.us)}, when it logged a digest mismatch at ${txn}. ${since}${shared} ` +
        `No fault had corrupted its files. See ${logOf(server)}.`,
      ops: [],
      line: -1,
      zxid,
      diverged: { server, us: mismatch.us, ops: isOfLoad || op < 0 ? [] : [op] },
    };
  });
}

/** A mismatch this soon after a server has loaded a tree is put down to that tree. */
const SOON_US = 2_000_000;

const logOf = (server: number): string => `${serverFolder(server)}/server.log`;

function linesOfInterest(folder: string, server: number, startedAtMs: number): Logged[] {
  const file = join(folder, logOf(server));
  if (!existsSync(file)) return [];

  return [...readLines(file)].flatMap((line) => {
    const [, time, text = ""] = LOG_LINE.exec(line) ?? [];
    if (![MISMATCH, LOADED, SYNCHRONIZED].some((pattern) => pattern.test(text))) return [];
    return { server, us: (Date.parse(time!) - startedAtMs) * 1000, text };
  });
}

/** When and how the server with this mismatch had last got its tree; null if no log says so. */
function lastLoadBefore(
  mismatch: Logged,
  logged: readonly Logged[],
): { readonly us: number; readonly how: string } | null {
  const loads = logged.flatMap(({ server, us, text }) => {
    // A mismatch during the replay of the log comes just before the line that ends the loading.
    if (server === mismatch.server && LOADED.test(text)) {
      const isDuring = mismatch.text.includes("DIGEST_MISMATCH") && us - mismatch.us < SOON_US;
      const how = "it had loaded a snapshot from its disk";
      return us <= mismatch.us || isDuring ? { us: Math.min(us, mismatch.us), how } : [];
    }

    // A DIFF has only txns, so the tree is still the earlier one.
    const [, learner, plan] = SYNCHRONIZED.exec(text) ?? [];
    const isSnapshot = Number(learner) === mismatch.server && plan === "SNAP";
    const how = `server ${server} had sent it a snapshot (SNAP)`;
    return isSnapshot && us <= mismatch.us ? { us, how } : [];
  });
  return greatest(loads, ({ us }) => us) ?? null;
}

const seconds = (us: number): string => `${(us / 1e6).toFixed(2)} s`;
