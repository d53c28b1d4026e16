/**
 * Determines as whom a request was sent, so that the replay can judge ACLs. A login holds for the
 * rest of its connection. Only logins with the scheme `digest` are understood: for any other, the
 * wire does not show which identity the server has derived.
 */
import { may } from "../../../../spec/models/permissions.ts";
import type { Acl, Id } from "../../../../spec/vocabulary.ts";
import { Op, type Operations, Outcome } from "../../../history/operations.ts";
import { PSEUDONYMOUS_ID } from "../../../history/values.ts";

/**
 * By convention, this user may do anything. Only the servers' settings say whether it really may.
 */
const SUPER_USER = "super:";

const NO_IDS: readonly Id[] = [];

export class Logins {
  readonly #operations: Operations;

  /** By client: its logins that were not refused. */
  readonly #logins = new Map<number, number[]>();

  constructor(operations: Operations) {
    this.#operations = operations;

    const { op, outcome, proc } = operations;
    for (let i = 0; i < operations.count; i++) {
      if (op[i] !== Op.auth || outcome[i] === Outcome.fail) continue;
      this.#logins.set(proc[i]!, [...(this.#logins.get(proc[i]!) ?? []), i]);
    }
  }

  /** Whether any client has logged in. */
  get exist(): boolean {
    return this.#logins.size > 0;
  }

  /** The identities with which the server has executed operation `i`; undefined if not known. */
  idsOf(i: number): readonly Id[] | undefined {
    const { proc, conn, outcome, invoked, ended, extra } = this.#operations;
    const logins = this.#logins.get(proc[i]!);
    if (logins === undefined) return NO_IDS;

    const ids = new Map<string, Id>();
    for (const login of logins) {
      if (conn[login] === 0 || conn[i] === 0) return undefined;
      if (conn[login] !== conn[i]) continue;

      // A server handles a login at once, so it may overtake the requests that still wait.
      if (login > i && invoked[login]! > ended[i]!) continue;

      const { scheme, id } = extra[login]!.login!;
      const isUnderstood = id !== undefined && !id.startsWith(SUPER_USER);
      if (login > i || outcome[login] !== Outcome.ok || !isUnderstood) return undefined;
      ids.set(id, { scheme, id });
    }
    return [...ids.values()];
  }

  /** Whether the client of operation `i` may certainly read a znode with this ACL. */
  mayRead(i: number, acl: readonly Acl[]): boolean {
    const caller = { ids: this.idsOf(i) ?? NO_IDS, skipAcl: false, enforceQuota: false };
    return may(caller, "read", acl);
  }
}

/** Whether the recorded logins decide to whom each entry of a znode's ACL applies. */
export function isUnderstood(acl: readonly Acl[] = []): boolean {
  return acl.every(
    ({ scheme, id }) => scheme === "world" || (scheme === "digest" && PSEUDONYMOUS_ID.test(id)),
  );
}

/** The same for the ACL in a request, where the scheme `auth` stands for the client's logins. */
export function isUnderstoodInRequest(acl: readonly Acl[] = []): boolean {
  return isUnderstood(acl.filter((entry) => !isForLogins(entry)));
}

export function isForLogins({ scheme }: Acl): boolean {
  return scheme === "auth";
}
