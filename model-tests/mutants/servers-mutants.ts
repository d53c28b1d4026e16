/**
 * Safety rules of failover, moves, leases, leadership transfer and reconfig, each deleted once from production's code. A
 * mutant runs a copy of the build with one edit, so no rule needs a hook for it.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { copyBuildWith, type Edit } from "../../src/testing/support/edited-build.ts";
import type { Mutant } from "../checker/check.ts";
import type { runSchedule } from "../models/servers/run.ts";
import {
  ANY_FAULT,
  DEPOSED,
  LATE_WRITE,
  LEADERLESS,
  LOCK_AT_FOLLOWER,
  LOCK_AT_LEADER,
  SAME_EPOCH,
  SHRINK,
  SNAPSHOT,
  serversBoundsText,
  TRANSFER,
  TRUNCATION,
  TWO_CRASHES,
} from "../models/servers/servers-checks.ts";
import { type ServersBounds, serversModel } from "../models/servers/servers-model.ts";

export interface Deletion extends Edit {
  readonly name: string;
  readonly story: string;
  readonly bounds: ServersBounds;
  readonly killer: string;
  /** Number of faults in the shortest counterexample. */
  readonly faults: number;
}

const SERVING_CHART = "spec/serving/serving.machine.js";
const WRITE_CHART = "spec/serving/forwarded-write.machine.js";
const LEASE_CHART = "spec/serving/lease-renewal.machine.js";
const REQUESTS = "src/server/requests";
const REPLICATION = "src/server/replication";

