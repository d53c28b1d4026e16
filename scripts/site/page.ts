/** What the site is made of: pages, which are Markdown, and files that are served as they are. */
import { posix } from "node:path";

export interface Page {
  /** Its path in the repository, where its links begin. A generated page is placed in `docs`. */
  readonly path: string;
  readonly markdown: string;

  /** Options of VitePress for this page, such as its layout. */
  readonly frontMatter?: object;
}

/** Content by the path in the site, or in the repository. */
export type Files = Map<string, string | Uint8Array>;

/** The site cannot be built from these pages. The message says what to change. */
export class SiteError extends Error {
  override readonly name = "SiteError";
}

/** The place of a page in the site, still with the ending of Markdown. */
export function routeOf(path: string): string {
  if (path === "README.md") return "overview.md";

  const route = path.startsWith("docs/") ? path.slice("docs/".length) : `project/${path}`;
  return route.replace(/\bREADME\.md$/, "index.md").toLowerCase();
}

/** The page's first heading, as plain text. */
export function titleOf({ path, markdown }: Page): string {
  const heading = /^# (.+)/m.exec(markdown)?.[1];
  if (heading === undefined) throw new SiteError(`${path} needs a title: a line "# …".`);

  return heading.replaceAll("`", "");
}

/** The pages of a folder: its README, those that the README links to in that order, the rest. */
export function pagesIn(folder: string, pages: readonly Page[]): Page[] {
  const inFolder = pages.filter(({ path }) => path.startsWith(`${folder}/`));
  const readme = inFolder.find(({ path }) => path === `${folder}/README.md`);

  // Only a list or a table counts. A link in an introduction says nothing about the order.
  const listed = readme?.markdown.matchAll(/^[|*-] +\[[^\]]*\]\(([^)#]+)/gm) ?? [];
  const order = [readme?.path, ...[...listed].map(([, target]) => posix.join(folder, target!))];
  const rankOf = ({ path }: Page) => (order.includes(path) ? order.indexOf(path) : order.length);
  const nameOf = ({ path }: Page) => path.replace(/\.md$/, "");

  return inFolder.sort((a, b) => rankOf(a) - rankOf(b) || nameOf(a).localeCompare(nameOf(b), "en"));
}
