/**
 * Turns a difference that the zxid check has found, between an answer and the reference tree, into
 * a violation for the report. It names the property and the anomaly (a lost write, a read from the
 * future, ...), and picks the other operations that prove it. `i` is the index of the operation
 * with the wrong answer.
 */

import { range } from "d3-array";
import { parentOf, QUOTAS, type ZnodeTree } from "../../../../spec/models/znode-tree.ts";
import { MODES } from "../../../history/format.ts";
import type { History } from "../../../history/history.ts";
import { isSubtreeRead, Op, STAT_WIDTH, StatOffset } from "../../../history/operations.ts";
import { quote } from "../../findings/describe.ts";
import {
  capitalized,
  clientDid,
  clientsRequest,
  request,
  stateAt,
} from "../../findings/phrases.ts";
import type { Property, Violation } from "../../findings/violation.ts";
import { effectsOf } from "../requests/effects.ts";
import { type PathEvent, writesTo } from "../timeline/path-history.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { backgroundOf, type Subject } from "./background.ts";

/** The ids of the properties that a wrong write can violate. */
export type WriteFault = "C1" | "C3" | "C10" | "Z1";

const WRITE_FAULTS: Readonly<Record<WriteFault, readonly [Property, string]>> = {
  C1: ["C1 linearizable writes", "wrong result"],
  C3: ["C3 atomic multi", "wrong result of a multi"],
  C10: ["C10 versions and sequence numbers", "wrong version or name"],
  Z1: ["Z1 integrity", "logged otherwise than asked for"],
};

/** Describes a write with a wrong result. `hint` is the property that the zxid check suspects. */
export function blameWrite(
  history: History,
  timeline: Timeline,
  i: number,
  expected: string,
  actual: string,
  hint: WriteFault,
): Violation {
  const { operations } = history;
  const zxid = timeline.orderedAt[i]!;
  const path = subjectOfWrite(history, i, expected);

  const wrongVersion = expected === "BADVERSION" || actual === "BADVERSION";
  // The server chooses the name of a sequential node, which must therefore be free.
  const isNumbered =
    operations.op[i] === Op.create && (MODES[operations.mode[i]!] ?? "").includes("Sequential");
  const wrongName = isNumbered && operations.err[i] === "NODEEXISTS";
  const [property, anomaly] =
    WRITE_FAULTS[hint === "C1" && (wrongVersion || wrongName) ? "C10" : hint];

  const subject: Subject =
    wrongName || expected.startsWith("/")
      ? { path: parentOf(wrongName ? path : expected), aspect: "counter" }
      : subjectOfDifference(path, expected, actual);
  const background = backgroundOf(history, timeline, i, subject);

  // The name in the answer may be the very thing that is wrong.
  const write = isNumbered
    ? `Client ${operations.proc[i]}'s sequential create of ${path}`
    : capitalized(clientsRequest(operations, i));
  const contradiction =
    hint === "Z1"
      ? `${write} is in the servers' logs with ${actual}. But it should be there with ${expected}.`
      : `${write} ${outcomeInWords(actual)}. But it should have ${outcomeInWords(expected)}.`;

  return {
    property,
    rule: "4 writes",
    anomaly: hint === "C10" && !/^(version |\/)/.test(expected) ? "wrong Stat" : anomaly,
    summary: contradiction + background.text,
    expected,
    actual,
    ops: [i, ...background.ops],
    line: operations.completeLine[i]!,
    zxid,
    path,
  };
}

/** A result as a verb. Error codes are in capitals, and a multi has one for each of its parts. */
export function outcomeInWords(result: string): string {
  if (result.startsWith("success")) return result.replace("success", "succeeded");
  if (!/^[A-Z]{2}/.test(result)) return `resulted in ${result}`;

  const codes = result.match(/[A-Z]{2,}/g)!;
  const error = codes.find((code) => code !== "OK");
  if (error === undefined) return "succeeded";
  return codes.length > 1 ? `failed with ${error} (by part: ${result})` : `failed with ${result}`;
}

/** Some errors and some fields of a Stat depend on the children of a znode. */
function subjectOfDifference(
  path: string,
  ...results: [expected: string, actual: string]
): Subject {
  const [expected, actual] = results.map((result) => Number(/version (\d+)/.exec(result)?.[1]));
  const isBehind = actual! < expected!;
  if (results[0]!.startsWith("cversion")) return { path, aspect: "counter", isBehind };

  const dependsOnChildren = /^(NOTEMPTY|pzxid|numChildren)/;
  const isOfChildren =
    results.some((result) => dependsOnChildren.test(result)) && !results.includes("NONODE");
  return { path, aspect: isOfChildren ? "children" : "znode", isBehind };
}

