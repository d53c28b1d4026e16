/**
 * Follows docs/tutorial.md in a copy of the checkout. The commands, the edit and the expected
 * output are read from the page. Only the ports and the leader's pid are replaced.
 */
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { freePorts } from "../../harness/processes/ports.ts";

const PAGE = readFileSync(inCheckout("docs/tutorial.md"), "utf8");

const NOT_COPIED = [".git", "node_modules", "data", "runs", "coverage"];

/** As the page says of the run with real faults. */
const ATTEMPTS = 3;

const SERVERS_WAIT = { timeout: stretched(60_000) };

test("a reader can follow the tutorial", { timeout: 900_000 }, async () => {
  const steps = stepsOf(PAGE);
  const next = (): Step => steps.shift() ?? expect.fail("The page has too few steps.");
  const directory = await copyOfCheckout();

  await killLeader(directory, next);

  applyDiff(directory, next().input);

  for (const check of [next(), next()]) {
    const { exitCode, all } = await shell(directory, check.input);
    expect(all).toMatch(check.output);
    expect(exitCode).toBe(1);
  }
  await loseWrite(directory, next(), next());

  for (const undoing of steps) {
    const { exitCode, all } = await shell(directory, undoing.input);
    expect(all).toMatch(undoing.output);
    expect(exitCode).toBe(0);
  }
});

test("the expected lines must occur in order, whatever their numbers are", () => {
  const pattern = patternOf("server 3 (…)\n  done.\n");
  expect("server 12 (a b)\nmore\n  done.\n").toMatch(pattern);
  expect("  done.\nserver 12 (a b)\n").not.toMatch(pattern);
  expect("server 12 (a b)\n  done!\n").not.toMatch(pattern);
});

/** Sections 1 and 2. */
async function killLeader(directory: string, next: () => Step): Promise<void> {
  const start = next();
  const [port] = await freePorts(1);
  const ensemble = shell(directory, `${start.input} -- --client-port ${port}`);
  let printed = "";
  ensemble.all.on("data", (chunk) => {
    printed += chunk;
  });
  await expect.poll(() => printed, SERVERS_WAIT).toMatch(start.output);
  await expect.poll(() => printed).toContain("Ctrl-C stops it");

  const addresses = /cli -server (\S+)/.exec(printed)![1]!;
  const adminUrls = /of each server: (.*)/.exec(printed)![1]!.split(" ");
  const leaderPid = /leads +\(pid (\d+)\)/.exec(printed)![1]!;
  const livePage = await fetch(/Watch it: (\S+)/.exec(printed)![1]!);
  expect(livePage.status).toBe(200);

  const useClient = async ({ input, output }: Step): Promise<void> => {
    const { all } = await shell(directory, input.replace(/(?<=-server )\S+/, addresses));
    expect(all).toMatch(output);
  };
  await useClient(next());

  const kill = next();
  printed = "";
  await shell(directory, kill.input.replace(/\d+$/, leaderPid));
  await expect.poll(() => printed, SERVERS_WAIT).toMatch(kill.output);
  await useClient(next());

  const newLeader = Number(/leading server=(\d+)/.exec(printed)![1]);
  const states = await peerStatesAt(adminUrls[newLeader - 1]!);
  const listed = [...PAGE.matchAll(/^\| `([\w.]+)` /gm)].map(([, state]) => state);
  expect(listed).toContain("leading.broadcast");
  expect(states.join("\n")).toMatch(patternOf(listed.join("\n")));

  // Ctrl-C goes to the whole process group.
  process.kill(-ensemble.pid!, "SIGINT");
  await ensemble;
}

/** The states that the live page lists for a server's peer chart, oldest first. */
async function peerStatesAt(adminUrl: string): Promise<string[]> {
  const answer = await fetch(`${adminUrl}/commands/charts`);
  const { steps } = (await answer.json()) as { steps: string[][] };
  return steps.filter(([, chart]) => chart === "peer").map(([, , , , state]) => state!);
}

/** Runs the faults and the history checker, until the checker finds what the page shows. */
async function loseWrite(directory: string, faults: Step, checker: Step): Promise<void> {
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    const run = await shell(directory, faults.input);
    const { exitCode, all } = await shell(directory, checker.input);
    if (attempt < ATTEMPTS && !checker.output.test(all)) continue;

    expect(run.all).toMatch(faults.output);
    expect(run.exitCode, "a crashed server must not keep the checker from running").toBe(0);
    expect(all).toMatch(checker.output);
    expect(exitCode).toBe(1);
    return;
  }
}

// --- the page

/** A command or a diff, and the output that the page shows after it. */
interface Step {
  readonly input: string;
  readonly output: RegExp;
}

function stepsOf(page: string): Step[] {
  const blocks = [...page.matchAll(/^```(\w*)\n(.*?)^```/gms)];
  return blocks.flatMap(([, language, input], at) => {
    if (language === "text") return [];

    const [, nextLanguage, output] = blocks[at + 1] ?? [];
    return { input: input!.trimEnd(), output: patternOf(nextLanguage === "text" ? output! : "") };
  });
}

/** Matches these whole lines in order. "…" stands for any text, and a number for any number. */
function patternOf(expected: string): RegExp {
  const lines = expected
    .split("\n")
    .filter((line) => line !== "")
    .map((line) =>
      line
        .trimStart()
        .replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&")
        .replaceAll(/\d+/g, "\\d+")
        .replaceAll("…", ".*"),
    );
  return new RegExp(lines.map((line) => `^ *${line}$`).join("[^]*?"), "m");
}

/** Applies a diff that replaces one line. */
function applyDiff(directory: string, diff: string): void {
  const [, path, before, after] = /^--- (.+)\n-(.+)\n\+(.+)$/.exec(diff) ?? expect.fail(diff);
  const file = join(directory, path!);

  const parts = readFileSync(file, "utf8").split(`\n${before}\n`);
  expect(parts).toHaveLength(2);
  writeFileSync(file, parts.join(`\n${after}\n`));
}

// --- the reader's machine

/** A clone that is built already. It shares the packages with this checkout. */
async function copyOfCheckout(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-tutorial-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));

  for (const name of readdirSync(inCheckout("."))) {
    if (NOT_COPIED.includes(name)) continue;
    cpSync(inCheckout(name), join(directory, name), { recursive: true, preserveTimestamps: true });
  }
  symlinkSync(inCheckout("node_modules"), join(directory, "node_modules"));

  await execa({ cwd: directory })`git init --quiet`;
  await execa({ cwd: directory })`git add spec`;
  return directory;
}

/** Starts a command in a process group of its own, as a terminal does. */
function shell(cwd: string, command: string) {
  const env = { ZOETROPE_SKIP_BUILD: "0", NO_COLOR: "1" };
  const options = { cwd, env, all: true, reject: false, detached: true, stdin: "ignore" } as const;
  const child = execa("sh", ["-c", command], options);

  let hasEnded = false;
  void child.then(() => {
    hasEnded = true;
  });
  onTestFinished(async () => {
    if (!hasEnded) process.kill(-child.pid!, "SIGKILL");
    await child;
  });
  return child;
}
