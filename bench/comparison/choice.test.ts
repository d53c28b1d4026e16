import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import type { PastRun } from "../history/history.ts";
import { chooseRevision } from "./choice.ts";
import { gitIn } from "./revision.ts";

function repository() {
  const folder = temporaryDirectory();
  const git = gitIn(folder);
  git("init", "--initial-branch=main");

  const commit = (text: string, file = "src/server.ts") => {
    const author = ["-c", "user.name=Nobody", "-c", "user.email=nobody@localhost"];
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
    git("add", file);
    git(...author, "commit", "--no-gpg-sign", "--no-verify", `--message=${text}`);
    return git("rev-parse", "HEAD")!;
  };
  const chosen = (...history: PastRun[]) => chooseRevision(folder, history)?.revision;
  return { folder, git, commit, chosen };
}

function measured(hash: string, { daysAgo = 1, wasChanged = false } = {}) {
  const date = new Date(Date.now() - daysAgo * 86_400_000).toISOString();
  return { date, commit: { hash, date }, wasChanged } as PastRun;
}

test("changed files are compared with HEAD, and a branch with its start", () => {
  const { folder, git, commit, chosen } = repository();
  const start = commit("start");
  commit("main goes on");

  git("switch", "--create", "topic", start);
  commit("topic");
  const head = commit("topic goes on");
  writeFileSync(join(folder, "notes"), "");
  expect(chosen(), "a branch, with an untracked file").toBe(start);

  git("update-ref", "refs/remotes/origin/main", "main");
  git("branch", "--delete", "--force", "main");
  expect(chosen(), "a clone of the branch").toBe(start);

  writeFileSync(join(folder, "src/server.ts"), "changed");
  expect(chosen(), "a changed file").toBe(head);
});

test("main is compared with the last measured commit, or else with the servers' last version", () => {
  const { git, commit, chosen } = repository();
  const first = commit("first");
  const second = commit("second");
  git("switch", "--create", "topic");
  const elsewhere = commit("elsewhere");
  git("switch", "main");
  commit("third");
  const head = commit("only docs", "README.md");

  expect(chosen(), "no history").toBe(second);
  expect(chosen(measured(first), measured(head), measured(elsewhere))).toBe(first);
  expect(chosen(measured(first, { daysAgo: 8 })), "an old run").toBe(second);
  expect(chosen(measured(first, { wasChanged: true })), "changed files").toBe(second);
  expect(chosen(measured("0".repeat(40))), "another repository's commit").toBe(second);
});

test("a download and a single commit have nothing to compare with", () => {
  const { folder, commit, chosen } = repository();
  expect(chosen()).toBeUndefined();

  commit("first");
  expect(chosen()).toBeUndefined();

  commit("second");
  mkdirSync(join(folder, "download"));
  expect(chooseRevision(join(folder, "download"), [])).toBeNull();
});
