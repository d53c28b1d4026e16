/** Checks the links of a built site. It reads the HTML, so it sees what a browser would follow. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const ORIGIN = "https://site.invalid";

/** The tags that lead to an address, or load it. */
const REFERENCE = /<(a|img|source|iframe|link|script)\b[^>]*?\s(?:href|src|srcset)="([^"]*)"/g;

/**
 * One line for each link to a file or an anchor that the site lacks, and for each thing that a page
 * would load from another host.
 * @param base the path below which the site is served, with a slash at both ends
 */
export function brokenLinks(folder: string, base: string): string[] {
  const files = new Set(readdirSync(folder, { recursive: true, encoding: "utf8" }));

  // The scripts of the lab and of the reports contain texts that look like tags.
  const pages = new Map<string, string>();
  for (const file of files) {
    if (!file.endsWith(".html")) continue;
    const html = readFileSync(join(folder, file), "utf8");
    pages.set(file, html.replaceAll(/(<script[^>]*>).*?<\/script>/gs, "$1"));
  }

  const problemOf = (tag: string, url: URL): string | null => {
    if (url.protocol === "data:") return null;
    if (url.origin !== ORIGIN) return tag === "a" ? null : "it is on another host";
    if (!url.pathname.startsWith(base)) return `it is not below ${base}`;

    const file = decodeURIComponent(url.pathname.replace(/\/$/, "/index.html").slice(base.length));
    if (!files.has(file)) return "no such file";

    const anchor = decodeURIComponent(url.hash.slice(1));
    return anchor === "" || pages.get(file)?.includes(` id="${anchor}"`) ? null : "no such anchor";
  };

  const found = new Set<string>();
  for (const [file, html] of pages) {
    for (const [, tag, address] of html.matchAll(REFERENCE)) {
      const problem = problemOf(tag!, new URL(address!, `${ORIGIN}${base}${file}`));
      if (problem !== null) found.add(`${file}: ${address}: ${problem}`);
    }
  }
  return [...found];
}
