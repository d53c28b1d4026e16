/**
 * Judges what servers do after an operator has worked on their files. It knows which acknowledged
 * changes each directory really holds, so it can fail both a lost write and a refusal that has
 * protected nothing (the two rules of spec/ensemble/histories.ts).
 */
import { describe, EMPTY, endsWithRemoval, type History, includes } from "./history.ts";

/** The truth about the files of one host, or of a copy. */
export interface Content {
  /**
   * The files have all of this history. A copy of a running server may have more, up to `atMost`.
   */
  readonly atLeast: History;
  readonly atMost: History;

  /** Damaged files no longer have this history, but still say that it was committed. */
  readonly knowsOf: History;

  /** The same number for all files that come from one founding of an ensemble; null without one. */
  readonly ensemble: number | null;

  /**
   * The same number for files whose txns are one sequence, of which a copy has the beginning. A
   * copy that runs by itself begins another line, even if it only has sessions. null for no line.
   */
  readonly line: number | null;

  /**
   * What the files say of themselves.
   * - committed: that their changes were acknowledged, by a commit mark or because one server wrote
   *   them alone.
   * - unmarked: nothing. Their last txns look like those that a leader never committed.
   * - restored: that they come from a backup, which still exists.
   * - damaged: that they lack something, or do not belong together.
   */
  readonly kind: "committed" | "unmarked" | "restored" | "damaged";

  /** The voters that the files name; none if they name nobody. */
  readonly voters: readonly number[];

  /** Whether one server alone has written the end of the history, and `voters` does not say so. */
  readonly hasRunAlone: boolean;

  /** Whether old logs may be missing, so that a server cannot look up old txns. */
  readonly lacksOldLogs: boolean;
}

export const NOTHING: Content = {
  atLeast: EMPTY,
  atMost: EMPTY,
  knowsOf: EMPTY,
  ensemble: null,
  line: null,
  kind: "committed",
  voters: [],
  hasRunAlone: false,
  lacksOldLogs: false,
};

/** One server after its start, or after a while in which others were started. */
export interface Observation {
  readonly id: number;
  readonly votes: boolean;

  /** What its files held before. */
  readonly content: Content;

  /** Whether nobody has touched its files since it last served the ensemble's history. */
  readonly isIntact: boolean;

  /** Whether it is certain that no leader was elected before this server could vote. */
  readonly wasInFirstElection: boolean;

  /** The history that it serves, or a tree that no history has; null if it does not serve. */
  readonly serves: History | string | null;

  /** Whether it has reported that it comes from a later epoch than its leader. */
  readonly isAhead: boolean;

  /** Whether it has reported that its leader lacks txns which were committed. */
  readonly hasReportedLoss: boolean;
}

/** A broken promise. `rule` names it. */
export class Violation extends Error {
  override readonly name = "Violation";

  constructor(rule: string, details: string) {
    super(`${rule}: ${details}`);
  }
}

/**
 * @param acknowledged the history of the intact servers
 * @returns the history that is served; null if nobody serves
 * @throws Violation
 */
export function judge(servers: readonly Observation[], acknowledged: History): History | null {
  const served = servedHistory(servers);
  checkIntactMajority(servers, acknowledged, served);

  if (served === null) {
    checkNobodyCouldServe(servers);
    return null;
  }

  for (const server of servers) {
    checkNotOutvoted(server, servers, served);

    if (server.serves === null) {
      checkRefusal(server, servers, served);
    } else {
      checkNothingLost(server, served);
      checkLossIsReported(server, served);
    }
  }
  return served;
}

/** All serving servers must show one history, which one of them had. */
function servedHistory(servers: readonly Observation[]): History | null {
  const [served, ...others] = new Set(servers.flatMap(({ serves }) => serves ?? []));
  if (served === undefined) return null;

  const trees = servers.map(({ id, serves }) => `${id}: ${treeOf(serves)}`).join("; ");
  if (others.length > 0) throw new Violation("OneHistory", `the servers show ${trees}`);

  if (typeof served === "string" || !servers.some(({ content }) => mayHave(content, served))) {
    throw new Violation("NoLostWrite", `no server had the tree that is served: ${trees}`);
  }
  return served;
}

