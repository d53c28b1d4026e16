/**
 * Restores a client's watches on a new connection (ClientCnxn.primeConnection in Apache ZooKeeper).
 *
 * A server keeps watches per connection, so they are lost when the connection ends. The client
 * lists them in setWatches requests, together with the last zxid that it has seen. The server sets
 * them again, and sends an event at once for each one-shot watch whose node has changed since then.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { OpCode, Xid } from "../../common/protocol/opcodes.ts";
import { SetWatches, SetWatches2 } from "../../common/protocol/records.ts";
import { WATCH_KINDS, type WatchKind, type WatchRegistry } from "../watches.ts";
import { LENGTH_BYTES } from "./request.ts";

/**
 * A request is full when its paths have this many characters in total. Servers refuse frames that
 * are larger than jute.maxbuffer, which is 1 MiB by default.
 */
const MAX_BATCH_LENGTH = 128 * 1024;

/** The watched paths of one request, by the kind of watch. */
type Batch = Record<WatchKind, string[]>;

/**
 * Writes as many setWatches frames as the watches need. Each frame gets a reply of its own, and all
 * have the same reserved xid.
 * @param relativeZxid the zxid of the last reply that this client has received
 * @returns the opcode of each frame
 */
export function writeSetWatches(
  writer: JuteWriter,
  watches: WatchRegistry,
  relativeZxid: Zxid,
): readonly number[] {
  const ops: number[] = [];
  for (const batch of splitIntoBatches(watches)) {
    // Servers before 3.6 do not know setWatches2, so it is used only for persistent watches.
    const hasPersistent = batch.persistent.length > 0 || batch.recursive.length > 0;
    const op = hasPersistent ? OpCode.setWatches2 : OpCode.setWatches;

    const start = writer.offset;
    writer.int(0); // the length, which is filled in below
    writer.int(Xid.setWatches);
    writer.int(op);

    const oneShot = {
      relativeZxid,
      dataWatches: batch.data,
      existWatches: batch.exist,
      childWatches: batch.child,
    };
    if (hasPersistent) {
      SetWatches2.write(writer, {
        ...oneShot,
        persistentWatches: batch.persistent,
        persistentRecursiveWatches: batch.recursive,
      });
    } else {
      SetWatches.write(writer, oneShot);
    }

    writer.patchInt(start, writer.offset - start - LENGTH_BYTES);
    ops.push(op);
  }
  return ops;
}

function* splitIntoBatches(watches: WatchRegistry): Generator<Batch> {
  let batch = emptyBatch();
  let length = 0;

  for (const kind of WATCH_KINDS) {
    for (const path of watches.paths(kind)) {
      batch[kind].push(path);
      length += path.length;

      if (length >= MAX_BATCH_LENGTH) {
        yield batch;
        batch = emptyBatch();
        length = 0;
      }
    }
  }

  if (length > 0) yield batch;
}

function emptyBatch(): Batch {
  return { data: [], exist: [], child: [], persistent: [], recursive: [] };
}
