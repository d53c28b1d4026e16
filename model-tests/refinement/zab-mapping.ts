/**
 * The refinement mapping: which actions of spec/proof/zab.ts a server takes when its disk changes,
 * when it sends a packet and when it shows a txn. It has no state but the abstract one, and serves
 * whole servers and the models of Zab alike. It chooses parameters, and decides nothing: only the
 * guards say whether a step is right.
 *
 * The parameters are named as in the proof: s is a server, l a leader, d and e are epochs, q is a
 * set of servers, and h is a history (a number in `Histories`). A `tree` is the history that a data
 * tree has applied.
 */
import * as zab from "../../spec/proof/zab.ts";
import { counterOf, epochOf, NO_EPOCH, NO_ZXID, type Zxid } from "../../spec/vocabulary.ts";
import { EMPTY, type Histories } from "../proof/histories.ts";
import { setOf } from "../proof/interpretation.ts";
import type { Actor } from "./actor.ts";

/** What a power failure would leave on a server's disk. */
export interface Durable {
  readonly acceptedEpoch: number;
  /** NO_EPOCH during a repair. */
  readonly currentEpoch: number;
  readonly history: number;
}

/** The kind of file that has changed. */
export type Cause = "snapshot" | "other";

/** The checksum of a txn that no leader has proposed. */
const UNKNOWN = -1;

export class ZabMapping {
  readonly #actor: Actor;
  readonly #histories: Histories;

  /** The id of this server. */
  readonly #s: number;

  constructor(actor: Actor, histories: Histories) {
    this.#actor = actor;
    this.#histories = histories;
    this.#s = actor.id;
  }

  /** The history that a zxid names: the proposals of its epoch's leader up to it. */
  historyAt(zxid: Zxid): number {
    if (zxid <= 0) return EMPTY;

    const found = this.#histories.upTo(this.#actor.get(zab.proposed, epochOf(zxid)), zxid);
    return this.#histories.zxidOf(found) === zxid
      ? found
      : this.#histories.extend(found, zxid, UNKNOWN);
  }

  // --- The disk

  /** Takes the actions that lead from the abstract disk to the real one. */
  diskChanged({ acceptedEpoch, currentEpoch, history: h }: Durable, cause: Cause): void {
    const actor = this.#actor;
    const s = this.#s;

    if (acceptedEpoch !== actor.get(zab.acceptedEpoch, s)) {
      actor.take("acceptEpoch", { s, e: acceptedEpoch });
    }

    // A server that is being repaired has no history to rely on, whatever its files contain.
    if (!actor.is(zab.intact, s)) {
      actor.attempt("loseHistory", { s, h });
    } else if (currentEpoch === NO_EPOCH) {
      actor.take("loseHistory", { s, h });
    } else {
      this.#historyChanged(h, cause);
    }

    const isSameEpoch = actor.is(zab.intact, s) && currentEpoch === actor.get(zab.currentEpoch, s);
    if (currentEpoch === NO_EPOCH || isSameEpoch) return;

    // Two actions write currentEpoch. If neither is possible, the failure is that of `enterEpoch`.
    const args = { s, e: currentEpoch };
    const catchesUp =
      actor.is(zab.intact, s) && !actor.can("enterEpoch", args) && actor.can("catchUpEpoch", args);
    actor.take(catchesUp ? "catchUpEpoch" : "enterEpoch", args);
  }

  #historyChanged(h: number, cause: Cause): void {
    const actor = this.#actor;
    const s = this.#s;
    const before = actor.get(zab.history, s);
    const e = actor.get(zab.acceptedEpoch, s);
    if (h === before) return;

    if (cause === "snapshot" && !this.#histories.isPrefix(h, before)) {
      actor.take("installSnapshot", { s, e, h });
      return;
    }

    if (!this.#histories.isPrefix(before, h)) {
      actor.take("truncate", { s, e, h });
      return;
    }

