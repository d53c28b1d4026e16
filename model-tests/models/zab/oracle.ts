/**
 * An oracle for elections: in one step, it produces any result that fast leader election can have.
 * This spares the searches of Zab all interleavings of votes, which ../election searches by itself.
 *
 * Servers are counted from 0, and a set of servers is a bit mask.
 */

import { NO_ZXID } from "../../../spec/vocabulary.ts";
import type { Words } from "../../model-checker/model.ts";
import type { ElectionSteps, Elections } from "./elections.ts";
import { actionOf, type ZabBounds } from "./layout.ts";
import type { ServerInfo } from "./machines.ts";

export class Oracle implements Elections {
  readonly #bounds: ZabBounds;

  constructor(bounds: ZabBounds) {
    this.#bounds = bounds;
  }

  successors(_: Words, steps: ElectionSteps): void {
    const { servers, epochs } = this.#bounds;

    // A new leader starts an epoch after those that were accepted, so elections end at the bound.
    let highest = 0;
    for (let i = 0; i < servers; i++) highest = Math.max(highest, steps.info(i).acceptedEpoch);

    for (let leader = 0; leader < servers; leader++) {
      const info = steps.info(leader);
      if (info.looking && info.quorumRule.canLead && highest < epochs) {
        this.#elect(steps, leader, info);
      }
      if (info.listening) this.#join(steps, leader);
    }
  }

  isQuiet(): boolean {
    return true;
  }

  isWithin(): boolean {
    return true;
  }

  // Not needed, since the oracle reads the servers' states.
  looks(): void {}
  serves(): void {}
  tidy(): void {}
  dies(): void {}

  /**
   * Tries each minimal quorum of looking servers; larger ones are covered by servers that join
   * later.
   */
  #elect(steps: ElectionSteps, leader: number, { vote, quorumRule }: ServerInfo): void {
    const { servers } = this.#bounds;
    for (let mask = 0; mask < 1 << servers; mask++) {
      if ((mask & (1 << leader)) === 0 || !isMinimal(quorumRule.quorums, mask, leader)) continue;
      if (!this.#isElectorate(steps, mask, vote)) continue;

      const next = steps.fresh();
      steps.elected(next, leader, leader);
      for (let server = 0; server < servers; server++) {
        if (server !== leader && (mask & (1 << server)) !== 0) steps.elected(next, server, leader);
      }
      steps.emit(next, actionOf("elect", leader, 0, mask));
    }
  }

  /** Whether all servers in `mask` look for a leader, and none has a better vote than `best`. */
  #isElectorate(steps: ElectionSteps, mask: number, best: ServerInfo["vote"]): boolean {
    for (let server = 0; server < this.#bounds.servers; server++) {
      if ((mask & (1 << server)) === 0) continue;
      const { looking, vote, quorumRule } = steps.info(server);

      // A server that has lost its history has no vote.
      if (!looking || vote.zxid === NO_ZXID) return false;

      if (this.#bounds.oracle === "any" || !quorumRule.isVoter) continue;
      if (vote.epoch > best.epoch || (vote.epoch === best.epoch && vote.zxid > best.zxid)) {
        return false;
      }
    }
    return true;
  }

  /** Any looking server may find a leader that is already elected. */
  #join(steps: ElectionSteps, leader: number): void {
    for (let server = 0; server < this.#bounds.servers; server++) {
      if (server === leader || !steps.info(server).looking || !steps.mayConnect(server, leader)) {
        continue;
      }

      const needsWitnesses = this.#bounds.seemsNew && steps.info(server).vote.epoch === 0;
      if (needsWitnesses && !this.#isNamedByQuorum(steps, leader)) continue;

      const next = steps.fresh();
      steps.elected(next, server, leader);
      steps.emit(next, actionOf("join", server, leader));
    }
  }

  /** In fast leader election, a late server waits for this (`revealsRunningEnsemble`). */
  #isNamedByQuorum(steps: ElectionSteps, leader: number): boolean {
    let mask = 0;
    for (let server = 0; server < this.#bounds.servers; server++) {
      if (steps.info(server).leader === leader) mask |= 1 << server;
    }
    return steps.info(leader).quorumRule.quorums[mask] === true;
  }
}

/** Whether the servers are a quorum, and none of them but the leader can be left out. */
function isMinimal(quorums: readonly boolean[], mask: number, leader: number): boolean {
  if (quorums[mask] !== true) return false;

  // `rest & -rest` is the lowest bit of `rest`, so this tries to leave out each server in turn.
  for (let rest = mask & ~(1 << leader); rest !== 0; rest &= rest - 1) {
    if (quorums[mask & ~(rest & -rest)] === true) return false;
  }
  return true;
}
