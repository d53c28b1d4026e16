/**
 * Decides which of the generator's requests a client sends. The generator also draws requests that
 * a history cannot express, logins that the checker does not understand, and requests that older
 * servers lack.
 */
import { SUPER_LOGIN } from "../../../harness/processes/super-user.ts";
import { watchKindOf } from "../../../harness/requests/send-request.ts";
import type { Request } from "../../../harness/wire/messages.ts";
import { OpCode, opName, WatcherType } from "../../../src/common/protocol/opcodes.ts";
import type { Random } from "../../../src/testing/random.ts";
import { isExpressible } from "../../recording/requests.ts";
import type { WorkloadContext } from "../workload-context.ts";

/** The filter of one session. */
export class Sendable {
  readonly #context: WorkloadContext;
  readonly #logins = new Set<string>();

  /**
   * The kinds of watches that the session sets; null for all. Before ZooKeeper 3.9, a watch
   * replaces one of another kind on the same path, so with other servers a session keeps to one
   * kind.
   */
  readonly #watchKinds: readonly string[] | null;

  constructor(context: WorkloadContext, random: Random) {
    this.#context = context;
    this.#watchKinds = context.hasZoetrope
      ? null
      : random.pick([["data", "child"], ["data", "child"], ["persistent"], ["recursive"]]);
  }

  /** The request as it is to be sent, in a list that is empty if it is left out. */
  of(request: Request): Request[] {
    const parts = [request, ...("ops" in request ? request.ops : [])];
    if (!parts.every(({ type }) => this.#context.has(opName(type)))) return [];
    if (!isExpressible(request)) return [];

    // Its txn succeeds even after its session has ended, and cannot be told from another one's.
    if (request.type === OpCode.multi && request.ops.length === 0) return [];

    if (request.type === OpCode.auth) return this.#isNewLogin(request) ? [request] : [];

    // The reads of a multiRead set no watches.
    if (request.type === OpCode.multiRead) {
      return [{ ...request, ops: request.ops.map((op) => ({ ...op, watch: false })) }];
    }

    return this.#withAllowedWatch(request);
  }

  /** The checker knows neither the rights of the super user, nor who logs in without a password. */
  #isNewLogin({ scheme, auth }: Extract<Request, { auth: unknown }>): boolean {
    const login = String(auth);
    const isUnderstood = scheme === "digest" && login.includes(":") && !isOfSuperUser(login);
    if (!isUnderstood || this.#logins.has(login)) return false;

    this.#logins.add(login);
    return true;
  }

  #withAllowedWatch(request: Request): Request[] {
    if (this.#watchKinds === null) return [request];

    if (request.type === OpCode.removeWatches || request.type === OpCode.checkWatches) {
      return [{ ...request, kind: WatcherType.any }];
    }

    const kind = watchKindOf(request);
    if (kind === null || this.#watchKinds.includes(kind)) return [request];
    return "watch" in request ? [{ ...request, watch: false }] : [];
  }
}

function isOfSuperUser(login: string): boolean {
  return login.split(":")[0] === SUPER_LOGIN.split(":")[0];
}
