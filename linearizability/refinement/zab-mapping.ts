/**
 * The refinement mapping: which actions of spec/proof/zab.ts a server takes when its disk changes,
 * when it sends a packet and when it shows a txn. It has no state but the abstract one, and serves
 * whole servers and the models of Zab alike. It chooses parameters, and decides nothing: only the
 * guards say whether a step is right.
 *
 * The parameters are named as in the proof: s is a server, l a leader, d and e are epochs, q and w
 * are sets of servers, and g and h are histories (numbers in `Histories`). A `tree` is the history
 * that a data tree has applied.
 */
import * as zab from "../../spec/proof/zab-state.ts";
import { counterOf, epochOf, NO_EPOCH, NO_ZXID, type Zxid } from "../../spec/vocabulary.ts";
import { EMPTY, type Histories } from "./abstract-state/histories.ts";
import { isIn, PHASE_NAMES, setOf } from "./abstract-state/interpretation.ts";
import type { Actor } from "./actor.ts";

/** What a power failure would leave on a server's disk. */
export interface Durable {
  readonly acceptedEpoch: number;
  /** NO_EPOCH during a repair. */
  readonly currentEpoch: number;
  readonly history: number;
}

/** The kind of file that has changed the history on the disk; "none" if that is as it was. */
export type Cause = "snapshot" | "other" | "none";

type Phase = (typeof PHASE_NAMES)[number];

/** The checksum of a txn that no leader has proposed. */
const UNKNOWN = -1;

/** The action of each packet with which a leader begins to send its history. */
const PLANS = { DIFF: "sendDiff", TRUNC: "sendTrunc", SNAP: "sendSnap" } as const;

const ARE_WITNESSES = "those in w are in q, and are witnesses";
const ENOUGH_WITNESSES = [
  "the servers outside w are no quorum of the last configuration",
  "the servers outside w are no quorum of the one before, unless the last one is committed",
];

/** How a run can leave the proof without a server's mistake. Each follows the word "after". */
const WITHOUT_WITNESSES = "an ensemble began anew without witnesses";
const FORGOTTEN_EPOCH = "an emptied server went back to an epoch that it had forgotten";

export class ZabMapping {
  readonly #actor: Actor;
  readonly #histories: Histories;

  /** The id of this server. */
  readonly #s: number;

  /** Ends the check of the run, because an assumption of the proof no longer holds. */
  readonly #leaveProof: (reason: string) => void;

  constructor(actor: Actor, histories: Histories, leaveProof: (reason: string) => void) {
    this.#leaveProof = leaveProof;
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

  #phaseOf(s: number): Phase {
    return PHASE_NAMES[this.#actor.get(zab.phase, s)]!;
  }

  // --- The disk

  /** Takes the actions that lead from the abstract disk to the real one. */
  diskChanged({ acceptedEpoch, currentEpoch, history }: Durable, cause: Cause): void {
    const actor = this.#actor;
    const s = this.#s;

    // An emptied server may accept an epoch that it has forgotten, but must not synchronize in it.
    const known = actor.get(zab.acceptedEpoch, s);
    if (actor.is(zab.emptied, s) && acceptedEpoch < known) {
      if (history !== EMPTY || currentEpoch > 0) this.#leaveProof(FORGOTTEN_EPOCH);
      return;
    }

    if (acceptedEpoch !== known) actor.take("acceptEpoch", { s, e: acceptedEpoch });

    if (currentEpoch === NO_EPOCH) {
      this.#historyChangedInRepair(history, cause);
      return;
    }

    this.#historyChanged(history, cause);
    const isRepairing = actor.is(zab.repairing, s);
    if (!isRepairing && currentEpoch === actor.get(zab.currentEpoch, s)) return;

    // Two actions write currentEpoch. If neither is possible, the failure is that of `enterEpoch`.
    this.#installIfUnchanged();
    const args = { s, e: currentEpoch };
    const catchesUp =
      !isRepairing && !actor.can("enterEpoch", args) && actor.can("catchUpEpoch", args);
    actor.take(catchesUp ? "catchUpEpoch" : "enterEpoch", args);
  }

  /** The disk says that the server has no vote, so a history that shrinks is being set aside. */
  #historyChangedInRepair(h: number, cause: Cause): void {
    const actor = this.#actor;
    const s = this.#s;
    const hasShrunk = !this.#histories.isPrefix(actor.get(zab.history, s), h);
    const hasLeadersTree = this.#phaseOf(s) === "installing" && h === actor.get(zab.offered, s);

    // A server may keep files that it has given up, until the leader's tree replaces them.
    if (cause === "none" && !hasLeadersTree) return;

    if (hasShrunk && !hasLeadersTree) {
      actor.take("giveUpFiles", { s });
      return;
    }

    // The files that are not renamed yet count for nothing.
    const isSettingAside = actor.is(zab.repairing, s) && this.#phaseOf(s) === "unconnected";
    if (!isSettingAside) this.#historyChanged(h, cause);
  }

