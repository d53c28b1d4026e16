/**
 * What the check of a run's steps has found. It runs in a process of its own, which prints this.
 */
import * as S from "effect/Schema";

/** The first step that breaks the proved protocol or a rule about servers. */
export const WrongStep = S.Struct({
  /** "Refinement", or a name in `SERVER_RULES`. */
  rule: S.String,

  /** The guard or the rule in words, and the values that break it. */
  detail: S.String,

  /** Such as "2.1.70": the 70th step of the first process of server 2. */
  name: S.String,
  server: S.Finite,

  /** In ms since 1970. */
  atMs: S.Finite,

  /** The session and the txn that `detail` names, if any. */
  session: S.NullOr(S.String),
  zxid: S.NullOr(S.Finite),

  /** The type of the step's input, such as SOCKET_DATA. */
  input: S.String,

  /** The action whose guard is broken, what it means, and where the proof states it. */
  guard: S.NullOr(S.Struct({ action: S.String, about: S.String, place: S.String })),

  /** The server's functions that have done what is wrong, innermost first. */
  stack: S.Array(S.String),
});
export type WrongStep = typeof WrongStep.Type;

export const CheckedSteps = S.Struct({
  processes: S.Finite,

  /** The steps that were checked against the rules, and those also checked against the proof. */
  steps: S.Finite,
  refinedSteps: S.Finite,

  /** What the proof does not cover, as parts of a sentence: "12 moves of sessions". */
  uncovered: S.Array(S.String),

  /** By chart and transition: how often the servers have taken it. */
  taken: S.Record(S.String, S.Record(S.String, S.Finite)),
  wrong: S.NullOr(WrongStep),
  tookMs: S.Finite,
});
export type CheckedSteps = typeof CheckedSteps.Type;
