/**
 * Nemeses that aim at somebody's program instead of the servers. They cause the three things that
 * programs get wrong most often, and that healthy servers hide from most clients.
 */
import type { ProgramFaults, Victim } from "../recording/program-faults.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";

/** A lock may be free just now, so a fault waits this long for a session that holds one. */
const AWAIT_OWNER_MS = 2000;
const POLL_MS = 10;

/**
 * Two of ZooKeeper's usual ticks: one until the expiry, and one for a successor to begin its work.
 */
const BEYOND_TIMEOUT_MS = 4000;

const loseAnswers: Nemesis = {
  name: "lose-answers",
  about: "writes of the program take effect, but their connection breaks before the answer",
  kind: "clients",
  injectFault: (context, holdMs) =>
    hold(context, holdMs, "the next write of each kind will lose its answer", (faults) =>
      faults.loseAnswers(),
    ),
};

const expireSession: Nemesis = {
  name: "expire-session",
  about: "one session of the program is cut off from all servers, for more than its timeout",
  kind: "clients",
  injectFault: (context) => cutOff(context, (timeoutMs) => timeoutMs + BEYOND_TIMEOUT_MS),
};

const disconnectSession: Nemesis = {
  name: "disconnect-session",
  about: "one session of the program is cut off from all servers, for a quarter of its timeout",
  kind: "clients",
  // Up to a third of the timeout may have passed since its last ping, and reconnecting takes time.
  injectFault: (context) => cutOff(context, (timeoutMs) => timeoutMs / 4),
};

async function cutOff(
  context: NemesisContext,
  durationMs: (timeoutMs: number) => number,
): Promise<void> {
  const victim = await chooseVictim(context);
  if (context.over) return;
  if (victim === null) throw new Error("the program has no connected session");

  const { session, timeoutMs, owns } = victim;
  const forMs = durationMs(timeoutMs);
  const who = owns === null ? `session ${session}` : `session ${session}, the owner of ${owns},`;
  const detail = `${who} reaches no server for ${forMs / 1000} s (timeout: ${timeoutMs / 1000} s)`;
  await hold(context, forMs, detail, (faults) => faults.cutOff(session));
}

async function chooseVictim(context: NemesisContext): Promise<Victim | null> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const victim = context.program.victim();
    if (victim?.owns || waitedMs >= AWAIT_OWNER_MS || context.over) return victim;
    await context.hold(POLL_MS);
  }
}

/** Records a fault that lasts for this long. `inject` returns the function that heals it. */
function hold(
  context: NemesisContext,
  forMs: number,
  detail: string,
  inject: (faults: ProgramFaults) => () => void,
): Promise<void> {
  let heal = () => {};
  return context.fault([], detail, {
    inject: () => {
      heal = inject(context.program);
    },
    during: () => context.hold(forMs),
    heal: () => heal(),
  });
}

export const PROGRAM_NEMESES: readonly Nemesis[] = [loseAnswers, expireSession, disconnectSession];

/**
 * The order in which a run injects them. Answers are lost again at the end, because the expiry may
 * have cleared away an orphaned lock before the program could notice that it was stuck.
 */
export const PROGRAM_ORDER: readonly Nemesis[] = [...PROGRAM_NEMESES, loseAnswers];

export function isForProgram(nemesis: string): boolean {
  return PROGRAM_NEMESES.some(({ name }) => name === nemesis);
}