  #historyChanged(h: number, cause: Cause): void {
    const actor = this.#actor;
    const histories = this.#histories;
    const s = this.#s;
    const before = actor.get(zab.history, s);
    if (h === before) return;

    const isOfferedTree = this.#phaseOf(s) === "installing" && h === actor.get(zab.offered, s);
    if (isOfferedTree || (cause === "snapshot" && !histories.isPrefix(h, before))) {
      actor.take("installSnapshot", { s, h });
      return;
    }

    if (!histories.isPrefix(before, h)) {
      actor.take("truncate", { s, h });
      return;
    }

    this.#installIfUnchanged();
    for (const txn of histories.between(before, h)) {
      actor.take("append", { s, g: this.historyAt(histories.zxidOf(txn)), h: txn });
    }
  }

  /** A SNAP of the history that the server has anyway is stored without a visible change. */
  #installIfUnchanged(): void {
    const s = this.#s;
    this.#actor.attempt("installSnapshot", { s, h: this.#actor.get(zab.history, s) });
  }

  /** The disk has changed in a way that the proof does not cover. */
  assumeDisk({ acceptedEpoch, currentEpoch, history }: Durable): void {
    const actor = this.#actor;
    const s = this.#s;
    actor.assume(zab.acceptedEpoch, [s], acceptedEpoch);
    actor.assume(zab.currentEpoch, [s], Math.max(0, currentEpoch));
    actor.assume(zab.emptied, [s], actor.is(zab.emptied, s) && currentEpoch <= 0);
    actor.assume(zab.repairing, [s], currentEpoch === NO_EPOCH);
    actor.assume(zab.alarmed, [s], currentEpoch === NO_EPOCH);
    actor.assume(zab.history, [s], history);
    actor.assume(zab.snapshot, [s], EMPTY);
    this.assumeUnconnected();
  }

  /** The run begins after a leader has committed this history. */
  assumeCommitted(history: number): void {
    const e = epochOf(this.#histories.zxidOf(history));
    for (const variable of [zab.begun, zab.established]) this.#actor.assume(variable, [e], true);
    for (const variable of [zab.committed, zab.proposed]) {
      this.#actor.assume(variable, [e], history);
    }
  }

  /** Forgets the server's last connection. That only disables actions, so it can hide nothing. */
  assumeUnconnected(): void {
    this.#actor.assume(zab.phase, [this.#s], PHASE_NAMES.indexOf("unconnected"));
  }

  // --- Repair

  /** Damage from outside has hit the server's files, and it has noticed that. */
  isDamaged(): void {
    this.#actor.take("damage", { s: this.#s });
  }

  /** The server begins an election, in which it has a vote only if it trusts its history. */
  judgesFiles({ hasHistory }: { readonly hasHistory: boolean }): void {
    const actor = this.#actor;
    const s = this.#s;

    if (!hasHistory) {
      actor.take("raiseAlarm", { s });

      // Any server without an alarm may be sending its notification now. `hearsOfLeader` keeps
      // those whose notifications have arrived, even if they have an alarm by then.
      actor.attempt("hearWitnesses", {
        s,
        q: actor.serversWhere((id) => !actor.is(zab.alarmed, id)),
      });
    } else if (actor.is(zab.alarmed, s)) {
      actor.take("withdrawAlarm", { s });
    }
  }

  /** The server's election has ended, because these servers have named a leader. */
  hearsOfLeader(from: readonly number[]): void {
    const actor = this.#actor;
    const s = this.#s;
    if (!actor.is(zab.alarmed, s)) return;

    const isWitness = (id: number) =>
      isIn(id, actor.get(zab.witnesses, s)) || !actor.is(zab.alarmed, id);
    actor.attempt("hearWitnesses", { s, q: setOf(from.filter(isWitness)) });
  }

  /** Lets the server give up its files on any evidence, where the proof or a model has no rule. */
  assumeWitnesses(): void {
    this.#actor.assume(
      zab.witnesses,
      [this.#s],
      this.#actor.serversWhere(() => true),
    );
  }

  /**
   * The server has stored that it has no vote. If it may give up its files, this is the moment at
   * which it does. Otherwise it must keep them.
   * @returns whether it has given them up
   */
  revokesVote(): boolean {
    this.#actor.attempt("giveUpFiles", { s: this.#s });
    return this.#actor.is(zab.repairing, this.#s);
  }

  // --- A lost disk

  /** All files of the stopped server are gone. */
  losesDisk(): void {
    const s = this.#s;
    this.#actor.attempt("loseDisk", { s, d: this.#actor.get(zab.acceptedEpoch, s) });
  }

  /**
   * The server makes a promise for e. If it is emptied, it may have accepted e or later epochs
   * before the loss. It forgets as many of those as the proof allows, and accepts e anew if it can.
   */
  #forgetEpochsFrom(e: number): void {
    const actor = this.#actor;
    const s = this.#s;
    const accepted = () => actor.get(zab.acceptedEpoch, s);
    const isEmpty = actor.is(zab.emptied, s) && actor.get(zab.history, s) === EMPTY;
    if (!isEmpty || this.#mayPromise(s, e)) return;

    for (let epoch = accepted(); epoch >= e && epoch === accepted(); epoch--) {
      for (const l of actor.servers) {
        if (!this.#mayStillWin(l, epoch)) actor.attempt("dropPromise", { s, e: epoch, l });
      }

      const isForgotten = !actor.servers.some((l) => actor.is(zab.promised, s, epoch, l));
      if (isForgotten) actor.attempt("loseDisk", { s, d: epoch - 1 });
    }

    actor.attempt("acceptEpoch", { s, e });
  }

  #mayStillWin(l: number, e: number): boolean {
    return this.#actor.get(zab.acceptedEpoch, l) < e || this.#mayPromise(l, e);
  }

  /** Whether the protocol lets s promise e now. */
  #mayPromise(s: number, e: number): boolean {
    return this.#actor.get(zab.acceptedEpoch, s) === e && this.#actor.is(zab.mayPromise, s);
  }

  // --- A follower

  /** The follower sends FOLLOWERINFO. */
  sendsInfo(l: number, acceptedEpoch: number): void {
    const actor = this.#actor;
    const s = this.#s;
    const d = actor.is(zab.emptied, s) ? actor.get(zab.acceptedEpoch, s) : acceptedEpoch;
    actor.take("connect", { s, l, d });
  }

  /** The follower sends ACKEPOCH. Returns false if the packet is no promise. */
  sendsAckEpoch(l: number, e: number, currentEpoch: number, lastZxid: Zxid): boolean {
    const actor = this.#actor;
    const s = this.#s;

    let isPromise = currentEpoch !== NO_EPOCH;
    if (actor.is(zab.emptied, s) && (isPromise || e < actor.get(zab.acceptedEpoch, s))) {
      // Forgetting an epoch ends the abstract connection.
      this.#forgetEpochsFrom(e);
      actor.attempt("connect", { s, l, d: actor.get(zab.acceptedEpoch, s) });

      // What the protocol does not let it send counts as lost, until a leader relies on it.
      if (e < actor.get(zab.acceptedEpoch, s)) return false;
      isPromise &&= this.#mayPromise(s, e);
    }

    if (lastZxid === NO_ZXID) {
      // A server whose directory is empty has had no files to give up.
      if (actor.get(zab.history, s) === EMPTY) actor.assume(zab.repairing, [s], true);
      actor.take("askForTree", { s, e });
      return false;
    }

    const h = this.historyAt(lastZxid);
    if (isPromise) actor.take("promise", { s, e, l, d: currentEpoch, h });
    actor.take("reportZxid", { s, e, h });
    return isPromise;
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
    if (this.#phaseOf(s) === "following") return;

    this.#installIfUnchanged();
    actor.take("ackNewLeader", { s, e: epochOf(zxid) });
  }

  // --- A leader

  /**
   * The leader completes discovery. `counted` are the followers whose promises it relies on.
   * `beginsAnew` says that it needs no witnesses: its ensemble is new, or an operator has said so.
   */
  leads(
    e: number,
    counted: readonly number[],
    tree: number,
    { beginsAnew }: { readonly beginsAnew: boolean },
  ): void {
    const actor = this.#actor;
    const l = this.#s;
    this.#forgetEpochsFrom(e);

    // The promise of an emptied server may be one that the protocol has not let it make.
    const hasPromised = (s: number) =>
      s === l ? this.#mayPromise(l, e) : actor.is(zab.promised, s, e, l);
    const present = [l, ...counted];
    let valid = present.filter((s) => hasPromised(s) || !actor.is(zab.emptied, s));

    // If it has promised both before and after the loss, the leader may have seen either promise.
    if (!actor.can("win", this.#winWith(valid, e, tree))) {
      valid = valid.filter(
        (s) => !actor.is(zab.emptied, s) || actor.get(zab.reportedEpoch, s, e) === 0,
      );
    }

    const args = this.#winWith(valid, e, tree);
    const hasWitnesses = ENOUGH_WITNESSES.every((guard) => actor.meets("win", args, guard));
    const hasLoss = present.some((s) => actor.is(zab.emptied, s));

    if (!hasWitnesses && hasLoss && beginsAnew) {
      this.#leaveProof(WITHOUT_WITNESSES);
    } else if (valid.length < present.length && !actor.can("win", args)) {
      for (const guard of ENOUGH_WITNESSES) actor.expect("win", args, guard);
      this.#leaveProof(FORGOTTEN_EPOCH);
    } else {
      actor.take("win", args);
      actor.take("lead", { l, e, h: tree });
    }
  }

  /** The arguments of `win` with these servers, and with all witnesses among them. */
  #winWith(servers: readonly number[], e: number, h: number) {
    const args = { l: this.#s, e, h, q: setOf(servers) };
    const isWitness = (s: number) =>
      this.#actor.meets("win", { ...args, w: setOf([s]) }, ARE_WITNESSES);
    return { ...args, w: setOf(servers.filter(isWitness)) };
  }

  /** The leader synchronizes s, which has h after a TRUNC or SNAP, or after all txns of a DIFF. */
  sendsPlan(plan: keyof typeof PLANS, e: number, s: number, h: number): void {
    const actor = this.#actor;
    const l = this.#s;
    const args = { l, e, s, g: actor.get(zab.historyInAck, s), h };

    const isAwaited =
      this.#phaseOf(s).startsWith("awaiting") &&
      actor.get(zab.leaderOf, s) === l &&
      actor.get(zab.syncEpoch, s) === e;
    if (isAwaited) {
      actor.take(PLANS[plan], args);
      return;
    }

    // The learner is an observer, or has left this connection. What it is sent must still be right.
    actor.expect(PLANS[plan], args, "h is the leader's committed history");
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
  commits(e: number, history: number): void {
    const actor = this.#actor;
    const histories = this.#histories;
    const l = this.#s;
    const committed = actor.get(zab.committed, e);
    if (histories.isPrefix(history, committed)) return;

    // A history that does not continue the committed one is passed as it is, and fails the guard.
    const isContinued = histories.isPrefix(committed, history);
    for (const h of isContinued ? histories.between(committed, history) : [history]) {
      // The leader's own ack needs no packet.
      actor.attempt("ack", { s: l, e, h });
      const q = actor.serversWhere((s) => histories.isPrefix(h, actor.get(zab.acked, s, e)));
      actor.take("commit", { l, e, h, q });
    }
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
