/**
 * Judges what servers do after an operator has worked on their files. It knows which acknowledged
 * changes each directory really holds, so it can fail a lost write (the two promises of
 * spec/ensemble/histories.ts). It also fails a refusal that has protected nothing, but only until
 * the operator's second mistake. After that, it is enough that the advice of a refusal works.
 */
import { describe, EMPTY, type History, includes } from "./history.ts";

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
   * - restored: that they come from a backup.
   * - damaged: that they lack something, or do not belong together.
   */
  readonly kind: "committed" | "unmarked" | "restored" | "damaged";

  /** The voters that the files name; none if they name nobody. */
  readonly voters: readonly number[];

  /** Whether one server alone has written the end of the history, and `voters` does not say so. */
  readonly hasRunAlone: boolean;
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
 * @param mistakes how many the operator has made since the sequence began
 * @returns the history that is served; null if nobody serves
 * @throws Violation
 */
export function judge(servers: readonly Observation[], mistakes: number): History | null {
  const served = servedHistory(servers);
  checkIntactMajority(servers, served);
  if (mistakes <= 1) checkRefusals(servers, served);
  if (served === null) return null;

  for (const server of servers) {
    checkNotOutvoted(server, servers, served);
    if (server.serves === null) continue;

    checkNothingLost(server, served);
    checkLossIsReported(server, servers, served);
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

/**
 * What a majority of intact servers has must be served, after any number of mistakes. One that was
 * down may lack the last changes. Whether each of them has to serve is left to `checkRefusals`.
 */
function checkIntactMajority(servers: readonly Observation[], served: History | null): void {
  const intact = servers.filter(({ isIntact }) => isIntact);

  for (const { content } of intact) {
    const holders = intact.filter((other) => includes(other.content.atLeast, content.atLeast));
    if (!isQuorum(holders, servers)) continue;

    if (served !== null && !includes(served, content.atLeast)) {
      const change = `${describe(content.atLeast)} has become ${describe(served)}`;
      throw new Violation("MinorityReplacesNothing", change);
    }

    // A server that waits for voters outside the ensemble can win every election, and never lead.
    if (served === null && !servers.some((other) => awaitsOthers(other.content, servers))) {
      throw new Violation("NoNeedlessRefusal", "nobody serves, although a majority is intact");
    }
  }
}

/**
 * An operator who restores a majority wants the backup, and not what the remaining servers have.
 * This holds only if those are intact members.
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

  const possibleWinners = servers.filter((server) => mayHave(server.content, served));
  if (possibleWinners.every((winner) => winner.content.line === content.line)) {
    throw new Violation(
      "ElectionPrefersContinuation",
      `${describe(served)} has won, although server ${id} has ${describe(content.atLeast)}`,
    );
  }
}

function checkNothingLost({ id, content }: Observation, served: History): void {
  // A server that cannot know of a commit must obey its leader.
  const mustObey = content.kind === "unmarked" || content.kind === "damaged";
  if (mustObey || includes(served, content.atLeast)) return;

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
function checkLossIsReported(
  { id, content, hasReportedLoss }: Observation,
  servers: readonly Observation[],
  served: History,
): void {
  if (hasReportedLoss || includes(served, content.knowsOf)) return;

  // It knows only zxids, which a server that has run alone has used again (docs/guarantees.md).
  if (servers.some((other) => hasGoneOnAlone(other.content))) return;

  throw new Violation(
    "LossIsReported",
    `server ${id} knew of ${describe(content.knowsOf)}, and silently serves ${describe(served)}`,
  );
}

/** A server must serve if it could follow each possible leader without any loss. */
function checkRefusals(servers: readonly Observation[], served: History | null): void {
  const contents = servers.map(({ content }) => content);
  const mustFollow = (server: Observation, leader: Content) =>
    !hasReasonToRefuse(server, leader, servers);

  if (served === null) {
    // Whoever has run apart or was restored can win every election, although it lacks changes.
    const areOfOneLine = contents.every(
      (it) => it.line === contents[0]!.line || it.atMost === EMPTY,
    );
    const couldLead = (leader: Content) =>
      hasElectorate(leader, servers) && servers.every((server) => mustFollow(server, leader));
    if (areOfOneLine && contents.some(couldLead)) {
      throw new Violation("NoNeedlessRefusal", "nobody serves, but all could follow one server");
    }
    return;
  }

  const leaders = servers
    .filter(({ serves, content }) => serves !== null && mayHave(content, served))
    .map(({ content }) => ({ ...content, atLeast: served }));
  for (const server of servers.filter(({ serves }) => serves === null)) {
    if (leaders.every((leader) => mustFollow(server, leader))) {
      const details = `server ${server.id} has nothing that ${describe(served)} lacks`;
      throw new Violation("NoNeedlessRefusal", details);
    }
  }
}

/** An empty server may have lost writes if the leader's files name it as one of three voters. */
function hasElectorate({ voters }: Content, servers: readonly Observation[]): boolean {
  const isEmptied = ({ id, content }: Observation) =>
    content.atMost === EMPTY && content.ensemble === null && voters.includes(id);

  const electorate = servers.filter((server) => voters.length <= 2 || !isEmptied(server));
  return isQuorum(electorate, servers);
}

function hasReasonToRefuse(
  { content, isAhead }: Observation,
  leader: Content,
  servers: readonly Observation[],
): boolean {
  // Its earlier voters, another ensemble or a later epoch may have a second leader.
  const isForeign = content.ensemble !== null && content.ensemble !== leader.ensemble;
  if (awaitsOthers(content, servers) || isForeign || isAhead) return true;
  if (content.kind === "damaged") return true;

  return !includes(leader.atLeast, content.atMost);
}

/** Whether the files name a voter that is none of these servers. */
function awaitsOthers({ voters }: Content, servers: readonly Observation[]): boolean {
  return voters.some((voter) => servers.every(({ id }) => id !== voter));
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
