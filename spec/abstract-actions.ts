/** How charts refer to the actions in spec/proof. Servers load only these names. */

// biome-ignore format: one line per phase
export type ActionName =
  | "stand" | "vote" | "elect"
  | "acceptEpoch" | "promise" | "lead"
  | "synchronize" | "truncate" | "installSnapshot" | "append" | "enterEpoch" | "ackNewLeader" | "establish"
  | "propose" | "ack" | "commit" | "deliver"
  | "leave" | "catchUpEpoch" | "loseHistory"
  | "wait" | "follow" | "track" | "touch" | "expire" | "grantLease" | "renewLease" | "answer";

/**
 * The `meta` that names the actions which a part of a chart implements. model-tests/refinement
 * holds servers to it:
 * - A transition takes each of them within its step.
 * - A hot transition may take them while its state is active.
 * - A state starts work that takes them later, such as a write to the disk. That may outlast the
 *   state, and the process, but ends before the server looks for a leader again.
 */
export const implementing = (...actions: ActionName[]) => ({ implements: actions });

export const actionsIn = (meta: unknown): readonly ActionName[] =>
  (meta as Partial<ReturnType<typeof implementing>> | undefined)?.implements ?? [];
