/** Chooses the commit to compare with, so that `npm run bench` measures the user's change. */
import { gitIn } from "./revision.ts";

export interface Choice {
  readonly revision: string;

  /** What that revision is, and why it was chosen, as a part of a sentence. */
  readonly reason: string;
}

/** A clone may have either of these, and one may be behind the other. */
const MAIN_BRANCHES = ["refs/heads/main", "refs/remotes/origin/main"];

/** @param recorded the newest commit of bench/baseline.json */
export function chooseRevision(checkout: string, recorded: string): Choice {
  const git = gitIn(checkout);
  const byDefault = {
    revision: recorded,
    reason: "the last recorded commit, because there is no changed file and no commit beyond main",
  };

  // A download may lie inside the repository of another project.
  const head = git("rev-parse", "--verify", "HEAD");
  if (head === null || git("rev-parse", "--show-prefix") !== "") return byDefault;

  // A new file changes nothing until a known one imports it.
  if (git("status", "--porcelain", "--untracked-files=no")) {
    return { revision: head, reason: "HEAD, because you have changed files since that commit" };
  }

  const mains = MAIN_BRANCHES.filter((name) => git("rev-parse", "--verify", name) !== null);
  const fork = git("merge-base", head, ...mains);
  if (fork === null || fork === head) return byDefault;
  return { revision: fork, reason: "the commit at which your branch left main" };
}
