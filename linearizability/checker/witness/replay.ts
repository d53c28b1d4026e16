/**
 * Rules 4 and 5: applies every write in the order of zxids to the reference tree, and compares
 * every read with the tree at its zxid. An answer must match exactly: error, created path, data,
 * children, and all fields of the Stat.
 */

import { type Caller, may, shownAcl } from "../../../spec/models/permissions.ts";
import type { Change } from "../../../spec/models/znode-tree.ts";
import {
  type ClientStat,
  type ModelNode,
  type Outcome,
  parentOf,
  type Write,
  ZnodeTree,
} from "../../../spec/models/znode-tree.ts";
import { formatZxid, type SessionId, type Zxid } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import type { History } from "../../history/history.ts";
import { Outcome as Ended, Op, STAT_WIDTH } from "../../history/operations.ts";
import { describeDifference, quote } from "../describe.ts";
import type { Findings } from "../violation.ts";
import { BlindReplay } from "./blind-replay.ts";
import { effectsOf } from "./effects.ts";
import { listsOwned, sameNames } from "./lists.ts";
import { isFailedMulti, requestOf, textOf, writeOf } from "./requests.ts";
import { BEYOND_MODEL, Fate, type Timeline } from "./timeline.ts";
import { blameRead, blameWrite, subjectOfWrite } from "./violated-property.ts";
import type { WatchedChanges } from "./watched-changes.ts";

/** After this many differences the replay stops, since the trees have diverged. */
const MAX_DIFFERENCES = 50;

const NO_EFFECT: Outcome = { err: null };

/** Errors that a read cannot return. */
const WRITES_ONLY: ReadonlySet<string> = new Set([
  "NODEEXISTS",
  "BADVERSION",
  "NOTEMPTY",
  "NOCHILDRENFOREPHEMERALS",
]);

/** Returns false if the replay was stopped, so that the state after it is unknown. */
export function replay(
  history: History,
  timeline: Timeline,
  reads: Int32Array,
  watched: WatchedChanges,
  findings: Findings,
  settings: Settings,
): boolean {
  return new Replay(history, timeline, watched, findings, settings).run(reads);
}

/** Of the servers. */
interface Settings {
  readonly juteMaxBuffer: number;
  readonly localSessions: boolean;
  readonly caller: Caller | undefined;
  /** If it is set, the tree outside of this znode is unknown. */
  readonly root: string | undefined;
}

class Replay {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #watched: WatchedChanges;
  readonly #findings: Findings;
  readonly #settings: Settings;
  readonly #tree = new ZnodeTree();
  /** Only in black-box mode. */
  readonly #blind: BlindReplay | null;
  readonly #recorded: ReadonlySet<bigint>;
  #differences = 0;
  /** Znodes with a reported violation, since one wrong answer often causes others. */
  readonly #blamed = new Set<string>();
  /** Znodes that may exist on the servers and not here, or the other way round. */
  readonly #diverged = new Set<string>();
  /** The last operation that differed from the reference tree. */
  #wrongOp = -1;

