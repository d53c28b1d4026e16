/**
 * Follows docs/tutorial.md in a copy of the checkout. The commands, the edit and the expected
 * output are read from the page. Only the ports and the leader's pid are replaced.
 */
import { once } from "node:events";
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
import WebSocket from "ws";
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

  const diff = next().input;
  applyDiff(directory, diff);

  for (const check of [next(), next()]) {
    const { exitCode, all } = await shell(directory, check.input);
    expect(all).toMatch(check.output);
    expect(exitCode).toBe(1);
  }
  await loseWrite(directory, next(), next());

  const follow = async ({ input, output }: Step, exitCode: number): Promise<void> => {
    const result = await shell(directory, input);
    expect(result.all).toMatch(output);
    expect(result.exitCode).toBe(exitCode);
  };
  await follow(next(), 0);
  await standOnGuiltyLine(directory, next(), diff);

  // After the fix, the replay differs, and the simulator passes.
  for (const exitCode of [0, 1, 0]) await follow(next(), exitCode);
  expect(steps).toEqual([]);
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

/** Does what the page asks of the reader's debugger, through V8's inspector protocol. */
async function standOnGuiltyLine(directory: string, inspect: Step, diff: string): Promise<void> {
  const replay = shell(directory, `NODE_OPTIONS=--inspect-port=0 ${inspect.input}`);
  let printed = "";
  replay.all.on("data", (chunk) => {
    printed += chunk;
  });
  await expect.poll(() => printed, SERVERS_WAIT).toMatch(/ws:\S+\n/);
  expect(printed).toMatch(inspect.output);

  const socket = new WebSocket(/ws:\S+/.exec(printed)![0]);
  const pauses: { functionName: string }[] = [];
  socket.on("message", (text) => {
    const { method, params } = JSON.parse(String(text));
    if (method === "Debugger.paused") pauses.push(params.callFrames[0]);
  });
  let id = 0;
  const send = (method: string, params = {}) =>
    socket.send(JSON.stringify({ id: ++id, method, params }));

  await once(socket, "open");
  send("Debugger.enable");
  send("Runtime.runIfWaitingForDebugger");
  await expect.poll(() => pauses, SERVERS_WAIT).toMatchObject([{ functionName: "step" }]);

  const file = /^--- (.+)/.exec(diff)![1]!;
  const lines = readFileSync(join(directory, file), "utf8").split("\n");
  const lineNumber = lines.findIndex((line) => line.includes("voters.some((id) => (ackedUpTo"));
  send("Debugger.setBreakpointByUrl", { urlRegex: `${file}$`, lineNumber });
  send("Debugger.resume");
  await expect
    .poll(() => pauses[1], SERVERS_WAIT)
    .toHaveProperty("functionName", "quorumHasLogged");

  socket.close();
  expect((await replay).exitCode).toBe(0);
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
