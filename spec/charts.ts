/**
 * Every chart of the system. The diagrams (docs/charts), the parity tests
 * (model-tests/conformance/compiled-charts) and the shape rules use this list, so a chart that is
 * missing here is neither drawn nor checked.
 *
 * After adding a chart, add sample data for its events to
 * model-tests/conformance/compiled-charts/samples.ts, and run `npm run diagrams`.
 */
import type { AnyStateMachine } from "xstate";
import { clientConnectionMachine } from "./connection/client-connection.machine.ts";
import { serverConnectionMachine } from "./connection/server-connection.machine.ts";
import { electionMachine } from "./election/election.machine.ts";
import { leadershipTransferMachine } from "./ensemble/leadership-transfer.machine.ts";
import { learnerHandlerMachine } from "./ensemble/learner-handler.machine.ts";
import { loginMachine } from "./ensemble/login.machine.ts";
import { observedServerMachine } from "./ensemble/observed-server.machine.ts";
import { reconfigMachine } from "./ensemble/reconfig.machine.ts";
import { standingMachine } from "./ensemble/standing.machine.ts";
import {
  CLIENT_CONNECTION_EVENTS,
  CONTENDER_EVENTS,
  ELECTION_EVENTS,
  type EventSource,
  FORWARDED_WRITE_EVENTS,
  LEARNER_HANDLER_EVENTS,
  LEASE_EVENTS,
  LOGIN_EVENTS,
  OBSERVED_SERVER_EVENTS,
  PEER_EVENTS,
  RECONFIG_EVENTS,
  RECOVERY_EVENTS,
  SERVER_CONNECTION_EVENTS,
  SERVING_EVENTS,
  SESSION_EVENTS,
  STANDING_EVENTS,
  STORAGE_EVENTS,
  SUSPICION_EVENTS,
  TRANSFER_EVENTS,
  WRITE_ACCESS_EVENTS,
} from "./event-sources.ts";
import { peerMachine } from "./peer/peer.machine.ts";
import { contenderMachine } from "./recipes/contender.machine.ts";
import { forwardedWriteMachine } from "./serving/forwarded-write.machine.ts";
import { servingMachine } from "./serving/serving.machine.ts";
import { leaseRenewalMachine } from "./session/lease-renewal.machine.ts";
import { sessionMachine } from "./session/session.machine.ts";
import { writeAccessMachine } from "./session/write-access.machine.ts";
import { recoveryMachine } from "./storage/recovery.machine.ts";
import { storageMachine } from "./storage/storage.machine.ts";
import { suspicionMachine } from "./suspicion/suspicion.machine.ts";

/** A statechart, with what the diagrams say about it. */
export interface Chart {
  /** The heading under which build/charts/index.html lists it. */
  readonly role: "Ensemble" | "Sessions" | "Storage" | "Client";

  /** The diagram's heading: what the chart describes, and how many instances of it run. */
  readonly title: string;

  /** The xstate machine. Its `id` is the name of the diagram. */
  readonly machine: AnyStateMachine;

  /** Where each of its events comes from: the network, the disk, a clock, or the server itself. */
  readonly sources: Readonly<Record<string, EventSource>>;

  /**
   * What the chart is based on: a paper, classes of Apache ZooKeeper, or a page in
   * docs/design. The `meta.origin` of a state is more precise.
   */
  readonly origin: string;
}

