import type { Answer } from "../../../harness/requests/expected-writes.ts";
import {
  decodeRequest,
  decodeResponse,
  isKnown,
  type Request,
} from "../../../harness/wire/messages.ts";
import { JuteError, type JuteReader } from "../../../src/common/protocol/jute/jute-reader.ts";
import type { ListWithDataResponse } from "../../../src/common/protocol/keeper.ts";
import { KeeperOpCode, OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { RecordOf } from "../../../src/common/protocol/records.ts";

/** Whether a server with this setting takes requests with this opcode. */
export function isTaken(type: number, config: { readonly keeperExtensions: boolean }): boolean {
  const isKeepers = type === OpCode.check || type >= KeeperOpCode.filteredList;
  return isKnown(type) && (config.keeperExtensions || !isKeepers);
}

/** Reads the body of a request; null if the opcode is unknown or the body is malformed. */
export function readRequest(type: number, reader: JuteReader): Request | null {
  return unlessMalformed(() => decodeRequest(type, reader));
}

/** Reads the body of an answer; null if the rest of the frame is not exactly such an answer. */
export function readAnswer(type: number, err: number, reader: JuteReader): Answer | null {
  const answer =
    err === 0 && isKnown(type)
      ? unlessMalformed(() => withSortedLists(decodeResponse(type, reader)))
      : err;

  // A failed SASL step has a token too.
  if (type === OpCode.sasl) unlessMalformed(() => reader.buffer());
  return reader.remaining === 0 ? answer : null;
}

/** Children come in any order, so their Stats and data are sorted by the children's names. */
function withSortedLists(answer: object): object {
  if ("results" in answer) return { results: (answer.results as object[]).map(withSortedLists) };
  if (!("stats" in answer)) return answer;

  const { children, stats, data } = answer as RecordOf<typeof ListWithDataResponse>;
  const sorted = <T>(values: readonly T[]) =>
    values.length === children.length
      ? children.toSorted().map((name) => values[children.indexOf(name)])
      : values;
  return { ...answer, stats: sorted(stats), data: sorted(data) };
}

/** Returns null in place of a decoding error. */
export function unlessMalformed<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}
