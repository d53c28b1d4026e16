/**
 * The format of `report.json`, which other people's programs read. The JSON Schema in
 * docs/reference/report.schema.json is generated from it.
 *
 * A new field keeps the version. Removing a field, or changing its meaning, needs a new one.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import * as S from "effect/Schema";
import { RunManifest } from "../history/format.ts";
import { WrongStep } from "../steps/result.ts";

export const JSON_FILE = "report.json";

const VERSION = 1;

function described<Schema extends S.Top>(description: string, schema: Schema): Schema["Rebuild"] {
  return schema.annotate({ description });
}

const Strings = S.Array(S.String);
const Micros = described("In µs since the start of the run.", S.Finite);
const Properties = described("Properties of docs/reference/checker-rules.md.", Strings);
const Verdict = S.Literals(["valid", "violation", "unknown"]);

const Lines = described(
  "The lines of the request and of its completion in the history, counted from 1.",
  S.Tuple([S.Int, S.Int]),
);
const Operation = S.Struct({ id: S.Int, lines: Lines, is: S.String });

const Guarantee = S.Struct({
  name: S.String,
  statement: S.String,
  evidence: described('How much was checked, such as "1,234 writes".', S.String),
  status: S.Literals([
    "holds",
    "broken",
    "possibly broken",
    "partly checked",
    "not checked",
    "not exercised",
    "undecided",
  ]),
  result: described("The status with its reason, for people.", S.String),
});

const Violation = S.Struct({
  guarantee: described("The name of an entry of `guarantees`.", S.String),
  alternatives: described("One of these guarantees may be broken instead.", Strings),
  property: S.String,
  rule: S.String,
  anomaly: described('A short name, such as "lost write".', S.String),
  summary: S.String,
  ops: described("The impossible operation, and those that it contradicts.", S.Array(Operation)),
  line: described("The line of the history, counted from 0; -1 if it is in none.", S.Int),
  blamesLine: S.optional(S.Boolean),
  eventLines: S.optional(S.Array(S.Int)),
  zxid: described("-1 if it has none.", S.Finite),
  expected: S.optional(S.String),
  actual: S.optional(S.String),
  path: S.optional(S.String),
  step: S.optional(S.Struct({ ...WrongStep.fields, us: Micros })),
  crashedServer: S.optional(S.Int),
  diverged: S.optional(S.Struct({ server: S.Int, us: Micros, ops: S.Array(S.Int) })),
});

const Indices = described("Indices in `violations`.", S.Array(S.Int));
const Group = S.Struct({
  first: S.Int,
  alike: Indices,
  consequences: Indices,
  probableConsequences: Indices,
  charts: described("A link to the servers' charts at that moment.", S.NullOr(S.String)),
});

const Incident = S.Struct({
  kind: S.Literals(["disconnection", "expired session", "unanswered write", "unanswered watch"]),
  t: Micros,
  session: S.String,
  detail: S.String,
  faults: Strings,
  fate: S.optional(S.Literals(["took effect", "took no effect", "may have taken effect"])),
});

const Program = S.Struct({
  result: S.Literals(["passed", "failed", "undecided", "not checked"]),
  text: S.String,
  command: S.NullOr(S.String),
  ending: S.NullOr(S.String),
  failure: S.optional(S.NullOr(S.Struct({ output: Strings }))),
  procs: described("The numbers of its clients in the history.", S.Array(S.Int)),
  sessions: S.Int,
  operations: S.Int,
  endedAt: Micros,
  lastWriteAt: Micros,
  wasWritingAtEnd: S.Boolean,
  faults: S.Int,
  missed: described("The nemeses that never reached the program.", Strings),
  besidesPause: S.NullOr(Strings),
  met: S.Array(S.Struct({ t: Micros, text: S.String })),
  incidents: S.Array(Incident),
});

const MsByFault = S.Array(S.Struct({ fault: S.String, ms: S.NullOr(S.Finite) }));
const Figures = S.Struct({
  operations: S.Int,
  ok: S.Int,
  failed: S.Int,
  unknown: S.Int,
  leaderChanges: S.Int,
  faults: S.Int,
  seconds: S.Finite,
  offeredPerSecond: S.NullOr(S.Finite),
  determinateShare: described("The share of known results outside faults.", S.NullOr(S.Finite)),
  withoutWritesMs: described("The longest time without a successful write.", MsByFault),
  recoveriesMs: described("The time until throughput was back; null: never.", MsByFault),
});

const RunReport = S.Struct({
  version: S.Literal(VERSION),
  verdict: Verdict,
  sentence: described("The verdict for people, with all that it does not cover.", S.String),
  model: described("The name of the consistency model.", S.String),
  guarantees: described(
    "Those that ZooKeeper documents, and then those that only Zoetrope promises.",
    S.Array(S.Struct({ heading: S.String, checked: S.Array(Guarantee) })),
  ),
  violations: described("The earliest comes first.", S.Array(Violation)),
  groups: S.optionalKey(described("Related violations.", S.Array(Group))),
  doubts: described(
    'Why the verdict cannot be "valid".',
    S.Array(S.Struct({ reason: S.String, summary: S.String, concerns: S.optional(Properties) })),
  ),
  caveats: described(
    'What was left out, although the verdict may be "valid".',
    S.Array(S.Struct({ concerns: Properties, leftOut: S.String })),
  ),
  remarks: described("Problems with the evidence, such as a truncated log.", Strings),
  program: described("What the program of --run went through.", S.NullOr(Program)),
  run: described("The run's manifest (docs/history-format.md).", RunManifest),
  figures: Figures,
  tookMs: S.Struct({ read: S.Finite, zxidCheck: S.Finite, search: S.Finite }),
  explanation: described(
    "The first violation, in its fewest operations.",
    S.NullOr(
      S.Struct({
        property: S.String,
        anomaly: S.String,
        narrative: Strings,
        refusedAlone: described("Whether `smallest` is a violation without the logs.", S.Boolean),
        smallest: S.Array(Operation),
        order: S.Array(S.Struct({ ...Operation.fields, zxid: S.Finite, fits: S.Boolean })),
      }),
    ),
  ),
}).annotate({ title: "The report on a fault run or a history" });
export type RunReport = Omit<typeof RunReport.Type, "version">;

const ForeignOperation = S.Struct({ lines: Lines, is: S.String });
const ForeignReport = S.Struct({
  version: S.Literal(VERSION),
  verdict: Verdict,
  file: S.String,
  model: S.Literals(["register", "kv"]),
  format: S.Literals(["jepsen", "edn"]),
  operations: S.Int,
  keys: S.Int,
  explanation: S.Struct({
    key: S.String,
    why: S.String,
    expected: S.optional(S.String),
    actual: S.String,
    narrative: Strings,
    smallest: S.Array(ForeignOperation),
    order: S.Array(S.Struct({ ...ForeignOperation.fields, fits: S.Boolean })),
  }),
}).annotate({ title: "The report on a violation in another tool's history (--model)" });
export type ForeignReportData = Omit<typeof ForeignReport.Type, "version">;

export const ReportFile = S.Union([RunReport, ForeignReport]);

/** For tests. Unlike other people's readers, they also reject a field that the format lacks. */
export function assertValidReport(data: unknown): void {
  S.decodeUnknownSync(ReportFile)(data, { onExcessProperty: "error" });
}

/** Writes the file into the folder of a report. */
export function writeReportFile(folder: string, report: RunReport | ForeignReportData): void {
  const text = JSON.stringify({ version: VERSION, ...report }, null, 2);
  writeFileSync(join(folder, JSON_FILE), `${text}\n`);
}
