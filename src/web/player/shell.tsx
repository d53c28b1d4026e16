/** A shell with zkCli's commands. */
import { useEffect, useRef, useState } from "preact/hooks";

export interface ConsoleLine {
  readonly kind: "typed" | "printed" | "error";
  readonly text: string;
}

export interface ShellPanelProps {
  readonly lines: readonly ConsoleLine[];
  readonly prompt: string;
  /** Whether the user can type at once, without selecting the input. */
  readonly focused?: boolean;
  typed(line: string): void;
}

export function ShellPanel({ lines, prompt, focused = false, typed }: ShellPanelProps) {
  const [line, setLine] = useState("");
  const [back, setBack] = useState(0);
  const output = useRef<HTMLPreElement>(null);
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    if (focused) input.current?.focus({ preventScroll: true });
  }, [focused]);
  const before = lines.filter(({ kind }) => kind === "typed").map(({ text }) => text);
  const count = lines.length;
  useEffect(() => {
    if (count > 0) output.current?.scrollTo(0, output.current.scrollHeight);
  }, [count]);
  const recall = (steps: number): void => {
    const next = Math.min(before.length, Math.max(0, back + steps));
    setBack(next);
    setLine(next === 0 ? "" : (before[before.length - next] ?? ""));
  };
  return (
    <section class="shell-panel" aria-label="Shell">
      <pre ref={output} aria-live="polite">
        {lines.map((it, index) => (
          <span key={index} class={it.kind}>
            {it.kind === "typed" ? `> ${it.text}\n` : it.text}
          </span>
        ))}
      </pre>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (line.trim() === "") return;
          typed(line.trim());
          setLine("");
          setBack(0);
        }}
      >
        <label for="shell-line">{prompt}</label>
        <input
          id="shell-line"
          ref={input}
          value={line}
          autocomplete="off"
          spellcheck={false}
          placeholder="create /app hello"
          onInput={(event) => setLine(event.currentTarget.value)}
          onKeyDown={(event) => {
            if (event.key === "ArrowUp") {
              recall(1);
            } else if (event.key === "ArrowDown") {
              recall(-1);
            }
          }}
        />
      </form>
    </section>
  );
}
