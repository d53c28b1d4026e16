/** A violation that the zxid check finds both with logs and without them. */
import type { History } from "../../../history/history.ts";
import { hex } from "../../findings/describe.ts";
import { clientsRequest } from "../../findings/phrases.ts";
import type { Violation } from "../../findings/violation.ts";

/** The write `i` was answered with the zxid that the write `other` already has. */
export function duplicateZxid(
  { operations }: History,
  i: number,
  other: number,
  zxid: number,
): Violation {
  return {
    property: "Z3 total order",
    rule: "3 uniqueness",
    anomaly: "two writes with one zxid",
    summary:
      `The servers gave the same zxid, ${hex(zxid)}, to two writes: ` +
      `${clientsRequest(operations, other)}, and ${clientsRequest(operations, i)}. But each ` +
      "write must have its own place in the order.",
    ops: [i, other],
    line: operations.completeLine[i]!,
    zxid,
  };
}
