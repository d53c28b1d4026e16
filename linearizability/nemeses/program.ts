/**
 * Nemeses that aim at somebody's program instead of the servers. They cause the things that
 * programs get wrong most often, and that healthy servers hide from most clients.
 */
import { range } from "d3-array";
import { ownerOfPort } from "../../harness/processes/socket-owner.ts";
import type { Heal } from "../../harness/processes/testbed.ts";
import type { LiveConnection, ProgramSession, Victim } from "../recording/program-faults.ts";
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

/** Each pause takes more than ten seconds of the run, so only this many processes get one. */
const MAX_PAUSED = 3;

/** Far longer than a message between two processes takes, but too short to cost a session. */
const LAG_MS = 500;

/** This many halvings keep any two of eight sessions apart. */
const MAX_HALVINGS = 3;

export const loseAnswers: Nemesis = {
  name: "lose-answers",
  about: "writes of the program take effect, but their connection breaks before the response",
  kind: "clients",
  injectFault: (context, holdMs) => {
    const { program } = context;
    return context.fault([], "the next write or watch of each kind will lose its answer", {
      inject: () => program.loseAnswers(),
      during: async () => {
        await waitFor(context, () => program.hasBegun, Number.POSITIVE_INFINITY);
        await context.hold(holdMs);

        // Each loss costs a reconnection, so the program may not be through its start yet.
        await waitFor(context, () => program.msSinceLoss > PROGRAM_REST_MS, 2 * holdMs);
      },
      heal: () => program.spareNewKinds(),
    });
  },
};

const loseRequests: Nemesis = {
  name: "lose-requests",
  about: "writes of the program reach no server, and their connection breaks",
  kind: "clients",
  injectFault: (context, holdMs) => {
    const { program } = context;
    return context.fault([], "the next write of each kind will reach no server", {
      inject: () => program.loseRequests(),
      during: async () => {
        await context.hold(PROGRAM_REST_MS);
        await waitFor(context, () => program.msSinceLoss > PROGRAM_REST_MS, holdMs);
      },
      heal: () => {},
    });
  },
};

const silenceConnection: Nemesis = {
  name: "silence-connection",
  about: "a connection of the program silently stops carrying data",
  kind: "clients",
  injectFault: async (context, holdMs) => {
    const { connection, who } = await connectionOfVictim(context, holdMs);

    // A client that never gives up a silent connection has lost its session by then.
    await context.fault([], `the connection of ${who} falls silent, and is not reset`, {
      inject: () => connection.silence(),
      during: () => context.hold(connection.timeoutMs + BEYOND_TIMEOUT_MS),
      heal: () => connection.reset(),
    });
  },
};

export const pauseProgram: Nemesis = {
  name: "pause-program",
  about: "the program's processes are paused for more than their session timeout, one at a time",
  kind: "clients",
  injectFault: async (context, holdMs) => {
    const paused = new Set<number>();

    while (paused.size < MAX_PAUSED && !context.over) {
      const target = await nextToPause(context, paused, holdMs);
      if (target === null) break;

      const { pid, who, timeoutMs } = target;
      const forMs = timeoutMs + BEYOND_TIMEOUT_MS;
      const connected = context.program.connections.size;
      paused.add(pid);

      await context.fault([], `process ${pid}, with ${who}, is paused for ${forMs / 1000} s`, {
        inject: () => signal(pid, "SIGSTOP"),
        during: () => context.hold(forMs),
        heal: () => signal(pid, "SIGCONT"),
      });
      await waitFor(context, () => context.program.connections.size >= connected, forMs);
      await context.hold(PROGRAM_REST_MS);
    }

    if (paused.size === 0 && !context.over) {
      throw new Error("no process that the command started has a connection to the proxies");
    }
  },
};

/**
 * Chooses a process that has not been paused yet; null if there is none. A pause does harm while
 * its process holds a lock, so this waits a while for such a process.
 */
async function nextToPause(
  context: NemesisContext,
  paused: ReadonlySet<number>,
  patienceMs: number,
): Promise<{ pid: number; who: string; timeoutMs: number } | null> {
  const { program, cluster } = context;
  await waitFor(context, () => program.connections.size > 0, patienceMs);

  const findCandidates = () =>
    [...program.connections].flatMap(({ clientPort, session, timeoutMs }) => {
      const pid = ownerOfPort(clientPort, program.processGroup!);
      return pid === null || paused.has(pid) ? [] : [{ pid, session, timeoutMs }];
    });
  const candidates = findCandidates();
  if (candidates.length === 0) return null;

  // A new holder needs a moment to learn that it has the lock, and to begin its work.
  let before = program.victim();
  const untilMs = cluster.time.nowMs() + 3 * AWAIT_OWNER_MS;
  while (cluster.time.nowMs() < untilMs && !context.over) {
    await context.hold(POLL_MS);
    const victim = program.victim();
    const holder = candidates.find(({ session }) => session === victim?.session);
    const hasHeld =
      victim?.owns && victim.owns === before?.owns && victim.session === before.session;
    if (holder !== undefined && hasHeld) return { ...holder, who: describe(victim) };
    before = victim;
  }

  // The earlier candidates may have ended meanwhile.
  const [other] = findCandidates();
  return other === undefined ? null : { ...other, who: `session ${other.session}` };
}

