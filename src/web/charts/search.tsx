/** Finds states and transitions in all charts, by their names, guards, effects and descriptions. */
import { useEffect, useRef, useState } from "preact/hooks";
import { type Atlas, isIgnored, nameOf, type View, viewShowing } from "../viewer/atlas.ts";
import type { Subject } from "../viewer/pane.tsx";
import { focusOf } from "../viewer/viewer.tsx";
import { linkOf } from "./link.ts";

const MAX_SHOWN = 40;

interface Hit {
  readonly link: string;
  readonly name: string;
  readonly where: string;
  /** Lower is better. */
  readonly rank: number;
}

/**
 * All words must occur. Matches of the name come first, and among equals those in the view `near`.
 */
function search(atlas: Atlas, query: string, near: string): Hit[] {
  const words = query.toLowerCase().split(" ").filter(Boolean);
  const hits: Hit[] = [];
  for (const { id, states, transitions } of words.length === 0 ? [] : atlas.charts) {
    const consider = (
      subject: Subject,
      name: string,
      where: string,
      more: readonly (string | undefined)[],
    ): void => {
      const view = viewShowing(
        atlas,
        atlas.views.find((it) => it.name === id) as View,
        focusOf(subject),
      );
      const own = name.toLowerCase();
      const text = [own, view.name, where, ...more].join(" ").toLowerCase();
      if (!words.every((word) => text.includes(word))) return;
      const quality = [words.includes(own), words.some((word) => own.includes(word)), true].indexOf(
        true,
      );
      const link = linkOf({ name: view.name, selection: { pane: 0, subject } });
      hits.push({
        link,
        name,
        where: `${view.name}: ${where}`,
        rank: 2 * quality + Number(view.name !== near),
      });
    };
    for (const { path, description, entry = [], exit = [] } of states.slice(1)) {
      consider({ state: path }, nameOf(path), path, [description, ...entry, ...exit]);
    }
    for (const it of transitions.filter((each) => !isIgnored(each))) {
      const where = `${nameOf(it.from) || "any state"}${it.guard ? ` [${it.guard}]` : ""}${it.to ? ` → ${nameOf(it.to)}` : ""}`;
      consider({ transitions: [it] }, it.event, where, [
        it.description,
        it.handler,
        ...(it.effects ?? []),
      ]);
    }
  }
  return hits.sort((a, b) => a.rank - b.rank);
}

export function Search({ atlas, near }: { readonly atlas: Atlas; readonly near: string }) {
  const [query, setQuery] = useState("");
  const [current, setCurrent] = useState(0);
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const listen = (event: KeyboardEvent): void => {
      if (event.key !== "/" || event.target === input.current) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener("keydown", listen);
    return () => removeEventListener("keydown", listen);
  }, []);
  const all = search(atlas, query, near);
  const hits = all.slice(0, MAX_SHOWN);
  const ask = (text: string): void => {
    setQuery(text);
    setCurrent(0);
  };
  const keys: Readonly<Record<string, () => void>> = {
    ArrowDown: () => setCurrent(Math.min(hits.length - 1, current + 1)),
    ArrowUp: () => setCurrent(Math.max(0, current - 1)),
    Escape: () => ask(""),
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
        onInput={({ currentTarget }) => ask(currentTarget.value)}
        onKeyDown={({ key }) => keys[key]?.()}
      />
      {query.trim() !== "" && (
        <div class="hits">
          {hits.map(({ link, name, where }, index) => (
            <a
              key={link}
              href={link}
              aria-current={index === current}
              ref={(it) => void (index === current && it?.scrollIntoView({ block: "nearest" }))}
              onMouseDown={(event) => event.preventDefault()}
              onClick={() => {
                ask("");
                input.current?.blur();
              }}
            >
              <b>{name}</b> {where}
            </a>
          ))}
          {all.length === 0 && <p>No state, event, guard or effect has these words.</p>}
          {all.length > hits.length && (
            <p>And {all.length - hits.length} more. Another word narrows the search.</p>
          )}
        </div>
      )}
    </search>
  );
}
