/**
 * Nemeses that aim at somebody's program instead of the servers. They cause the three things that
 * programs get wrong most often, and that healthy servers hide from most clients.
 */
import type { ProgramSession } from "../recording/program-faults.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";

/** The time for which a program can work between two of these faults. */
export const PROGRAM_REST_MS = 3000;

/** A lock may be free just now, so a fault waits this long for a session that holds one. */
const AWAIT_OWNER_MS = 1000;
const POLL_MS = 10;

/**
 * Two of ZooKeeper's usual ticks: one until the expiry, and one for a successor to begin its work.
 */
const BEYOND_TIMEOUT_MS = 4000;

/** The description of a fault names at most this many sessions. */
const MAX_NAMED = 3;

export const loseAnswers: Nemesis = {
  name: "lose-answers",
  about: "writes of the program take effect, but their connection breaks before the answer",
  kind: "clients",
  injectFault: (context, holdMs) => {
    const { program } = context;
    return context.fault([], "the next write or watch of each kind will lose its answer", {
      inject: () => program.loseAnswers(),
      during: async () => {
        await waitFor(context, () => program.hasBegun, Number.POSITIVE_INFINITY);
        await context.hold(holdMs);

        // Each loss costs a reconnection, so the program may not be through its start yet.
        await waitFor(context, () => program.msSinceLostAnswer > PROGRAM_REST_MS, 2 * holdMs);
      },
      heal: () => program.spareNewKinds(),
    });
  },
};

const expireSession: Nemesis = {
  name: "expire-session",
  about: "each session of the program is cut off from all servers, for more than its timeout",
  kind: "clients",
  injectFault: async (context, holdMs) => {
    await cutOffAll(context, holdMs, (timeoutMs) => timeoutMs + BEYOND_TIMEOUT_MS);
    if (!context.over) context.program.hasExpiredAll = true;
  },
};

const disconnectSession: Nemesis = {
  name: "disconnect-session",
  about: "each session of the program is cut off from all servers, for a quarter of its timeout",
  kind: "clients",
  // Up to a third of the timeout may have passed since its last ping, and reconnecting takes time.
  injectFault: (context, holdMs) => cutOffAll(context, holdMs, (timeoutMs) => timeoutMs / 4),
};

/**
 * Cuts off the session that most likely leads, and afterwards all the others. So each misses what
 * a part of the program does meanwhile.
 */
async function cutOffAll(
  context: NemesisContext,
  patienceMs: number,
  durationMs: (timeoutMs: number) => number,
): Promise<void> {
  const { program } = context;
  await waitFor(context, () => Boolean(program.victim()?.owns), AWAIT_OWNER_MS);
  await waitFor(context, () => program.victim() !== null, patienceMs);
  if (context.over) return;

  const victim = program.victim();
  if (victim === null) throw new Error("the program has no connected session");
  const others = program.sessions().filter(({ session }) => session !== victim.session);

  const owner = victim.owns === null ? "" : `, the owner of ${victim.owns},`;
  await cutOff(context, [victim], `session ${victim.session}${owner}`, durationMs);
  if (others.length > 0) await context.hold(PROGRAM_REST_MS);

  const open = new Set(program.sessions().map(({ session }) => session));
  const left = others.filter(({ session }) => open.has(session));
  if (left.length === 0 || context.over) return;

  const names = left.slice(0, MAX_NAMED).map(({ session }) => session);
  const more = left.length > MAX_NAMED ? ` and ${left.length - MAX_NAMED} more` : "";
  await cutOff(context, left, `each other session (${names.join(", ")}${more})`, durationMs);
}

/** Cuts off these sessions, and then gives their clients time to connect again. */
async function cutOff(
  context: NemesisContext,
  sessions: readonly ProgramSession[],
  who: string,
  durationMs: (timeoutMs: number) => number,
): Promise<void> {
  const { program } = context;
  const connected = program.connections.size;
  const timeoutMs = Math.max(...sessions.map((session) => session.timeoutMs));
  const forMs = durationMs(timeoutMs);

  const detail = `${who} reaches no server for ${forMs / 1000} s (timeout: ${timeoutMs / 1000} s)`;
  await context.fault([], detail, {
    inject: () => program.cutOff(sessions),
    during: () => context.hold(forMs),
    heal: () => program.cutOff([]),
  });

  // A library that doubles its pauses may wait as long again. If the next fault came before that,
  // even a correct program would make no progress.
  await waitFor(context, () => program.connections.size >= connected, forMs);
}

async function waitFor(
  context: NemesisContext,
  holds: () => boolean,
  atMostMs: number,
): Promise<void> {
  const { time } = context.cluster;
  const untilMs = time.nowMs() + atMostMs;
  while (!holds() && !context.over && time.nowMs() < untilMs) await context.hold(POLL_MS);
}

/**
 * In the order in which a run injects them. An expiry clears away much of the harm that the others
 * do, such as an orphaned lock, so it comes first.
 */
export const PROGRAM_NEMESES: readonly Nemesis[] = [expireSession, disconnectSession, loseAnswers];

export function isForProgram(nemesis: string): boolean {
  return PROGRAM_NEMESES.some(({ name }) => name === nemesis);
}
