/**
 * Bundles each page of src/web into one self-contained HTML file: the lab, in which an ensemble
 * runs in the browser, and the live page, which shows running servers.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { constants, gzipSync } from "node:zlib";
import type { Plugin } from "rolldown";
import { inCheckout } from "../../harness/checkout.ts";
import { bundle } from "../../harness/pages/bundle.ts";
import { storedChartData, stylesOf, viewerDocument } from "../../harness/pages/viewer-document.tsx";
import { SHOWN_CHARTS } from "../../src/web/player/state-texts.ts";

const require = createRequire(import.meta.url);
const WEB = inCheckout("src/web");

/**
 * Replacements for modules in a page. Node's other modules are empty, since nothing in a page calls
 * them.
 */
const SHIMS: Readonly<Record<string, string>> = {
  "node:buffer": "buffer.ts",
  "node:zlib": "zlib.ts",
  "node:crypto": "crypto.ts",
  "node:diagnostics_channel": "diagnostics-channel.ts",
  hysnappy: "snappy.ts",
};

/** Resolves Node's modules for a browser. The prefix \0 marks a module that is no file. */
function browserPlugin(): Plugin {
  return {
    name: "browser",
    resolveId(id) {
      const shim = SHIMS[id];
      if (shim !== undefined) return join(WEB, "shims", shim);
      return id.startsWith("node:") ? `\0${id}` : null;
    },

    load(id) {
      return id.startsWith("\0node:")
        ? "module.exports = { performance: globalThis.performance };"
        : null;
    },
  };
}

export interface Page {
  /** Folder in src/web that contains `main.tsx` and `style.css`. */
  readonly name: string;
  readonly title: string;
  /** Whether the script is stored in compressed form. */
  readonly isPacked?: true;
}

/** It contains the whole server, and should still be small enough to pass on by mail. */
export const LAB: Page = {
  name: "lab",
  title: "Zoetrope: an ensemble in this tab",
  isPacked: true,
};

/** Shown by the AdminServer (src/host/http). */
const LIVE: Page = { name: "live", title: "Zoetrope: live" };

/** Writes `lab.html` and `live.html`. */
export async function writePages(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  for (const page of [LAB, LIVE]) {
    writeFileSync(join(folder, `${page.name}.html`), await builtPage(page));
  }
}

/** @returns the page's HTML */
export async function builtPage({ name, title, isPacked }: Page): Promise<string> {
  const folder = join(WEB, name);
  const bundled = await bundle(join(folder, "main.tsx"), {
    plugins: [browserPlugin()],
    transform: { inject: { Buffer: [require.resolve("buffer/"), "Buffer"] } },
  });
  const style = stylesOf("src/web/player/style.css", `src/web/${name}/style.css`);
  const script = isPacked ? packed(bundled.script) : bundled.script;
  return viewerDocument({ title, style, ...bundled, script }, storedChartData(SHOWN_CHARTS));
}

/** A script that unpacks and runs the given one. It has less than half its size. */
function packed(script: string): string {
  const base64 = gzipSync(script, { level: constants.Z_BEST_COMPRESSION }).toString("base64");
  return `
    const bytes = Uint8Array.from(atob("${base64}"), (byte) => byte.charCodeAt(0));
    const text = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
    new Response(text).text().then(eval);`;
}
