/** A server as the properties see it (spec/invariants/zab-view.ts). */

import type { Phase, ServerView } from "../../../../spec/invariants/zab-view.ts";
import { type PeerStateName, peerStates } from "../../../../spec/peer/peer.machine.ts";
import { type PeerContext, reportedZxid } from "../../../../spec/peer/setup.ts";
import { type Epoch, NO_EPOCH } from "../../../../spec/vocabulary.ts";
import { parseMembership } from "../../../../src/server/config/ensemble/membership.ts";
import type { MemberSetting } from "./member.ts";
import type { ServerState } from "./server-state.ts";

export function serverView({ charts, parts }: MemberSetting, state: ServerState): ServerView {
  const { self, disk, tree, window } = state;
  const path = charts.peer.path(charts.peer.parts.snapshots.intern(state.peer));
  const context = state.peer.context as PeerContext;
  const role = peerStates.matches(path, "leading")
    ? "leading"
    : peerStates.matches(path, "following")
      ? "following"
      : "none";
  const durable = new parts.Disk(disk, charts.recovery).peek();
  const pending = [...disk.writing, ...disk.gathered];
  const tells = peerStates.matches(path, "looking") || phaseOf(path) === "discovery";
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
    logged:
      disk.snapshot !== null
        ? disk.snapshot.tree
        : durable === null
          ? null
          : [...durable, ...pending],
    tree: context.treeInDoubt ? null : tree,
    committedLog: window,
    synchronized:
      path === "following.synchronization.awaitingUpToDate" ||
      path === "following.broadcast" ||
      path === "leading.broadcast",
    configurationVersion: state.members === null ? 0 : versionIn(state.members.text),
    reported:
      tells && !state.stopped ? { epoch: context.currentEpoch, zxid: reportedZxid(context) } : null,
  };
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

const SYNC_STEPS: Readonly<Record<string, ServerView["syncStep"]>> = {
  "following.synchronization.truncating": "truncation",
  "following.synchronization.truncatingThenLogging": "truncation",
  "following.synchronization.persistingSnapshot": "snapshot",
  "following.synchronization.persistingSnapshotThenLogging": "snapshot",
  "following.synchronization.loggingHistory": "history",
} as const satisfies Partial<Record<PeerStateName, unknown>>;
