/** The repository as somebody gets it who installs a package from it. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";

/** Copies the files that git knows, with their uncommitted changes, into a new folder. */
export async function copySources(folder: string): Promise<void> {
  const { stdout: files } = await execa("git", ["ls-files"], { cwd: inCheckout("."), lines: true });
  for (const file of files) cpSync(inCheckout(file), join(folder, file));
}

/** Makes the folder a repository with one commit. */
export async function commitAll(cwd: string): Promise<{ url: string; hash: string }> {
  const author = ["-c", "user.name=Nobody", "-c", "user.email=nobody@localhost"];
  await execa("git", ["init"], { cwd });
  await execa("git", ["add", "--all"], { cwd });
  await execa("git", [...author, "commit", "--no-gpg-sign", "--message=Sources"], { cwd });

  const { stdout: hash } = await execa("git", ["rev-parse", "HEAD"], { cwd });
  return { url: pathToFileURL(cwd).href, hash };
}
