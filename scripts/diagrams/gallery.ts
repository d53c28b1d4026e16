/** Generates docs/charts/README.md, which shows all overviews to readers of the repository. */
import { VIEWS } from "./views.ts";

const INTRODUCTION = [
  "# The charts",
  "",
  "`npm run diagrams` draws these from the charts in [spec](../../spec/README.md), " +
    "which the servers and the client run. An overview shows",
  "states and the transitions between them as `event [guard] / action`, " +
    "with the actions that send or write. It leaves out most events that change no state.",
  "Events are blue if they come from the network, purple from the disk, and red from a",
  "clock. A stacked box has states inside that are not shown. Dashed boxes are active together. " +
    "An arrow that begins at the border of a box",
  "holds in all of its states, unless its label says `[in …]`.",
  "",
  "In a checkout, that command also builds a viewer: " +
    "it shows the guard, effects, source and checks of each arrow, and lets you fire",
  "events. The pictures with everything have a [legend](how-to-read.svg).",
  "",
].join("\n");

/** Returns the Markdown: the introduction, and a section for each picture. */
export function gallery(): string {
  const sections = VIEWS.map(
    ({ name, title }) =>
      `## ${name}\n\n${title} [With everything.](${name}.detail.svg)\n\n![${name}](${name}.svg)\n`,
  );
  return [INTRODUCTION, ...sections].join("\n");
}
