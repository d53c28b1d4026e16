/**
 * A `RoleServices` for tests of single roles: a real tree and committed log, a clock, and parts that
 * the test can replace.
 */

import { type PeerStateName, peerStates } from "../../../spec/peer/peer.machine.ts";
import type { ServerId } from "../../../spec/vocabulary.ts";
import { ChartRunners } from "../../common/charts/chart-runners.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { Timers } from "../../common/io/timers.ts";
import { ServerCounters } from "../../common/telemetry/counters.ts";
import { CommittedLog } from "../../server/replication/committed-log.ts";
import { PacketLink } from "../../server/replication/packet-link.ts";
import { ROLE_PARTS, type RoleParts } from "../../server/replication/peer.ts";
import type { PeerChart } from "../../server/replication/peer-chart.ts";
import { Replica } from "../../server/replication/replica.ts";
import { FIXED_MEMBERSHIP, type RoleServices } from "../../server/replication/role-services.ts";
import { Database } from "../../server/tree/database.ts";

const nothing = (): void => {};

export class TestRoleServices {
  nowMs = 0;
  readonly database = new Database({ digest: false, extendedTypes: true });
  readonly logMessages: LogMessage[] = [];
  /** Sockets that the role has closed. */
  readonly closed: number[] = [];
  readonly services: RoleServices<RoleParts>;

  constructor(parts: Partial<RoleServices<RoleParts>> = {}) {
    const counters = new ServerCounters(0);
    const logger = (line: LogMessage): void => void this.logMessages.push(line);
    const fixed = {
      self: 1 as ServerId,
      kind: "participant",
      standalone: false,
      servesObservers: false,
      quorum: { voters: [1, 2, 3] as ServerId[] },
      configText: "",
      membership: FIXED_MEMBERSHIP,
      identity: null,
      limits: {
        tickTimeMs: 2000,
        initLimitMs: 20_000,
        syncLimitMs: 10_000,
        maxPacketBytes: 2 ** 20,
        learnerMemoryBytes: 2 ** 29,
        readOnlyAfterMs: null,
      },
      state: new Replica({
        database: this.database,
        committedLog: new CommittedLog(),
        counters,
        environment: { wallMs: () => 0 },
        logger,
        tracer: null,
        storage: null as never,
        service: null as never,
        reconfigured: nothing,
      }),
      links: {
        connect: () => null,
        close: ({ socket }: PacketLink) => void this.closed.push(socket),
        listen: nothing,
        unlisten: nothing,
      },
      charts: new ChartRunners({
        timers: new Timers(nothing),
        unexpected: nothing,
        stepped: nothing,
      }),
      parts: ROLE_PARTS,
      counters,
      logger,
      tracer: null,
      nowMs: () => this.nowMs,
    };
    this.services = { ...fixed, ...parts } as unknown as RoleServices<RoleParts>;
  }

  link(socket: number): PacketLink {
    return new PacketLink(socket, this.nowMs);
  }
}

/**
 * Replaces the peer chart: remains in one of a leader's states, has the hot events `hot`, and only
 * records its inputs.
 */
export function restingPeer(
  state: PeerStateName,
  told: (event: object) => void = nothing,
  hot: object = {},
): PeerChart {
  return {
    done: false,
    hot,
    state,
    context: { acceptedEpoch: 0, newEpoch: 1 },
    matches: peerStates.matches.bind(null, state),
    hasTag: peerStates.hasTag.bind(null, state),
    send: told,
  } as unknown as PeerChart;
}
