/**
 * Mutants of the Zab model that each lack one rule of a repair. In a repair, a server with a
 * damaged log sets its files aside and fetches its leader's tree; it must keep its promised epoch,
 * and must not vote meanwhile (docs/decisions/0014-repair-from-peers.md). See zab-mutant.ts for the
 * fields.
 */

import { peerMachine } from "../../spec/peer/peer.machine.ts";
import { type Epoch, ZERO_ZXID } from "../../spec/vocabulary.ts";
import type { Recovered } from "../models/zab/server/model-disk.ts";
import { AutoCreatingDisk, DAMAGE } from "../models/zab/zab-searches.ts";
import { withGuards } from "./chart-variants.ts";
import type { ZabMutant } from "./zab-mutant.ts";

/** acceptedEpoch is set aside with the history. */
class ForgottenPromise extends AutoCreatingDisk {
  override recover(setsAside = false): Recovered | null {
    if (setsAside) this.now = { ...this.now, acceptedEpoch: 0 as Epoch };
    return super.recover(setsAside);
  }
}

/** Nothing on the disk says that the history is lost. */
class UnmarkedRepair extends AutoCreatingDisk {
  override recover(setsAside = false): Recovered | null {
    const recovered = super.recover(setsAside);
    if (!setsAside) return recovered;

    this.now = { ...this.now, epochMetadata: null };
    return super.recover();
  }
}

/** A damaged server reports the part of its history that it can read, here none. */
class VotingWhileDamaged extends AutoCreatingDisk {
  override recover(setsAside = false): Recovered | null {
    const recovered = super.recover(setsAside);
    if (recovered?.fact.damaged !== true) return recovered;

    const { damaged: _, ...rest } = this.now;
    this.now = { ...rest, log: [], snapshots: [[]] };
    return { ...recovered, fact: { ...super.recover()!.fact, lastZxid: ZERO_ZXID } };
  }
}

export const REPAIR_MUTANTS: readonly ZabMutant[] = [
  {
    name: "repair: a repair forgets the promise",
    story: "The repaired server joins a leader that it had helped to depose, and the two commit.",
    parts: { Disk: ForgottenPromise },
    bounds: DAMAGE,
    killer: "I3 LeaderLogCompleteness",
    depth: 27,
    checksKillerOnly: true,
  },
  {
    name: "repair: a repair sets acceptedEpoch aside",
    story: "The same variant, detected at the step that forgets.",
    parts: { Disk: ForgottenPromise },
    bounds: DAMAGE,
    killer: "D2 PromisesOutliveDamage",
    depth: 3,
  },
  {
    name: "repair: a repair does not revoke the vote",
    story:
      "The emptied directory counts as that of a new server, " +
      "which helps to elect a leader without a committed txn.",
    parts: { Disk: UnmarkedRepair },
    bounds: DAMAGE,
    killer: "D1 CommittedIsNotOutvoted",
    depth: 8,
    checksKillerOnly: true,
  },
  {
    name: "repair: a damaged server keeps what it can read",
    story: "It helps to elect a leader that lacks a txn which it had acknowledged.",
    parts: { Disk: VotingWhileDamaged },
    bounds: DAMAGE,
    killer: "I3 LeaderLogCompleteness",
    depth: 13,
    checksKillerOnly: true,
  },
  {
    name: "repair: damaged files are not set aside",
    story: "The server acknowledges a leader's history, but its next start would not find it.",
    parts: {
      Disk: AutoCreatingDisk,
      peer: withGuards(peerMachine, { filesAreDamaged: () => false }),
    },
    bounds: DAMAGE,
    killer: "I6 DurableBeforeAck",
    depth: 15,
    checksKillerOnly: true,
  },
];
