/**
 * The conditions that a ClickHouse client can ask about a node. In a multi, the leader judges them
 * against the tree as it will be. Sent alone, they are reads of this server's tree.
 */
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import type { ExpectedStat, KeeperChange } from "../../../common/protocol/keeper.ts";
import type { MultiOp } from "../../../common/protocol/multi.ts";
import { KeeperOpCode, type OpCode } from "../../../common/protocol/opcodes.ts";
import type { NodeNumbers } from "../../tree/data-tree.ts";
import { highHalf, kindOfOwner, lowHalf } from "../../tree/ephemeral-owner.ts";

type CheckType =
  typeof OpCode.check | typeof KeeperOpCode.checkNotExists | typeof KeeperOpCode.checkStat;

export type Check = Extract<MultiOp | KeeperChange, { readonly type: CheckType }>;

/** The stored fields of a node from which its Stat is computed. */
export type CheckedNode = Omit<NodeNumbers, "pathCrc" | "contentCrc" | "digestCrc">;

/** The value with which a client accepts any version, or any value of a field of the Stat. */
const ANY = -1;

/**
 * The result of a check of a node that the client may read, or that is missing.
 * @param extendedTypes the setting `extendedTypesEnabled`, which decides what an owner means
 */
export function resultOfCheck(
  check: Check,
  node: CheckedNode | undefined,
  extendedTypes: boolean,
): ErrorCode {
  const hasVersion =
    node !== undefined && (check.version === ANY || check.version === node.version);
  if (check.type === KeeperOpCode.checkNotExists) {
    return hasVersion ? ErrorCode.NODEEXISTS : ErrorCode.OK;
  }

  if (node === undefined) return ErrorCode.NONODE;
  if (!hasVersion) return ErrorCode.BADVERSION;
  if (check.type !== KeeperOpCode.checkStat) return ErrorCode.OK;

  return hasStat(node, check.stat, extendedTypes) ? ErrorCode.OK : ErrorCode.BADVERSION;
}

/** Compares with the Stat that clients see, which differs from the stored one in two fields. */
function hasStat(node: CheckedNode, expected: ExpectedStat, extendedTypes: boolean): boolean {
  const owner = node.ephemeralOwner;
  const isEphemeral = kindOfOwner(highHalf(owner), lowHalf(owner), extendedTypes) === "ephemeral";
  const shown = {
    ...node,
    cversion: (node.cversion * 2 - node.childCount) | 0,
    ephemeralOwner: isEphemeral ? BigInt.asIntN(64, owner) : 0n,
    numChildren: node.childCount,
  };

  const fields = Object.keys(expected) as (keyof ExpectedStat)[];
  return fields.every(
    (field) => Number(expected[field]) === ANY || expected[field] === shown[field],
  );
}
