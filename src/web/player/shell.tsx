/**
 * The terminal of the lab and the live page: output, an input line, and a history on the arrow
 * keys. The caller executes the commands, which are those of zkCli.
 */
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { trimBlanks } from "../../common/blanks.ts";

/** A command that the user has typed, or a piece of output. */
export interface ConsoleLine {
  readonly kind: "typed" | "printed" | "error";
  readonly text: string;
}

export interface ShellPanelProps {
  readonly lines: readonly ConsoleLine[];
  readonly prompt: string;
  /** Whether the user can type at once, without selecting the input. */
  readonly focused?: boolean;
  /** Is called when the user submits a command. */
  typed(line: string): void;
}

/** The output so far, with the input line below it. */
export function ShellPanel({ lines, prompt, focused = false, typed }: ShellPanelProps) {
  const id = useId();
  const [line, setLine] = useState("");
  const output = useRef<HTMLPreElement>(null);
  const input = useRef<HTMLInputElement>(null);

  useEffect(() => {
    if (focused) input.current?.focus({ preventScroll: true });
  }, [focused]);

  // New output scrolls into view.
  const lineCount = lines.length;
  useEffect(() => {
    if (lineCount > 0) output.current?.scrollTo(0, output.current.scrollHeight);
  }, [lineCount]);

  // The depth is 0 for a new command, 1 for the last one, and so on.
  const [historyDepth, setHistoryDepth] = useState(0);
  const commands = lines.filter(({ kind }) => kind === "typed").map(({ text }) => text);
  const recall = (steps: number): void => {
    const depth = Math.min(commands.length, Math.max(0, historyDepth + steps));
    setHistoryDepth(depth);
    setLine(depth === 0 ? "" : (commands[commands.length - depth] ?? ""));
  };

  return (
    <section class="shell-panel" aria-label="Shell">
      <pre ref={output} aria-live="polite">
        {lines.map(({ kind, text }, index) => (
          <span key={index} class={kind}>
            {kind === "typed" ? `> ${text}\n` : text}
          </span>
        ))}
      </pre>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (line.trim() === "") return;

          typed(trimBlanks(line));
          setLine("");
          setHistoryDepth(0);
        }}
      >
        <label for={id}>{prompt}</label>
        <input
          id={id}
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
