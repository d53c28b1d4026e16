/**
 * The link between the charts and the proof. spec/proof describes the protocol as abstract actions.
 * A chart says which of those actions each of its parts implements, and linearizability/refinement
 * checks that running servers keep to it.
 *
 * The names are listed here so that a server need not load the proof.
 */

/** Fast leader election (spec/proof/election.ts). */
type ElectionAction = "stand" | "vote" | "elect";

/** Zab phase 1 (spec/proof/zab.ts). */
type DiscoveryAction = "acceptEpoch" | "promise" | "win" | "lead";

/** Zab phase 2 (spec/proof/synchronization.ts, and `establish` in zab.ts). */
type SynchronizationAction =
  | "connect"
  | "reportZxid"
  | "askForTree"
  | "sendDiff"
  | "sendTrunc"
  | "sendSnap"
  | "truncate"
  | "installSnapshot"
  | "append"
  | "enterEpoch"
  | "ackNewLeader"
  | "establish";

/** Zab phase 3 (spec/proof/zab.ts). */
type BroadcastAction = "propose" | "ack" | "commit" | "deliver";

/** The end of a role, and recovery from disk (spec/proof/zab.ts). */
type FailureAction = "leave" | "catchUpEpoch";

/** Damaged files (spec/proof/repair.ts). */
type RepairAction = "damage" | "raiseAlarm" | "withdrawAlarm" | "hearWitnesses" | "giveUpFiles";

/** Emptied servers (spec/proof/lost-disk.ts). */
type LostDiskAction = "loseDisk" | "dropPromise";

/** Sessions and their leases (spec/proof/lease.ts). */
type LeaseAction =
  "wait" | "follow" | "track" | "touch" | "expire" | "grantLease" | "renewLease" | "answer";

/** The connections of a session (spec/proof/moves.ts). */
type MoveAction = "attach" | "forward" | "admit" | "reportExpired";

/** The name of an action of the proof. */
export type ActionName =
  | ElectionAction
  | DiscoveryAction
  | SynchronizationAction
  | BroadcastAction
  | FailureAction
  | RepairAction
  | LostDiskAction
  | LeaseAction
  | MoveAction;

/**
 * The `meta` that names the actions which a part of a chart implements. Its meaning depends on that
 * part:
 * - A transition takes each of the actions within its step.
 * - A hot transition (see chart-actions.ts) may take them while its state is active.
 * - A state starts work that takes them later, such as a write to the disk. That work may outlast
 *   the state, and the process, but ends before the server looks for a leader again.
 */
export const implementing = (...actions: ActionName[]) => ({ implements: actions });

/** The actions that the `meta` of a state or a transition names; empty if it names none. */
export function actionsIn(meta: unknown): readonly ActionName[] {
  const declared = meta as Partial<ReturnType<typeof implementing>> | undefined;
  return declared?.implements ?? [];
}
