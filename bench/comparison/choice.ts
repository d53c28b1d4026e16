/** Chooses the commit to compare with, so that `npm run bench` measures the user's change. */
import type { PastRun } from "../history/history.ts";
import { gitIn, headOf } from "./revision.ts";

export interface Choice {
  /** A name that git understands. */
  readonly revision: string;

  /** What that revision is, and why it was chosen, as a part of a sentence. */
  readonly reason: string;
}

/** A clone may have either of these, and one may be behind the other. */
const MAIN_BRANCHES = ["refs/heads/main", "refs/remotes/origin/main"];

/** A change of any other file leaves the servers as they are. */
const SERVER_SOURCES = ["spec", "src", "package-lock.json", ":!*.test.ts", ":!*.md"];

/** An older run is too far back to tell which change has caused a difference. */
const RECENT_MS = 7 * 24 * 3_600_000;

/**
 * @param history the earlier runs, oldest first
 * @returns null if the checkout has no earlier commit: it is a download, or a shallow clone
 */
export function chooseRevision(checkout: string, history: readonly PastRun[]): Choice | null {
  const git = gitIn(checkout);
  const current = headOf(checkout);
  if (current === null) return null;

  const head = current.commit.hash;
  if (current.isChanged) {
    return { revision: head, reason: "HEAD, because you have changed files since that commit" };
  }

  const mains = MAIN_BRANCHES.filter((name) => git("rev-parse", "--verify", name) !== null);
  const fork = git("merge-base", head, ...mains);
  if (fork !== null && fork !== head) {
    return { revision: fork, reason: "the commit at which your branch left main" };
  }

  const isEarlier = (hash: string): boolean =>
    hash !== head && git("merge-base", "--is-ancestor", "--end-of-options", hash, head) !== null;
  const measured = history
    .filter(({ date, wasChanged }) => !wasChanged && Date.now() - Date.parse(date) < RECENT_MS)
    .flatMap(({ commit }) => commit?.hash ?? [])
    .findLast(isEarlier);
  if (measured !== undefined) {
    return { revision: measured, reason: "the commit that the bench measured last" };
  }

  const lastChange = git("log", "-1", "--first-parent", "--format=%H", "--", ...SERVER_SOURCES);
  const parent = git("rev-parse", "--verify", `${lastChange || head}^`);
  if (parent === null) return null;
  return { revision: parent, reason: "the commit before the last change of the servers" };
}
