/** The common form of other systems' histories: processes invoke and complete one operation at a time. */
import { OperatingError } from "../../../src/common/errors.ts";

/**
 * BAD_LINE: not an event, or one that no model supports. NO_INVOKE: a completion without a request. BUSY: a process
 * invokes a second operation before the first is complete.
 */
export class ForeignError extends OperatingError<"BAD_LINE" | "NO_INVOKE" | "BUSY"> {}

export type Value = number | string | null | readonly Value[];

export interface ForeignEvent {
  readonly process: string;
  readonly type: "invoke" | "ok" | "fail" | "info";
  /** "read", "write", "cas", "get", "put", "append". */
  readonly f: string;
  readonly key: string;
  readonly value: Value;
  /** Line number, counted from 1. */
  readonly line: number;
}

/** An operation with its completion, if that is known. Times are positions in the history. */
export interface ForeignOperation {
  readonly process: string;
  readonly f: string;
  readonly key: string;
  /** Arguments of the request. */
  readonly asked: Value;
  readonly outcome: "ok" | "fail" | "info";
  /** Value in the completion. */
  readonly answer: Value;
  readonly call: number;
  readonly end: number;
  readonly line: number;
  /** Line of the completion; -1 if there is none. */
  readonly endLine: number;
}

/** Throws ForeignError. */
export function operationsOf(events: readonly ForeignEvent[]): ForeignOperation[] {
  const operations: ForeignOperation[] = [];
  const open = new Map<string, { readonly event: ForeignEvent; readonly call: number }>();
  const add = (event: ForeignEvent, call: number, end: number, completion: ForeignEvent | null): void => {
    const { process, f, key, value: asked, line } = event;
    const outcome = completion === null || completion.type === "invoke" ? "info" : completion.type;
    const answer = completion?.value ?? null;
    const endLine = completion?.line ?? -1;
    operations.push({ process, f, key, asked, outcome, answer, call, end, line, endLine });
  };
  for (const [at, event] of events.entries()) {
    const { process, type, line } = event;
    const begun = open.get(process);
    if (type === "invoke") {
      if (begun !== undefined) throw new ForeignError({ code: "BUSY", process, line });
      open.set(process, { event, call: at });
      continue;
    }
    if (begun === undefined) throw new ForeignError({ code: "NO_INVOKE", process, line });
    open.delete(process);
    add(begun.event, begun.call, type === "info" ? Number.POSITIVE_INFINITY : at, event);
  }
  for (const { event, call } of open.values()) add(event, call, Number.POSITIVE_INFINITY, null);
  return operations.sort((a, b) => a.call - b.call);
}
