/**
 * Where each event of each chart comes from. The diagrams colour an event by its source; servers do
 * not use these tables. There is one table for each chart in charts.ts, and it does not compile
 * unless it lists exactly the events of that chart.
 */

import type { ClientConnectionEvent } from "./connection/client-connection.machine.ts";
import type { ServerConnectionEvent } from "./connection/server-connection.machine.ts";
import type { ElectionEvent } from "./election/counting.ts";
import type { TransferEvent } from "./ensemble/leadership-transfer.machine.ts";
import type { LearnerHandlerEvent } from "./ensemble/learner-handler.machine.ts";
import type { LoginEvent } from "./ensemble/login.machine.ts";
import type { ObservedServerEvent } from "./ensemble/observed-server.machine.ts";
import type { ReconfigEvent } from "./ensemble/reconfig.machine.ts";
import type { StandingEvent } from "./ensemble/standing.machine.ts";
import type { PeerEvent } from "./peer/setup.ts";
import type { ContenderEvent } from "./recipes/contender.machine.ts";
import type { ForwardedWriteEvent } from "./serving/forwarded-write.machine.ts";
import type { ServingEvent } from "./serving/serving.machine.ts";
import type { LeaseEvent } from "./session/lease-renewal.machine.ts";
import type { SessionEvent } from "./session/session.machine.ts";
import type { WriteAccessEvent } from "./session/write-access.machine.ts";
import type { RecoveryEvent } from "./storage/recovery-setup.ts";
import type { StorageEvent } from "./storage/storage.machine.ts";
import type { SuspicionEvent } from "./suspicion/suspicion.machine.ts";

/**
 * - "wire": a packet, or a connection that opens or ends.
 * - "disk": an answer of the storage.
 * - "clock": a timeout.
 * - "inside": another part of the same server, or the program that uses the client.
 */
export type EventSource = "wire" | "disk" | "clock" | "inside";

/** A source for each type in a chart's union of events. */
type Sources<Event extends { readonly type: string }> = Readonly<
  Record<Event["type"], EventSource>
>;

export const PEER_EVENTS: Sources<PeerEvent> = {
  RECOVERED: "disk",
  STANDALONE_REFUSED: "disk",
  TREE_DIFFERS: "wire",
  EPOCH_OVERTAKEN: "wire",
  STORAGE_FAILED: "disk",
  MEMBERSHIP_CHANGED: "inside",
  ACCEPTED_EPOCH_WRITTEN: "disk",
  CURRENT_EPOCH_WRITTEN: "disk",
  LOG_TRUNCATED: "disk",
  SNAPSHOT_RECEIVED: "wire",
  SNAPSHOT_TAKEN: "disk",
  HISTORY_LOGGED: "disk",
  SETTLED: "disk",
  LOG_APPENDED: "disk",
  ELECTED: "inside",
  LEADER_MISSED: "clock",
  LEADER_CONNECTED: "wire",
  LEADER_CONNECT_FAILED: "wire",
  LEADER_LOST: "wire",
  LEADERINFO: "wire",
  DIFF: "wire",
  TRUNC: "wire",
  SNAP: "wire",
  NEWLEADER: "wire",
  UPTODATE: "wire",
  PROPOSAL: "wire",
  COMMIT: "wire",
  INFORM: "wire",
  PING: "wire",
  SYNC: "wire",
  REVALIDATE: "wire",
  LEARNER_JOINED: "inside",
  EPOCH_ACKED: "inside",
  NEWLEADER_ACKED: "inside",
  LEARNER_LEFT: "inside",
  LISTEN_FAILED: "wire",
  QUORUM_LOST: "clock",
  OUTVOTED: "inside",
  DISK_UNUSABLE: "disk",
  COUNTER_EXHAUSTED: "inside",
  LEADERSHIP_TRANSFERRED: "wire",
  ACK: "wire",
  REQUEST: "wire",
  LEARNER_PING: "wire",
  LEARNER_REVALIDATE: "wire",
  LEARNER_CAUGHT_UP: "inside",
};

export const ELECTION_EVENTS: Sources<ElectionEvent> = {
  LOOK: "inside",
  NOTIFICATION: "wire",
  MEMBERSHIP_CHANGED: "inside",
  APPOINTED: "inside",
  CHANNEL_UP: "wire",
  CHANNEL_DOWN: "wire",
  EPOCH_ESTABLISHED: "inside",
};

export const STANDING_EVENTS: Sources<StandingEvent> = {
  RECOVERED: "disk",
  TREE_REPLACED: "wire",
  EPOCH_BEGUN: "inside",
  ACCEPTED: "inside",
};