/** For a multi: the znode of the first part with a wrong result, or else of its first part. */
export function subjectOfWrite({ operations }: History, i: number, expected = ""): string {
  const { keeperOps, ops = keeperOps, results = [] } = operations.extra[i]!;
  if (ops === undefined) return operations.path[i]!;

  const codes = /^[A-Z]{2}/.test(expected) ? expected.split(", ") : [];
  const hasWrongCode = (at: number) =>
    at < codes.length && codes[at] !== (typeof results[at] === "string" ? results[at] : "OK");

  const paths = ops.map(({ args }) => args.path);
  const wrong = paths.find((path, at) => hasWrongCode(at) || expected.endsWith(` of ${path}`));
  return wrong ?? paths[0] ?? "";
}

/** Describes a wrong answer to one of ClickHouse Keeper's reads, or to a read of a subtree. */
export function blameKeeperRead(
  { operations }: History,
  timeline: Timeline,
  i: number,
  expected: string,
  actual: string,
): Violation {
  const zxid = timeline.orderedAt[i]!;
  return {
    property: "C6 reads return only written values",
    rule: "5 reads",
    anomaly: isSubtreeRead(operations.op[i]!)
      ? "wrong answer about a subtree"
      : "wrong response to a filtered list or a check",
    summary:
      `Client ${operations.proc[i]} sent its ${request(operations, i)}. The response was: ` +
      `${actual}. But the server responded from ${stateAt(zxid)}, so it should have been: ` +
      `${expected}.`,
    expected,
    actual,
    ops: [i],
    line: operations.completeLine[i]!,
    zxid,
    path: operations.path[i]!,
  };
}

/** Describes a read with a wrong answer. `tree` is the reference tree at the read's zxid. */
export function blameRead(
  history: History,
  timeline: Timeline,
  tree: ZnodeTree,
  i: number,
  expected: string,
  actual: string,
): Violation {
  const { operations } = history;
  const zxid = timeline.orderedAt[i]!;
  const path = subjectOf(history, tree, i);
  const writes = writesTo(path, history, timeline);
  const lastWrite = writes.findLast((event) => event.zxid <= zxid);

  const { property, anomaly, evidence } =
    path === operations.path[i]
      ? classifyNodeRead(history, tree, i, writes, lastWrite)
      : classifyExistence(writes, lastWrite, tree.nodes.has(path));

  const background = backgroundOf(
    history,
    timeline,
    i,
    subjectOfDifference(path, expected, actual),
  );
  const others = [...background.ops, evidence?.op ?? -1].filter((op) => op >= 0);

  // If the value or the existence is wrong, the Stat would only distract.
  const truth = contradictedFact(history, tree, i);
  const state = `But the server responded from ${stateAt(zxid)}`;
  const contradiction =
    truth === null
      ? `${capitalized(clientsRequest(operations, i))} got the response: ${actual}. ` +
        `${state}, so it should have been: ${expected}.`
      : `${clientDid(operations, i)}. ${state}, in which ${truth}.`;

  const isEphemeralGone = anomaly === "read misses a node" && tree.nodes.get(path)!.owner !== null;
  const owner = isEphemeralGone ? " That node is ephemeral, and its session had not ended." : "";
  const origin = anomaly === "read of what was never written" ? originOfValue(history, i) : "";

  const violation: Violation = {
    property,
    rule: "5 reads",
    anomaly,
    summary: contradiction + owner + origin + background.text,
    expected,
    actual,
    ops: [i, ...new Set(others.filter((op) => op !== i))],
    line: operations.completeLine[i]!,
    zxid,
    path,
  };

  const later = property === "C6 reads return only written values" ? laterWriter(history, i) : -1;
  if (later < 0) return violation;

  const summary =
    `${clientDid(operations, i)}. But ${clientsRequest(operations, later)} was sent only after ` +
    "that read.";
  return { ...violation, anomaly: "read from the future", summary, ops: [i, later] };
}

/** A further sentence, if the value that a read has returned was meant for one other znode. */
function originOfValue({ operations }: History, i: number): string {
  const { op, path, data } = operations;
  if (op[i] !== Op.getData || !data[i]) return "";

  const writes = range(i).flatMap((write) =>
    effectsOf(operations, write).filter((effect) => effect.data === data[i]),
  );
  const [only] = writes;
  const isMixedUp = writes.length === 1 && only!.path !== path[i];
  return isMixedUp ? ` ${quote(only!.data)} was sent for another znode, ${only!.path}.` : "";
}

/** The existence or the value of the znode, if the read gets one of them wrong. */
function contradictedFact({ operations }: History, tree: ZnodeTree, i: number): string | null {
  const path = operations.path[i]!;
  const node = tree.nodes.get(path);

  if (operations.err[i] === "NONODE") return node === undefined ? null : `${path} exists`;
  if (operations.err[i] !== "") return null;
  if (node === undefined) return `${path} does not exist`;

  const isValueWrong = operations.op[i] === Op.getData && operations.data[i] !== node.data;
  return isValueWrong ? `${path} has the value ${quote(node.data)}` : null;
}

