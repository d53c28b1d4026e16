/**
 * The format of a trace: a file in which a server records the steps of its statecharts ("charts"),
 * its packets and its disk writes. tracer.ts writes it; `zoetrope explain` and the conformance
 * check read it.
 *
 * Each line is a JSON array: the line's number since the start of the server, its kind, and further
 * values. A file may contain several starts of one server; each begins with a `server` line.
 *
 * Servers import only types from here, because loading the library `effect` is slow.
 */
import * as S from "effect/Schema";

// In these three, -1 stands for "none".
const Zxid = S.Number.check(S.isGreaterThanOrEqualTo(-1));
const Epoch = S.Int.check(S.isGreaterThanOrEqualTo(-1));
const ServerId = S.Int.check(S.isGreaterThanOrEqualTo(-1));

const OtherFields = S.Record(S.String, S.Unknown);

/** What a server records about itself at its start. */
const TraceHeader = S.Struct({
  format: S.Literal(1),
  self: ServerId,
  standalone: S.Boolean,
  kind: S.Literals(["participant", "observer"]),
  /** false: writes count as durable without fsync. */
  forceSync: S.Boolean,
  /** false: the history is only in memory (`syncEnabled=false`), so no step waits for a write. */
  logsTxns: S.optional(S.Boolean),
  /** Wall clock in ms since 1970 at monotonic time 0, to align the traces of several servers. */
  beganMs: S.Number,
  quorum: S.Struct({
    voters: S.Array(ServerId),
    groups: S.optional(S.Array(S.Array(ServerId))),
    weights: S.optional(S.Record(S.String, S.Natural)),
    /** In a joint configuration: the other quorums. */
    also: S.optional(S.Array(S.ObjectKeyword)),
  }),
});
export type TraceHeader = typeof TraceHeader.Type;

/** An event of a chart: its type, and whatever else it carries. */
const TracedEvent = S.StructWithRest(S.Struct({ type: S.NonEmptyString }), [OtherFields]);
export type TracedEvent = typeof TracedEvent.Type;

/** An element of a line. Elements have no keys, so error messages name them by this title. */
const named = <A>(title: string, schema: S.Codec<A>) => schema.annotateKey({ title });

/** A kind of line: its number, the kind, and these values. */
const line = <const Kind extends string, Values extends S.Tuple.Elements>(
  kind: Kind,
  ...values: Values
) => S.Tuple([named("number", S.Number.check(S.isGreaterThan(0))), S.Literal(kind), ...values]);

const zxid = named("zxid", Zxid);
const id = named("id", S.Int);

/** Patterns for the names of a server's running charts. */
const CHART_NAMES = [
  "peer",
  "election",
  "suspicion",
  "recovery",
  "storage",
  "observed",
  "reconfig",
  "serving",
  "transfer",
  "session",
  String.raw`learner\.\d+`,
  String.raw`login\.\w+\.\d+`,
];
const chart = named(
  "chart",
  S.String.check(S.isPattern(new RegExp(`^(${CHART_NAMES.join("|")})$`))),
);

/**
 * The name of a connection between a leader and a learner. The learner calls it "leader", the
 * leader uses the name of that learner's chart, and an observer that learns from a follower calls
 * it "master.ID".
 */
const link = named("link", S.String.check(S.isPattern(/^(leader|master\.\d+|learner\.\d+)$/)));

const packet = named("packet", S.String.check(S.isPattern(/^([A-Z]+|UNKNOWN\(-?\d+\))$/)));

export const TraceLine = S.Union([
  line("server", named("header", TraceHeader)),

  // If `from` is "", the chart starts, and the event is its input.
  line(
    "step",
    chart,
    named("from", S.String),
    named("event", TracedEvent),
    named("to", S.NonEmptyString),
    named("atMs", S.Number.check(S.isGreaterThanOrEqualTo(0))),
  ),

  // An event that no active state of the chart handles.
  line("unexpected", chart, named("state", S.String), named("event", S.NonEmptyString)),

  // Each session runs this chart, which is too often to trace its steps. So a leader records only
  // the first time that any session gets an event in a state.
  line("first", S.Literal("session"), named("state", S.String), named("event", S.NonEmptyString)),

  // A quorum packet was received or sent.
  line("in", link, packet, zxid),
  line("out", link, packet, zxid),

  // A txn was passed to the log; a committed txn was applied to the tree.
  line("log", zxid),
  line("apply", zxid),

  // "ask": a write or a rename to this name ("log/log.1") was requested. "done": the operation with
  // this id has been completed.
  line(
    "ask",
    id,
    named("operation", S.Literals(["disk.write", "disk.rename"])),
    named("file", S.NonEmptyString),
    named("sync", S.Boolean),
  ),
  line("done", id),

  // Facts that the disk has confirmed.
  line("disk", S.Literal("LOG_APPENDED"), zxid),
  line("disk", S.Literal("SNAPSHOT_TAKEN"), zxid),
  line(
    "disk",
    S.Literal("EPOCH_WRITTEN"),
    named("file", S.Literals(["acceptedEpoch", "currentEpoch"])),
    named("epoch", Epoch),
  ),
  line(
    "disk",
    S.Literal("RECOVERED"),
    zxid,
    named("currentEpoch", Epoch),
    named("acceptedEpoch", Epoch),
  ),
  line("disk", S.Literal("STORAGE_FAILED"), named("code", S.String)),

  // An election notification was sent.
  line(
    "vote",
    named("to", ServerId),
    named("state", S.Literals(["LOOKING", "FOLLOWING", "LEADING", "OBSERVING"])),
    named("leader", ServerId),
    zxid,
    named("electionEpoch", S.Int),
    named("peerEpoch", Epoch),
  ),

  // A graceful shutdown.
  line("end"),
]).annotate({ identifier: "a line of a trace" });
export type TraceLine = typeof TraceLine.Type;
