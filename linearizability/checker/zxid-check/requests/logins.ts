/**
 * Determines as whom a request was sent, so that the zxid check can judge ACLs. A login holds for
 * the rest of its connection. Only logins with the scheme `digest` are understood: for any other,
 * the wire does not show which identity the server has derived.
 */
import { may } from "../../../../spec/models/permissions.ts";
import type { Acl, Id } from "../../../../spec/vocabulary.ts";
import type { LoginArgs } from "../../../history/format.ts";
import { Op, type Operations, Outcome } from "../../../history/operations.ts";
import { PSEUDONYMOUS_ID } from "../../../history/values.ts";

/**
 * By convention, this user may do anything. Only the servers' settings say whether it really may.
 */
const SUPER_USER = "super:";

/** An IPv4 address or subnet, valid or not. The reference model knows no other addresses. */
const IPV4 = /^[\d./]+$/;

export class Logins {
  readonly #operations: Operations;

  /** By client: its logins that were not refused. */
  readonly #logins = new Map<number, number[]>();

  /** The identity that every client has by its address, if that is known. */
  readonly #ofAddress: readonly Id[];

  constructor(operations: Operations, clientAddress?: string) {
    this.#operations = operations;
    this.#ofAddress = clientAddress === undefined ? [] : [{ scheme: "ip", id: clientAddress }];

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
    if (logins === undefined) return this.#ofAddress;

    const ids = new Map<string, Id>();
    for (const login of logins) {
      if (conn[login] === 0 || conn[i] === 0) return undefined;
      if (conn[login] !== conn[i]) continue;

      // A server handles a login at once, so it may overtake the requests that still wait.
      if (login > i && invoked[login]! > ended[i]!) continue;

      const id = extra[login]!.login!;
      if (login > i || outcome[login] !== Outcome.ok || !isUnderstoodLogin(id)) return undefined;
      ids.set(id.id, id);
    }
    return [...this.#ofAddress, ...ids.values()];
  }

  /** Whether the client of operation `i` may certainly read a znode with this ACL. */
  mayRead(i: number, acl: readonly Acl[]): boolean {
    const caller = { ids: this.idsOf(i) ?? this.#ofAddress, skipAcl: false, enforceQuota: false };
    return may(caller, "read", acl);
  }

  /** Whether this client certainly may not read a znode with this ACL, up to this line. */
  mayNeverRead(proc: number, line: number, acl: readonly Acl[]): boolean {
    const { invokeLine, extra } = this.#operations;
    const sent = (this.#logins.get(proc) ?? []).filter((login) => invokeLine[login]! < line);
    const ids = sent.map((login) => extra[login]!.login!);
    if (!ids.every(isUnderstoodLogin) || !this.decide(acl)) return false;

    const caller = { ids: [...this.#ofAddress, ...ids], skipAcl: false, enforceQuota: false };
    return !may(caller, "read", acl);
  }

  /** Whether the recorded logins decide to whom each entry of a znode's ACL applies. */
  decide(acl: readonly Acl[] = []): boolean {
    return acl.every(
      ({ scheme, id }) =>
        scheme === "world" ||
        (scheme === "digest" && PSEUDONYMOUS_ID.test(id)) ||
        (scheme === "ip" && this.#ofAddress.length > 0 && IPV4.test(id)),
    );
  }

  /** The same for the ACL in a request, where the scheme `auth` stands for the client's logins. */
  decideInRequest(acl: readonly Acl[]): boolean {
    return this.decide(acl.filter((entry) => !isForLogins(entry)));
  }
}

function isUnderstoodLogin(login: LoginArgs): login is Id {
  return login.id !== undefined && !login.id.startsWith(SUPER_USER);
}

export function isForLogins({ scheme }: Acl): boolean {
  return scheme === "auth";
}
