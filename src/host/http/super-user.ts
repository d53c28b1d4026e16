/**
 * Restricts a command of the AdminServer to the super user, and records each attempt in the audit
 * log. Apache ZooKeeper 3.9 asks for all permissions on `/` instead. That protects little: in a new
 * tree everybody has these permissions, and can use them to put an identity of their own into that
 * ACL.
 */
import type { Id } from "../../../spec/vocabulary.ts";
import type { Logger } from "../../common/io/environment.ts";
import { shorten } from "../../common/untrusted-text.ts";
import type { ServerView } from "../../server/admin/view.ts";
import { type AuditEvent, usersOf } from "../../server/requests/audit.ts";
import { plainAddress } from "../net/transport.ts";
import { clientRulesOf, foreignPageRefusal, missingTlsRefusal, type Site } from "./callers.ts";
import { commandFailure } from "./command-answers.ts";
import type { HttpRoute } from "./http-service.ts";

export interface SuperUserOptions {
  readonly view: ServerView;
  readonly site: Site;
  readonly audit: (event: AuditEvent) => void;
  readonly logger: Logger;
}

interface Refusal {
  /** The HTTP status. */
  readonly status: number;
  readonly reason: string;
}

/** A longer user name is cut off in the audit log. */
const MAX_USER_CHARACTERS = 256;

/**
 * Returns a route that passes only the super user's requests on to `route`.
 * @param operation name of the command in answers and in the audit log
 */
export function forSuperUser(
  operation: string,
  route: HttpRoute,
  options: SuperUserOptions,
): HttpRoute {
  const { view, site, audit, logger } = options;
  return {
    ...route,
    handle: async (request, url, caller) => {
      const { headers } = request;
      const ip = plainAddress(caller.socket.remoteAddress ?? "");
      const login = logIn(headers.authorization, ip, view);
      const user = shorten(usersOf(login.ids), MAX_USER_CHARACTERS);

      // A password does not help on a connection that is not allowed at all.
      const connectionProblem =
        foreignPageRefusal(headers, { ...site, allowsOtherNames: false }) ??
        missingTlsRefusal(caller.socket, clientRulesOf(view));
      const refusal =
        connectionProblem === null ? login.refusal : { status: 403, reason: connectionProblem };

      let result: AuditEvent["result"] = "failure";
      try {
        if (refusal !== null) {
          const message = `The command ${operation} was rejected: ${refusal.reason}`;
          logger({ level: "warn", message, data: { ip } });
          return commandFailure(operation, refusal.status, refusal.reason);
        }

        // The start is audited too, because the process may end before the command does.
        audit({ user, ip, operation, result: "invoked" });

        caller.trust();
        const answer = await route.handle(request, url, caller);
        if ((answer.status ?? 200) === 200) result = "success";
        return answer;
      } finally {
        audit({ user, ip, operation, result });
      }
    },
  };
}

/**
 * @param header the header Authorization, such as `digest user:password`
 * @returns the caller's identities, and a refusal unless the super user is among them
 */
function logIn(
  header: string | undefined,
  ip: string,
  view: ServerView,
): { ids: Id[]; refusal: Refusal | null } {
  const ids: Id[] = [{ scheme: "ip", id: ip }];
  const refuse = (status: number, reason: string) => ({ ids, refusal: { status, reason } });
  if (header === undefined) return refuse(401, "Auth info is missing for the command");

  // The pattern demands the colon: without it, a password would be logged as the user's name. Node
  // has decoded the header as latin1.
  const { authentication } = view;
  const [, credentials] = /^digest ([^:]*:.*)$/s.exec(header) ?? [];
  const proved =
    credentials &&
    authentication.prove("digest", Buffer.from(credentials, "latin1"), { host: ip, port: 0 });
  if (!Array.isArray(proved)) {
    return refuse(
      401,
      "Not authenticated: expected the header Authorization: digest USER:PASSWORD",
    );
  }
  ids.push(...proved);

  // The schemes that clients are required to use (`enforce.auth.schemes`) apply here too.
  if (!authentication.admits(ids)) {
    const schemes = authentication.enforcedSchemes.join(" or ");
    return refuse(
      401,
      `Not authenticated: clients must use ${schemes}, which this port does not offer`,
    );
  }

  if (ids.some(({ scheme }) => scheme === "super")) return { ids, refusal: null };
  return refuse(
    403,
    "Not authorized: only for the super user (DigestAuthenticationProvider.superDigest)",
  );
}
