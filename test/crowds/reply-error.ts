/** Finds out whether a server has refused a request. */

import type { Reply } from "../../harness/wire/raw-client.ts";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { readMultiResponse } from "../../src/common/protocol/multi.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";

/**
 * The error code in the reply to a request with this opcode; 0 for success. The header of a refused
 * multi shows no error, so its first failed operation counts.
 */
export function replyError(opCode: number | undefined, { err, body }: Reply): number {
  const isMulti = opCode === OpCode.multi || opCode === OpCode.multiRead;
  if (err !== 0 || !isMulti) return err;

  for (const result of readMultiResponse(new JuteReader(body))) {
    if (result.type === OpCode.error && result.err !== 0) return result.err;
  }
  return 0;
}
