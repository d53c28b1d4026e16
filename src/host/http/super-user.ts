/**
 * Restricts a command to the super user, and audits it. Apache 3.9 asks for all permissions on `/`
 * instead. But in a new tree everybody has these, and can use them to put an identity of their own
 * into that ACL.
 */
import type { Id } from "../../../spec/vocabulary.ts";
import type { Logger } from "../../common/io/environment.ts";
import { shorten } from "../../common/untrusted-text.ts";
import type { ServerView } from "../../server/admin/view.ts";
import { type AuditEvent, usersOf } from "../../server/requests/audit.ts";
import { plainAddress } from "../net/sockets.ts";
import { foreignPage, missingTls, type Site } from "./callers.ts";
import type { HttpRoute } from "./http-service.ts";
import { problem } from "./snapshot-route.ts";

export interface SuperUserOptions {
  readonly view: ServerView;
  readonly site: Site;
  readonly audit: (event: AuditEvent) => void;
  readonly logger: Logger;
}

type Refusal = readonly [status: number, reason: string];

/** So many characters of a user's name are logged. */
const SHOWN_LENGTH = 256;

/** @param operation name of the command in answers and in the audit log */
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
      const { ids, refusal: unauthorized } = logIn(headers.authorization, ip, view);
      const user = shorten(usersOf(ids), SHOWN_LENGTH);
      const unfit =
        foreignPage(headers, { ...site, aliases: false }) ?? missingTls(caller.socket, view.config);
      const refusal: Refusal | null = unfit === null ? unauthorized : [403, unfit];
      let result: AuditEvent["result"] = "failure";
      try {
        if (refusal !== null) {
          logger({
            level: "warn",
            message: `The command ${operation} is refused: ${refusal[1]}`,
            data: { ip },
          });
          return problem(...refusal, operation);
        }
        // The process may end before the command does.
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

/** @param header such as `digest user:password` */
function logIn(
  header: string | undefined,
  ip: string,
  view: ServerView,
): { ids: Id[]; refusal: Refusal | null } {
  const ids: Id[] = [{ scheme: "ip", id: ip }];
  if (header === undefined) return { ids, refusal: [401, "Auth info is missing for the command"] };
  const { authentication } = view;
  // Without the colon, a password would be logged as the user's name. Node decodes headers as
  // latin1.
  const [, credentials] = /^digest ([^:]*:.*)$/s.exec(header) ?? [];
  const proved =
    credentials &&
    authentication.prove("digest", Buffer.from(credentials, "latin1"), { host: ip, port: 0 });
  if (!Array.isArray(proved)) {
    return {
      ids,
      refusal: [401, "Not authenticated: expected the header Authorization: digest USER:PASSWORD"],
    };
  }
  ids.push(...proved);
  if (!authentication.admits(ids)) {
    const schemes = authentication.enforcedSchemes.join(" or ");
    return {
      ids,
      refusal: [
        401,
        `Not authenticated: clients must log in by ${schemes}, which this port does not offer`,
      ],
    };
  }
  if (ids.some(({ scheme }) => scheme === "super")) return { ids, refusal: null };
  return {
    ids,
    refusal: [
      403,
      "Not authorized: only for the super user (DigestAuthenticationProvider.superDigest)",
    ],
  };
}
