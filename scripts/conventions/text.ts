/**
 * Rules for the text of the repository, which the check `conventions` enforces: the files and
 * commands that comments and documentation name must exist, and nothing is left unfinished.
 */
import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";
import { CHECKS } from "../check/checks.ts";

/** Content by path in the repository; empty for files that are not text. */
export type Files = ReadonlyMap<string, string>;

interface Rule {
  /** Each match in a line is a violation. */
  readonly pattern: RegExp;
  readonly problem: string;

  /** Whether only documentation and comments are searched. */
  readonly proseOnly?: true;

  /** Allows a match, for example because the file that it names exists. */
  readonly unless?: (found: string, file: string) => boolean;
}

const IGNORED = /(^|\/)(node_modules|build|dist|data|runs|coverage|\.git|package-lock\.json)$/;
const TEXT =
  /\.(tsx?|css|js|mjs|jsonc?|md|yml|yaml|sh|html|svg|cfg|service|txt|py|java|grit)$|(^|\/)[^.]+$/;
export const COMMENT = /(^\s*(\*|\/\*|# )|(^|\s)\/\/ ).*/;

/** This file and its test contain what the rules forbid. */
const SELF = "scripts/conventions/text.";

const TOP_FOLDERS =
  "spec|src|harness|model-tests|linearizability|bench|test|scripts|docs|deploy|bin";

/** Every file of the repository, committed or not. */
export function readRepository(folder = ".", files = new Map<string, string>()): Files {
  for (const entry of readdirSync(inCheckout(folder), { withFileTypes: true })) {
    const path = posix.join(folder, entry.name);
    if (IGNORED.test(path)) continue;

    if (entry.isDirectory()) {
      readRepository(path, files);
    } else {
      const isText = entry.isFile() && TEXT.test(path);
      files.set(path, isText ? readFileSync(inCheckout(path), "utf8") : "");
    }
  }
  return files;
}

/** One line per violation, with file and line number. */
export function violations(files: Files): string[] {
  const rules = rulesFor(files);
  const found: string[] = [];
  for (const [file, text] of files) {
    if (file.startsWith(SELF)) continue;

    for (const [index, line] of text.split("\n").entries()) {
      const prose = file.endsWith(".md") ? line : (COMMENT.exec(line)?.[0] ?? "");
      for (const { pattern, problem, proseOnly, unless } of rules) {
        for (const match of (proseOnly ? prose : line).match(pattern) ?? []) {
          if (!unless?.(match, file)) found.push(`${file}:${index + 1} ${match}: ${problem}`);
        }
      }
    }
  }
  return [...new Set(found)];
}

function rulesFor(files: Files): Rule[] {
  const { scripts = {} } = JSON.parse(files.get("package.json") ?? "{}");
  const paths = [...files.keys()];

  /** A file may be named without its extension. */
  const exists = (path: string) =>
    files.has(path) ||
    paths.some((other) => other.startsWith(`${path}/`) || other.startsWith(`${path}.`));
  const existsBeside = (path: string, file: string) =>
    exists(posix.join(posix.dirname(file), path));

  const missingFile = { problem: "no such file", proseOnly: true } as const;

  return [
    {
      pattern: /(?<![\w.~$}])\/(work|root|home|Users|mnt)\/[\w.-]+/g,
      problem: "an absolute path of some machine",
    },
    {
      pattern: /\b(TODO|FIXME|XXX)\b|\b(test|it|describe)\.todo\b/g,
      problem: "finish it or file an issue",
    },
    {
      pattern: /\b(chart|peer|runner)\.state\.(startsWith|endsWith|includes|split)\b/g,
      problem: "the compiler cannot check a part of a state's name; use hasTag or matches",
    },
    {
      pattern: /(?<=\bnpm run )\w[\w:-]*\w|(?<=\bnpm )(test|start)\b/g,
      problem: "no such npm script",
      unless: (name) => name in scripts,
    },
    {
      pattern: /(?<=\bnpm run check -- )[a-z][\w-]*/g,
      problem: "no such check",
      unless: (name) => CHECKS.some((check) => check.name === name),
    },

    // A path from the root; not a glob.
    {
      ...missingFile,
      pattern: new RegExp(
        String.raw`(?<![\w./-])(build/)?(${TOP_FOLDERS})/[\w./-]*\w(?![\w./-]*[*{])`,
        "g",
      ),
      unless: (path) => exists(path),
    },

    // The name of a file, alone or with some of its folders.
    {
      ...missingFile,
      pattern: /(?<![\w./*-])(\.\.?\/)*\w[\w./-]*\.(tsx?|md)\b/g,
      unless: (name, file) =>
        paths.some((path) => `/${path}`.endsWith(`/${name}`) || name === `./${path}`) ||
        existsBeside(name, file),
    },

    // The target of a Markdown link.
    { ...missingFile, pattern: /(?<=\]\()[\w./-]*\w(?=\/?[#)])/g, unless: existsBeside },
  ];
}