  constructor(
    history: History,
    timeline: Timeline,
    watched: WatchedChanges,
    findings: Findings,
    settings: Settings,
  ) {
    this.#history = history;
    this.#timeline = timeline;
    this.#watched = watched;
    this.#findings = findings;
    this.#settings = settings;
    this.#recorded = new Set(
      history.connections
        .map(({ session }) => BigInt.asIntN(64, BigInt(session)))
        .filter((id) => id !== 0n),
    );
    this.#blind = timeline.txn === null ? new BlindReplay(history, timeline, this.#tree) : null;
  }

  /** `reads`: indices of reads, sorted by zxid. */
  run(reads: Int32Array): boolean {
    const { zxids, count, place, wholeUntil } = this.#timeline;
    let next = 0;
    for (let row = 0; row <= count; row++) {
      const zxid = row < count ? zxids[row]! : Number.POSITIVE_INFINITY;
      for (; next < reads.length && place[reads[next]!]! < zxid; next++) {
        if (place[reads[next]!]! <= wholeUntil) this.#read(reads[next]!);
      }
      if (row === count || zxid > wholeUntil || this.#differences > MAX_DIFFERENCES) break;
      this.#row(row, zxid);
    }
    return wholeUntil === Number.POSITIVE_INFINITY && this.#differences <= MAX_DIFFERENCES;
  }

  #row(row: number, zxid: number): void {
    const { op, session, time } = this.#timeline;
    const { operations } = this.#history;
    const i = op[row]!;
    const owner = operations.sessions.ids[session[row]!]! as SessionId;
    const stamp = {
      session: owner,
      zxid,
      time: time[row]!,
      caller: i < 0 ? undefined : this.#callerOf(i),
    };
    if (this.#blind?.takes(i, zxid)) {
      this.#checkOwnZxid(i, zxid);
      return this.#watched.note(zxid, this.#blind.force(i, stamp));
    }
    const txn = this.#timeline.txn?.(row) ?? null;
    let write: Write | null = null;
    if (i >= 0 && !this.#isBeyondModel(i)) {
      write = requestOf(operations, i);
    } else if (txn !== null) {
      write = writeOf(txn);
    }
    if (write === null || (i < 0 && this.#isOfOthers(write, owner))) return;
    const ephemerals = txn?.type === OpCode.closeSession ? this.#tree.ephemeralsOf(owner) : null;
    if (txn !== null) this.#checkOwner(write, txn, owner, i, zxid);
    if (
      txn?.body.type === OpCode.deleteContainer &&
      !this.#tree.isRemovable(txn.body.path, txn.time)
    ) {
      this.#impossible(
        txn,
        `${txn.body.path} is neither a container that was emptied nor past its time to live`,
        zxid,
      );
    }
    const outcome = this.#tree.write(write, stamp);
    if (this.#tree.changes.length > 0) this.#watched.note(zxid, inOrderOf(txn, this.#tree.changes));
    if (ephemerals !== null && txn !== null) this.#checkClose(ephemerals, txn, zxid);
    if (i < 0) {
      if (txn !== null && failed(outcome)) this.#impossible(txn, describeOutcome(outcome), zxid);
      return;
    }
    if (txn === null || this.#checkTxn(i, txn, outcome)) {
      this.#blind?.note(i, zxid);
      if (this.#timeline.fate[i] === Fate.ordered) this.#checkReply(i, outcome);
    }
    if (this.#wrongOp === i) this.#diverge(i, zxid);
  }

  /**
   * The servers have done something else than the reference tree. Answers that follow from what
   * they did are no further anomalies.
   */
  #diverge(i: number, zxid: number): void {
    for (const effect of effectsOf(this.#history.operations, i)) {
      this.#blamed.add(effect.path);
      this.#timeline.uncertain.add(effect, zxid);
      if (effect.kind !== "create" && effect.kind !== "delete") continue;
      this.#blamed.add(parentOf(effect.path));
      this.#diverged.add(effect.path);
    }
  }

  #isOfOthers(write: Write, owner: SessionId): boolean {
    const { root } = this.#settings;
    return (
      root !== undefined &&
      !this.#recorded.has(owner) &&
      !("path" in write && write.path.startsWith(`${root}/`))
    );
  }

  /** undefined if the request names identities. */
  #callerOf(i: number): Caller | undefined {
    const { acl, ops } = this.#history.operations.extra[i]!;
    const isKnown =
      isForAnyone(acl) &&
      (ops?.every(({ args }) => !("acl" in args) || isForAnyone(args.acl)) ?? true);
    return isKnown ? this.#settings.caller : undefined;
  }

  #isBeyondModel(i: number): boolean {
    const { outcome, err } = this.#history.operations;
    return (
      outcome[i] === Ended.fail && BEYOND_MODEL.has(err[i]!) && this.#callerOf(i) === undefined
    );
  }

  #isFirst(i: number): boolean {
    const path = subjectOfWrite(this.#history, i);
    this.#wrongOp = i;
    if (this.#blamed.has(path) || this.#diverged.has(parentOf(path))) return false;
    this.#blamed.add(path);
    this.#differences++;
    return true;
  }

  // ---- writes

  #checkReply(i: number, outcome: Outcome): void {
    const { operations } = this.#history;
    if (this.#isBeyondModel(i)) return;
    if (operations.op[i] === Op.multi) return this.#checkMulti(i, outcome.results ?? []);
    if (operations.outcome[i] === Ended.fail) {
      if (outcome.err !== operations.err[i]) {
        this.#wrongWrite(i, outcome.err ?? "success", operations.err[i]!);
      }
      return;
    }
    if (outcome.err !== null) return this.#wrongWrite(i, outcome.err, "success");
    if (operations.op[i] === Op.create && operations.created[i] !== outcome.path) {
      return this.#wrongWrite(i, outcome.path ?? "", operations.created[i] ?? "no path", "C10");
    }
    const difference = this.#statDifference(i, outcome.stat ?? null);
    if (difference !== null) this.#wrongWrite(i, difference.expected, difference.actual, "C10");
  }

  /** Whatever a write found, the Stat in its answer must contain its own zxid. */
  #checkOwnZxid(i: number, zxid: number): void {
    const { operations } = this.#history;
    const at = operations.stat[i]! * STAT_WIDTH;
    const isValue = operations.op[i] === Op.setData || operations.op[i] === Op.create;
    if (at < 0 || !isValue || operations.outcome[i] !== Ended.ok) return;
    const field = operations.op[i] === Op.create && operations.stats[at] !== zxid ? 0 : 1;
    const found = operations.stats[at + field]!;
    if (found === zxid) return;
    const name = field === 0 ? "czxid" : "mzxid";
    this.#wrongWrite(i, `${name} ${shown(name, zxid)}`, `${name} ${shown(name, found)}`, "C10");
  }

  #checkMulti(i: number, outcomes: readonly Outcome[]): void {
    const { operations } = this.#history;
    const results = operations.extra[i]!.results ?? [];
    const codes = outcomes.map(({ err }): string => err ?? "OK");
    const shouldFail = outcomes.some(({ err }) => err !== null);
    if (operations.outcome[i] === Ended.fail) {
      const said = results.map((result) => (typeof result === "string" ? result : "OK"));
      const isCulprit = operations.err[i] === codes.find((code) => code !== "OK");
      const same = isCulprit && (said.length === 0 || said.join() === codes.join());
      const actual = isCulprit && said.length > 0 ? said.join(", ") : operations.err[i]!;
      if (!shouldFail || !same) this.#wrongWrite(i, codes.join(", "), actual, "C3");
      return;
    }
    if (shouldFail) return this.#wrongWrite(i, codes.join(", "), "success", "C3");
    for (const [at, outcome] of outcomes.entries()) {
      const result = results[at];
      if (result === undefined || typeof result === "string") continue;
      if (result.path !== undefined && result.path !== outcome.path) {
        return this.#wrongWrite(i, outcome.path ?? "", result.path, "C3");
      }
      if (
        result.stat !== undefined &&
        outcome.stat !== undefined &&
        result.stat.version !== outcome.stat.version
      ) {
        return this.#wrongWrite(
          i,
          `version ${outcome.stat.version}`,
          `version ${result.stat.version}`,
          "C3",
        );
      }
    }
  }

  #wrongWrite(i: number, expected: string, actual: string, hint: "C1" | "C3" | "C10" = "C1"): void {
    if (!this.#isFirst(i)) return;
    this.#findings.add(blameWrite(this.#history, this.#timeline, i, expected, actual, hint));
  }

  /** The logged txn must be the result of the request at its position in the order. */
  #checkTxn(i: number, txn: Txn, outcome: Outcome): boolean {
    const { operations } = this.#history;
    const errors =
      txn.body.type === OpCode.error ||
      (txn.body.type === OpCode.multi && txn.body.txns.some(({ type }) => type === OpCode.error));
    if (this.#isBeyondModel(i)) return errors || operations.outcome[i] !== Ended.fail;
    const shouldFail = failed(outcome);
    let difference: [expected: string, actual: string] | null = null;
    if (shouldFail !== errors) {
      difference = [describeOutcome(outcome), errors ? operations.err[i] || "an error" : "success"];
    } else if (!errors) {
      difference = this.#txnDifference(i, txn, outcome);
    } else if (
      txn.body.type === OpCode.error &&
      outcome.err !== null &&
      txn.body.err !== ErrorCode[outcome.err]
    ) {
      difference = [outcome.err, `error ${txn.body.err}`];
    }
    if (difference === null) return true;
    if (!this.#isFirst(i)) return false;
    const [expected, actual] = difference;
    const isNumber = expected.startsWith("version ") || expected.startsWith("/");
    const own = shouldFail !== errors ? "C1" : isNumber ? "C10" : "Z1";
    const hint = operations.op[i] === Op.multi ? "C3" : own;
    this.#findings.add(
      blameWrite(this.#history, this.#timeline, i, expected, `${actual} (in the log)`, hint),
    );
    return false;
  }

  #txnDifference(i: number, { body }: Txn, outcome: Outcome): [string, string] | null {
    const { operations } = this.#history;
    if (body.type === OpCode.setData) {
      if (body.version !== outcome.stat?.version) {
        return [`version ${outcome.stat?.version}`, `version ${body.version}`];
      }
      if (textOf(body.data) !== operations.data[i]) {
        return [quote(operations.data[i]!), quote(textOf(body.data))];
      }
    }
    if (body.type === OpCode.create || body.type === OpCode.create2) {
      if (body.path !== outcome.path) return [outcome.path ?? "", body.path];
      if (textOf(body.data) !== operations.data[i]) {
        return [quote(operations.data[i]!), quote(textOf(body.data))];
      }
    }
    return null;
  }

  // ---- sessions

  /** S3, S5: nothing is executed for a session that has ended or not begun. */
  #checkOwner(write: Write, txn: Txn, owner: SessionId, i: number, zxid: number): void {
    const { sessions } = this.#tree;
    const { operations } = this.#history;
    if (write.op === "createSession") {
      if (!sessions.has(owner)) return;
      this.#sessionFault("S1 sessions are transactions", "session created twice", owner, i, zxid);
    } else if (
      !sessions.has(owner) &&
      owner !== 0n &&
      this.#timeline.complete &&
      txn.type !== OpCode.error
    ) {
      // A session may be closed twice, by its client and by expiry at the same time.
      if (write.op === "closeSession" || isFailedMulti(txn)) return;
      // A local session may write anything but ephemeral nodes; rule 11 checks that it was not
      // closed.
      if (
        this.#settings.localSessions &&
        !(write.op === "create" && String(write.mode).startsWith("ephemeral"))
      ) {
        return;
      }
      const session = operations.sessions.text(owner);
      this.#sessionFault(
        "S3 expiry is final",
        "write after the session's end",
        owner,
        i,
        zxid,
        session,
      );
    }
  }

  #sessionFault(
    property: "S1 sessions are transactions" | "S3 expiry is final",
    anomaly: string,
    owner: SessionId,
    i: number,
    zxid: number,
    session = this.#history.operations.sessions.text(owner),
  ): void {
    const what = property.startsWith("S1")
      ? "is created though it exists"
      : "has no session any more, and still writes";
    this.#findings.add({
      property,
      rule: "10 sessions",
      anomaly,
      summary: `${session} ${what}, at ${formatZxid(zxid as Zxid)}.`,
      ops: i < 0 ? [] : [i],
      line: i < 0 ? -1 : this.#history.operations.completeLine[i]!,
      zxid,
    });
  }

  /** S4: the txn lists the nodes that the session owns. */
  #checkClose(owned: readonly string[], { body, sessionId }: Txn, zxid: number): void {
    if (body.type !== OpCode.closeSession || body.paths === null) return;
    if (listsOwned(body.paths, owned, this.#settings.juteMaxBuffer)) return;
    const { expected, actual } = describeDifference(owned, body.paths);
    this.#findings.add({
      property: "S4 a close deletes exactly the session's ephemerals",
      rule: "10 sessions",
      anomaly: "close deletes the wrong nodes",
      summary:
        `The close of ${this.#history.operations.sessions.text(sessionId)} at ` +
        `${formatZxid(zxid as Zxid)} deletes ${actual}; the session owns ${expected}.`,
      expected,
      actual,
      ops: [],
      line: -1,
      zxid,
    });
  }

  /** A txn was logged as successful but is impossible. */
  #impossible({ zxid, body }: Txn, reason: string, at: number): void {
    this.#differences++;
    this.#findings.add({
      property: "Z1 integrity",
      rule: "4 replay",
      anomaly: "txn that cannot be applied",
      summary:
        `Txn ${formatZxid(zxid)} (type ${body.type}) cannot be applied to the tree at ` +
        `its place: ${reason}.`,
      ops: [],
      line: -1,
      zxid: at,
    });
  }

  // ---- reads

  #read(i: number): void {
    const { operations } = this.#history;
    const err = operations.err[i]!;
    if (WRITES_ONLY.has(err)) return this.#wrongRead(i, "an answer that a read can have", err);
    const path = operations.path[i]!;
    if (err === "" || err === "NOAUTH") this.#checkPermission(i, path, err);
    if (err !== "" && err !== "NONODE") return;
    if (this.#blind?.hidesRead(i)) {
      const difference = this.#blind.judgeRead(i);
      if (difference !== null) this.#wrongRead(i, difference.expected, difference.actual);
      return;
    }
    const node = this.#tree.nodes.get(path);
    if (node === undefined || err !== "") {
      if (node !== undefined) {
        this.#wrongRead(i, `a node with ${this.#describeNode(path)}`, "NONODE");
      } else if (err === "") {
        this.#wrongRead(i, "NONODE", this.#describeRead(i));
      }
      return;
    }
    if (operations.op[i] === Op.getData && operations.data[i] !== node.data) {
      return this.#wrongRead(
        i,
        `${quote(node.data)}, ${this.#describeNode(path)}`,
        this.#describeRead(i),
      );
    }
    if (operations.op[i] === Op.getChildren && !this.#isListOf(i, node)) {
      const { expected, actual } = describeDifference(
        [...node.children],
        operations.extra[i]!.children ?? [],
      );
      return this.#wrongRead(i, expected, actual);
    }
    if (this.#isStatOf(i, node)) return;
    const stat = this.#statDifference(i, this.#tree.stat(path));
    if (stat !== null) this.#wrongRead(i, stat.expected, stat.actual);
  }

  #checkPermission(i: number, path: string, err: string): void {
    const { caller } = this.#settings;
    const { op, extra } = this.#history.operations;
    const acl = this.#tree.nodes.get(path)?.acl;
    if (caller === undefined || !isForAnyone(acl)) return;
    const mayRead =
      acl === undefined ||
      (op[i] === Op.getACL ? shownAcl(caller, acl) !== null : may(caller, "read", acl));
    if (mayRead !== (err === "")) {
      return this.#wrongRead(i, mayRead ? "no refusal" : "NOAUTH", err || "an answer");
    }
    if (op[i] !== Op.getACL || err !== "" || acl === undefined) return;
    const [expected, actual] = [acl, extra[i]!.acl ?? []].map(
      (list) => `permissions ${list.map(({ perms }) => perms)}`,
    );
    if (expected !== actual) this.#wrongRead(i, expected!, actual!);
  }

  #isListOf(i: number, node: ModelNode): boolean {
    const { operations } = this.#history;
    const { uncertain, place } = this.#timeline;
    if (this.#blind !== null && uncertain.list(operations.path[i]!, place[i]!)) {
      return this.#blind.fitsChildren(i, node);
    }
    return sameNames(operations.extra[i]!.children ?? [], node.children);
  }

  /** Fast path without creating a Stat object. */
  #isStatOf(i: number, node: ModelNode): boolean {
    const { operations } = this.#history;
    const at = operations.stat[i]! * STAT_WIDTH;
    const { stats } = operations;
    if (at < 0) return true;
    const children = node.children.size;
    return (
      node.owner === null &&
      stats[at + 8] === 0 &&
      node.mzxid === stats[at + 1] &&
      node.czxid === stats[at] &&
      node.pzxid === stats[at + 2] &&
      node.version === stats[at + 5] &&
      node.cversion * 2 - children === stats[at + 6] &&
      node.aversion === stats[at + 7] &&
      children === stats[at + 10] &&
      (node.data === null ? 0 : Buffer.byteLength(node.data)) === stats[at + 9] &&
      node.ctime === stats[at + 3] &&
      node.mtime === stats[at + 4]
    );
  }

  #wrongRead(i: number, expected: string, actual: string): void {
    if (!this.#isFirst(i)) return;
    this.#findings.add(blameRead(this.#history, this.#timeline, this.#tree, i, expected, actual));
  }

  #describeNode(path: string): string {
    return describeStat(this.#tree.nodes.get(path)!);
  }

  #describeRead(i: number): string {
    const { operations } = this.#history;
    const stat = operations.statOf(i);
    const data = operations.op[i] === Op.getData ? `${quote(operations.data[i]!)}, ` : "";
    return stat === null
      ? `${data}a node`
      : `${data}version ${stat.version}, mzxid ${formatZxid(stat.mzxid as Zxid)}`;
  }

  /** The first field that differs. Unknown times are not compared. */
  #statDifference(
    i: number,
    expected: ClientStat | null,
  ): { expected: string; actual: string } | null {
    const { operations } = this.#history;
    const row = operations.stat[i]!;
    if (row < 0 || expected === null) return null;
    const { stats, sessions } = operations;
    const at = row * STAT_WIDTH;
    const differs = (
      field: string,
      wanted: number,
      found: number,
    ): { expected: string; actual: string } | null =>
      wanted === found || Number.isNaN(wanted)
        ? null
        : {
            expected: `${field} ${shown(field, wanted)}`,
            actual: `${field} ${shown(field, found)}`,
          };
    const owner = sessions.ids[stats[at + 8]!]!;
    if (owner !== expected.ephemeralOwner && !ownerOfOtherKind(owner)) {
      return {
        expected: `ephemeralOwner ${sessions.text(expected.ephemeralOwner)}`,
        actual: `ephemeralOwner ${sessions.text(owner)}`,
      };
    }
    const own =
      differs("czxid", expected.czxid, stats[at]!) ??
      differs("mzxid", expected.mzxid, stats[at + 1]!) ??
      differs("version", expected.version, stats[at + 5]!) ??
      differs("aversion", expected.aversion, stats[at + 7]!) ??
      differs("dataLength", expected.dataLength, stats[at + 9]!) ??
      differs("ctime", expected.ctime, stats[at + 3]!) ??
      differs("mtime", expected.mtime, stats[at + 4]!);
    if (
      own !== null ||
      this.#timeline.uncertain.list(operations.path[i]!, this.#timeline.place[i]!)
    ) {
      return own;
    }
    return (
      differs("cversion", expected.cversion, stats[at + 6]!) ??
      differs("pzxid", expected.pzxid, stats[at + 2]!) ??
      differs("numChildren", expected.numChildren, stats[at + 10]!)
    );
  }
}

