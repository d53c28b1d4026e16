/**
 * Records what the servers do in one simulated run, so that it can be compared with the same run in
 * another commit (differences.ts). Each commit records with its own copy of this file, so a
 * `Recording` is plain data that names nothing inside a server, except for the reader.
 *
 * Nothing is decoded here, because most runs do not differ.
 */
import type { LogMessage } from "../../../src/common/io/environment.ts";
import type { Effect, Input } from "../../../src/common/io/inputs-and-effects.ts";
import { FourLetterWords } from "../../../src/server/admin/four-letter-words.ts";
import type { Server } from "../../../src/server/server.ts";
import type { Schedule } from "../schedule.ts";
import { type Outcome, simulate } from "../simulate.ts";
import type { SimulatedCluster } from "../simulated-cluster.ts";

/** One turn of a server's event loop. */
export interface Turn {
  /** In virtual time. */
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

function actionsOf(effects: readonly Effect[]): Action[] {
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
