/**
 * The sections of a report's HTML page that are the same for recorded runs (page.tsx) and for
 * histories of other tools (foreign/foreign-page.tsx). They are rendered when the report is
 * written.
 */

import { gzipSync } from "node:zlib";
import type { ComponentChildren } from "preact";
import { bundle } from "../../harness/pages/bundle.ts";
import { htmlDocument, Legend, Section, Table } from "../../harness/pages/document.tsx";
import type { Result } from "../checker/check-history.ts";
import type { LanesData } from "./lanes.ts";
import { type Drawing, SmallDiagram } from "./small-diagram.tsx";
import { STYLE } from "./style.ts";

const OUTCOME_WORDS = { ok: "ok", fail: "failed", info: "unknown" };
export const OUTCOME_LEGEND = Object.entries(OUTCOME_WORDS).map(
  ([kind, word]) => [word, `var(--${kind})`] as const,
);

export const FAULT_LEGEND = ["fault", "var(--band)"] as const;

/** Renders a self-contained HTML file, including the script that draws the lanes. */
export async function documentOf(title: string, body: ComponentChildren): Promise<string> {
  const lanes = await bundle("linearizability/report/lanes-main.tsx");
  return htmlDocument({ title, style: STYLE, ...lanes }, <main>{body}</main>);
}

interface HeadProps {
  readonly verdict: Result;
  readonly title: string;
  readonly lead: string;

  readonly children?: ComponentChildren;
}

/** The top of the page: the verdict. */
export function Head({ verdict, title, lead, children }: HeadProps) {
  return (
    <header class={verdict}>
      <h1>{title}</h1>
      <p class="lead">{lead}</p>
      {children}
    </header>
  );
}

export type Tile = readonly [value: string, name: string];

/** The key figures, each in a box. */
export function Tiles({ tiles }: { tiles: readonly Tile[] }) {
  return (
    <div class="tiles">
      {tiles.map(([value, name]) => (
        <div>
          <b>{value}</b>
          {name}
        </div>
      ))}
    </div>
  );
}

/** The violation as text, with the expected and the actual result side by side. */
export function Narrative(props: {
  title?: string;
  narrative: readonly string[];
  expected: string | undefined;
  actual: string | undefined;
}) {
  const { title = "What happened", narrative, expected, actual } = props;
  return (
    <Section title={title}>
      <pre>{narrative.join("\n")}</pre>
      {expected !== undefined && actual !== undefined && (
        <div class="columns versus">
          <div>
            <span>expected</span>
            {expected}
          </div>
          <div>
            <span>actual</span>
            {actual}
          </div>
        </div>
      )}
    </Section>
  );
}

/**
 * The diagram of the few operations that show a violation. `how` says how they relate to the whole
 * history, and `alone` is the command that judges them by themselves.
 */
export function Smallest({
  how,
  drawing,
  alone,
}: {
  how: string;
  drawing: Drawing;
  alone: string | null;
}) {
  return (
    <Section
      title="The operations that show the violation"
      note={
        `${how} Time runs downwards, not to scale. A bar lasts from a request to its ` +
        "response, and ✗ marks what is wrong. The numbers give a possible order " +
        "of the other operations."
      }
    >
      <SmallDiagram {...drawing} />
      {alone !== null && (
        <p>
          To check these operations alone: <code>{alone}</code>
        </p>
      )}
    </Section>
  );
}

export interface OrderRow {
  readonly fits: boolean;
  readonly cells: readonly string[];
}

/** The table of the longest legal order. The operation that does not fit is marked with ✗. */
export function Order({
  why,
  head,
  rows,
}: {
  why: string;
  head: readonly string[];
  rows: readonly OrderRow[];
}) {
  const numbered = rows.map(({ fits, cells }, at) =>
    fits ? { cells: [at + 1, ...cells] } : { cells: ["✗", ...cells], class: "culprit" },
  );
  return (
    <Section title="The longest legal order" note={why}>
      <Table head={["", ...head]} rows={numbered} />
    </Section>
  );
}

interface LanesProps {
  readonly data: LanesData;
  readonly title: string;
  readonly about: string;

  /** Name of the period that is shown at first. */
  readonly home: string;

  /** Colours beyond those for results. */
  readonly legend?: readonly (readonly [name: string, colour: string])[];
}

/**
 * The zoomable view of all operations, one lane per client. The section only carries the data; the
 * browser draws it with lanes-main.tsx.
 */
export function Lanes({ data, title, about, home, legend = [] }: LanesProps) {
  return (
    <Section
      title={title}
      note={
        "Scroll to zoom, drag to move, hover for details; click in the overview strip " +
        `to jump to another time. ${about}`
      }
    >
      <div
        id="lanes"
        data-home={home}
        data-lanes={gzipSync(JSON.stringify(data)).toString("base64")}
      />
      <Legend entries={[...OUTCOME_LEGEND, ...legend]} />
    </Section>
  );
}
