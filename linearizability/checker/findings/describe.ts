/**
 * Formats operations of a history for people, in messages about violations and in reports. An
 * operation is given by its index `i` in `operations`.
 */

import { formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import type { AclRecord, KeeperOperation } from "../../history/format.ts";
import { MODES } from "../../history/format.ts";
import { OPS, Op, type Operations, Outcome } from "../../history/operations.ts";
import { sizeOfValue } from "../../history/values.ts";

/** Longer data and longer lists are abbreviated. */
const MAX_DATA_LENGTH = 24;
const MAX_NAMES = 8;

/** Shortens long runs of one letter, such as those in generated names: "/nnn…(130)". */
export function abbreviated(text: string): string {
  return text.replace(/([a-z])\1{23,}/g, (run) => `${run.slice(0, 3)}…(${run.length})`);
}

/** The request without client and result: `setData /r/1 "5" if version 3`. */
export function describeRequest(operations: Operations, i: number): string {
  return abbreviated(describeWholeRequest(operations, i));
}

function describeWholeRequest(operations: Operations, i: number): string {
  const op = operations.op[i]!;
  const name = OPS[op]!;
  const path = operations.path[i]!;
  const condition = describeCondition(operations.version[i]!);

  switch (op) {
    case Op.create:
      return describeCreate(path, operations.data[i]!, MODES[operations.mode[i]!]!);
    case Op.setData:
      return `setData ${path} ${quote(operations.data[i]!)}${condition}`;
    case Op.delete:
      return `${name} ${path}${condition}`;
    case Op.setACL:
      return `${name} ${path} ${describeAcl(operations.extra[i]!.acl ?? [])}${condition}`;
    case Op.multi:
      return `multi [${(operations.extra[i]!.ops ?? []).map(describeSub).join(", ")}]`;
    case Op.keeperMulti:
      return `multi [${operations.extra[i]!.keeperOps!.map(describeSub).join(", ")}]`;
    case Op.checkNotExists:
    case Op.checkStat:
      return describeSub(operations.extra[i]!.keeperOps![0]!);
    case Op.filteredList:
      return `${name} ${path} ${operations.extra[i]!.list!.kind}`;
    case Op.closeSession:
    case Op.setWatches:
      return name;
    case Op.auth:
      return `authenticate with ${operations.extra[i]!.login!.scheme}`;
    case Op.other:
      return operations.extra[i]!.name!;
    case Op.addWatch:
    case Op.removeWatches:
      return `${name} ${path} ${operations.extra[i]!.watches ?? ""}`;
    default:
      return `${name} ${path}${operations.watch[i] === 1 ? " + watch" : ""}`;
  }
}

/** The letters of the permissions, by their bits, as zkCli shows them. */
const PERMISSION_LETTERS = ["r", "w", "c", "d", "a"];

/** `[world:anyone:r, ip:127.0.0.1:rwa]`. */
export function describeAcl(acl: readonly AclRecord[]): string {
  const entries = acl.map(({ scheme, id, perms }) => {
    const letters = PERMISSION_LETTERS.filter((_, bit) => perms & (1 << bit));
    return `${scheme}:${id}:${letters.join("")}`;
  });
  return `[${entries.join(", ")}]`;
}

/** The result: `→ "5" v3`, `→ BADVERSION`, `→ ?`. */
export function describeAnswer(operations: Operations, i: number): string {
  return abbreviated(describeWholeAnswer(operations, i));
}

function describeWholeAnswer(operations: Operations, i: number): string {
  if (operations.outcome[i] === Outcome.info) {
    return `→ ?${operations.err[i] && ` (${operations.err[i]})`}`;
  }
  if (operations.outcome[i] === Outcome.fail) return `→ ${operations.err[i]}`;

  const number = operations.versionOf(i);
  const version = number === undefined ? "" : ` v${number}`;

  switch (operations.op[i]!) {
    case Op.getData:
      return `→ ${quote(operations.data[i]!)}${version}`;
    case Op.create:
      return operations.created[i] === operations.path[i] ? "→ ok" : `→ ${operations.created[i]}`;
    case Op.getChildren:
      return `→ ${describeNames(operations.extra[i]!.children ?? [])}`;
    case Op.filteredList:
      return `→ ${describeNames(operations.extra[i]!.list!.children ?? [])}`;
    case Op.getAllChildrenNumber:
      return `→ ${operations.extra[i]!.count}`;
    case Op.getEphemerals:
    case Op.listRecursive:
      return `→ ${describeNames(operations.extra[i]!.paths ?? [])}`;
    case Op.setData:
    case Op.exists:
      return `→ ok${version}`;
    default:
      return "→ ok";
  }
}

/** With the client: `client 3: setData /r/1 "5" → ok v4`. */
export function describeOp(operations: Operations, i: number): string {
  const request = describeRequest(operations, i);
  return `client ${operations.proc[i]}: ${request} ${describeAnswer(operations, i)}`;
}

function describeSub({ op, args }: KeeperOperation): string {
  switch (op) {
    case "create":
      return describeCreate(args.path, args.data, args.mode);
    case "setData":
      return `setData ${args.path} ${quote(args.data)}${describeCondition(args.version)}`;
    case "createIfNotExists":
      return `${describeCreate(args.path, args.data, args.mode)} if it does not exist`;
    case "removeRecursive":
      return `${op} ${args.path} up to ${counted(args.limit, "node")}`;
    case "checkStat":
      return `${op} ${args.path} ${JSON.stringify(args.stat)}${describeCondition(args.version)}`;
    default:
      return `${op} ${args.path}${describeCondition(args.version)}`;
  }
}

function describeCreate(path: string, data: string | null, mode: string): string {
  const suffix = mode === "persistent" ? "" : ` ${mode}`;
  return `create ${path} ${quote(data)}${suffix}`;
}

function describeCondition(version: number): string {
  return version < 0 ? "" : ` if version ${version}`;
}

function describeNames(names: readonly string[]): string {
  const shown = [...names].sort().slice(0, MAX_NAMES).join(", ");
  return names.length > MAX_NAMES ? `{${shown}, … ${names.length} in all}` : `{${shown}}`;
}

/**
 * Describes two lists of names by their sizes and by the names in which they differ, since long
 * lists look alike when they are abbreviated.
 */
export function describeDifference(
  expected: readonly string[],
  actual: readonly string[],
): { readonly expected: string; readonly actual: string } {
  const missing = without(expected, actual);
  const surplus = without(actual, expected);

  const count = (names: readonly string[]): string => `a list of ${counted(names.length, "name")}`;
  const also = (some: readonly string[]): string =>
    some.length === 0 ? "" : ` with ${describeNames(some)}`;
  const but = (some: readonly string[]): string =>
    some.length === 0 ? "" : ` without ${describeNames(some)}`;

  return {
    expected: `${count(expected)}${also(missing)}${but(surplus)}`,
    actual: `${count(actual)}${but(missing)}${also(surplus)}`,
  };
}

function without(names: readonly string[], others: readonly string[]): string[] {
  const known = new Set(others);
  return names.filter((name) => !known.has(name));
}

/** Formats a znode's data. Long data is cut, and followed by its length. */
export function quote(data: string | null): string {
  if (data === null) return "null";
  return data.length <= MAX_DATA_LENGTH
    ? JSON.stringify(data)
    : `${JSON.stringify(data.slice(0, MAX_DATA_LENGTH))}… (${sizeOfValue(data)} bytes)`;
}

/** `1 write`, `1,234 writes`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count.toLocaleString("en")} ${count === 1 ? one : many}`;
}

/** Formats a zxid from a history, where zxids are plain numbers: `0x100000001`. */
export function hex(zxid: number): string {
  return formatZxid(zxid as Zxid);
}
