/**
 * The parts from which the sentences about violations are built. A sentence first says what a
 * client saw, and then, after "But", why that is wrong. describe.ts has the short forms for
 * diagrams.
 */
import type { WatchEvent } from "../../history/format.ts";
import { isRead, Op, type Operations, Outcome } from "../../history/operations.ts";
import { describeAnswer, describeRequest, hex, quote } from "./describe.ts";

/** `write of "5" to /a`, to follow "the", "its" or a client's name. */
export function request(operations: Operations, i: number): string {
  const path = operations.created[i] ?? operations.path[i]!;
  const version = operations.version[i]!;
  const condition = version < 0 ? "" : ` (only if its version is ${version})`;

  switch (operations.op[i]!) {
    case Op.create:
      return `create of ${path}`;
    case Op.delete:
      return `delete of ${path}${condition}`;
    case Op.setData:
      return `write of ${quote(operations.data[i]!)} to ${path}${condition}`;
    case Op.getData:
    case Op.exists:
      return `read of ${path}`;
    case Op.getChildren:
      return `read of the children of ${path}`;
    case Op.sync:
      return "sync";
    case Op.closeSession:
      return "request to close the session";
    case Op.setWatches:
      return "request to restore its watches";
    default:
      return describeRequest(operations, i);
  }
}

/** `client 3's write of "5" to /a`. */
export function clientsRequest(operations: Operations, i: number): string {
  return `client ${operations.proc[i]}'s ${request(operations, i)}`;
}

/** What the client experienced: `read "5" from /a`. */
export function did(operations: Operations, i: number): string {
  const op = operations.op[i]!;
  const path = operations.path[i]!;
  const own = `its ${request(operations, i)}`;

  if (operations.outcome[i] === Outcome.info) return `got no response to ${own}`;
  if (isRead(op) && operations.err[i] === "NONODE") return `was told that ${path} does not exist`;
  if (operations.outcome[i] === Outcome.fail) return `got ${operations.err[i]} for ${own}`;

  const answer = describeAnswer(operations, i).replace("→ ", "");
  if (op === Op.getData) return `read ${quote(operations.data[i]!)} from ${path}`;
  if (op === Op.exists) return `was told that ${path} exists`;
  if (op === Op.getChildren) return `was told that ${path} has the children ${answer}`;
  return isRead(op) ? `got the response ${answer} to ${own}` : `was told that ${own} had succeeded`;
}

/** `Client 3 read "5" from /a`, to begin a sentence. */
export function clientDid(operations: Operations, i: number): string {
  return `Client ${operations.proc[i]} ${did(operations, i)}`;
}

/** What the zxid of an answer means. */
export function stateAt(zxid: number): string {
  return `the state after transaction ${hex(zxid)}`;
}

/** `/a was deleted`: what an event reports. */
export function describeChange({ type, path }: Pick<WatchEvent, "type" | "path">): string {
  if (type === "childrenChanged") return `the children of ${path} were changed`;
  return type === "dataChanged" ? `the data of ${path} was changed` : `${path} was ${type}`;
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
