/**
 * The search's model of znodes has no ACLs, no quotas and no rules for paths or lengths. An answer
 * shows when a write was rejected for such a reason, but a lost write has no answer. This file
 * finds the writes that may have been rejected, so that the search does not insist on their effect.
 */
import type { AclRecord } from "../../history/format.ts";
import { Op, type Operations, Outcome } from "../../history/operations.ts";
import { clickHouseSessions } from "../../history/too-long.ts";
import { parentOf } from "./partitions.ts";

const QUOTAS = "/zookeeper/quota";
const LIMITS = "/zookeeper_limits";
const ALL_PERMISSIONS = 31;

/** The number that a sequential create appends to its path. */
const SEQUENCE_NUMBER = /\d{10}$/;

/** A path with an empty name, a relative one, or a control character. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these make a path invalid
const INVALID_PATH = /.\/$|\/\/|\/\.\.?(\/|$)|[\u0000-\u001f]/;

interface Target {
  readonly path: string;
  readonly acl?: readonly AclRecord[] | undefined;
}

/** Returns a test for whether a server may have rejected a write that the model would execute. */
export function mayBeRejected(operations: Operations): (i: number) => boolean {
  const protectedPaths = new Set<string>();
  const limitedPaths = new Set<string>();

  for (let i = 0; i < operations.count; i++) {
    if (operations.outcome[i] === Outcome.fail) continue;

    for (const { path, acl } of targetsOf(operations, i)) {
      if (!isOpen(acl)) protectedPaths.add(path);
      if (path.startsWith(QUOTAS) && path.endsWith(LIMITS)) {
        limitedPaths.add(path.slice(QUOTAS.length, -LIMITS.length));
      }
    }
  }

  const isProtected = (path: string): boolean =>
    protectedPaths.has(path) || protectedPaths.has(path.replace(SEQUENCE_NUMBER, ""));
  const isLimited = (path: string): boolean =>
    path !== "/" && (limitedPaths.has(path) || isLimited(parentOf(path)));

  // ClickHouse keeps its connection after a request that is too long. The search does not know the
  // limit, so any write of such a session may have been rejected.
  const ofClickHouse = clickHouseSessions(operations);

  return (i) =>
    ofClickHouse.has(operations.session[i]!) ||
    targetsOf(operations, i).some(
      ({ path, acl }) =>
        !isOpen(acl) ||
        INVALID_PATH.test(path) ||
        isProtected(path) ||
        isProtected(parentOf(path)) ||
        isLimited(path),
    );
}

/** Whether the servers write the data of this znode themselves, as the usage of a quota. */
export function isQuotaUsage(path: string): boolean {
  return path.startsWith(`${QUOTAS}/`) && path.endsWith("/zookeeper_stats");
}

/** The znodes that a write names, each with the ACL that it is to get. */
function targetsOf({ op, path, extra }: Operations, i: number): Target[] {
  if (op[i]! > Op.keeperMulti) return [];

  const { acl, keeperOps, ops = keeperOps } = extra[i]!;
  return ops?.map(({ args }): Target => args) ?? [{ path: path[i]!, acl }];
}

function isOpen(acl: readonly AclRecord[] | undefined): boolean {
  const allowsAll = ({ scheme, id, perms }: AclRecord) =>
    scheme === "world" && id === "anyone" && perms === ALL_PERMISSIONS;
  return acl === undefined || (acl.length > 0 && acl.every(allowsAll));
}
