/**
 * Reduces the state of a server in the Zab model to its "view": the role, epochs and histories that
 * the invariants read (spec/invariants/zab-view.ts).
 */

import type { Phase, ServerView } from "../../../../spec/invariants/zab-view.ts";
import { type PeerStateName, peerStates } from "../../../../spec/peer/peer.machine.ts";
import { type PeerContext, reportedZxid } from "../../../../spec/peer/setup.ts";
import { type Epoch, NO_EPOCH } from "../../../../spec/vocabulary.ts";
import { parseMembership } from "../../../../src/server/config/ensemble/membership.ts";
import { autoCreates } from "../layout.ts";
import type { MemberSetting } from "./member.ts";
import { ModelDisk } from "./model-disk.ts";
import type { ServerState } from "./server-state.ts";

export function serverView({ bounds, charts }: MemberSetting, state: ServerState): ServerView {
  const { self, disk, tree, window } = state;
  const path = charts.peer.path(charts.peer.parts.snapshots.intern(state.peer));
  const context = state.peer.context as PeerContext;
  const role = roleOf(path);
  const durable = new ModelDisk(disk, charts.recovery, { autoCreate: autoCreates(bounds) }).peek();

  // A server reports its epoch and last zxid in its votes, and to its leader during discovery.
  const reportsHistory = peerStates.matches(path, "looking") || phaseOf(path) === "discovery";

  return {
    self,
    role: state.stopped ? "none" : role,
    phase: state.stopped ? "stopped" : phaseOf(path),
    syncStep: SYNC_STEPS[path] ?? null,
    leader: context.leader,
    epoch: role === "none" ? (0 as Epoch) : context.newEpoch,
    acceptedEpoch: disk.acceptedEpoch,
    currentEpoch: disk.damaged ? NO_EPOCH : disk.currentEpoch,
    durable,
    logged: loggedHistory(disk, durable),
    tree: context.treeInDoubt ? null : tree,
    committedLog: window,
    synchronized:
      path === "following.synchronization.awaitingUpToDate" ||
      path === "following.broadcast" ||
      path === "leading.broadcast",
    configurationVersion: state.members === null ? 0 : versionIn(state.members.text),
    reported:
      reportsHistory && !state.stopped
        ? { epoch: context.currentEpoch, zxid: reportedZxid(context) }
        : null,
  };
}

function roleOf(path: string): ServerView["role"] {
  if (peerStates.matches(path, "leading")) return "leading";
  return peerStates.matches(path, "following") ? "following" : "none";
}

/** The history that the disk will have once its pending writes are complete. */
function loggedHistory(
  disk: ServerState["disk"],
  durable: ServerView["durable"],
): ServerView["logged"] {
  if (disk.snapshot !== null) return disk.snapshot.tree;
  if (durable === null) return null;
  return [...durable, ...disk.writing, ...disk.gathered];
}

const versionIn = (configuration: string): number => parseMembership(configuration)?.version ?? 0;

function phaseOf(path: string): Phase {
  for (const phase of ["discovery", "synchronization", "broadcast"] as const) {
    if (
      peerStates.matches(path, `leading.${phase}`) ||
      peerStates.matches(path, `following.${phase}`)
    ) {
      return phase;
    }
  }
  return peerStates.matches(path, "failed") ? "stopped" : "looking";
}

/** The disk operation for which a follower waits in each of these states. */
const SYNC_STEPS: Readonly<Record<string, ServerView["syncStep"]>> = {
  "following.synchronization.truncating": "truncation",
  "following.synchronization.truncatingThenLogging": "truncation",
  "following.synchronization.persistingSnapshot": "snapshot",
  "following.synchronization.persistingSnapshotThenLogging": "snapshot",
  "following.synchronization.loggingHistory": "history",
} as const satisfies Partial<Record<PeerStateName, unknown>>;