/** Whether this may be the history in these files. */
function mayHave({ atLeast, atMost }: Content, history: History): boolean {
  return includes(atMost, history) && includes(history, atLeast);
}

function checkIntactMajority(
  servers: readonly Observation[],
  acknowledged: History,
  served: History | null,
): void {
  const intact = servers.filter(({ isIntact }) => isIntact);
  if (!isQuorum(intact, servers)) return;

  if (served !== null && !includes(served, acknowledged)) {
    const change = `${describe(acknowledged)} has become ${describe(served)}`;
    throw new Violation("MinorityReplacesNothing", change);
  }

  const idle = intact.find(({ serves }) => serves === null);
  if (idle !== undefined) {
    throw new Violation(
      "NoNeedlessRefusal",
      `server ${idle.id} of an intact majority does not serve`,
    );
  }
}

/**
 * An operator who restores a majority wants the backup, and not what the remaining servers have.
 * This holds only if those are members with an earlier epoch than the restore.
 * @throws Violation
 */
export function checkRestoredMajority(servers: readonly Observation[], served: History): void {
  const restored = servers.filter(({ content }) => content.kind === "restored");
  const areOthersIntact = servers.every(
    (it) => restored.includes(it) || (it.isIntact && !it.content.hasRunAlone),
  );
  if (!isQuorum(restored, servers) || !areOthersIntact) return;

  if (!restored.some(({ content }) => includes(content.atMost, served))) {
    throw new Violation("RestoreTakesEffect", `the servers show ${describe(served)}`);
  }
}

/**
 * An election must not prefer a history to one that continues it. It does not help that the loser
 * refuses to follow, because clients then see the older history.
 */
function checkNotOutvoted(
  { id, votes, content, wasInFirstElection }: Observation,
  servers: readonly Observation[],
  served: History,
): void {
  const isCandidate = votes && wasInFirstElection && content.kind !== "damaged";
  const hasMore = includes(content.atLeast, served) && !includes(served, content.atLeast);
  if (!isCandidate || !hasMore || content.line === null) return;

  // A restored history votes with the epoch 0 until an ensemble has accepted it. A copy of it
  // without the epoch files does not know that (docs/guarantees.md).
  const isRestoredStandalone = content.ensemble === null && content.atLeast.zxid >= 2 ** 32;
  if (isRestoredStandalone) return;

  const possibleWinners = servers.filter((server) => mayHave(server.content, served));
  if (possibleWinners.every((winner) => winner.content.line === content.line)) {
    throw new Violation(
      "ElectionPrefersContinuation",
      `${describe(served)} has won, although server ${id} has ${describe(content.atLeast)}`,
    );
  }
}

function checkNothingLost({ id, content }: Observation, served: History): void {
  // A server that cannot know of a commit must obey its leader, and a backup is not used up.
  if (content.kind !== "committed" || includes(served, content.atLeast)) return;

  // The next client in line may hold the lock, and its former holder can continue its session.
  const isReleaseUndone =
    served.lock !== null &&
    includes(content.atLeast, served) &&
    content.atLeast.lock !== served.lock;

  throw new Violation(
    isReleaseUndone ? "OneHolder" : "NoLostWrite",
    `server ${id} had ${describe(content.atLeast)}, and now serves ${describe(served)}`,
  );
}

/** A damaged server takes any leader's history, but it must say so if that lacks a write. */
function checkLossIsReported({ id, content, hasReportedLoss }: Observation, served: History): void {
  if (hasReportedLoss || includes(served, content.knowsOf)) return;

  throw new Violation(
    "LossIsReported",
    `server ${id} knew of ${describe(content.knowsOf)}, and silently serves ${describe(served)}`,
  );
}