export const LEARNER_HANDLER_EVENTS: Sources<LearnerHandlerEvent> = {
  FOLLOWERINFO: "wire",
  OBSERVERINFO: "wire",
  ACKEPOCH: "wire",
  ACK: "wire",
  REQUEST: "wire",
  PING: "wire",
  REVALIDATE: "wire",
  BAD_PACKET: "wire",
  EPOCH_ANNOUNCED: "inside",
  SYNCHRONIZE: "inside",
  SERVING: "inside",
  HISTORY_SENT: "wire",
  LEARNER_SILENT: "clock",
  LINK_CLOSED: "wire",
};

export const OBSERVED_SERVER_EVENTS: Sources<ObservedServerEvent> = {
  LEADERLESS: "inside",
  CHOSEN: "inside",
  MASTER_CONNECTED: "inside",
  MASTER_ACCEPTED: "inside",
  OBSERVING: "inside",
  MASTER_LOST: "inside",
  INQUIRY_CONNECTED: "wire",
  INQUIRY_ACCEPTED: "wire",
  INQUIRY_REFUSED: "wire",
  INQUIRY_CLOSED: "wire",
  TURN_ENDED: "inside",
  CLIENTS_ANSWERED: "inside",
};

export const RECONFIG_EVENTS: Sources<ReconfigEvent> = {
  WRITE: "wire",
  RECONFIG: "wire",
  PROPOSED: "inside",
  APPLIED: "inside",
  LOADED: "disk",
  ESTABLISHED: "inside",
  ROLE_ENDED: "inside",
};

export const LOGIN_EVENTS: Sources<LoginEvent> = {
  ACCEPTED: "wire",
  CONNECTED: "wire",
  RECEIVED: "wire",
  ENDED: "wire",
  CLOSED: "wire",
  WRITE: "inside",
  FINISH: "inside",
  INTRODUCTION_SENT: "inside",
  INTRODUCTION: "wire",
  BAD_INTRODUCTION: "wire",
  LOGIN_REQUEST: "wire",
  RIGHT_RESPONSE: "wire",
  WRONG_RESPONSE: "wire",
  CHALLENGE: "wire",
  SUCCESS: "wire",
  REFUSAL: "wire",
  OTHER_BYTES: "wire",
};

export const TRANSFER_EVENTS: Sources<TransferEvent> = {
  TRANSFER_ORDERED: "inside",
  ALL_COMMITTED: "inside",
  COUNTER_EXHAUSTED: "inside",
  SUCCESSOR_ACKED: "wire",
  SUCCESSOR_VOTED: "wire",
  SUCCESSOR_LOST: "wire",
  SUCCESSOR_UNREACHABLE: "wire",
  LEADERSHIP_LOST: "inside",
  ELECTION_BEGUN: "inside",
  LEADER_FOUND: "inside",
  STOP: "inside",
  QUORUM_UNREACHABLE: "wire",
  CLIENTS_DISCONNECTED: "wire",
};

export const SERVING_EVENTS: Sources<ServingEvent> = {
  ROLE_STARTED: "inside",
  ROLE_ENDING: "inside",
  LEADER_LOST: "inside",
  ROLE_ENDED: "inside",
  TXN_APPLIED: "inside",
};

export const FORWARDED_WRITE_EVENTS: Sources<ForwardedWriteEvent> = {
  WRITE_QUEUED: "wire",
  SYNC_QUEUED: "wire",
  MOVE_QUEUED: "wire",
  MOVE_CONFIRMED: "wire",
  LEADER_PRESENT: "inside",
  LEADER_LOST: "inside",
  EPOCH_CHANGED: "inside",
  EPOCH_CONTINUED: "inside",
  COMMITTED: "inside",
  SYNCED: "wire",
  ANSWERED_HERE: "inside",
  CONNECTION_ENDED: "inside",
};

export const LEASE_EVENTS: Sources<LeaseEvent> = {
  LEADER_FOUND: "inside",
  STARTED_ALONE: "inside",
  ROLE_ENDED: "inside",
  CLIENT_HEARD: "wire",
  OUTPUT_READY: "inside",
  RESPONSE_HELD: "inside",
  LEASE_INSPECTED: "clock",
  SESSION_EXPIRING: "wire",
  REPORT_DUE: "inside",
  REPORT_CONFIRMED: "wire",
  SESSION_REQUESTED: "wire",
  TURN_ENDED: "inside",
  CLIENTS_REMAIN: "inside",
  NO_CLIENT_REMAINS: "inside",
};

export const SERVER_CONNECTION_EVENTS: Sources<ServerConnectionEvent> = {
  WORD_ANSWERED: "wire",
  SESSION_REQUESTED: "wire",
  SESSION_CONFIRMED: "inside",
  SESSION_REFUSED: "inside",
  BAD_BYTES: "wire",
  REQUEST: "wire",
  IDENTITY_REQUIRED: "inside",
  IDENTIFIED: "wire",
  LOGIN_REFUSED: "wire",
  PAUSED: "inside",
  RESUMED: "inside",
  LAST_REQUEST: "wire",
  ENDED: "inside",
  FLUSHED: "wire",
  OVERFLOWED: "wire",
  SILENT: "clock",
  ROLE_ENDED: "inside",
  LEASE_ENDED: "inside",
  LOST: "wire",
};

