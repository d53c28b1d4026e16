/**
 * Does what a reader of the guide does: types its commands, and saves its examples in a project
 * that began as an empty directory. Only the port numbers are changed on the way, to free ones.
 */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import { consecutiveFreePorts } from "../../harness/processes/ports.ts";
import { HANG_MS } from "../../harness/processes/until.ts";
import { blocksOf, GUIDE } from "../guide/blocks.ts";

/** A program in the documentation, which the reader saves in a directory of its own. */
export interface Example {
  /** The page and the number of the block, which is also the name of that directory. */
  readonly name: string;
  readonly file: "example.mts" | "example.mjs";
  readonly source: string;
}

function examplesOf(page: string, language: "ts" | "js", title = page): Example[] {
  const file = language === "ts" ? "example.mts" : "example.mjs";
  return blocksOf(page, language).map((source, at) => ({
    name: `${title}-${at + 1}`,
    file,
    source,
  }));
}

/** All programs of the READMEs and the guide, but not the tests that need a test runner. */
export const EXAMPLES: readonly Example[] = [
  ...examplesOf("../../README.md", "js", "README"),
  ...examplesOf("../../scripts/package/client-readme.md", "js", "client-README"),
  ...readdirSync(GUIDE).flatMap((page) => examplesOf(page, "ts")),
].filter(({ source }) => !source.includes('from "vitest"'));

/**
 * The lines that an example says it prints, in comments such as `console.log(…); // hello`.
 * A comment can also read "1, and 2 the next time".
 */
export function promisedOutput({ source }: Example, run: "first" | "second"): string[] {
  return [...source.matchAll(/console\.log\(.*\); \/\/ (.+)$/gm)].map(([, comment]) => {
    const [, first, second] = /^(.*), and (.*) the next time$/.exec(comment!) ?? [];
    return (run === "first" ? first : second) ?? comment!;
  });
}

/** The only block of a page that is in this language and contains this text. */
export function blockWith(page: string, language: string, text: string): string {
  const blocks = blocksOf(page, language).filter((block) => block.includes(text));
  if (blocks.length !== 1) {
    throw new Error(`${page} has ${blocks.length} blocks of ${language} with "${text}", not one.`);
  }
  return blocks[0]!;
}

/** The lines of the block of shell commands that contains this text. */
export function commandsWith(page: string, text: string): string[] {
  return blockWith(page, "sh", text).trim().split("\n");
}

/** These settings only save time, and keep other people's install scripts from running. */
const NPM_SETTINGS = {
  npm_config_ignore_scripts: "true",
  npm_config_audit: "false",
  npm_config_fund: "false",
  npm_config_prefer_offline: "true",
};

/**
 * Types commands into a shell.
 *
 * @returns what they print on both outputs
 * @throws Error if one of them fails
 */
async function type(cwd: string, commands: readonly string[], env = {}): Promise<string> {
  const { all } = await execa("bash", ["-ec", commands.join("\n")], {
    cwd,
    env: { ...NPM_SETTINGS, ...env },
    all: true,
    timeout: HANG_MS,
  });
  return all;
}

/** Builds all packages as the guide says, and puts them into the directory `place`. */
export async function buildPackages(place: string): Promise<void> {
  const commands = [
    ...commandsWith("connect.md", "npm pack"),
    ...commandsWith("from-another-client.md", "npm pack"),
  ];

  // The checks run in a clone that has had its `npm ci`.
  const typed = commands
    .filter((command) => command !== "npm ci")
    .map((command) => command.replaceAll("DIRECTORY", place));
  await type(inCheckout("."), typed, { npm_config_pack_destination: place });
}

/** The guide's ports have one of these beginnings, and a last digit from 0 to 3. */
const PORT_GROUPS = ["218", "228", "288", "388"];
const PORTS_PER_GROUP = 4;
const PORT = new RegExp(`\\b(${PORT_GROUPS.join("|")})([0-3])\\b`, "g");

export class ReadersProject {
  readonly directory: string;
  readonly #packages: string;
  #firstPort = 0;

  /** @param packages the directory with the packed packages, in which the project is made too */
  constructor(packages: string) {
    this.#packages = packages;
    this.directory = join(packages, "reader");
  }

  /** Installs the packages, saves all examples, and checks their types. */
  async setUp(): Promise<void> {
    this.#firstPort = await consecutiveFreePorts(PORT_GROUPS.length * PORTS_PER_GROUP);
    mkdirSync(this.directory);
    const install = commandsWith("connect.md", "npm init");
    await this.type(install.map((command) => command.replace("CLONE", this.#packages)));
    await this.type(commandsWith("connect.md", "effect@"));

    for (const { name, file, source } of EXAMPLES) {
      mkdirSync(join(this.directory, name));
      this.save(join(name, file), source);
    }

    // One run of the compiler for all examples is much faster. Modules do not affect each other.
    await this.type([
      "npm install --save-dev typescript@7 @types/node@26",
      "npx tsc --ignoreConfig --noEmit --module nodenext --lib esnext --types node */example.mts",
    ]);
  }

  /** Replaces each port of the guide by a free one. Neighbouring ports stay neighbours. */
  withFreePorts(text: string): string {
    return text.replaceAll(PORT, (_, group, digit) =>
      String(this.#firstPort + PORT_GROUPS.indexOf(group) * PORTS_PER_GROUP + Number(digit)),
    );
  }

  save(file: string, text: string): void {
    writeFileSync(join(this.directory, file), this.withFreePorts(text));
  }

  type(commands: readonly string[]): Promise<string> {
    return type(this.directory, commands);
  }

  /** Starts a command that has no quotes in it, as in a terminal of its own. */
  start(command: string, example?: Example): InteractiveProgram {
    const [program, ...args] = this.withFreePorts(command).split(" ");
    return new InteractiveProgram(program!, args, {
      cwd: join(this.directory, example?.name ?? ""),
    });
  }

  /**
   * Runs an example with the guide's command, and returns the lines that it prints.
   *
   * @throws Error if it fails, or does not end by itself
   */
  async run({ name, file }: Example): Promise<string[]> {
    const cwd = join(this.directory, name);
    return (await execa("node", [file], { cwd, all: true, lines: true, timeout: HANG_MS })).all;
  }
}
