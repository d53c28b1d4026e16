/** The disks with which servers start in the peer harness and in replays of the Zab model. */

import { createTxn, StorageHarness } from "../../../harness/in-memory/storage-harness.ts";
import type { PeerEvent } from "../../../spec/peer/setup.ts";
import {
  type Epoch,
  MAX_EPOCH,
  makeZxid,
  NO_EPOCH,
  NO_ZXID,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { FakeDisk, LOSES_UNSYNCED } from "../../../src/testing/host/fake-disk.ts";
import { Random } from "../../../src/testing/random.ts";

export interface DiskContent {
  /** Txns 1…n of epoch 1. */
  readonly txns: number;
  readonly acceptedEpoch: Epoch;
  readonly currentEpoch: Epoch;
  /** A bit of the log is flipped. */
  readonly damaged?: true;
  /** The voters that the files name. */
  readonly voters?: readonly number[];
}

/** A new directory, as reported by RECOVERED. */
export const EMPTY: DiskContent = { txns: 0, acceptedEpoch: 0 as Epoch, currentEpoch: 0 as Epoch };

/** The disk of a server that has promised an epoch which it never synchronized with. */
export const USED: DiskContent = { txns: 3, acceptedEpoch: 2 as Epoch, currentEpoch: 1 as Epoch };

export const OF_A_MEMBER: DiskContent = { ...USED, voters: [1, 2, 3] };

export const DAMAGED: DiskContent = { ...USED, damaged: true };

/** The disk of a server that has promised the last epoch that there is. */
export const EXHAUSTED: DiskContent = { ...USED, acceptedEpoch: MAX_EPOCH as Epoch };

export const lastZxidOf = ({ txns }: DiskContent): Zxid =>
  txns === 0 ? (0 as Zxid) : makeZxid(1, txns);

/** The first RECOVERED of a server with this disk. */
export function recoveredFrom(disk: DiskContent): Extract<PeerEvent, { type: "RECOVERED" }> {
  const { acceptedEpoch, currentEpoch, damaged } = disk;
  if (damaged) {
    return { type: "RECOVERED", lastZxid: NO_ZXID, acceptedEpoch, currentEpoch: NO_EPOCH, damaged };
  }
  return { type: "RECOVERED", lastZxid: lastZxidOf(disk), acceptedEpoch, currentEpoch };
}

const made = new Map<DiskContent, FakeDisk>();

/** A disk with this content. Each content is written once, and then copied. */
export function diskWith(content: DiskContent): FakeDisk {
  let disk = made.get(content);
  if (disk === undefined) {
    disk =
      content.acceptedEpoch === 0 ? new FakeDisk({ random: new Random(1) }) : writtenDisk(content);
    made.set(content, disk);
  }
  return disk.clone(LOSES_UNSYNCED);
}

function writtenDisk({
  txns,
  acceptedEpoch,
  currentEpoch,
  damaged,
  voters,
}: DiskContent): FakeDisk {
  const harness = StorageHarness.fresh();
  for (let counter = 1; counter <= txns; counter++) {
    const { zxid, entry, txn } = createTxn(makeZxid(1, counter));
    harness.storage.log.append(zxid, entry);
    harness.database.apply(txn);
  }
  harness.storage.log.flush();

  harness.storage.epochs.writeEpoch("acceptedEpoch", acceptedEpoch);
  harness.storage.epochs.writeEpoch(
    "currentEpoch",
    currentEpoch,
    voters ? JSON.stringify([{ voters }]) : null,
  );
  harness.settle();

  for (const name of damaged ? harness.logNames() : []) {
    const bytes = harness.disk.files("log").get(name)!;
    harness.disk.put("log", name, Buffer.from(bytes).fill(0xff, 40, 41));
  }
  return harness.disk;
}
