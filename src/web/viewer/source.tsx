/**
 * Shows the source code of states, transitions and guards in the viewer's panel of details. The
 * page contains the files, so it needs neither a network nor a checkout.
 */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { ChartData, Place } from "./chart-data.ts";

/** How a line of a comment begins. */
const COMMENT_START = /^\s*(\/\*+|\*|\/\/)/;

interface SourceProps {
  readonly chartData: ChartData;
  readonly place: Place;
}

/**
 * The source at a place, and a link to the whole file. The comment above the code becomes a
 * paragraph, which can wrap. The code keeps its lines.
 */
export function Excerpt({ chartData, place }: SourceProps) {
  const [file, first, last] = place;
  const lines = (chartData.files[file] ?? "").split("\n").slice(first - 1, last);
  const indentation = lines[0]?.search(/\S/);

  const codeStart = lines.findIndex((line) => !COMMENT_START.test(line));
  const comment = lines
    .slice(0, codeStart)
    .map((line) => line.replace(/\*\/$/, "").replace(COMMENT_START, ""));
  const code = lines.slice(codeStart).map((line) => line.slice(indentation));

  return (
    <dd class="excerpt">
      {comment.length > 0 && <p>{comment.join(" ")}</p>}
      <pre>{code.join("\n")}</pre>
      <SourceLink chartData={chartData} place={place} />
    </dd>
  );
}

/** "spec/quorum.ts:12", which opens the file at that line. */
export function SourceLink({ chartData, place }: SourceProps) {
  const [isShown, show] = useState(false);
  return (
    <>
      <button type="button" class="link" onClick={() => show(true)}>
        {place[0]}:{place[1]}
      </button>
      {isShown && <FileDialog chartData={chartData} place={place} onClose={() => show(false)} />}
    </>
  );
}

/** A whole file in a modal dialog, with the lines of the place marked. */
function FileDialog({
  chartData,
  place: [file, first, last],
  onClose,
}: SourceProps & { onClose(): void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    dialog.current?.querySelector("mark")?.scrollIntoView({ block: "start" });
  }, []);

  const lines = (chartData.files[file] ?? "").trimEnd().split("\n");
  return (
    // Escape closes only the dialog, and not the details behind it.
    <dialog
      ref={dialog}
      aria-label={file}
      onClose={onClose}
      onKeyDown={(event) => event.stopPropagation()}
    >
      <form method="dialog">
        <b>{file}</b>
        <button type="submit">Close</button>
      </form>
      <ol>
        {lines.map((line, index) => (
          <li key={index}>{index + 1 >= first && index < last ? <mark>{line}</mark> : line}</li>
        ))}
      </ol>
    </dialog>
  );
}
