/**
 * The HTML frame of every generated page, and the style and components that the reports of the
 * benchmark, the history checker and the model checker share. They are rendered to text in Node.
 */
// biome-ignore-all lint/security/noDangerouslySetInnerHtml: styles and scripts cannot be escaped.
import type { ComponentChildren } from "preact";
import { renderToString } from "preact-render-to-string";
import { escapeLines } from "../../src/common/untrusted-text.ts";

/** Everything that a page has apart from its body. */
export interface DocumentParts {
  readonly title: string;
  /**
   * Style sheet and script are inserted as they are, so they must not contain data. Data belongs in
   * the body.
   */
  readonly style: string;
  readonly script?: string;
  /** The licences of the packages in the script. */
  readonly notices?: string;
}

/** A self-contained HTML file. Control characters are shown as in the terminal. */
export function htmlDocument(
  { title, style, script, notices }: DocumentParts,
  body?: ComponentChildren,
): string {
  const html = renderToString(
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <link rel="icon" href="data:," />
        <title>{title}</title>
        <style dangerouslySetInnerHTML={{ __html: style }} />
      </head>
      <body>
        {body}
        {script !== undefined && <script dangerouslySetInnerHTML={{ __html: script }} />}
      </body>
    </html>,
  );

  const comment = notices === undefined ? "" : `<!--\n${notices}\n-->\n`;
  return `<!doctype html>\n${escapeLines(html)}\n${comment}`;
}

/** The style sheet of reports. A page that adds `color-scheme: light dark` also has a dark look. */
export const REPORT_STYLE = `
:root {
  --ink: light-dark(#1f2933, #e6ebf1);
  --soft: light-dark(#5f6c7b, #9aa6b4);
  --line: light-dark(#e3e7ec, #2b333d);
  --paper: light-dark(#f5f6f8, #12171d);
  --card: light-dark(#fff, #1a2028);
  --band: light-dark(#f3c6bd, #6b3a3c);
  --good: light-dark(#1d8a4e, #4fc98a);
  --bad: light-dark(#c0392b, #f0776a);
  --blue: light-dark(#2a6f97, #6ea3f7);
  --orange: light-dark(#c9752b, #f0a356);
}

* { box-sizing: border-box; }
body {
  margin: 0;
  background: var(--paper);
  color: var(--ink);
  font: 15px/1.5 system-ui, "Segoe UI", "DejaVu Sans", sans-serif;
}
main { max-width: 1320px; margin: 0 auto; padding: 24px 32px 60px; }
header, section {
  background: var(--card);
  margin-bottom: 18px;
  padding: 18px 24px;
  border-radius: 6px;
  box-shadow: 0 1px 3px #0001;
  overflow-x: auto;
}

h1 { margin: 0; font-size: 26px; line-height: 1.25; }
h2 { margin: 0 0 6px; font-size: 18px; }
header p { margin: 6px 0 0; }
section > p { margin: 4px 0 12px; color: var(--soft); max-width: 100ch; }

table {
  border-collapse: collapse;
  width: 100%;
  font-size: 14px;
  font-variant-numeric: tabular-nums;
}
th { text-align: left; color: var(--soft); font-weight: 600; }
th, td { padding: 5px 10px; vertical-align: top; }
td { border-top: 1px solid var(--line); }
.number { text-align: right; white-space: nowrap; }
.good { color: var(--good); }
.bad { color: var(--bad); }

figure { margin: 0 0 14px; }
figcaption { font-weight: 600; font-size: 14px; }
svg { display: block; max-width: 100%; height: auto; }
svg.plot { color: var(--soft); font-family: inherit; font-size: 12px; }
.legend {
  display: flex;
  flex-wrap: wrap;
  gap: 2px 18px;
  margin: 4px 0;
  color: var(--soft);
  font-size: 13px;
}
.swatch {
  display: inline-block;
  width: 11px;
  height: 11px;
  margin: 0 6px -1px 0;
  border-radius: 3px;
}

.columns { display: grid; grid-template-columns: 1fr 1fr; gap: 14px 32px; }
@media (max-width: 900px) {
  .columns { grid-template-columns: 1fr; }
  main { padding: 12px; }
}
`;

/** A card with a heading, and optionally an introduction (`note`) below the heading. */
export function Section(props: { title: string; note?: string; children: ComponentChildren }) {
  return (
    <section>
      <h2>{props.title}</h2>
      {props.note !== undefined && <p>{props.note}</p>}
      {props.children}
    </section>
  );
}

/** A small square of a colour. */
export function Swatch({ colour }: { colour: string }) {
  return <i class="swatch" style={{ background: colour }} />;
}

/** Says what the colours of a figure mean. */
export function Legend({
  entries,
}: {
  entries: readonly (readonly [name: string, colour: string])[];
}) {
  return (
    <div class="legend">
      {entries.map(([name, colour]) => (
        <span>
          <Swatch colour={colour} />
          {name}
        </span>
      ))}
    </div>
  );
}

/** A picture with a caption above it. */
export function Figure({ caption, children }: { caption: string; children: ComponentChildren }) {
  return (
    <figure>
      <figcaption>{caption}</figcaption>
      {children}
    </figure>
  );
}

/** A row of a `Table`, optionally with a CSS class. */
export interface TableRow {
  readonly cells: readonly ComponentChildren[];
  readonly class?: string;
}

/** A table. The column with the index `numbersFrom` and all later ones are aligned to the right. */
export function Table(props: {
  head?: readonly string[];
  rows: readonly TableRow[];
  numbersFrom?: number;
}) {
  const { head = [], rows, numbersFrom = Number.POSITIVE_INFINITY } = props;
  const align = (column: number) => (column >= numbersFrom ? "number" : undefined);

  return (
    <table>
      <thead>
        <tr>
          {head.map((name, column) => (
            <th class={align(column)}>{name}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr class={row.class}>
            {row.cells.map((cell, column) => (
              <td class={align(column)}>{cell}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