/** All charts. */
export const charts: readonly Chart[] = [
  {
    role: "Ensemble",
    title: "A server's whole life in its ensemble; one per server.",
    machine: peerMachine,
    sources: PEER_EVENTS,
    origin: "Zab (DSN 2011); QuorumPeer.java",
  },
  {
    role: "Ensemble",
    title: "Fast leader election; one per server.",
    machine: electionMachine,
    sources: ELECTION_EVENTS,
    origin: "Zab (DSN 2011) leaves the election to an oracle; FastLeaderElection.java",
  },
  {
    role: "Ensemble",
    title: "What starts an election while the leader's connections are open; one per server.",
    machine: suspicionMachine,
    sources: SUSPICION_EVENTS,
    origin:
      "Raft's PreVote and CheckQuorum; Omni-Paxos (EuroSys 2023); docs/design/failure-detection.md",
  },
  {
    role: "Ensemble",
    title: "Where a server's history comes from, and so what it is worth; one per server.",
    machine: standingMachine,
    sources: STANDING_EVENTS,
    origin: "Not in Apache ZooKeeper; docs/design/lineage.md",
  },
  {
    role: "Ensemble",
    title: "The leader's view of one learner; one per link.",
    machine: learnerHandlerMachine,
    sources: LEARNER_HANDLER_EVENTS,
    origin: "Zab (DSN 2011), the leader's steps; LearnerHandler.java",
  },
  {
    role: "Ensemble",
    title: "Whom an observer learns from, a follower or the leader; one per observer.",
    machine: observedServerMachine,
    sources: OBSERVED_SERVER_EVENTS,
    origin: "No paper; QuorumPeer.findLearnerMaster, Observer.java",
  },
  {
    role: "Ensemble",
    title:
      "How the configuration changes while the ensemble runs; " +
      "one per server, with reconfigEnabled.",
    machine: reconfigMachine,
    sources: RECONFIG_EVENTS,
    origin:
      "Dynamic Reconfiguration of Primary/Backup Clusters (ATC 2012); QuorumPeer.processReconfig",
  },
  {
    role: "Ensemble",
    title: "Authentication between two servers; one at each end of a connection, if enabled.",
    machine: loginMachine,
    sources: LOGIN_EVENTS,
    origin: "No paper; SaslQuorumAuthServer, SaslQuorumAuthLearner",
  },
  {
    role: "Ensemble",
    title: "How a leader passes the leadership on, and how a server stops; one per server.",
    machine: leadershipTransferMachine,
    sources: TRANSFER_EVENTS,
    origin: "Not in Apache ZooKeeper; docs/design/failover.md",
  },
  {
    role: "Sessions",
    title: "What a server does with its clients while its roles come and go; one per server.",
    machine: servingMachine,
    sources: SERVING_EVENTS,
    origin: "Not in Apache ZooKeeper; docs/design/failover.md",
  },
  {
    role: "Sessions",
    title: "A write or a sync on the server of its client; one per request.",
    machine: forwardedWriteMachine,
    sources: FORWARDED_WRITE_EVENTS,
    origin: "Not in Apache ZooKeeper; docs/design/failover.md",
  },
  {
    role: "Sessions",
    title: "How a server renews the leases of its clients; one per server.",
    machine: leaseRenewalMachine,
    sources: LEASE_EVENTS,
    origin: "Not in Apache ZooKeeper; docs/sessions.md",
  },
  {
    role: "Sessions",
    title: "One client's connection as its server sees it; one per socket.",
    machine: serverConnectionMachine,
    sources: SERVER_CONNECTION_EVENTS,
    origin: "ZooKeeper (ATC 2010), section 4.4; NIOServerCnxn.java",
  },
  {
    role: "Sessions",
    title: "A session as its tracker sees it; one per session.",
    machine: sessionMachine,
    sources: SESSION_EVENTS,
    origin: "ZooKeeper (ATC 2010), sections 2.1 and 4.4; SessionTrackerImpl.java",
  },
  {
    role: "Sessions",
    title: "Whether a connection may still write after its session has moved; one per socket.",
    machine: writeAccessMachine,
    sources: WRITE_ACCESS_EVENTS,
    origin: "Not in Apache ZooKeeper; docs/sessions.md",
  },
  {
    role: "Storage",
    title:
      "How a server comes back from its disk, and how TRUNC cuts its log; one per start or TRUNC.",
    machine: recoveryMachine,
    sources: RECOVERY_EVENTS,
    origin: "ZooKeeper (ATC 2010), section 4.3; FileTxnSnapLog.restore",
  },
  {
    role: "Storage",
    title: "The life of storage, and which of its jobs run together; one per server.",
    machine: storageMachine,
    sources: STORAGE_EVENTS,
    origin: "FileTxnSnapLog; TigerBeetle's scrubber; docs/design/repair.md",
  },
  {
    role: "Client",
    title: "A client's session, across all its connections.",
    machine: clientConnectionMachine,
    sources: CLIENT_CONNECTION_EVENTS,
    origin: "ZooKeeper (ATC 2010), section 4.4; ClientCnxn.java",
  },
  {
    role: "Client",
    title: "A contender for a lock, a permit or a leadership; one per call of such a recipe.",
    machine: contenderMachine,
    sources: CONTENDER_EVENTS,
    origin: "ZooKeeper (ATC 2010), section 2.4; docs/design/clients.md",
  },
];
