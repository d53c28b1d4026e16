/** Lets VitePress render pages, and checks the links of the result. */
import { cpSync } from "node:fs";
import { join, posix } from "node:path";
import { GENERATOR, run, writeFolder } from "./generator.ts";
import { brokenLinks } from "./links.ts";
import { forVitePress } from "./markdown.ts";
import { type Files, type Page, routeOf, SiteError } from "./page.ts";
import { navigationOf, type Parts } from "./parts.ts";
import { SourcePages } from "./source-pages.tsx";

export interface Content {
  readonly pages: readonly Page[];
  readonly parts: Parts;

  /** Further entries of the top bar, in the form that VitePress wants. */
  readonly menus: readonly object[];

  /** Pictures and applications, by their paths below `docs`, which are those in the site. */
  readonly files: Files;

  /** All files of the repository. A page may link to any of them. */
  readonly repository: readonly string[];
}

/**
 * @param base the path below which the site will be served, with a slash at both ends
 * @param name of the folder in the workspace that gets the site
 * @returns the path of that folder
 * @throws SiteError if a link is broken, or a page is in no part
 */
export async function renderSite(content: Content, base: string, name: string): Promise<string> {
  const { nav, sidebar } = navigationOf(content.pages, content.parts);
  const sources = new SourcePages(content.repository);

  const input: Files = new Map();
  for (const page of content.pages) {
    const route = routeOf(page.path);
    if (input.has(route)) throw new SiteError(`Two pages would be ${route} in the site.`);

    // JSON is a form of YAML.
    const markdown = forVitePress(page.markdown, (link) => addressOf(link, page, content, sources));
    input.set(route, `---\n${JSON.stringify(page.frontMatter ?? {})}\n---\n\n${markdown}`);
  }
  for (const [path, file] of [...content.files, ...sources.files]) {
    input.set(`public/${path}`, file);
  }

  const outDir = writeFolder(name, new Map());
  const site = { base, outDir, nav: [...nav, ...content.menus], sidebar };
  input.set(".vitepress/site.json", JSON.stringify(site));

  const root = writeFolder(`${name}-input`, input);
  cpSync(join(GENERATOR, "vitepress"), join(root, ".vitepress"), { recursive: true });
  await run("vitepress", ["build", root]);

  const broken = brokenLinks(outDir, base);
  if (broken.length > 0) throw new SiteError(["These links are broken:", ...broken].join("\n  "));
  return outDir;
}

/**
 * Turns a link between files of the repository into an address from the root of the site. A link
 * that leads nowhere stays so, and is reported with all others when the site is checked.
 */
function addressOf(link: string, from: Page, content: Content, sources: SourcePages): string {
  if (/^([a-z]+:|#)/.test(link)) return link;

  const [, target = "", anchor = ""] = /^([^#]*)(.*)$/.exec(link)!;
  const path = posix.join(posix.dirname(from.path), target).replace(/\/$/, "");

  const page = content.pages.find((it) => [path, posix.join(path, "README.md")].includes(it.path));
  if (page !== undefined) return `/${routeOf(page.path)}${anchor}`;

  const file = posix.relative("docs", path);
  if (content.files.has(file)) return `/${file}${anchor}`;

  return `/${sources.add(path) ?? `missing/${path}`}${anchor}`;
}