export const SESSION_EVENTS: Sources<SessionEvent> = {
  CREATE_PROPOSED: "inside",
  INHERITED: "inside",
  KEPT_LOCAL: "inside",
  TOUCHED: "wire",
  RESUMED: "wire",
  WRITE: "wire",
  FLOOR_RAISED: "wire",
  TIME_LOST: "clock",
  CLOSE_PROPOSED: "inside",
  SESSION_OPENED: "inside",
  SESSION_CLOSED: "inside",
  UPGRADED: "inside",
  CLOSED_HERE: "wire",
  WRITE_LOST: "inside",
  ROLE_STARTED: "inside",
};

export const WRITE_ACCESS_EVENTS: Sources<WriteAccessEvent> = {
  RESUMED: "wire",
  MOVE_APPLIED: "inside",
  INPUT_EXHAUSTED: "inside",
  WRITE: "wire",
};

export const RECOVERY_EVENTS: Sources<RecoveryEvent> = {
  WRITES_SETTLED: "disk",
  LISTED: "disk",
  SNAPSHOT_WHOLE: "disk",
  SNAPSHOT_UNUSABLE: "disk",
  SNAPSHOT_LOADED: "disk",
  LOGS_EMPTY: "disk",
  LOGS_HOLD_TXNS: "disk",
  REPLAYED: "disk",
  CUT_MADE: "disk",
  FILES_SET_ASIDE: "disk",
  SNAPSHOT_CREATED: "disk",
  EPOCHS_READ: "disk",
  EPOCH_WRITTEN: "disk",
  DATA_REFUSED: "disk",
  DISK_FAILED: "disk",
};

export const CLIENT_CONNECTION_EVENTS: Sources<ClientConnectionEvent> = {
  SOCKET_CONNECTED: "wire",
  SOCKET_CLOSED: "wire",
  CONNECT_RESPONSE: "wire",
  LOGIN_REQUIRED: "inside",
  SESSION_ESTABLISHED: "wire",
  SESSION_REFUSED: "wire",
  SEND: "inside",
  REPLY: "wire",
  WATCH_EVENT: "wire",
  AUTH_REFUSED: "wire",
  PROTOCOL_VIOLATED: "wire",
  BACKOFF_PASSED: "clock",
  EXPIRY_PASSED: "clock",
  RENEWAL_REQUESTED: "inside",
  WRITABLE_SERVER_FOUND: "wire",
  SERVERS_CHANGED: "inside",
  CLOSE_REQUESTED: "inside",
  SESSION_CLOSED: "wire",
};

export const CONTENDER_EVENTS: Sources<ContenderEvent> = {
  CREATED: "wire",
  ANSWER_LOST: "wire",
  NODES_REMOVED: "wire",
  TURN_CAME: "wire",
  CONFIRMED: "wire",
  NODE_DELETED: "wire",
  DISCONNECTED: "wire",
  SESSION_ENDED: "wire",
  REFUSED: "wire",
  RELEASE_REQUESTED: "inside",
  CLIENT_ENDED: "inside",
};

export const SUSPICION_EVENTS: Sources<SuspicionEvent> = {
  NO_LEADER: "inside",
  LEADER_WORKS: "wire",
  LEADER_SUSPECTED: "clock",
  LEADER_CLAIMED: "wire",
  CANDIDATE_FOUND: "wire",
  EPOCH_OVERTAKEN: "wire",
  OTHER_HISTORY: "wire",
  HISTORY_ELSEWHERE: "wire",
  PAUSE_ENDED: "wire",
  WRITE_WAITS: "clock",
  WRITE_ENDED: "disk",
  DISK_FULL: "disk",
};

export const STORAGE_EVENTS: Sources<StorageEvent> = {
  RECOVER: "inside",
  DISTRUSTED: "inside",
  TREE_ARRIVES: "inside",
  COPY_LAGS: "inside",
  TREE_RECEIVED: "inside",
  SNAPSHOT_DUE: "inside",
  SNAPSHOT_REQUESTED: "inside",
  CLOSE: "inside",
  PURGE_DUE: "clock",
  RESTED: "clock",
  RECOVERY_ENDED: "disk",
  SNAPSHOT_ENDED: "disk",
  PURGE_ENDED: "disk",
  FILES_WHOLE: "disk",
  DAMAGE_FOUND: "disk",
  SNAPSHOT_COVERS: "disk",
  SCRUB_ENDED: "disk",
  WRITES_SETTLED: "disk",
  FAILED: "disk",
};
