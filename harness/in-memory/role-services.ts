/**
 * Stand-ins for unit tests of a single role (a leader, a learner, an observer master). A role
 * reaches the rest of its server only through `RoleServices` and the peer chart, so both are
 * replaced here.
 */

import { type PeerStateName, peerStates } from "../../spec/peer/peer.machine.ts";
import { NO_ZXID, type ServerId } from "../../spec/vocabulary.ts";
import { ChartRunners } from "../../src/common/charts/chart-runners.ts";
import type { LogMessage } from "../../src/common/io/environment.ts";
import { Timers } from "../../src/common/io/timers.ts";
import { OWN_VERSION } from "../../src/common/protocol/quorum/peer-version.ts";
import { ServerCounters } from "../../src/common/telemetry/counters.ts";
import { TimeSlice, TXN_SLICE_MS } from "../../src/common/time-slice.ts";
import type { LeaderServices } from "../../src/server/replication/leader/leader-services.ts";
import { PacketLink } from "../../src/server/replication/links/packet-link.ts";
import { CommittedLog } from "../../src/server/replication/replica/committed-log.ts";
import { Replica } from "../../src/server/replication/replica/replica.ts";
import { OwnStanding } from "../../src/server/replication/services/own-standing.ts";
import type { PeerChart } from "../../src/server/replication/services/peer-chart.ts";
import { FIXED_MEMBERSHIP } from "../../src/server/replication/services/role-services.ts";
import { Database } from "../../src/server/tree/database.ts";
import { type OwnServicesOptions, ownServices } from "./own-services.ts";

const nothing = (): void => {};

/** Services with a real tree and committed log, and a clock that the test sets. */
export class TestRoleServices {
  nowMs = 0;
  readonly database = new Database({ digest: false, extendedTypes: true });
  readonly logMessages: LogMessage[] = [];
  /** Sockets that the role has closed. */
  readonly closed: number[] = [];
  readonly services: LeaderServices;

  /** `parts` are added to the defaults or replace them. What neither provides is missing. */
  constructor(parts: Partial<LeaderServices> = {}) {
    const counters = new ServerCounters(0);
    const logger = (logMessage: LogMessage): void => {
      this.logMessages.push(logMessage);
    };

    const epochs: OwnServicesOptions["storage"]["epochs"] = {
      identity: null,
      isIdentityDurable: true,
      secret: null,
      storedCurrentEpoch: null,
      writeIdentity: (identity) => void Object.assign(epochs, { identity }),
      writeSecret: (secret) => void Object.assign(epochs, { secret }),
      writeEpochMetadata: nothing,
    };

    const defaults = {
      self: 1 as ServerId,
      kind: "participant",
      standalone: false,
      servesObservers: false,
      quorum: { voters: [1, 2, 3] as ServerId[] },
      configText: "",
      membership: FIXED_MEMBERSHIP,
      standing: new OwnStanding([], "member"),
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
        storage: { snapshots: { takeIfOwed: nothing } } as never,
        service: { isBehindWithEvents: false } as never,
        slice: new TimeSlice(() => 0, TXN_SLICE_MS),
        reconfigured: nothing,
      }),
      links: {
        connect: () => null,
        close: ({ socket }: PacketLink) => {
          this.closed.push(socket);
        },
        listen: nothing,
        unlisten: nothing,
      },
      charts: new ChartRunners({
        timers: new Timers(nothing),
        unexpected: nothing,
        stepped: nothing,
      }),
      counters,
      logger,
      tracer: null,
      nowMs: () => this.nowMs,
    };

    const services = { ...defaults, ...parts } as unknown as LeaderServices;
    const own = ownServices({
      ...services,
      membership: services,
      storage: { log: { committed: NO_ZXID, lacksMark: false, lastAppended: NO_ZXID }, epochs },
      database: this.database,
      peersVersion: OWN_VERSION,
      random: () => 0,
    });
    this.services = { ...own, ...services };
  }

  /** A link to another server, as if it had just been opened. */
  link(socket: number): PacketLink {
    return new PacketLink(socket, this.nowMs);
  }
}

/**
 * Replaces the peer chart with one that never leaves `state`, and passes its events to `onEvent`.
 * `hot` is its table of hot events: those that go directly to a handler, without the chart.
 */
export function stubPeerChart(
  state: PeerStateName,
  onEvent: (event: object) => void = nothing,
  hot: object = {},
): PeerChart {
  return {
    done: false,
    hot,
    state,
    context: { acceptedEpoch: 0, newEpoch: 1 },
    matches: peerStates.matches.bind(null, state),
    hasTag: peerStates.hasTag.bind(null, state),
    send: onEvent,
  } as unknown as PeerChart;
}
