/** Divides the pages into the four parts of the site, which make its top bar and its sidebars. */
import { type Page, pagesIn, routeOf, SiteError, titleOf } from "./page.ts";

/** By part and group: single pages, and folders, which stand for all their pages. */
export type Parts = Readonly<Record<string, Readonly<Record<string, readonly string[]>>>>;

export const PARTS: Parts = {
  Tutorial: {
    "Get started": ["README.md", "docs/tutorial.md", "docs/watching.md"],
  },
  Guides: {
    "Use and operate": ["docs/guide", "deploy/README.md"],
    "Check and measure": [
      "docs/fault-runs.md",
      "docs/step-check.md",
      "docs/replay.md",
      "docs/check-your-program.md",
      "docs/check-your-ensemble.md",
      "docs/benchmarks.md",
    ],
    Contribute: ["CONTRIBUTING.md", "docs/releasing.md", "SECURITY.md"],
  },
  Concepts: {
    "How it works": [
      "docs/architecture.md",
      "docs/sessions.md",
      "docs/charts",
      "docs/guarantees.md",
    ],
    "How it is checked": [
      "docs/testing.md",
      "docs/model-based-tests.md",
      "docs/host-contract.md",
      "docs/proof.md",
      "docs/proof-argument.md",
    ],
    Evidence: ["docs/evidence", "docs/known-limits.md"],
    Design: ["docs/design"],
    "The code": [
      "spec/README.md",
      "model-tests/README.md",
      "linearizability/README.md",
      "bench/README.md",
      "scripts/mutants/README.md",
    ],
  },
  Reference: {
    Reference: [
      "docs/zoo-cfg.md",
      "docs/metrics.md",
      "docs/glossary.md",
      "docs/history-format.md",
      "CHANGELOG.md",
    ],
    "Differences from Apache": ["docs/differences"],
    API: ["docs/api"],
    Details: ["docs/reference"],
  },
};

/** Groups that are closed until the reader opens them, or is on one of their pages. */
const COLLAPSED = ["Evidence", "Design", "The code"];

/** The pages that the parts name one by one. Some of them are outside `docs`. */
export const NAMED_PAGES = Object.values(PARTS)
  .flatMap((groups) => Object.values(groups).flat())
  .filter((path) => path.endsWith(".md"));

/** The address of a page, as the navigation of VitePress wants it. */
export function linkTo(path: string): string {
  return `/${routeOf(path).replace(/(\bindex)?\.md$/, "")}`;
}

/**
 * The entries of the top bar, and the sidebar of each page. A page with a layout of its own, such
 * as the home page, has no sidebar.
 * @throws SiteError if another page is in no part
 */
export function navigationOf(pages: readonly Page[], parts: Parts) {
  const homeless = new Set(pages.filter(({ frontMatter = {} }) => !("layout" in frontMatter)));
  const nav: object[] = [];
  const sidebar: Record<string, object[]> = {};

  for (const [part, entries] of Object.entries(parts)) {
    const groups = Object.entries(entries)
      .map(([name, paths]) => ({ name, members: paths.flatMap((path) => pagesAt(path, pages)) }))
      .filter(({ members }) => members.length > 0);
    const members = groups.flatMap((group) => group.members);
    for (const page of members) homeless.delete(page);

    // VitePress gives a page the sidebar whose key is the beginning of the page's route.
    const shown = groups.map(({ name, members }) => sidebarGroup(name, members));
    const prefixes = Object.values(entries).flat().map(prefixOf);
    for (const prefix of prefixes) sidebar[prefix] = shown;

    // The part "Tutorial" opens on the tutorial, although the overview stands before it.
    const start = members.find(({ path }) => path !== "README.md")!;
    const patterns = prefixes.map((prefix) => prefix.replace(/(\bindex)?\.md$/, "$"));
    nav.push({ text: part, link: linkTo(start.path), activeMatch: `^(${patterns.join("|")})` });
  }

  if (homeless.size > 0) {
    const paths = [...homeless].map(({ path }) => path).join(", ");
    throw new SiteError(
      `These pages are in no part of the site: ${paths}. ` +
        "Move them to docs/guide or docs/reference, or name them in scripts/site/parts.ts.",
    );
  }
  return { nav, sidebar };
}

function prefixOf(path: string): string {
  return `/${routeOf(path.endsWith(".md") ? path : `${path}/`)}`;
}

function pagesAt(path: string, pages: readonly Page[]): Page[] {
  if (!path.endsWith(".md")) return pagesIn(path, pages);

  const page = pages.find((it) => it.path === path);
  if (page === undefined) throw new SiteError(`scripts/site/parts.ts names ${path}: no such page.`);
  return [page];
}

function sidebarGroup(name: string, members: readonly Page[]): object {
  return {
    text: name,
    ...(COLLAPSED.includes(name) ? { collapsed: true } : {}),
    items: members.map((page) => ({
      text: page.path === "README.md" ? "Overview" : titleOf(page).replaceAll("<", "&lt;"),
      link: linkTo(page.path),
    })),
  };
}
