import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { chooseRevision } from "./choice.ts";
import { gitIn } from "./revision.ts";

test("changed files are compared with HEAD, a branch with its start, and main with the record", () => {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-choice-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));

  const git = gitIn(folder);
  const chosen = (checkout = folder) => chooseRevision(checkout, "recorded").revision;
  const commit = (text: string) => {
    const author = ["-c", "user.name=Nobody", "-c", "user.email=nobody@localhost"];
    writeFileSync(join(folder, "file"), text);
    git("add", "file");
    git(...author, "commit", "--no-gpg-sign", "--no-verify", `--message=${text}`);
    return git("rev-parse", "HEAD");
  };
  expect(chosen(), "a download").toBe("recorded");

  git("init", "--initial-branch=main");
  const start = commit("start");
  commit("main goes on");
  writeFileSync(join(folder, "notes"), "");
  expect(chosen(), "main, with an untracked file").toBe("recorded");

  git("switch", "--create", "topic", start!);
  const head = commit("topic");
  expect(chosen(), "a branch").toBe(start);

  git("update-ref", "refs/remotes/origin/main", "main");
  git("branch", "--delete", "--force", "main");
  expect(chosen(), "a clone of the branch").toBe(start);

  writeFileSync(join(folder, "file"), "changed");
  expect(chosen(), "a changed file").toBe(head);

  mkdirSync(join(folder, "download"));
  expect(chosen(join(folder, "download")), "a download in another repository").toBe("recorded");
});
