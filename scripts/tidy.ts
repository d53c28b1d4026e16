/**
 * Checks the repository's conventions: allowed imports, I/O only in the host, and no references to the
 * machine on which it was written. Each finding names file, line and rule.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { ROOMS, type Room, roomOf } from "./tidy-rooms.ts";
import { codeOf, importsOf, lineAt } from "./tidy-source.ts";

/** Content by path relative to the repository, with slashes. */
export type Files = ReadonlyMap<string, string>;

export interface Finding {
  readonly file: string;
  readonly line: number;
  readonly rule: string;
}

const IGNORED = new Set(["node_modules", "build", "dist", "data", "runs", "coverage", ".git"]);
const TEXT = /\.(tsx?|css|js|mjs|json|md|yml|yaml|sh|html|svg|cfg|service|txt)$|(^|\/)[^.]+$/;

export function findings(files: Files): Finding[] {
  const found: Finding[] = [];
  for (const [file, text] of files) {
    found.push(...words(file, text));
    if (!/\.tsx?$/.test(file)) continue;
    found.push(...tests(file, text));
    const name = roomOf(file);
    // Tests may import what they need.
    if (name === undefined || isTest(file)) continue;
    const room = ROOMS[name] as Room;
    found.push(...imports(file, text, name, room), ...touches(file, text, room));
  }
  return [...found, ...commands(files)].sort((a, b) => a.file.localeCompare(b.file) || a.line - b.line);
}

export function describeFinding({ file, line, rule }: Finding): string {
  return `${file}:${line} ${rule}`;
}

/** Every text file of the repository, committed or not. */
export function readRepository(root: string): Files {
  const files = new Map<string, string>();
  const visit = (directory: string): void => {
    for (const entry of readdirSync(join(root, directory), { withFileTypes: true })) {
      const path = posix.join(directory, entry.name);
      if (entry.isDirectory()) {
        if (!IGNORED.has(entry.name)) visit(path);
      } else if (entry.isFile() && TEXT.test(path) && path !== "package-lock.json") {
        files.set(path, readFileSync(join(root, path), "utf8"));
      }
    }
  };
  visit("");
  return files;
}

/** Helpers of tests are in src/testing/support. */
function isTest(file: string): boolean {
  return /\.(test|bench)\.ts$/.test(file);
}

function imports(file: string, text: string, name: string, room: Room): Finding[] {
  const found: Finding[] = [];
  for (const { specifier, line, typeOnly } of importsOf(text)) {
    const finding = (rule: string) => found.push({ file, line, rule });
    if (!specifier.startsWith(".")) {
      const allowed = [...room.packages, ...(file.endsWith(".schema.ts") ? ["effect"] : [])];
      const known = allowed.includes("*") || allowed.some((it) => specifier === it || specifier.startsWith(`${it}/`));
      if (!known) finding(`${name} may not import ${specifier}`);
      continue;
    }
    const target = posix.join(posix.dirname(file), specifier);
    if (specifier !== "." && !/\.(tsx?|json)$/.test(specifier)) {
      finding(`a relative import ends in .ts, unlike ${specifier}`);
    }
    if (target.startsWith("src/") && target.endsWith(".schema.ts") && !file.endsWith(".schema.ts")) {
      if (!typeOnly) finding(`${specifier} loads effect's Schema, which no server may pay for`);
    }
    const other = roomOf(target);
    const allowed = other === name || [...room.imports, name].some((it) => it === "*" || it === other);
    if (!allowed) finding(`${name} may not import ${target}`);
  }
  return found;
}

const WORLD: readonly (readonly [RegExp, string])[] = [
  // Formatting a given date is allowed; reading the present time is not.
  [/\bDate\s*\.\s*now\b|\bnew\s+Date\b(?!\s*\(\s*[^\s)])|(?<!new\s+)\bDate\s*\(/g, "the wall clock"],
  [/\bperformance\s*\./g, "a clock"],
  [/\b(setTimeout|setInterval|setImmediate|clearTimeout|clearInterval)\s*\(/g, "a timer"],
  [/\bMath\s*\.\s*random\b/g, "randomness"],
  [/\b(crypto\s*\.|randomUUID\b|getRandomValues\b)/g, "randomness or hashing of the platform"],
  [/\bconsole\s*\./g, "the console"],
  [/\bprocess\s*\./g, "the process"],
  [/\bfetch\s*\(/g, "the network"],
];
const PROMISES: readonly (readonly [RegExp, string])[] = [
  // Only as keywords: a method may be called `await`.
  [/\basync\s+(?:function\b|\(|[\w#*]+\s*[(=])/g, "async"],
  [/(?<!\.\s*)\bawait\s+[\w(["'`#]/g, "await"],
  [/\bqueueMicrotask\s*\(/g, "a microtask"],
  [/\bnew\s+Promise\b/g, "a promise"],
];

function touches(file: string, text: string, { touch }: Room): Finding[] {
  if (touch === "open") return [];
  const code = codeOf(text, false);
  const banned = touch === "pure" ? [...WORLD, ...PROMISES] : WORLD;
  return banned.flatMap(([pattern, what]) =>
    [...code.matchAll(pattern)].map((match) => ({
      file,
      line: lineAt(code, match.index),
      rule: `${match[0].trim()}: ${what} stays outside; the host brings it in`,
    })),
  );
}

function tests(file: string, text: string): Finding[] {
  if (!isTest(file)) return [];
  const code = codeOf(text, false);
  return [...code.matchAll(/\b(test|it|describe)\s*\.\s*(skip|only|todo)\b/g)].map((match) => ({
    file,
    line: lineAt(code, match.index),
    rule: `${match[0]}: every test runs, always`,
  }));
}

const FOREIGN: readonly (readonly [RegExp, string])[] = [
  [/(?<![\w.~$}])\/(work|root|home|Users|mnt)\/[\w.-]+/g, "an absolute path of some machine"],
  [/\b(TODO|FIXME|XXX)\b/g, "an unfinished thing: finish it or file it"],
];

function words(file: string, text: string): Finding[] {
  return FOREIGN.flatMap(([pattern, what]) =>
    [...text.matchAll(pattern)]
      // These files contain the forbidden words as patterns.
      .filter(() => !/^scripts\/tidy/.test(file))
      .map((match) => ({ file, line: lineAt(text, match.index), rule: `${match[0]}: ${what}` })),
  );
}

/** Checks that commands in comments and documentation exist. */
function commands(files: Files): Finding[] {
  const manifest = JSON.parse(files.get("package.json") ?? "{}") as { scripts?: Record<string, string> };
  const scripts = new Set(Object.keys(manifest.scripts ?? {}));
  const found: Finding[] = [];
  for (const [file, text] of files) {
    if (!file.endsWith(".md")) continue;
    for (const match of text.matchAll(/\bnpm (?:run ([\w:.-]+)|(test|start)\b)/g)) {
      const name = (match[1] ?? match[2] ?? "").replace(/[.:]+$/, "");
      if (scripts.has(name)) continue;
      found.push({ file, line: lineAt(text, match.index), rule: `npm script "${name}" is not in package.json` });
    }
  }
  return found;
}
