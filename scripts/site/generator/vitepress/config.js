/** The configuration of VitePress. scripts/site/render.ts copies it beside the pages. */
import { slug } from "github-slugger";
import site from "./site.json";

const { base, outDir, nav, sidebar } = site;

/**
 * A link to a page ends in `.md`. VitePress would rewrite its anchor by other rules than GitHub's,
 * and would take the lab or a source file for one of its own pages.
 */
function renderLink(tokens, index, options, _environment, renderer) {
  const link = tokens[index];
  const href = link.attrGet("href");

  if (href.startsWith("/")) {
    const address = href.replace(/(\bindex)\.md(?=#|$)/, "").replace(/\.md(?=#|$)/, ".html");
    link.attrSet("href", base + address.slice(1));
    if (address === href) link.attrSet("target", "_self");
  }
  return renderer.renderToken(tokens, index, options);
}

function configureMarkdown(markdown) {
  markdown.renderer.rules.link_open = renderLink;

  // Vue would evaluate the text between double braces.
  const render = markdown.renderer.render.bind(markdown.renderer);
  markdown.renderer.render = (...args) => render(...args).replaceAll(/\{(?=\{)/g, "&#123;");
}

/** The row of a setting: its key, its default and its meaning. */
const SETTING = /^\| <a id=.*?`(.+?)`.*?\|(.*?)\|(.*)\|$/gm;

/**
 * The index of the search needs no coloured code, which takes most of the time. The search finds
 * only sections, so each setting becomes one.
 */
function renderForSearch(source, environment, markdown) {
  const plain = source
    .replaceAll(/^( *```)\w+$/gm, "$1")
    .replaceAll(SETTING, "\n### $1\n\nDefault: $2. $3\n");
  return markdown.render(plain, environment);
}

export default {
  title: "Zoetrope",
  description: "A replacement for Apache ZooKeeper, written in TypeScript.",
  lang: "en",
  base,
  outDir,
  srcExclude: ["public/**"],
  head: [["link", { rel: "icon", href: `${base}logo.svg` }]],

  // The navigation is then stored once, and not in every page.
  metaChunk: true,

  // scripts/site/links.ts checks all links afterwards, and their anchors too.
  ignoreDeadLinks: true,

  markdown: {
    anchor: { slugify: (heading) => slug(heading) },
    attrs: { disable: true },
    config: configureMarkdown,
  },

  vite: { build: { reportCompressedSize: false } },

  themeConfig: {
    logo: "/logo.svg",
    nav,
    sidebar,
    outline: { level: [2, 3] },
    search: { provider: "local", options: { detailedView: true, _render: renderForSearch } },
    notFound: { quote: "This site has no such page. Try the search at the top." },
    footer: {
      message:
        "Apache-2.0. ZooKeeper is a trademark of the Apache Software Foundation; " +
        "this project is not affiliated with it.",
    },
  },
};
