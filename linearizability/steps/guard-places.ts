/** Finds a guard in the sources of the proof, for the message about a step that breaks it. */
import { readdirSync, readFileSync } from "node:fs";
import { inCheckout } from "../../harness/checkout.ts";
import type { ActionName } from "../../spec/abstract-actions.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import type { WrongStep } from "./result.ts";

const FOLDER = "spec/proof";

/** How `Actor` begins its message: `ack(s = s3, e = 2) needs "h is on the disk"`. */
const BROKEN_GUARD = /(\w+)\(.*?\) needs ("[^"]+")/;

/** null if the message names no guard. */
export function guardIn(message: string): WrongStep["guard"] {
  const [, action, guard] = BROKEN_GUARD.exec(message) ?? [];
  if (guard === undefined) return null;

  const { about } = PROTOCOL.actions[action as ActionName];
  for (const file of readdirSync(inCheckout(FOLDER))) {
    const lines = readFileSync(inCheckout(`${FOLDER}/${file}`), "utf8").split("\n");
    const actionAt = lines.indexOf(`  ${action}: {`);
    if (actionAt < 0) continue;

    // A guard that several actions share stands above them, or in another file.
    const endAt = lines.indexOf("  },", actionAt);
    const guardAt = lines.slice(0, endAt).findLastIndex((line) => line.includes(`${guard}:`));
    const line = (guardAt < 0 ? actionAt : guardAt) + 1;
    return { action: action!, about, place: `${FOLDER}/${file}:${line}` };
  }
  return null;
}
