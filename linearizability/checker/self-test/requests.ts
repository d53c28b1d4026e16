/**
 * The requests that clients send in generated and scripted histories, and their conversion to
 * writes of the reference tree, which computes the answers.
 */

import { OPEN } from "../../../harness/wire/raw-requests.ts";
import type { CreateMode, SubWrite, Write } from "../../../spec/models/znode-tree.ts";
import type { Operation } from "../../history/format.ts";

/** An operation without its answer. */
export type ClientRequest = {
  [Op in Operation["op"]]: {
    readonly op: Op;
    readonly args: Extract<Operation, { op: Op }>["args"];
  };
}[Operation["op"]];

export function create(
  path: string,
  data: string | null,
  mode: Extract<CreateMode, string>,
): ClientRequest {
  return { op: "create", args: { path, data, mode } };
}

/** Converts a request to a write of the reference tree; null if it is not a write. */
export function writeOfRequest(asked: ClientRequest): Write | null {
  switch (asked.op) {
    case "create":
      return {
        op: "create",
        path: asked.args.path,
        data: asked.args.data,
        acl: OPEN,
        mode: asked.args.mode as CreateMode,
      };
    case "delete":
    case "setData":
    case "setACL":
      return { op: asked.op, ...asked.args } as Write;
    case "multi":
      return {
        op: "multi",
        ops: asked.args.ops.map(
          ({ op, args }): SubWrite =>
            op === "create"
              ? { op, ...args, acl: OPEN, mode: args.mode as CreateMode }
              : ({ op, ...args } as SubWrite),
        ),
      };
    case "closeSession":
      return { op: "closeSession" };
    default:
      return null;
  }
}
