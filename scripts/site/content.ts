/** Collects everything that the site shows: the written pages, and what is generated. */
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";
import { readRepository } from "../conventions/text.ts";
import { apiPages } from "./api-reference.ts";
import { DEMO_MENU, DEMO_PAGES, demoFiles } from "./demos.ts";
import { GENERATOR } from "./generator.ts";
import { homePage } from "./home-page.ts";
import { metricsPage } from "./metrics-page.ts";
import { type Page, pagesIn, titleOf } from "./page.ts";
import { NAMED_PAGES, PARTS } from "./parts.ts";
import type { Content } from "./render.ts";
import { SETTINGS_PAGE } from "./settings-page.ts";

/** @param say is told of each step that takes a while */
export async function collectContent(say: (step: string) => void): Promise<Content> {
  const repository = readRepository();
  const paths = [...repository.keys()];
  const inDocs = paths.filter((path) => path.startsWith("docs/"));

  const written = paths
    .filter((path) => path.endsWith(".md") && (inDocs.includes(path) || NAMED_PAGES.includes(path)))
    .map((path) => ({
      path,
      markdown: repository.get(path)!,
      ...(path === SETTINGS_PAGE && { frontMatter: { pageClass: "settings" } }),
    }));

  const files = await demoFiles(say);
  files.set("logo.svg", readFileSync(join(GENERATOR, "logo.svg")));
  for (const path of inDocs.filter((it) => /\.(svg|png|gif)$/.test(it))) {
    files.set(posix.relative("docs", path), readFileSync(inCheckout(path)));
  }

  say("reading the docstrings");
  const pages = [
    homePage(repository.get("README.md")!),
    ...written,
    ...folderLists(written),
    ...DEMO_PAGES,
    await metricsPage(),
    ...(await apiPages()),
  ];
  return { pages, parts: PARTS, menus: [DEMO_MENU], files, repository: paths };
}

/** GitHub shows a link to a folder as a list of its files. In the site, that list is a page. */
function folderLists(pages: readonly Page[]): Page[] {
  const folders = new Set(pages.map(({ path }) => posix.dirname(path)));
  const hasReadme = (folder: string) => pages.some(({ path }) => path === `${folder}/README.md`);

  return [...folders]
    .filter((folder) => folder.startsWith("docs/") && !hasReadme(folder))
    .map((folder) => {
      const items = pagesIn(folder, pages).map(
        (page) => `- [${titleOf(page)}](${posix.relative(folder, page.path)})`,
      );
      const name = posix.basename(folder).replace(/^./, (first) => first.toUpperCase());
      const markdown = `# ${name}: all pages\n\n${items.join("\n")}\n`;
      return { path: `${folder}/README.md`, markdown };
    });
}