    // A leader that makes way for a later epoch may store that before its last txns.
    const from = actor.is(zab.synchronizing, s, e) ? e : actor.get(zab.currentEpoch, s);
    for (const txn of this.#histories.between(before, h)) {
      actor.take("append", { s, e: from, h: txn });
    }
  }

  /** The disk has changed in a way that the proof does not cover. */
  assumeDisk({ acceptedEpoch, currentEpoch, history }: Durable): void {
    const actor = this.#actor;
    const s = this.#s;
    actor.assume(zab.acceptedEpoch, [s], acceptedEpoch);
    actor.assume(zab.currentEpoch, [s], Math.max(0, currentEpoch));
    actor.assume(zab.intact, [s], currentEpoch !== NO_EPOCH);
    actor.assume(zab.history, [s], history);
  }

  /** The run begins after a leader has committed this history. */
  assumeCommitted(history: number): void {
    const e = epochOf(this.#histories.zxidOf(history));
    for (const variable of [zab.begun, zab.established]) this.#actor.assume(variable, [e], true);
    for (const variable of [zab.committed, zab.proposed]) {
      this.#actor.assume(variable, [e], history);
    }
  }

  // --- A follower

  /** The follower sends ACKEPOCH. Returns false if the packet says that it is no promise. */
  sendsAckEpoch(l: number, e: number, currentEpoch: number, lastZxid: Zxid): boolean {
    if (currentEpoch === NO_EPOCH || lastZxid === NO_ZXID) return false;
    this.#actor.take("promise", { s: this.#s, e, l, d: currentEpoch, h: this.historyAt(lastZxid) });
    return true;
  }

  /** The follower sends ACK: for a proposal, or for NEWLEADER if the zxid's counter is 0. */
  sendsAck(e: number, zxid: Zxid): void {
    const actor = this.#actor;
    const s = this.#s;
    if (counterOf(zxid) !== 0) {
      actor.take("ack", { s, e, h: this.historyAt(zxid) });
      return;
    }

    // UPTODATE is answered with the same packet again.
    const isRepeated = actor.is(zab.joined, s, e) && !actor.is(zab.synchronizing, s, e);
    if (!isRepeated) actor.take("ackNewLeader", { s, e: epochOf(zxid) });
  }

  // --- A leader

  /** The leader completes discovery. `counted` are the followers whose promises it relies on. */
  leads(e: number, counted: readonly number[], tree: number): void {
    this.#actor.take("lead", { l: this.#s, e, q: setOf([this.#s, ...counted]), h: tree });
  }

  /** The leader synchronizes s, which has h after a TRUNC or SNAP, or after all txns of a DIFF. */
  offers(e: number, s: number, h: number): void {
    this.#actor.take("synchronize", { l: this.#s, e, s, h });
  }

  /** The leader has a quorum for NEWLEADER. Its own acknowledgement needs no packet. */
  establishes(e: number): void {
    const actor = this.#actor;
    const l = this.#s;
    actor.attempt("ackNewLeader", { s: l, e });
    actor.take("establish", { l, e, q: actor.serversWhere((s) => actor.is(zab.joined, s, e)) });
  }

  /** The history that ends in this proposal; null if the leader has sent or logged it before. */
  newProposal(e: number, zxid: Zxid, checksum: () => number): number | null {
    const last = this.#actor.get(zab.proposed, e);
    return zxid > this.#histories.zxidOf(last)
      ? this.#histories.extend(last, zxid, checksum())
      : null;
  }

  proposes(e: number, h: number): void {
    this.#actor.take("propose", { l: this.#s, e, h });
  }

  /** The leader sends the COMMIT or applies the txn. Only the first time is the action `commit`. */
  commits(e: number, h: number): void {
    const actor = this.#actor;
    const l = this.#s;
    if (this.#histories.isPrefix(h, actor.get(zab.committed, e))) return;

    // The leader's own ack needs no packet.
    actor.attempt("ack", { s: l, e, h });
    const q = actor.serversWhere((s) => this.#histories.isPrefix(h, actor.get(zab.acked, s, e)));
    actor.take("commit", { l, e, h, q });
  }

  // --- Any server

  /** The server's clients can see this history from now on. */
  shows(e: number, tree: number): void {
    this.#actor.take("deliver", { s: this.#s, e, h: tree });
  }

  /** The server leaves its role and looks for a leader. */
  looks(): void {
    this.#actor.take("leave", { s: this.#s });
  }
}
