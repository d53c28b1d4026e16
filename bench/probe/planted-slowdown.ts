/**
 * Loaded into our servers by `npm run bench -- --planted-slowdown`, to prove that the comparison
 * notices a slowdown. At the end of every turn of the event loop it wastes CPU time, so that a
 * server uses PLANTED_PERCENT more of it. PLANTED_BUILD is the build that the server runs.
 */
import { pathToFileURL } from "node:url";

/** The part of `Server` that is wrapped. */
interface Steps {
  step(input: { readonly type: string }, effects: unknown): void;
}

const share = Number(process.env["PLANTED_PERCENT"] ?? 0) / 100;
const build = process.env["PLANTED_BUILD"] ?? "";

let burntMicros = 0;

function usedMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** Spins until the wasted time is the planted share of the time for real work. */
function burn(): void {
  const used = usedMicros();
  const target = (used - burntMicros) * share;
  if (target <= burntMicros) return;

  const end = used + target - burntMicros;
  let now = used;
  while (now < end) now = usedMicros();
  burntMicros += now - used;
}

const { Server } = (await import(pathToFileURL(`${build}/src/server/server.js`).href)) as {
  readonly Server: { readonly prototype: Steps };
};

const { step } = Server.prototype;
Server.prototype.step = function (this: Steps, input, effects): void {
  step.call(this, input, effects);
  if (input.type === "TURN_ENDED") burn();
};