/** The process may have ended. */
function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

const staleReads: Nemesis = {
  name: "stale-reads",
  about: "some sessions of the program are moved to a follower that gets all commits late",
  kind: "clients",
  lacks: ({ kind, servers }) =>
    kind === "given" || servers < 3 ? "it needs three or more servers that the run starts" : null,
  injectFault: async (context, holdMs) => {
    const { program, random } = context;
    await waitFor(context, () => program.connections.size > 0, holdMs);

    // Nobody knows which session reads what another has written. So the sessions are halved by the
    // bits of their positions: of any two, each is then once the only one whose reads are stale.
    const sessions = random.shuffled(program.sessions().map(({ session }) => session));
    const bits = Math.min(MAX_HALVINGS, Math.ceil(Math.log2(Math.max(2, sessions.length))));
    for (const bit of range(bits)) {
      for (const half of [0, 1]) {
        const readers = sessions.filter((_, index) => ((index >> bit) & 1) === half);
        if (readers.length > 0 && !context.over) await delayCommits(context, readers, sessions);
      }
    }
  },
};

/** Moves the readers to a follower and the other sessions away from it, and lets it lag. */
async function delayCommits(
  context: NemesisContext,
  readers: readonly string[],
  sessions: readonly string[],
): Promise<void> {
  const { program, cluster } = context;
  const { id } = await context.follower();
  const others = cluster.ids.filter((other) => other !== id);
  const links = cluster.network.peerLinks.filter(
    ({ from, kind }) => from === id && kind === "quorum",
  );
  const connected = program.connections.size;
  let heals: Heal[] = [];

  const detail = `server ${id} gets all commits ${LAG_MS} ms late, and serves ${listOf(readers)}`;
  await context.fault([id], detail, {
    inject: () => {
      program.confine(
        sessions.map((session) => [session, readers.includes(session) ? [id] : others]),
      );
      heals = links.map(({ back }) => back.disturb({ delayMs: LAG_MS }));
    },
    during: async () => {
      await waitFor(context, () => program.connections.size >= connected, PROGRAM_REST_MS);
      await context.hold(PROGRAM_REST_MS);
    },
    heal: () => {
      program.confine([]);
      for (const heal of heals) heal();
    },
  });
}

/** Waits for the connection of the session that most likely leads or holds a lock. */
async function connectionOfVictim(
  context: NemesisContext,
  patienceMs: number,
): Promise<{ connection: LiveConnection; who: string }> {
  const { program } = context;
  const find = () =>
    [...program.connections].find((it) => it.session === program.victim()?.session);
  await waitFor(context, () => Boolean(program.victim()?.owns), AWAIT_OWNER_MS);
  await waitFor(context, () => find() !== undefined, patienceMs);

  const connection = find();
  if (connection === undefined) throw new Error("the program has no connected session");
  return { connection, who: describe(program.victim()!) };
}

/** "session 0x1 (the owner of /lock)". */
function describe({ session, owns }: Victim): string {
  return owns === null ? `session ${session}` : `session ${session} (the owner of ${owns})`;
}

/** "sessions 0x1, 0x2, 0x3 and 4 more". */
function listOf(sessions: readonly string[]): string {
  const more = sessions.length > MAX_NAMED ? ` and ${sessions.length - MAX_NAMED} more` : "";
  const noun = sessions.length === 1 ? "session" : "sessions";
  return `${noun} ${sessions.slice(0, MAX_NAMED).join(", ")}${more}`;
}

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

  await cutOff(context, [victim], describe(victim), durationMs);
  if (others.length > 0) await context.hold(PROGRAM_REST_MS);

  const open = new Set(program.sessions().map(({ session }) => session));
  const left = others.filter(({ session }) => open.has(session));
  if (left.length === 0 || context.over) return;

  const who = `each other session (${listOf(left.map(({ session }) => session))})`;
  await cutOff(context, left, who, durationMs);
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
    inject: () => program.confine(sessions.map(({ session }) => [session, []])),
    during: () => context.hold(forMs),
    heal: () => program.confine([]),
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
 * do, such as an orphaned lock, so the faults that may cause one come first.
 */
export const PROGRAM_NEMESES: readonly Nemesis[] = [
  expireSession,
  disconnectSession,
  silenceConnection,
  pauseProgram,
  staleReads,
  loseRequests,
  loseAnswers,
];

export function isForProgram(nemesis: string): boolean {
  return PROGRAM_NEMESES.some(({ name }) => name === nemesis);
}
