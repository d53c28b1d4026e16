/** Restores the client's watches on a new connection (SetWatches; ClientCnxn.primeConnection). */
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { OpCode, Xid } from "../../common/protocol/opcodes.ts";
import { SetWatches, SetWatches2 } from "../../common/protocol/records.ts";
import type { WatchKind, WatchRegistry } from "../watches.ts";

/** Total length of the paths per request, in characters: servers refuse frames above jute.maxbuffer (1 MiB). */
const BATCH = 128 * 1024;

const KINDS: readonly WatchKind[] = ["data", "exist", "child", "persistent", "recursive"];

/**
 * Writes as many setWatches frames as needed. Each gets one reply, all with the same xid.
 * @param relativeZxid zxid of the last reply that this client has received; the server reports later changes at once
 * @returns the opcode of each frame
 */
export function writeSetWatches(writer: JuteWriter, watches: WatchRegistry, relativeZxid: Zxid): readonly number[] {
  const ops: number[] = [];
  for (const batch of batches(watches)) {
    // Servers before 3.6 support only the three one-shot kinds.
    const persistent = batch.persistent.length > 0 || batch.recursive.length > 0;
    const op = persistent ? OpCode.setWatches2 : OpCode.setWatches;
    const start = writer.offset;
    writer.int(0);
    writer.int(Xid.setWatches);
    writer.int(op);
    const oneShot = { relativeZxid, dataWatches: batch.data, existWatches: batch.exist, childWatches: batch.child };
    if (persistent) {
      const { persistent: persistentWatches, recursive: persistentRecursiveWatches } = batch;
      SetWatches2.write(writer, { ...oneShot, persistentWatches, persistentRecursiveWatches });
    } else {
      SetWatches.write(writer, oneShot);
    }
    writer.patchInt(start, writer.offset - start - 4);
    ops.push(op);
  }
  return ops;
}

type Batch = Record<WatchKind, string[]>;

function* batches(watches: WatchRegistry): Generator<Batch> {
  let batch = emptyBatch();
  let length = 0;
  for (const kind of KINDS) {
    for (const path of watches.paths(kind)) {
      batch[kind].push(path);
      length += path.length;
      if (length < BATCH) continue;
      yield batch;
      batch = emptyBatch();
      length = 0;
    }
  }
  if (length > 0) yield batch;
}

function emptyBatch(): Batch {
  return { data: [], exist: [], child: [], persistent: [], recursive: [] };
}