export const SERVERS_DELETIONS: readonly Deletion[] = [
  {
    name: "the next history does not answer a write in doubt",
    story: "So the write is submitted again, although it has taken effect.",
    file: WRITE_CHART,
    before: /COMMITTED: "#answered",\s+EPOCH_CHANGED/,
    after: "EPOCH_CHANGED",
    bounds: TWO_CRASHES,
    killer: "WritesInOrder",
    faults: 1,
  },
  {
    name: "a report extends leases before it is confirmed",
    story: "The follower is cut off, so the leader never gets the report.",
    file: LEASE_CHART,
    before: 'target: "#reported", actions: [effect("wait.begin"), effect("report.send")',
    after: 'target: "#confirmed", actions: [effect("report.send"), effect("leases.extend")',
    bounds: LOCK_AT_FOLLOWER,
    killer: "ConnectedMeansAlive",
    faults: 1,
  },
  {
    name: "replies to uncommitted txns are not held back",
    story: "A follower applies what it has logged when the next role begins, and the next leader may truncate it.",
    file: SERVING_CHART,
    before: 'TXN_APPLIED: "held"',
    after: "...applied",
    bounds: TWO_CRASHES,
    killer: "AcknowledgedIsCommitted",
    faults: 1,
  },
  {
    name: "a server without a leader keeps its clients",
    story: "They would read an old tree until their leases end.",
    file: SERVING_CHART,
    before: 'after: { keep: { target: "closed", actions: effect("clients.drop") } },',
    after: "",
    bounds: LEADERLESS,
    killer: "LeaderlessServerLetsGo",
    faults: 2,
  },
  {
    name: "requests stay paused after a failed transfer",
    story: "The leader goes on leading, and never takes another write.",
    file: `${REPLICATION}/leader/primary.js`,
    before: "this.#held = null;",
    after: "return;",
    bounds: TRANSFER,
    killer: "Recovers",
    faults: 2,
  },
  {
    name: "a write is submitted again in the same epoch",
    story: "Only the link had broken, and the leader still has the write.",
    file: WRITE_CHART,
    before: 'target: "givenUp"',
    after: "...submit",
    bounds: SAME_EPOCH,
    killer: "WritesInOrder",
    faults: 3,
  },
  {
    name: "clients stay through a truncation",
    story: "The replies that were held back are sent, although their txns are gone.",
    file: `${REPLICATION}/peer.js`,
    before: /clients\.close\(\);\s+return log\.truncate/,
    after: "return log.truncate",
    bounds: TRUNCATION,
    killer: "AcknowledgedIsCommitted",
    faults: 4,
  },
  {
    name: "clients stay through a snapshot",
    story: "A write that is in the snapshot is submitted again, and its changes fire no watches.",
    file: `${REPLICATION}/peer.js`,
    before: /clients\.close\(\);\s+return roles\.learner\?\.receiveSnapshot/,
    after: "return roles.learner?.receiveSnapshot",
    bounds: SNAPSHOT,
    killer: "WritesInOrder",
    faults: 2,
  },
  {
    name: "the move of a session is no txn",
    story: "The next leader does not know of the move, and takes a write from a server that was frozen.",
    file: `${REPLICATION}/leader/primary.js`,
    before: "if (valid) {",
    after: "if (false) {",
    bounds: LATE_WRITE,
    killer: "NoWriteReturns",
    faults: 2,
  },
  {
    name: "the leader takes a write from before a move",
    story: "The write waited at a frozen server, or on its way to the leader.",
    file: "src/server/sessions/session-tracker.js",
    before: "applied < session.movedAt",
    after: "false",
    bounds: LATE_WRITE,
    killer: "NoWriteReturns",
    faults: 2,
  },
  {
    name: "a move does not end the older connection",
    story: "Its server submits the write of that connection to the next leader.",
    file: `${REQUESTS}/connection/session-opening.js`,
    before: "!awaitsSession[connection.state] || ++connection.moves > 1",
    after: "false",
    bounds: LATE_WRITE,
    killer: "NoWriteReturns",
    faults: 3,
  },
  {
    name: "output never waits for a lease",
    story: "Events keep a client connected whose own packets vanish, so the lock gets two holders.",
    file: `${REQUESTS}/client-service.js`,
    before: "this.leases.holdsOutput(connection, this.#options.environment.monotonicMs())",
    after: "false",
    bounds: LOCK_AT_FOLLOWER,
    killer: "ConnectedMeansAlive",
    faults: 1,
  },
  {
    name: "a leader renews leases without a quorum",
    story: "It is deposed and does not know it, and the next leader expires the session.",
    file: `${REPLICATION}/leader/leadership-proof.js`,
    before: "this.#confirmations.push({ round: this.#roundsWanted, complete });",
    after: "complete();",
    bounds: LOCK_AT_LEADER,
    killer: "ConnectedMeansAlive",
    faults: 1,
  },
  {
    name: "a follower renews leases by itself",
    story: "It is cut off, and answers pings until syncLimit has passed.",
    file: `${REQUESTS}/connection/leases.js`,
    before: 'mode === "standalone" ||',
    after: 'mode === "standalone" || mode === "follower" ||',
    bounds: LOCK_AT_FOLLOWER,
    killer: "ConnectedMeansAlive",
    faults: 1,
  },
  {
    name: "a deposed leader answers a sync",
    story: "ZOOKEEPER-1675, on whole servers.",
    file: `${REPLICATION}/leader/leadership-proof.js`,
    before: "sync.round > this.#roundsProven ||",
    after: "",
    bounds: DEPOSED,
    killer: "SyncSeesAcknowledgedWrites",
    faults: 1,
  },
  {
    name: "the primary does not tell of a proposed reconfig",
    story: "So the reconfig is committed without a quorum of the new configuration.",
    file: `${REPLICATION}/leader/primary.js`,
    before: 'reconfig.proposed(body.data?.toString("utf8") ?? "");',
    after: ";",
    bounds: SHRINK,
    killer: "CommitHasQuorum",
    faults: 1,
  },
  {
    name: "a failed transfer keeps its txn from the others",
    story: "The next txn gets the same zxid.",
    file: "src/server/leadership-transfer.js",
    before: "paused.leader.broadcast?.propose(paused.last, paused.follower);",
    after: ";",
    bounds: TRANSFER,
    killer: "AcknowledgedIsCommitted",
    faults: 2,
  },
  {
    name: "a leader commits what one server has logged",
    story: "Its own disk is enough.",
    file: `${REPLICATION}/leader/leader-broadcast.js`,
    before: "this.#ackedUpTo.set(from, zxid);",
    after: "this.#ackedUpTo.set(from, zxid); this.commitUpTo(zxid);",
    bounds: ANY_FAULT,
    killer: "CommitHasQuorum",
    faults: 0,
  },
  {
    name: "a follower forgets the txns that it has not seen committed",
    story: "ZOOKEEPER-2845: they are in its log, but not in the tree with which it leads.",
    file: `${REPLICATION}/peer.js`,
    before: "this.uncommitted = roles.learner?.close() ?? [];",
    after: "roles.learner?.close();",
    bounds: TWO_CRASHES,
    killer: "CommittedIsKept",
    faults: 1,
  },
  {
    name: "held output is sent before its connection is closed",
    story: "The truncation that closes the connection removes the txn which the reply shows.",
    file: `${REQUESTS}/client-service.js`,
    before: /this\.#connections\.flush\(effects, this\.#holds\);\s+this\.chart/,
    after: "this.#connections.flush(effects, () => false); this.chart",
    bounds: TRUNCATION,
    killer: "AcknowledgedIsCommitted",
    faults: 4,
  },
];

export const serversMutant = (deletion: Deletion): Mutant => ({
  ...deletion,
  bounds: serversBoundsText(deletion.bounds),
  depth: deletion.faults + 1,
  load: async () => serversModel(deletion.bounds, await runWith(deletion)),
});

export const SERVERS_MUTANTS: readonly Mutant[] = SERVERS_DELETIONS.map(serversMutant);

async function runWith(edit: Edit): Promise<typeof runSchedule> {
  // The copy lies in the checkout, where it finds the packages.
  const build = mkdtempSync(inCheckout("build/mutant-"));
  try {
    copyBuildWith(edit, build, ["spec", "src", "model-tests/models/servers", "model-tests/simulator"]);
    return (await import(pathToFileURL(join(build, "model-tests/models/servers/run.js")).href)).runSchedule;
  } finally {
    rmSync(build, { recursive: true });
  }
}
