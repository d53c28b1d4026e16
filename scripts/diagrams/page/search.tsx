/**
 * The search box of the charts page. It finds states and transitions in all charts, by their names,
 * guards, effects and descriptions.
 */
import { useEffect, useRef, useState } from "preact/hooks";
import {
  type Chart,
  type ChartData,
  isIgnored,
  nameOf,
  type View,
  viewShowing,
} from "../../../src/web/viewer/chart-data.ts";
import type { Subject } from "../../../src/web/viewer/pane.tsx";
import { focusOf } from "../../../src/web/viewer/viewer.tsx";
import { linkOf } from "./link.ts";

const MAX_SHOWN = 40;

/** A state or a transition, with the texts by which it can be found. */
interface Candidate {
  readonly subject: Subject;
  readonly name: string;
  /** Its place in the chart, which is shown after the name. */
  readonly where: string;
  readonly otherTexts: readonly (string | undefined)[];
}

interface Hit {
  readonly link: string;
  readonly name: string;
  readonly where: string;
  /** Lower is better. */
  readonly rank: number;
}

/**
 * Finds the candidates that contain all words of the query. Matches of the name come first, and
 * among equal matches those in the view `near`.
 */
function search(chartData: ChartData, query: string, near: string): Hit[] {
  const words = query.toLowerCase().split(" ").filter(Boolean);
  if (words.length === 0) return [];

  const hits: Hit[] = [];
  for (const chart of chartData.charts) {
    const wholeChart = chartData.views.find(({ name }) => name === chart.id) as View;

    for (const { subject, name, where, otherTexts } of candidatesIn(chart)) {
      const view = viewShowing(chartData, wholeChart, focusOf(subject));
      const text = [name, view.name, where, ...otherTexts].join(" ").toLowerCase();
      if (!words.every((word) => text.includes(word))) continue;

      hits.push({
        link: linkOf({ name: view.name, selection: { pane: 0, subject } }),
        name,
        where: `${view.name}: ${where}`,
        rank: 2 * rankOfName(name.toLowerCase(), words) + Number(view.name !== near),
      });
    }
  }
  return hits.sort((a, b) => a.rank - b.rank);
}

function* candidatesIn({ states, transitions }: Chart): Generator<Candidate> {
  // The first state is the chart itself.
  for (const { path, description, entry = [], exit = [] } of states.slice(1)) {
    yield {
      subject: { state: path },
      name: nameOf(path),
      where: path,
      otherTexts: [description, ...entry, ...exit],
    };
  }

  for (const transition of transitions.toSorted((a, b) => +isIgnored(a) - +isIgnored(b))) {
    const { from, to, guard, event, description, handler, checks, effects = [] } = transition;
    const guardText = guard ? ` [${guard}]` : "";
    const targetText = to ? ` → ${nameOf(to)}` : "";
    const ignoredText = isIgnored(transition) ? " (ignored)" : "";
    yield {
      subject: { transitions: [transition] },
      name: event,
      where: `${nameOf(from) || "any state"}${guardText}${targetText}${ignoredText}`,
      otherTexts: [description, handler, checks, ...effects],
    };
  }
}

/** 0 if the name is one of the words, 1 if it contains one, and otherwise 2. */
function rankOfName(name: string, words: readonly string[]): number {
  if (words.includes(name)) return 0;
  return words.some((word) => name.includes(word)) ? 1 : 2;
}

/** The input and the list of its hits. `near` is the name of the view that is being shown. */
export function Search({
  chartData,
  near,
}: {
  readonly chartData: ChartData;
  readonly near: string;
}) {
  const [query, setQuery] = useState("");
  const [current, setCurrent] = useState(0);
  const input = useRef<HTMLInputElement>(null);

  // The key "/" moves the focus to the input.
  useEffect(() => {
    const listen = (event: KeyboardEvent): void => {
      if (event.key !== "/" || event.target === input.current) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener("keydown", listen);
    return () => removeEventListener("keydown", listen);
  }, []);

  const allHits = search(chartData, query, near);
  const hits = allHits.slice(0, MAX_SHOWN);

  const changeQuery = (text: string): void => {
    setQuery(text);
    setCurrent(0);
  };
  const keys: Readonly<Record<string, () => void>> = {
    ArrowDown: () => setCurrent(Math.min(hits.length - 1, current + 1)),
    ArrowUp: () => setCurrent(Math.max(0, current - 1)),
    Escape: () => changeQuery(""),
    Enter: () => document.querySelector<HTMLElement>(".hits [aria-current=true]")?.click(),
  };

  return (
    <search>
      <input
        ref={input}
        type="search"
        aria-label="Search"
        placeholder="Search ( / )"
        value={query}
        onInput={({ currentTarget }) => changeQuery(currentTarget.value)}
        onKeyDown={({ key }) => keys[key]?.()}
      />
      {query.trim() !== "" && (
        <div class="hits">
          {hits.map(({ link, name, where }, index) => (
            <a
              key={link}
              href={link}
              aria-current={index === current}
              ref={(element) => {
                if (index === current) element?.scrollIntoView({ block: "nearest" });
              }}
              onMouseDown={(event) => event.preventDefault()}
              onClick={() => {
                changeQuery("");
                input.current?.blur();
              }}
            >
              <b>{name}</b> {where}
            </a>
          ))}
          {allHits.length === 0 && <p>No state, event, guard or effect has these words.</p>}
          {allHits.length > hits.length && (
            <p>And {allHits.length - hits.length} more. Another word narrows the search.</p>
          )}
        </div>
      )}
    </search>
  );
}
