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
