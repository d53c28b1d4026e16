/**
 * Shows the files and folders of the repository to which pages link. They are part of the site, so
 * they have the same version as the pages, wherever the site is published.
 */
import { readFileSync } from "node:fs";
import { posix } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";
import { htmlDocument, REPORT_STYLE } from "../../harness/pages/document.tsx";
import type { Files } from "./page.ts";

const STYLE = `${REPORT_STYLE}
:root { color-scheme: light dark; }
main { max-width: 1000px; }
h1 { font: 600 18px/1.4 ui-monospace, monospace; overflow-wrap: anywhere; margin-top: 6px; }
a { color: var(--blue); text-decoration: none; }
pre, ul { margin: 0; padding: 0; font: 13px/1.6 ui-monospace, monospace; }
li { list-style: none; padding: 4px 0; }
`;

export class SourcePages {
  /** The pages that have been asked for. */
  readonly files: Files = new Map();

  readonly #paths: readonly string[];

  /** @param paths all files of the repository */
  constructor(paths: readonly string[]) {
    this.#paths = paths;
  }

  /**
   * Adds the page of a file, or those of a folder and of everything in it.
   * @returns the page's path in the site; null if the repository has no such file or folder
   */
  add(path: string): string | null {
    // Hosts of static sites often refuse names that begin with a dot.
    const route = `source/${path.replaceAll(/(?<=^|\/)\./g, "_")}.html`;
    if (this.files.has(route)) return route;

    const below = this.#paths.filter((other) => other.startsWith(`${path}/`));
    if (below.length === 0 && !this.#paths.includes(path)) return null;

    const href = (target: string) => posix.relative(posix.dirname(route), target);
    const names = new Set(below.map((other) => /^[^/]+\/?/.exec(other.slice(path.length + 1))![0]));
    const entries = [...names].map((name) => (
      <li>
        <a href={href(this.add(posix.join(path, name).replace(/\/$/, ""))!)}>{name}</a>
      </li>
    ));

    const body = (
      <main>
        <header>
          <a href={href("index.html")}>Zoetrope</a> · source code
          <h1>{path}</h1>
        </header>
        <section>{below.length > 0 ? <ul>{entries}</ul> : <pre>{textOf(path)}</pre>}</section>
      </main>
    );
    this.files.set(route, htmlDocument({ title: `${path} | Zoetrope`, style: STYLE }, body));
    return route;
  }
}

function textOf(path: string): string {
  const text = readFileSync(inCheckout(path), "utf8");
  return text.includes("\0") ? "This file is not text." : text;
}
