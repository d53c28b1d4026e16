/** What a server does in each turn of its event loop, in a form for comparing two runs. */
import type { LogMessage } from "../../../src/common/io/environment.ts";
import type { Effect, Input } from "../../../src/common/io/inputs-and-effects.ts";

/** One turn of a server's event loop. */
export interface Turn {
  /** Since the start of the run. */
  readonly atMs: number;
  readonly server: number;

  /** What has led to the actions, in order. Causes are shown, but not compared. */
  readonly causes: Cause[];
  readonly actions: Action[];
}

export type Cause =
  /** `peer` is the host whose connection is accepted. */
  | { readonly type: "input"; readonly input: Input; readonly peer?: string | undefined }
  | { readonly type: "step"; readonly chart: string; readonly event: string; readonly to: string }
  | { readonly type: "changed code"; readonly place: string };

/** What can be seen of a server from outside: an effect, or the answer to a four-letter word. */
export interface Action {
  readonly type: Effect["type"] | "word";

  /** The fields of the effect, apart from its bytes and from ids that only the server knows. */
  readonly fields: Readonly<Record<string, string | number | boolean | null | undefined>>;
  readonly bytes?: Buffer;

  /** The id of a timer, which a refactoring may change. It is shown, but not compared. */
  readonly timer?: string;
}

/** The turns of a run, and the rules that its oracle has found broken. */
export interface Compared {
  readonly outcome: {
    readonly failures: readonly { readonly name: string; readonly detail: string }[];
  };
  readonly turns: readonly Turn[];
}

export function actionsOf(effects: readonly Effect[]): Action[] {
  // A timer that is not cleared matters only if the server acts when it fires.
  return effects.filter(({ type }) => type !== "timer.clear").map(actionOf);
}

/** Bytes are copied, because the server reuses their memory. */
function actionOf(effect: Effect): Action {
  const { type } = effect;
  switch (type) {
    case "socket.write":
      return { type, fields: { socket: effect.socket }, bytes: Buffer.from(effect.bytes) };

    case "timer.set":
      return { type, fields: { delayMs: effect.delayMs }, timer: effect.id };

    case "logger.write":
      return { type, fields: fieldsOfLogMessage(effect.logMessage) };

    case "process.exit":
      return { type, fields: { code: effect.code } };

    case "disk.write": {
      const { area, file, offset, sync, size, requires } = effect;
      const fields = { area, file, offset, sync, size, requires };
      return { type, fields, bytes: Buffer.concat(effect.bytes) };
    }

    case "disk.read": {
      const { area, file, offset, length } = effect;
      return { type, fields: { area, file, offset, length } };
    }

    case "disk.deflate": {
      const { area, file, level } = effect;
      return { type, fields: { area, file, level }, bytes: Buffer.from(effect.bytes) };
    }

    default: {
      const { type: _, id: __, ...fields } = { id: 0, ...effect };
      return { type, fields };
    }
  }
}

function fieldsOfLogMessage({ level, message, data }: LogMessage): Action["fields"] {
  return { level, message, data: JSON.stringify(data) };
}

export const areSame = (before: readonly Action[], now: readonly Action[]): boolean =>
  before.length === now.length && before.every((action, at) => isSame(action, now[at]!));

/** This runs for every action of every run, so it avoids the slow `isDeepStrictEqual`. */
export function isSame(before: Action, now: Action): boolean {
  if (before.type !== now.type) return false;
  for (const key in before.fields) if (before.fields[key] !== now.fields[key]) return false;
  for (const key in now.fields) if (before.fields[key] !== now.fields[key]) return false;
  return before.bytes === undefined || before.bytes.equals(now.bytes!);
}
