/** Extracts the examples from the pages of docs/guide, so that tests can compile and run them. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";

export const GUIDE = inCheckout("docs/guide");

/** The code blocks of one language on a page of the guide. */
export function blocksOf(page: string, language: string): string[] {
  const text = readFileSync(join(GUIDE, page), "utf8");
  const block = new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, "gms");
  return [...text.matchAll(block)].map((match) => match[1] as string);
}

/** Blocks with tests are executed by their test runners, in test/consumers. */
export const runnable = (page: string): string[] =>
  blocksOf(page, "ts").filter((source) => !/from "(vitest|@jest\/globals)"/.test(source));

/** Expected output, from `console.log(…); // output`. */
export const promised = (source: string): string[] =>
  [...source.matchAll(/console\.log\(.*\)\)?;? \/\/ (.+)$/gm)].map((match) => match[1] as string);

/**
 * An example as it reads in the install that the guide describes: the client and the recipes come
 * from zoetrope-client, and all else from zoetrope.
 */
export const withClientPackage = (source: string): string =>
  source.replace(/from "zoetrope(\/recipes)?"/g, 'from "zoetrope-client$1"');
