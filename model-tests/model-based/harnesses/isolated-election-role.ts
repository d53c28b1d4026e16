/**
 * A real ElectionRole with its port, but without a server around it. The test receives its outputs
 * and sets the time in `nowMs`. The election harness uses it.
 */

import {
  ChartRunners,
  type ChartRunnersOptions,
} from "../../../src/common/charts/chart-runners.ts";
import { MessageLog } from "../../../src/common/telemetry/message-log.ts";
import { membershipOf } from "../../../src/server/config/config.ts";
import {
  ElectionPort,
  type ElectionPortOptions,
} from "../../../src/server/replication/election/election-port.ts";
import { ElectionRole } from "../../../src/server/replication/election/election-role.ts";
import { EnsembleMembership } from "../../../src/server/replication/membership/ensemble-membership.ts";
import type { ElectionServices } from "../../../src/server/replication/services/role-services.ts";
import { parsedConfig } from "./isolated-server.ts";

/** The ids of an ensemble's members, and of the server under test. */
export interface Electorate {
  readonly self: number;
  readonly voters: readonly number[];
  readonly observers: readonly number[];
}

/** Server 3 listens on host "s3". */
export const peerAt = (host: string): number => Number(host.slice(1));

export class IsolatedElectionRole {
  readonly role: ElectionRole;
  readonly port: ElectionPort;
  nowMs = 0;

  constructor(
    { self, voters, observers }: Electorate,
    options: Pick<ElectionPortOptions, "effects" | "tracer"> &
      ChartRunnersOptions &
      Pick<ElectionServices, "elected" | "outvoted">,
  ) {
    const lines = [
      "dataDir=/data",
      "clientPort=2181",
      "initLimit=5",
      "syncLimit=2",
      "standaloneEnabled=false",
    ];
    for (const id of voters) lines.push(`server.${id}=s${id}:2888:3888`);
    for (const id of observers) lines.push(`server.${id}=s${id}:2888:3888:observer`);
    const config = parsedConfig(self, lines);
    const membership = new EnsembleMembership(membershipOf(config));

    let socket = 2;
    this.port = new ElectionPort({
      ...options,
      config,
      membership,
      logger: () => {},
      messages: new MessageLog(1, () => this.nowMs),
      environment: { monotonicMs: () => this.nowMs, wallMs: () => 0, random: () => 0.5 },
      newSocket: () => {
        socket += 2;
        return socket;
      },
      voted: (_, deliver) => deliver({ inAnyRound: false }),
      history: { ignores: () => false },
      identity: { id: null, refuses: () => false },
      role: () => this.role,
      beatMs: 100,
      peerAppeared: () => {},
    });

    this.role = new ElectionRole({
      self: config.serverId,
      quorum: membership.quorum,
      charts: new ChartRunners(options),
      notifications: this.port,
      elected: options.elected,
      outvoted: options.outvoted,
    });
    this.role.chart.start();
  }
}
