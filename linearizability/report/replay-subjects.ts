/**
 * What the report tells `npm run replay` about its violations: which step to show, and which
 * requests and txns to follow through the servers. And what it gets back: the transitions that have
 * handled the marked one, and the servers' traces.
 */
import { existsSync, rmSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import * as S from "effect/Schema";
import { execaNode } from "execa";
import { commandOf, fileOf, TOOLS } from "../../harness/tools.ts";
import { writeJsonFile } from "../../src/cli/json-files.ts";
import type { Judgement } from "../checker/check-run.ts";
import { describeOp } from "../checker/findings/describe.ts";
import { titleOf } from "../checker/findings/promises.ts";
import { culpritOf, type Property, type Violation } from "../checker/findings/violation.ts";
import { RULES_OF_TXNS } from "../checker/verdict/order.ts";
import { isWrite } from "../history/operations.ts";
import { WrongStep } from "../steps/result.ts";

export const SUBJECTS_FILE = "replay.json";

/** The folder of the report in which the replay leaves a trace of each server. */
export const TRACES_FOLDER = "traces";

/** These violations are about the txn that ends a session, and not about the request before it. */
const ABOUT_AN_EXPIRY: readonly Property[] = ["S2 no early expiry", "P5 a lock has one holder"];

/** More requests would bury the marked one. */
const MAX_REQUESTS = 3;

const Subject = S.Struct({
  title: S.String,
  summary: S.String,
  requests: S.Array(
    S.Struct({ session: S.String, xid: S.Number, isMarked: S.Boolean, text: S.String }),
  ),

  /** A watch event that is wrong. */
  event: S.NullOr(S.Struct({ session: S.String, path: S.String, zxid: S.Number })),

  /** Whether the event of the txn `zxid` is missing. The marked request proves it overdue. */
  lacksEvent: S.Boolean,

  /** A txn that is none of those requests, or is itself wrong; -1 if there is none. */
  zxid: S.Number,

  /** Whether that txn is what is wrong. The step in which the leader made it is then marked. */
  isTxnWrong: S.Boolean,

  /** The step that breaks a guard or a rule. */
  step: S.NullOr(WrongStep),

  /** The session that the violation is about. */
  session: S.NullOr(S.String),
  crashedServer: S.NullOr(S.Number),
});
export type Subject = typeof Subject.Type;

/** The violations that the report explains, in its order. `startedAt` is in ms since 1970. */
export const Subjects = S.Struct({ startedAt: S.Number, violations: S.Array(Subject) });

/** A transition that was taken for the marked request. `link` is relative to the report. */
export interface TransitionLink {
  readonly server: number;
  readonly text: string;
  readonly place: string;
  readonly link: string;
}

export interface Replayable {
  /** The command that replays the violation with this index. */
  commandOf(at: number): string;

  /** Those of the first violation; empty if the run cannot be replayed. */
  readonly transitions: readonly TransitionLink[];
}

/** Writes the subjects into the report's `folder`; null if there is nothing to replay. */
export async function prepareReplay(
  judgement: Judgement,
  violations: readonly Violation[],
  folder: string,
): Promise<Replayable | null> {
  const { history, manifest } = judgement;
  const run = join(folder, "..");
  rmSync(join(folder, TRACES_FOLDER), { recursive: true, force: true });
  if (manifest.build === undefined || !existsSync(join(run, "servers"))) return null;

  writeJsonFile(Subjects, join(folder, SUBJECTS_FILE), {
    startedAt: history.startedAt,
    violations: violations.map((violation) => subjectOf(judgement, violation)),
  });
  if (violations.length === 0) return null;

  // The verdict does not depend on this. If it fails, it says why on stderr.
  const program = fileOf(TOOLS.replay);
  const options = { nodeOptions: [], stderr: "inherit", reject: false } as const;
  const { failed, stdout } = await execaNode(program, [run, "--for-report"], options);

  const inside = relative(process.cwd(), run) || ".";
  const command = commandOf("replay", inside.startsWith("..") ? resolve(run) : inside);
  return {
    commandOf: (at) => (at === 0 ? command : `${command} --violation ${at + 1}`),
    transitions: failed ? [] : JSON.parse(stdout),
  };
}

function subjectOf({ history }: Judgement, violation: Violation): Subject {
  const { operations, events, connections } = history;
  const { sessions } = operations;
  const ops = [...new Set([...violation.ops, ...(violation.diverged?.ops ?? [])])];

  // A client uses the same negative xid for all its requests of one kind.
  const followed = ops.filter((op) => operations.xid[op]! > 0).slice(0, MAX_REQUESTS);
  const marked = violation.diverged?.ops[0] ?? culpritOf(violation);
  const requests = followed.map((op) => ({
    session: sessions.text(sessions.ids[operations.session[op]!]!),
    xid: operations.xid[op]!,
    isMarked: op === marked,
    text: describeOp(operations, op),
  }));

  const event = events.find(({ line }) => line === violation.line);
  const hasWrite = followed.some((op) => isWrite(operations.op[op]!));

  const { rule, property, step = null } = violation;
  const isAboutTxn = RULES_OF_TXNS.includes(rule) || ABOUT_AN_EXPIRY.includes(property);
  const isTxnWrong = violation.zxid > 0 && (isAboutTxn || (ops.length === 0 && !event));
  const lacksEvent = violation.anomaly === "lost event";
  const zxid = step?.zxid ?? (hasWrite && !isTxnWrong && !lacksEvent ? -1 : violation.zxid);
  const expired = ABOUT_AN_EXPIRY.includes(property) ? requests[0]?.session : undefined;
  const ofConnection = connections.find(({ line }) => line === violation.line)?.session;

  return {
    title: titleOf(violation),
    summary: violation.summary,
    requests,
    event: event ? { session: event.session, path: event.path, zxid: event.zxid } : null,
    lacksEvent,
    zxid,
    isTxnWrong,
    step,
    session: step?.session ?? expired ?? ofConnection ?? null,
    crashedServer: violation.crashedServer ?? null,
  };
}
