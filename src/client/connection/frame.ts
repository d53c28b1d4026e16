import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";

/** A single frame with its length. Requests of a session share one writer instead (request-stream.ts). */
export function frame(write: (writer: JuteWriter) => void): Buffer {
  const writer = new JuteWriter(64);
  writer.int(0);
  write(writer);
  writer.patchInt(0, writer.offset - 4);
  return writer.take();
}
