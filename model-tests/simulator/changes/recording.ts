/**
 * Records what the servers do in one simulated run, so that it can be compared with the same run in
 * another commit (differences.ts). Each commit records with its own copy of this file, so a
 * `Recording` is plain data that names nothing inside a server, except for the reader.
 *
 * Nothing is decoded here, because most runs do not differ.
 */
import { FourLetterWords } from "../../../src/server/admin/four-letter-words.ts";
import type { Server } from "../../../src/server/server.ts";
import type { Schedule } from "../schedule.ts";
import { type Outcome, simulate } from "../simulate.ts";
import type { SimulatedCluster } from "../simulated-cluster.ts";
import { type Action, actionsOf, type Cause, type Turn } from "./turns.ts";

export interface Recording {
  readonly outcome: Outcome;
  readonly turns: readonly Turn[];
}

/** These words show counters and settings, which no packet does. They are asked at the end. */
const WORDS = ["mntr", "stat", "cons", "conf", "dump", "wchc", "hash"];

/** This metric changes with every refactoring of a chart. */
const CHART_STEPS = /^\w*chart_steps\t.*\n/m;

/** @param executed returns the changed places of the code that have run since its last call */
export async function record(
  schedule: Schedule,
  executed: () => readonly string[] = () => [],
): Promise<Recording> {
  const turns: Turn[] = [];
  let simulated: SimulatedCluster | undefined;

  const outcome = await simulate(schedule, {
    started: (id, server, cluster) => {
      simulated = cluster;
      recordTurns({ id, server, cluster, executed }, turns);
    },
  });

  // After a failure, a server may be in no state to answer.
  if (outcome.failures.length === 0) turns.push(...answersToWords(simulated!));
  return { outcome, turns };
}

interface Process {
  readonly id: number;
  readonly server: Server;
  readonly cluster: SimulatedCluster;
  executed(): readonly string[];
}

/** Appends each turn of a new process to `turns`. */
function recordTurns({ id, server, cluster, executed }: Process, turns: Turn[]): void {
  const machine = cluster.servers[id - 1]!.process;
  let causes: Cause[] = [];

  server.trace.watchers.add((chart, to, _, event) => {
    causes.push({ type: "step", chart, event: event.type, to });
  });

  const step = server.step.bind(server);
  server.step = (input, effects) => {
    if (input.type === "SOCKET_DATA") {
      causes.push({ type: "input", input: { ...input, chunk: Buffer.from(input.chunk) } });
    } else if (input.type === "SOCKET_ACCEPTED") {
      causes.push({ type: "input", input, peer: machine.peers.get(input.socket) });
    } else if (input.type !== "TURN_ENDED") {
      causes.push({ type: "input", input });
    }

    step(input, effects);
    for (const place of executed()) causes.push({ type: "changed code", place });
    if (input.type !== "TURN_ENDED") return;

    // `effects` now has those of the whole turn, which the host is about to perform.
    turns.push({ atMs: cluster.time.nowMs(), server: id, causes, actions: actionsOf(effects) });
    causes = [];
  };
}

function answersToWords({ servers, time }: SimulatedCluster): Turn[] {
  return servers.flatMap(({ id, process: { server } }) => {
    if (server === null) return [];

    const words = new FourLetterWords(server);
    const actions = WORDS.map((word): Action => {
      const text = words.answer(word, Buffer.alloc(0))?.replace(CHART_STEPS, "");
      return { type: "word", fields: { word, text } };
    });
    return [{ atMs: time.nowMs(), server: id, causes: [], actions }];
  });
}