const isForAnyone = (acl: readonly { scheme: string }[] = []): boolean =>
  acl.every(({ scheme }) => scheme === "world");

/** Containers and TTL nodes have owners that are not sessions; the model shows 0 for them. */
function ownerOfOtherKind(owner: bigint): boolean {
  const top = BigInt.asUintN(64, owner) >> 56n;
  return top === 0xffn || BigInt.asUintN(64, owner) === 1n << 63n;
}

function failed({ err, results }: Outcome): boolean {
  return err !== null || (results ?? []).some((result) => result.err !== null);
}

function describeOutcome(outcome: Outcome = NO_EFFECT): string {
  if (outcome.results !== undefined) {
    return outcome.results.map(({ err }) => err ?? "OK").join(", ");
  }
  return outcome.err ?? outcome.path ?? "success";
}

function describeStat({
  version,
  mzxid,
}: {
  readonly version: number;
  readonly mzxid: number;
}): string {
  return `version ${version}, mzxid ${formatZxid(mzxid as Zxid)}`;
}

function shown(field: string, value: number): string {
  return field.endsWith("zxid") ? formatZxid(value as Zxid) : String(value);
}

/** A closeSession may delete its nodes in any order, and servers use that of its list. */
function inOrderOf(txn: Txn | null, changes: readonly Change[]): readonly Change[] {
  if (txn?.body.type !== OpCode.closeSession || txn.body.paths === null) return changes;
  const ranks = new Map(txn.body.paths.map((path, at) => [path, at]));
  // The change of a parent follows the deletion of its child.
  const rankOf = (at: number) =>
    ranks.get(changes[changes[at]!.kind === "deleted" ? at : at - 1]!.path) ?? ranks.size;
  return [...changes.keys()].sort((a, b) => rankOf(a) - rankOf(b)).map((at) => changes[at]!);
}