/** The first write of the value that a read has returned, if it was sent after the read; or -1. */
function laterWriter({ operations }: History, i: number): number {
  const { op, err, path, data, invoked, completed, count } = operations;
  if (op[i] !== Op.getData || err[i] !== "") return -1;

  const first = range(count).find((write) =>
    effectsOf(operations, write).some((it) => it.path === path[i] && it.data === data[i]),
  );
  return first !== undefined && invoked[first]! > completed[i]! ? first : -1;
}

interface Classification {
  readonly property: Property;
  readonly anomaly: string;
  /** The write whose effect was visible or missing. */
  readonly evidence?: PathEvent | undefined;
}

/**
 * The node that a wrong read is about. For a list of children, the first one that is missing or
 * should not exist.
 */
function subjectOf({ operations }: History, tree: ZnodeTree, i: number): string {
  const path = operations.path[i]!;
  const node = tree.nodes.get(path);
  if (operations.op[i] !== Op.getChildren || node === undefined) return path;
  const found = new Set(operations.extra[i]!.children ?? []);
  const wrong =
    [...found].find((name) => !node.children.has(name)) ??
    [...node.children].find((name) => !found.has(name));
  return wrong === undefined ? path : `${path === "/" ? "" : path}/${wrong}`;
}

/**
 * Classifies a wrong read of one znode. `writes` are all writes to the znode, and `lastWrite` is
 * the last one that the read should have seen.
 */
function classifyNodeRead(
  { operations }: History,
  tree: ZnodeTree,
  i: number,
  writes: readonly PathEvent[],
  lastWrite: PathEvent | undefined,
): Classification {
  const node = tree.nodes.get(operations.path[i]!);
  const found = operations.err[i] === "";
  if (!found && operations.err[i] !== "NONODE") {
    return { property: "C6 reads return only written values", anomaly: "wrong error" };
  }
  if (node === undefined || !found) return classifyExistence(writes, lastWrite, node !== undefined);

  const row = operations.stat[i]!;
  const mzxid = row < 0 ? -1 : operations.stats[row * STAT_WIDTH + StatOffset.mzxid]!;
  const data = operations.op[i] === Op.getData ? operations.data[i]! : undefined;
  const seen = writes.find((event) => event.zxid === mzxid);
  const writers =
    data === undefined ? [] : writes.filter((event) => isValue(event) && event.data === data);
  const zxid = operations.zxid[i]!;

  // The read shows the right write, so only other fields of its Stat can be wrong.
  if (mzxid === node.mzxid && (data === undefined || data === node.data)) {
    return { property: "C10 versions and sequence numbers", anomaly: "wrong Stat", evidence: seen };
  }

  if (data !== undefined && writers.length === 0) {
    const isUsage = operations.path[i]!.startsWith(QUOTAS) && node.data?.startsWith("count=");
    return {
      property: "C6 reads return only written values",
      anomaly: isUsage ? "wrong usage of a quota" : "read of what was never written",
    };
  }

  const hasOnlyLaterWriters = data !== undefined && writers.every((event) => event.zxid > zxid);
  if (mzxid > zxid || hasOnlyLaterWriters) {
    return {
      property: "C6 reads return only written values",
      anomaly: "read from the future",
      evidence: writers[0] ?? seen,
    };
  }

  if (mzxid >= 0 && seen === undefined && mzxid < node.mzxid) {
    return {
      property: "C6 reads return only written values",
      anomaly: "read of what was never written",
    };
  }

  const showsOlderWrite = mzxid < node.mzxid && (data !== node.data || seen?.data === data);
  if (!showsOlderWrite && (data === undefined || data === node.data)) {
    return { property: "C10 versions and sequence numbers", anomaly: "wrong Stat", evidence: seen };
  }

  return {
    property: "C5 durability",
    anomaly: "read misses a write",
    evidence: writers.findLast((event) => event.zxid <= zxid) ?? seen,
  };
}

/** Classifies a read that shows a node that should not exist, or misses one that should. */
function classifyExistence(
  writes: readonly PathEvent[],
  lastWrite: PathEvent | undefined,
  shouldExist: boolean,
): Classification {
  const created = writes.findLast(({ kind }) => kind === "create");

  if (shouldExist) {
    return { property: "C5 durability", anomaly: "read misses a node", evidence: created };
  }
  if (lastWrite?.kind === "closeSession") {
    const property = "S4 a close deletes exactly the session's ephemerals";
    return { property, anomaly: "ephemeral outlives its session", evidence: created };
  }
  if (lastWrite?.kind === "delete") {
    return { property: "C5 durability", anomaly: "deleted node is back", evidence: created };
  }

  if (created !== undefined) {
    return {
      property: "C6 reads return only written values",
      anomaly: "read from the future",
      evidence: created,
    };
  }
  return {
    property: "C6 reads return only written values",
    anomaly: "read of what was never written",
  };
}

function isValue({ kind }: PathEvent): boolean {
  return kind === "create" || kind === "setData";
}
