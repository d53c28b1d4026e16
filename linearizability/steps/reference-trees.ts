/**
 * The reference tree (spec/models) after each proposed txn of a real run. The simulator keeps a
 * copy for every txn, but a real run has too many txns and znodes for that. So only some txns have
 * a copy, and the tree after any other txn is computed from the nearest one.
 */
import { textOf } from "../../harness/requests/expected-writes.ts";
import { ZnodeTree } from "../../spec/models/znode-tree.ts";
import { counterOf, type SessionId, type Zxid } from "../../spec/vocabulary.ts";
import type { Txn } from "../../src/common/protocol/txn.ts";
import { writeOf } from "../history/logged-writes.ts";

const TXNS_PER_COPY = 2000;

/** The state after a txn. */
export interface Reference {
  readonly tree: ZnodeTree;
  readonly closedSessions: Set<SessionId>;
}

interface Proposal {
  readonly txn: Txn;
  readonly previous: Proposal | undefined;

  /** The number of txns up to this one. */
  readonly count: number;

  /** That of the latest proposal is passed on to the next one. */
  reference: Reference | null;
}

export class ReferenceTrees {
  readonly #proposals = new Map<number, Proposal>();

  has(zxid: Zxid): boolean {
    return this.#proposals.has(zxid);
  }

  /**
   * Adds a txn.
   * @param appliedZxid the last txn that the server which logs it has applied
   * @param check sees the state before the txn
   */
  add(txn: Txn, appliedZxid: Zxid, check: (before: Reference) => void): void {
    const continuesEpoch = counterOf(txn.zxid) > 1;
    const previous = this.#proposals.get(continuesEpoch ? txn.zxid - 1 : appliedZxid);
    const count = (previous?.count ?? 0) + 1;

    const passedOn = count % TXNS_PER_COPY === 0 ? null : previous?.reference;
    const reference = passedOn ?? referenceAfter(previous);
    if (passedOn) previous!.reference = null;

    check(reference);
    applyTo(reference, txn);
    this.#proposals.set(txn.zxid, { txn, previous, count, reference });
  }

  /** A copy of the state after this txn. A zxid that nobody has proposed names the empty tree. */
  at(zxid: Zxid): Reference {
    return referenceAfter(this.#proposals.get(zxid));
  }

  /** Applies the txn with this zxid, as it was proposed. */
  advance(reference: Reference, zxid: Zxid): void {
    const proposal = this.#proposals.get(zxid);
    if (proposal !== undefined) applyTo(reference, proposal.txn);
  }
}

function referenceAfter(proposal: Proposal | undefined): Reference {
  const txns: Txn[] = [];
  let nearest = proposal;
  for (; nearest?.reference === null; nearest = nearest.previous) txns.push(nearest.txn);

  const reference = {
    tree: nearest?.reference?.tree.clone() ?? new ZnodeTree(),
    closedSessions: new Set(nearest?.reference?.closedSessions),
  };
  for (const txn of txns.reverse()) applyTo(reference, txn);
  return reference;
}

function applyTo({ tree, closedSessions }: Reference, txn: Txn): void {
  const { sessionId: session, zxid, time } = txn;
  const write = writeOf(txn, textOf);
  if (write !== null) tree.write(write, { session, zxid, time });
  if (write?.op === "closeSession") closedSessions.add(session);
}
