/** The first page of the site. */
import { PRODUCT_VERSION } from "../../src/common/version.ts";
import { zabPicture } from "../diagrams/zab/picture-element.ts";
import { CHART_VIEWER } from "./demos.ts";
import { type Page, SiteError } from "./page.ts";

const HERO = {
  name: "Zoetrope",
  text: "ZooKeeper's protocol, as statecharts that run",
  tagline:
    "A coordination service in TypeScript. ZooKeeper's client libraries for Java, C, Python, " +
    "Go, Rust and JavaScript work with it unchanged.",
  image: { src: "/logo.svg", alt: "" },
  actions: [
    { theme: "brand", text: "Start the tutorial", link: "/tutorial" },
    { theme: "alt", text: "Kill a leader in your browser", link: "/demo/lab" },
    { theme: "alt", text: "Guides", link: "/guide/" },
  ],
};

const FEATURES = [
  {
    title: "Keep your clients",
    details:
      "Curator, kazoo and zkCli work as they are. The files have Apache's format, so you can " +
      "replace a running ensemble server by server.",
    link: "/guide/move-from-zookeeper",
    linkText: "Move from ZooKeeper",
  },
  {
    title: "Read the protocol",
    details:
      "Election, Zab and sessions are statecharts. The servers run the same charts that are " +
      "drawn and model-checked.",
    ...CHART_VIEWER,
    linkText: "Open the chart viewer",
  },
  {
    title: "Check every response",
    details:
      "Real servers are killed, paused and cut off under load. If a response is wrong, a report " +
      "shows the smallest history that proves it.",
    link: "/demo/violation",
    linkText: "See a planted bug caught",
  },
  {
    title: "Know what is promised",
    details:
      "Writes are linearizable, and each client's requests keep their order. One page says for " +
      "each guarantee whether it is proved, model-checked or tested.",
    link: "/guarantees",
    linkText: "Read the guarantees",
  },
  {
    title: "Test with an ensemble",
    details:
      "Run several servers inside your test, cut a client off, and move a clock that your test " +
      "controls.",
    link: "/guide/testing",
    linkText: "Test your code",
  },
  {
    title: "Track performance",
    details:
      "The bench compares a change with the commit before it, and shows the trend of throughput " +
      "and latency over all its runs.",
    link: "/demo/bench",
    linkText: "See the history",
  },
];

/** The example and the table are taken from the README, so that there is one copy to keep true. */
export function homePage(readme: string): Page {
  const example = /^```js\n.*?^```$/ms.exec(readme)?.[0];
  const comparison = /<!-- generated.*?<!-- end -->/s.exec(readme)?.[0];
  if (example === undefined || comparison === undefined) {
    throw new SiteError("The home page needs the README's example and its generated table.");
  }

  const markdown = `
## Start three servers

In a clone of the repository, this starts an ensemble on ports 2181 to 2183. You need only Node.js.

\`\`\`sh
npm ci && npm start
\`\`\`

Then connect any ZooKeeper client, or [the client for TypeScript and JavaScript](guide/connect.md).
Save this as \`example.mjs\` in the clone, and run \`node example.mjs\`:

${example}

## Zab on one screen

Zab is the protocol by which the servers agree on the order of all writes.
[Zab in pictures](charts/README.md) continues from here.

${zabPicture("charts/")}

## Compared with Apache ZooKeeper

${comparison}

Apache can serve requests on many cores, and Zoetrope only on one, so Apache may be faster on larger
machines. See [all results](evidence/benchmarks.md) and
[every known difference](differences/README.md).

## Before you rely on it

This is version ${PRODUCT_VERSION}. It has no track record in production, and has been run only on
Linux. [The overview](../README.md) says what is proved and what is not.
`;

  return {
    path: "docs/README.md",
    markdown,
    frontMatter: { layout: "home", hero: HERO, features: FEATURES },
  };
}
