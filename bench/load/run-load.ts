/** Starts the load generator's process, sends its mission and waits for the result. */

import { fileURLToPath } from "node:url";
import { execaNode } from "execa";
import type { FromGenerator, Mission, Moment, OutcomeOf } from "./jobs/job.ts";

const GENERATOR = fileURLToPath(new URL("./generator.js", import.meta.url));
/** Time limit in ms for everything of unknown duration: creating znodes, opening sessions. */
const PATIENCE_MS = 120_000;
/** Additional time per session: a busy machine opens and closes them this slowly. */
const PER_SESSION_MS = 20;

type Acts = { readonly [M in Moment]?: () => Promise<void> | void };

/**
 * @param acts actions at certain moments of the mission, which waits for them
 * @throws Error if a session failed, or the load did not end in time
 */
export async function runLoad<M extends Mission>(mission: M, acts: Acts = {}): Promise<OutcomeOf[M["kind"]]> {
  const child = execaNode(GENERATOR, {
    stdio: "inherit",
    ipc: true,
    ipcInput: mission as object,
    timeout: Math.ceil(givenMs(mission)),
    reject: false,
  });
  // Leaving the loop closes the channel, which ends the generator.
  for await (const message of child.getEachMessage() as AsyncIterable<FromGenerator>) {
    if ("outcome" in message) return message.outcome as OutcomeOf[M["kind"]];
    if ("failure" in message) throw new Error(message.failure);
    await acts[message.moment]?.();
    // If the generator has ended meanwhile, its next message or its exit code gives the reason.
    await child.sendMessage("go on").catch(() => {});
  }
  const { timedOut, exitCode } = await child;
  throw new Error(timedOut ? "The load does not come to its end" : `The load generator ended with code ${exitCode}`);
}

function givenMs(mission: Mission): number {
  if (mission.kind === "load") return mission.warmUpMs + mission.windowMs + PATIENCE_MS;
  if (mission.kind === "turns") return mission.loads.length * PATIENCE_MS;
  if (mission.kind === "sessions") return mission.holdMs + mission.count * PER_SESSION_MS + PATIENCE_MS;
  if (mission.kind === "fan-out") return mission.watchers * PER_SESSION_MS + PATIENCE_MS;
  return PATIENCE_MS;
}
