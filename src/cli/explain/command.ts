/**
 * `zoetrope explain FILE…`: reads the traces and logs of an ensemble's servers, and reports its
 * outages ("incidents") with their causes, and other events worth knowing ("notes").
 *
 * A trace is a server's detailed record of the steps of its statecharts. Ordinary logs are
 * translated into the same steps, so that one analysis (src/common/incidents) serves both. Its
 * input is a list of *incarnations*: runs of a server's process, from start to end.
 */

import { stripVTControlCharacters } from "node:util";
import { peerStates } from "../../../spec/peer/peer.machine.ts";
import { FileFormatError } from "../../common/errors.ts";
import { type Incarnation, IncarnationReader } from "../../common/incidents/incarnations.ts";
import {
  clockProblemOf,
  type Incident,
  incidentsOf,
  lastRecordedMs,
} from "../../common/incidents/incidents.ts";
import { type Note, noteSentence } from "../../common/incidents/notes.ts";
import { type Recording, recordingOf } from "../../common/incidents/recording.ts";
import { sentenceOf } from "../../common/incidents/sentences.ts";
import { escapeControls } from "../../common/untrusted-text.ts";
import { writePrivateFile } from "../../host/disk/files.ts";
import { builtFile } from "../../host/http/built-file.ts";
import { commandLine, type OptionsOf, runnable, UsageError } from "../command-line.ts";
import { stdout } from "../output.ts";
import { endProgress, showProgress } from "../progress-line.ts";
import { readLines } from "../text-files.ts";
import { joinLogs, LogReader, unexplainedOutagesOf } from "./log-reader.ts";
import { decodeTraceLine } from "./trace-decoder.ts";

const command = commandLine(
  "zoetrope explain",
  `Shows when an ensemble had no leader, which servers were unavailable, and why: a server was
  killed, stopped, paused, removed from the configuration or disconnected from the others, or its
  disk failed. Logs also show who led, slow and full disks, expired sessions and rejected
  connections. If the files do not show the cause, the report says so.

  Traces show more causes than logs. Give the files of all servers to find all causes. Apache's logs
  contain no time zone; their times are read as UTC.`,
)
  .argument(
    "<files...>",
    "a server's log, of Zoetrope or of Apache ZooKeeper 3.8 to 3.10, or its trace, " +
      "written with zoetrope.traceFile=FILE in its zoo.cfg",
  )
  .option("--json", "print each incident as one line of JSON")
  .option(
    "--page <page>",
    "also write a web page to this file, which replays the events in the traces or logs",
  );

export const explainCommand = runnable(command, explain);

async function explain(
  files: readonly string[],
  { page, json }: OptionsOf<typeof command>,
): Promise<number> {
  const traced: Incarnation[] = [];
  const logs: LogReader[] = [];
  for (const file of files) {
    try {
      const reader = readTraceOrLog(file);
      if (reader instanceof LogReader) {
        logs.push(reader);
      } else {
        traced.push(...reader.incarnations);
      }
    } catch (error) {
      if (error instanceof FileFormatError) throw error;
      throw new UsageError(`${file} cannot be read: ${(error as Error).message}`);
    } finally {
      endProgress();
    }
  }

  const logged = joinLogs(logs);
  // Of a trace and a log of the same process, the trace is used, because it contains more.
  const incarnations = [
    ...traced,
    ...logged.incarnations.filter((log) => !traced.some((trace) => isSameProcess(trace, log))),
  ];
  if (incarnations.length === 0 && logged.notes.length === 0) {
    throw new UsageError(`No trace or log of a server is in ${files.join(", ")}.`);
  }

  const clockProblem = clockProblemOf(incarnations);
  if (clockProblem !== null) throw new UsageError(clockProblem);

  const incidents = incidentsOf(incarnations);
  const notes = [...logged.notes, ...unexplainedOutagesOf(incarnations, incidents)];

  if (page !== undefined) await writePage(page, recordingOf(incarnations, incidents, notes));
  stdout.print(json ? jsonLines(incidents, notes) : reportText(incidents, notes, incarnations));
  return 0;
}

function isSameProcess(one: Incarnation, other: Incarnation): boolean {
  const overlap = one.beganMs <= lastRecordedMs(other) && other.beganMs <= lastRecordedMs(one);
  return one.server === other.server && overlap;
}