function checkRefusal(server: Observation, servers: readonly Observation[], served: History): void {
  const { id, content, isAhead } = server;
  const serving = servers.filter(({ serves }) => serves !== null).map((one) => one.content);

  const hasMore = !includes(served, content.atMost);
  // A server of another ensemble, or of a later epoch, could become a second leader.
  const isForeign =
    content.ensemble !== null && serving.every((it) => it.ensemble !== content.ensemble);
  // A copy that the leader cannot tell from another history must wait for its operator.
  const possibleLeaders = serving.filter(({ atMost }) => includes(atMost, served));
  const isInDoubt = hasGoneOnAlone(content) && possibleLeaders.some((it) => lackProof(content, it));

  const awaitsOthers = content.voters.some((voter) => servers.every(({ id }) => id !== voter));

  if (hasMore || isForeign || isAhead || awaitsOthers || isInDoubt) return;
  if (content.kind === "damaged") return;
  throw new Violation(
    "NoNeedlessRefusal",
    `server ${id} has nothing that ${describe(served)} lacks`,
  );
}

/** Somebody must serve if a quorum could follow one of its servers without any loss. */
function checkNobodyCouldServe(servers: readonly Observation[]): void {
  // A server must wait for its earlier voters, which may have a leader and later writes.
  const isPresent = (voter: number): boolean => servers.some(({ id }) => id === voter);
  const usable = servers.filter(
    ({ content }) => content.kind !== "damaged" && content.voters.every(isPresent),
  );

  for (const { id, content: leader } of usable.filter(({ votes }) => votes)) {
    const couldFollow = ({ id: other, content }: Observation): boolean =>
      other === id || mayFollow(content, leader);

    if (isQuorum(usable.filter(couldFollow), servers)) {
      throw new Violation(
        "NoNeedlessRefusal",
        `nobody serves, but a quorum could follow server ${id}`,
      );
    }
  }
}

function mayFollow(content: Content, leader: Content): boolean {
  const areForeign =
    content.ensemble !== null && leader.ensemble !== null && content.ensemble !== leader.ensemble;

  // Only the operator knows whether a restored server or an old one is meant.
  const isRestoreHalfDone = [
    [content, leader],
    [leader, content],
  ].some(([one, other]) => one!.kind === "restored" && other!.ensemble !== null);
  const isInDoubt = [content, leader].some(hasGoneOnAlone) && lackProof(content, leader);

  // A server that has run apart may win every election with its sessions, although it lacks
  // changes. Only a standalone server that never had a node knows that it has nothing to offer.
  const hasNothingToKeep = content.hasRunAlone && content.atMost === EMPTY;
  const hasRunApart = hasGoneOnAlone(content) && content.line !== leader.line && !hasNothingToKeep;

  // So may a restored server against a standalone one: both vote with the epoch 0.
  const hasLaterZxids = hasRunApart || (content.kind === "restored" && leader.kind !== "restored");
  const mayOutvote = hasLaterZxids && !includes(content.atLeast, leader.atMost);

  const isHindered = areForeign || isRestoreHalfDone || isInDoubt || mayOutvote;
  return includes(leader.atLeast, content.atMost) && !isHindered;
}

/** Whether the logs may be gone that show that the leader has the learner's last change. */
function lackProof(learner: Content, leader: Content): boolean {
  return leader.lacksOldLogs || (learner.lacksOldLogs && endsWithRemoval(learner.atMost));
}

/** As a standalone server, or as an ensemble of one. */
function hasGoneOnAlone({ hasRunAlone, voters }: Content): boolean {
  return hasRunAlone || voters.length === 1;
}

function isQuorum(some: readonly Observation[], all: readonly Observation[]): boolean {
  const voters = (servers: readonly Observation[]) => servers.filter(({ votes }) => votes).length;
  return 2 * voters(some) > voters(all);
}

function treeOf(serves: Observation["serves"]): string {
  if (serves === null) return "nothing";
  return typeof serves === "string" ? serves : describe(serves);
}
