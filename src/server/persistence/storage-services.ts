/** What `Storage` gives to each of its parts: the txn log, epochs, snapshots and scrubber. */
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { Database } from "../tree/database.ts";
import type { DiskClient } from "./disk-client.ts";
import type { StorageChart } from "./storage-chart.ts";
import type { RareFact, StorageConfig, StorageCounters, StorageFailure } from "./storage-facts.ts";

export interface StorageServices {
  readonly config: StorageConfig;
  /** The tree and the sessions in memory. */
  readonly database: Database;
  readonly disk: DiskClient;
  readonly chart: StorageChart;
  readonly environment: Environment;
  readonly logger: Logger;
  readonly counters: StorageCounters | undefined;

  /** Tells the rest of the server about something that has become durable. */
  readonly report: (fact: RareFact) => void;

  /** Stops the storage for good, and reports STORAGE_FAILED. */
  readonly fail: (failure: StorageFailure) => void;
}