/** Writes a copy of the server's live page, with the recording embedded for the page to replay. */
async function writePage(file: string, recording: Recording): Promise<void> {
  const page = (await builtFile("live.html"))?.toString();
  if (page === undefined)
    throw new UsageError(
      "--page needs the live page, which is not built yet. Run npm run build first.",
    );

  // "<" is escaped so that a text from a log cannot end the script element.
  const data = JSON.stringify(recording).replaceAll("<", "\\u003c");
  const element = `<script type="application/json" id="recording">${data}</script>`;

  // The replacement is a function, because in a replacement text patterns such as $& are expanded.
  const html = page.replace("<body>", () => `<body>\n${element}`);

  try {
    // Only the owner may read the page, because it contains what the logs and traces contain.
    writePrivateFile(file, html);
  } catch (error) {
    throw new UsageError(`${file} cannot be written: ${(error as Error).message}`);
  }
}

/**
 * Most of the millions of lines of a trace are about single packets and txns. They are skipped
 * without decoding.
 */
const PER_PACKET_LINE = /^\[\d+,"(in|out|log|apply|ask|done|disk)"/;

/** A line of a trace is a JSON array that begins with its number and its kind. */
const TRACE_LINE = /^\[\d+,"/;

/** Reads a file as a trace or as a log, depending on its first line. */
function readTraceOrLog(file: string): IncarnationReader | LogReader {
  // A log may quote any bytes.
  const lines = readLines(file, { fatal: false }).flatMap((line) => line.trimEnd().split("\r"));
  let reader: IncarnationReader | LogReader | null = null;
  let lineNumber = 0;
  let tornLineError: unknown = null;

  for (const line of lines) {
    lineNumber++;
    if (line === "") continue;
    showProgress(() => `Reading line ${lineNumber} of ${file}`);

    // A server that is killed may leave an incomplete line in its trace. That is no damage if the
    // file ends there, or continues with the next start of the server.
    if (tornLineError !== null && !line.startsWith('[1,"server"')) throw tornLineError;
    tornLineError = null;

    reader ??= TRACE_LINE.test(line) ? new IncarnationReader() : new LogReader();
    if (reader instanceof LogReader) {
      try {
        reader.readLine(stripVTControlCharacters(line));
      } catch (error) {
        throw new FileFormatError(file, lineNumber, "", (error as Error).message);
      }
    } else if (!PER_PACKET_LINE.test(line)) {
      try {
        reader.readLine(decodeTraceLine(line, file, lineNumber));
      } catch (error) {
        const isComplete = line.endsWith("]");
        if (isComplete) throw error;
        tornLineError = error;
      }
    }
  }

  if (reader instanceof LogReader) reader.finish();
  return reader ?? new LogReader();
}

/** An incident or a note with its sentence. `--json` also prints all its other fields. */
interface Finding {
  readonly fromMs: number;
  readonly text: string;
}

/** Incidents and notes, ordered by time. */
function findingsOf(incidents: readonly Incident[], notes: readonly Note[]): Finding[] {
  return [
    ...incidents.map((incident) => ({ ...incident, text: sentenceOf(incident) })),
    ...notes.map((note) => ({ ...note, text: noteSentence(note) })),
  ].sort((a, b) => a.fromMs - b.fromMs);
}

/** One line for each finding, followed by remarks on what the files show as a whole. */
function reportText(
  incidents: readonly Incident[],
  notes: readonly Note[],
  incarnations: readonly Incarnation[],
): string {
  const servers = [...new Set(incarnations.map(({ server }) => server))].sort((a, b) => a - b);
  const missing = [...new Set(incarnations.flatMap(({ voters }) => voters))].filter(
    (id) => !servers.includes(id),
  );

  const lines = findingsOf(incidents, notes).map(
    ({ fromMs, text }) => `${new Date(fromMs).toISOString()}  ${text}`,
  );

  if (incidents.length === 0) {
    const hasAnyoneLed = incarnations.some(({ steps }) =>
      steps.some(({ to }) => peerStates.matches(to, "leading.broadcast")),
    );
    // A standalone server has the id 0, and is not expected to lead.
    const isEnsemble = servers.some((server) => server !== 0);

    const wasLeaderMissed = notes.some(({ kind }) => kind === "without leader");

    if (hasAnyoneLed && missing.length === 0 && !wasLeaderMissed) {
      lines.push(
        lines.length === 0
          ? "Nothing happened: the ensemble kept its leader."
          : "The ensemble kept its leader.",
      );
    } else if (!hasAnyoneLed && isEnsemble) {
      lines.push("These files do not show who was the leader.");
    }
  }

  if (missing.length > 0) {
    lines.push(
      `The traces or logs of servers ${missing.join(", ")} are missing, ` +
        "so some causes may be unknown.",
    );
  }

  return `${lines.map(escapeControls).join("\n")}\n`;
}

function jsonLines(incidents: readonly Incident[], notes: readonly Note[]): string {
  return findingsOf(incidents, notes)
    .map((finding) => `${escapeControls(JSON.stringify(finding))}\n`)
    .join("");
}
