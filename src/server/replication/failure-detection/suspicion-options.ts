import {
  BEATS_OF_SILENCE,
  type suspicionMachine,
} from "../../../../spec/suspicion/suspicion.machine.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { ChartRunnersOptions, RunningChart } from "../../../common/charts/chart-runners.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import type { ServerConfig } from "../../config/config.ts";
import type { TxnLog } from "../../persistence/log/txn-log.ts";
import type { StorageHealth } from "../../persistence/storage-health.ts";
import type { ExpiryFloor } from "../../sessions/floor.ts";
import type { ElectionPort } from "../election/election-port.ts";
import type { ElectionRole } from "../election/election-role.ts";
import type { LeaderRole } from "../leader/leader-role.ts";
import type { LearnerRole } from "../learner/learner-role.ts";
import type { EnsembleMembership } from "../membership/ensemble-membership.ts";
import type { Replica } from "../replica/replica.ts";
import type { OwnHistory } from "../services/own-history.ts";
import type { PeerChart } from "../services/peer-chart.ts";

export interface SuspicionOptions extends ChartRunnersOptions {
  readonly config: ServerConfig;
  readonly storage: Pick<
    StorageHealth,
    "diskIsFull" | "awaitedWrite" | "progress" | "backlogBytes"
  >;
  readonly log: Pick<TxnLog, "catchUpMark">;
  readonly replica: Pick<Replica, "comparison">;
  readonly environment: Environment;
  readonly counters: ServerCounters;
  readonly logger: Logger;
  readonly identity: { readonly id: string | null };
  readonly history: Pick<OwnHistory, "ignores" | "ignoreVotesFor">;
  readonly floor: Pick<ExpiryFloor, "preVoted">;
  readonly port: ElectionPort;
  readonly peer: PeerChart;
  readonly roles: { readonly leader: LeaderRole | null; readonly learner: LearnerRole | null };
  readonly membership: Pick<EnsembleMembership, "quorum" | "has">;

  /** null on a standalone server, which only watches its disk. */
  readonly election: ElectionRole | null;

  /** The server that this learner has connected to. */
  learnsFrom(): ServerId | null;
}

export type SuspicionChart = RunningChart<typeof suspicionMachine>;

/** The interval of beats in ms. Without heartbeats, beats only watch the disk. */
export function beatMsOf({ suspectAfterMs, standalone, tickTimeMs }: ServerConfig): number {
  if (suspectAfterMs === 0 || standalone) return tickTimeMs / 2;
  return Math.ceil(suspectAfterMs / BEATS_OF_SILENCE);
}
