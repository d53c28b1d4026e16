/**
 * Checks the traces of one ensemble against the charts and the rules in violation.ts. A trace is
 * the file in which a server records each step of its charts, each packet and each disk operation
 * as a line of JSON. It holds one life for each start of the server's process. The lives are
 * checked in sequence (life.ts), and then the messages between servers (between-servers.ts).
 */

import { decodeJson } from "../../src/cli/json-files.ts";
import { FileFormatError } from "../../src/common/errors.ts";
import { TraceLine } from "../../src/common/telemetry/trace.schema.ts";
import { CrossServerCheck } from "./between-servers.ts";
import { ReplayCoverage } from "./chart-replay.ts";
import { Life } from "./life.ts";
import { TraceRefused, type Violation } from "./violation.ts";

export interface TraceSource {
  /** The name of the trace in messages. */
  readonly file: string;
  /** Without line ends. */
  readonly lines: Iterable<string>;
}

export interface TraceVerdict {
  readonly lines: number;
  readonly servers: number;
  /** Number of server lives, that is of process starts. */
  readonly lives: number;
  /** null if the traces are accepted. */
  readonly violation: Violation | null;
}

/**
 * Checks the traces up to the first violation. `coverage` counts the transitions that they take.
 */
export function checkTraces(
  sources: Iterable<TraceSource>,
  coverage = new ReplayCoverage(),
): TraceVerdict {
  const crossServer = new CrossServerCheck();
  const counts = { lines: 0, servers: 0, lives: 0 };
  try {
    coverage.during(() => {
      for (const source of sources) checkServer(source, crossServer, coverage, counts);
      crossServer.finish();
    });
    return { ...counts, violation: null };
  } catch (error) {
    if (!(error instanceof TraceRefused)) throw error;
    return { ...counts, violation: error.violation };
  }
}

function checkServer(
  { file, lines }: TraceSource,
  crossServer: CrossServerCheck,
  coverage: ReplayCoverage,
  counts: { lines: number; servers: number; lives: number },
): void {
  counts.servers++;
  let life: Life | null = null;
  let at = 0;

  for (const text of lines) {
    at++;
    counts.lines++;
    const line = parsed(text, file, at);

    // A "server" line begins a life.
    if (line[1] === "server") {
      if (line[0] !== 1)
        refuse(
          "numbered",
          file,
          at,
          `the first line after a start of the server has the number ${line[0]}`,
          "the number 1",
        );
      counts.lives++;
      life = new Life(line[2], file, at, coverage, crossServer);
      continue;
    }

    if (life === null)
      refuse(
        "numbered",
        file,
        at,
        text.slice(0, 80),
        'a line of the kind "server" before all others',
      );
    try {
      life.take(line, at);
    } catch (error) {
      if (error instanceof TraceRefused) throw error;
      // A well-formed line with impossible values can make a chart throw.
      refuse(
        "readable",
        file,
        at,
        `${text.slice(0, 200)} (${(error as Error).message})`,
        "valid values for this kind of line",
      );
    }
  }
}

/** These packets commit a reconfig, and are handled by the same hot events as other commits. */
const COMMITS_OF_RECONFIG: Readonly<Record<string, string>> = {
  COMMITANDACTIVATE: "COMMIT",
  INFORMANDACTIVATE: "INFORM",
};

function parsed(text: string, file: string, at: number): TraceLine {
  try {
    const line = decodeJson(TraceLine, text, file, at);
    if (line[1] !== "in" && line[1] !== "out") return line;
    return [line[0], line[1], line[2], COMMITS_OF_RECONFIG[line[3]] ?? line[3], line[4]];
  } catch (error) {
    if (!(error instanceof FileFormatError)) throw error;
    return refuse(
      "readable",
      file,
      at,
      `${text.slice(0, 200)} (${error.detail})`,
      "valid values for this kind of line",
    );
  }
}

function refuse(
  rule: "readable" | "numbered",
  file: string,
  line: number,
  found: string,
  expected: string,
): never {
  throw new TraceRefused({ rule, file, line, found, expected });
}
