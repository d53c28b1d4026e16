import type { Caller } from "../../../../spec/models/permissions.ts";
import type { Logins } from "../requests/logins.ts";

/** The settings of the servers, as far as they affect answers. */
export interface TreeSettings {
  readonly juteMaxBuffer: number;
  readonly localSessions: boolean;

  /** The settings for ACLs and quotas; undefined if permissions are not judged. */
  readonly access: Omit<Caller, "ids"> | undefined;
  readonly logins: Logins;

  /** Errors of writes that are believed, whoever the caller is. */
  readonly believed: ReadonlySet<string>;

  /** The znode below which the run stayed in a shared ensemble. The rest of the tree is unknown. */
  readonly root: string | undefined;
}
