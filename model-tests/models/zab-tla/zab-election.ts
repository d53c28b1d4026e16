/**
 * The actions of election, which is an oracle there, and of the two faults, translated from
 * ZooKeeper's Zab.tla under their names there. Server `i` acts. Each action reads the state `now`,
 * and emits a changed copy `next`; `at` has the position of each variable in them.
 */

import { DISCOVERY, FOLLOWING, LEADING, NULL_POINT } from "./zab-layout.ts";
import type { ZabStep } from "./zab-step.ts";

/** The oracle names a looking server as the leader. */
export function updateLeader(step: ZabStep, i: number): void {
  if (step.now[step.at.leaderOracle] === i + 1) return;

  const next = step.begin();
  next[step.at.leaderOracle] = i + 1;
  step.switchToLeader(i);
  step.finish("UpdateLeader", i);
}

/** A looking server asks the oracle, and follows or leads accordingly. */
export function followLeader(step: ZabStep, i: number): void {
  const oracle = step.now[step.at.leaderOracle] as number;
  if (oracle === NULL_POINT) return;

  const next = step.begin();
  if (oracle === i + 1) {
    step.switchToLeader(i);
  } else {
    next[step.at.state + i] = FOLLOWING;
    next[step.at.zabState + i] = DISCOVERY;
  }
  step.finish("FollowLeader", i);
}

// ---- Faults

/** The connection between leader `i` and its follower `j` times out. */
export function timeout(step: ZabStep, i: number, j: number): void {
  const at = step.at;
  const now = step.now;
  if (now[at.nTimeout]! >= step.bounds.timeouts || (now[at.learners + i]! & (1 << j)) === 0) return;
  if (now[at.state + j] !== FOLLOWING || now[at.connectInfo + j] !== i + 1) return;

  const next = step.begin();
  step.leaderLoses(i, j);
  next[at.nTimeout] = now[at.nTimeout]! + 1;
  step.finish("Timeout", i, j);
}

/** A server loses its role and its connections. It keeps its history, but not what is committed. */
export function restart(step: ZabStep, i: number): void {
  const at = step.at;
  const now = step.now;
  if (now[at.nRestart]! >= step.bounds.restarts) return;
  if (step.rules.restartNeedsTimeoutBudget && now[at.nTimeout]! >= step.bounds.timeouts) return;

  const next = step.begin();
  if (now[at.state + i] === LEADING) {
    step.leaderShutdown(i);
  } else if (now[at.state + i] === FOLLOWING) {
    const leader = now[at.connectInfo + i]! - 1;
    if (leader >= 0) {
      step.leaderLoses(leader, i);
    } else {
      step.followerShutdown(i);
      for (let from = 0; from < at.servers; from++) {
        next[at.msgs + from * at.servers + i] = step.values.emptyChannel;
      }
    }
  }

  next[at.committedIndex + i] = 0;
  next[at.committedZxid + i] = 0;
  if (!step.rules.acceptedEpochSurvivesRestart) next[at.acceptedEpoch + i] = 0;

  next[at.nTimeout] = now[at.nTimeout]! + 1;
  next[at.nRestart] = now[at.nRestart]! + 1;
  step.finish("Restart", i);
}
