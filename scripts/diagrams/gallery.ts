/** Generates docs/charts/README.md, which shows all pictures to readers of the repository. */
import { VIEWS, type View } from "./views.ts";
import { zabPicture } from "./zab/picture-element.ts";

/** The charts that a newcomer should read, in this order. */
const FIRST = ["election", "leader", "follower", "observer", "session"];

const INTRODUCTION = `# Zab in pictures

Zab is the protocol by which ZooKeeper's servers agree on the order of all writes. This page
shows it at three levels: on one screen, as one run, and as the xstate statecharts that the servers
execute. \`npm run diagrams\` draws all of it from [spec](../../spec/README.md) and from a
simulated run. The [glossary](../glossary.md) explains the words.

## 1. Zab on one screen

${zabPicture("")}

## 2. An election, the handshake and one write

![A sequence diagram of a failover, with each server's states](sequence.svg)

## 3. The charts

A box is a state, and an arrow is a transition: \`event [guard] / action\`. A semicolon separates
several transitions of one arrow. An arrow without an event is taken as soon as its guard is true.
Events are blue if they come from the network, purple from the disk, red from a clock, and black
from the server itself. A row inside a box is an event that changes no state, unless the row ends
with \`→\` and the name of a state.

Events and guards have the names that they have in the code. **Only a guard that runs stands in
brackets.** Words in _italics_ only explain.

An arrow shows the actions that send or write. Most events that change no state are left out.
"With everything" leaves out nothing ([legend](how-to-read.svg)). In a checkout,
\`npm run diagrams\` also builds a viewer, which shows the source and the tests of each arrow and
lets you fire events.
`;

const OTHER_CHARTS = `## 4. The other charts

A stacked box has states inside that are not shown. Dashed states are active together. An arrow
that begins at the border of a box holds in all of its states, unless its label says _(from …)_.
`;

/** Returns the Markdown: the introduction, and a section for each picture. */
export function gallery(): string {
  const first = FIRST.flatMap((name) => VIEWS.filter((view) => view.name === name));
  const others = VIEWS.filter(({ name }) => !FIRST.includes(name));
  return [INTRODUCTION, ...first.map(section), OTHER_CHARTS, ...others.map(section)].join("\n");
}

function section({ name, title }: View): string {
  const text = `${title} [With everything.](${name}.detail.svg)`;
  return `### ${name}\n\n${text}\n\n![${name}](${name}.svg)\n`;
}
