import { readFileSync } from "node:fs";
import { join } from "node:path";
import { inCheckout } from "../../src/testing/support/checkout.ts";

export const GUIDE = inCheckout("docs/guide");

/** The code blocks of one language on a page of the guide. */
export const blocksOf = (page: string, language: string): string[] =>
  [
    ...readFileSync(join(GUIDE, page), "utf8").matchAll(
      new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, "gms"),
    ),
  ].map((match) => match[1] as string);
