/** Describes a wrong decision about access: the ACLs that applied, and who the client was. */
import type { Caller } from "../../../../spec/models/permissions.ts";
import type { Acl } from "../../../../spec/vocabulary.ts";
import type { History } from "../../../history/history.ts";
import { OPS, Op, type Operations } from "../../../history/operations.ts";
import { describeAcl } from "../../findings/describe.ts";
import { capitalized, clientsRequest } from "../../findings/phrases.ts";
import type { Violation } from "../../findings/violation.ts";
import { effectsOf } from "../requests/effects.ts";
import type { Timeline } from "../timeline/timeline.ts";

/** What a request has met. */
export interface Access {
  readonly caller: Caller;

  /** By path: the ACLs of the existing znodes that it names, and of their parents. */
  readonly acls: ReadonlyMap<string, readonly Acl[]>;
}

/** The permission that each write needs. It is not obvious that some depend on the parent. */
const RULES: Readonly<Record<string, string>> = {
  create: "A create needs the permission c on the parent.",
  delete: "A delete needs the permission d on the parent.",
  setData: "A setData needs the permission w.",
  setACL: "A setACL needs the permission a.",
  check: "A check needs the permission r.",
};

/** Whether a result, or one of the results of a multi, is a rejection because of an ACL. */
export function isErrorOfAcl(result: string): boolean {
  return /\b(NOAUTH|INVALIDACL)\b/.test(result);
}

/**
 * The violation of access control by the answer to operation `i`.
 * @param contradiction what the answer was and should have been, to follow the name of the request
 * @param paths the znodes whose ACLs may decide; the first is the one that the request is about
 */
export function blameAccess(
  history: History,
  timeline: Timeline,
  i: number,
  { caller, acls }: Access,
  facts: Pick<Violation, "anomaly" | "expected" | "actual"> & {
    readonly contradiction: string;
    readonly paths: readonly string[];
  },
): Violation {
  const { operations } = history;
  const { contradiction, paths, ...rest } = facts;
  const zxid = timeline.orderedAt[i]!;

  const deciding = [...new Set(paths)].filter((path) => acls.has(path));
  const rule = RULES[opOn(operations, i, paths[0]!)];
  const isErrorOfInvalidAcl = contradiction.includes("INVALIDACL");
  const sentences = [
    `${capitalized(clientsRequest(operations, i))} ${contradiction}.`,
    ...(rule === undefined || isErrorOfInvalidAcl ? [] : [rule]),
    ...deciding.map((path) => `The ACL of ${path} was ${describeAcl(acls.get(path)!)}.`),
    `The client's identities were ${caller.ids.map(({ id }) => id).join(", ") || "none"}.`,
  ];

  const setters = deciding.flatMap((path) => lastSetterOf(history, timeline, path, i) ?? []);
  return {
    ...rest,
    property: "C11 ACLs decide access",
    rule: operations.op[i]! < Op.getData ? "4 writes" : "5 reads",
    summary: sentences.join(" "),
    ops: [i, ...new Set(setters)],
    line: operations.completeLine[i]!,
    zxid,
    path: paths[0]!,
  };
}

/** The name of the operation. For a multi, that of its first part on this path. */
function opOn({ op, extra }: Operations, i: number, path: string): string {
  return extra[i]!.ops?.find(({ args }) => args.path === path)?.op ?? OPS[op[i]!]!;
}

/** The create or setACL that has given a znode the ACL which operation `i` has met. */
function lastSetterOf(
  { operations }: History,
  { op, orderedAt }: Timeline,
  path: string,
  i: number,
): number | undefined {
  const setsAcl = (write: number) =>
    operations.err[write] === "" &&
    effectsOf(operations, write).some(
      (effect) => effect.path === path && (effect.kind === "create" || effect.kind === "acl"),
    );
  return op.findLast(
    (write) => write >= 0 && write !== i && orderedAt[write]! <= orderedAt[i]! && setsAcl(write),
  );
}
