import type { Environment, Reporter } from "../../common/io/environment.ts";
import type { ServerCounters } from "../../common/telemetry/counters.ts";
import type { Database } from "../tree/database.ts";
import type { Audit } from "./audit.ts";
import type { ServingConfig } from "./serving-config.ts";

/** Parts of the server that the modules of this folder need. */
export interface ServingOptions {
  readonly database: Database;
  readonly environment: Environment;
  readonly report: Reporter;
  readonly config: ServingConfig;
  readonly counters: ServerCounters;
  /** null if the audit log is disabled. */
  readonly audit: Audit | null;
}
