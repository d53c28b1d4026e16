/**
 * Steps through a counterexample of the model checker, with the charts of its parts above its
 * sequence diagram.
 */
import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type Atlas, atlasOfPage } from "../viewer/atlas.ts";
import { RunningChart } from "../viewer/viewer.tsx";
import type { Frame } from "./frames.ts";

const frames = JSON.parse(document.getElementById("frames")?.textContent ?? "") as readonly Frame[];
/** The boxes of the sequence diagram. The first leads to the second frame. */
const boxes = [...document.querySelectorAll("g.step")];

/** The chart that the step has moved, or else one of the lane that has acted. */
function chartOfStep(at: number): number {
  const { charts, lane } = frames[at] as Frame;
  const moved = charts.findIndex(
    ({ leaves }, index) => String(leaves) !== String(frames[at - 1]?.charts[index]?.leaves),
  );
  return Math.max(0, moved === -1 ? charts.findIndex((chart) => chart.lane === lane) : moved);
}

function Counterexample({ atlas }: { readonly atlas: Atlas }) {
  const last = frames.length - 1;
  const [[at, shown], setPlace] = useState([last, chartOfStep(last)]);
  const go = (step: number): void => setPlace([step, chartOfStep(step)]);
  useEffect(() => {
    for (const [index, box] of boxes.entries()) box.addEventListener("click", () => go(index + 1));
  }, []);
  useEffect(() => {
    for (const [index, box] of boxes.entries()) box.classList.toggle("current", index === at - 1);
    boxes[Math.max(0, at - 1)]?.scrollIntoView({ block: "center" });
  }, [at]);
  const { text, charts } = frames[at] as Frame;
  const { name, chart, leaves } = charts[shown] as Frame["charts"][number];
  return (
    <>
      <nav>
        <button type="button" disabled={at === 0} onClick={() => go(at - 1)}>
          Step back
        </button>
        <button type="button" disabled={at === last} onClick={() => go(at + 1)}>
          Next step
        </button>
        <input
          type="range"
          aria-label="Step"
          max={last}
          value={at}
          onInput={({ currentTarget }) => go(Number(currentTarget.value))}
        />
        <output>
          {at} of {last}: {text}
        </output>
      </nav>
      <div class="parts">
        <div role="tablist" aria-orientation="vertical">
          {charts.map((each, index) => (
            <button
              key={each.name}
              type="button"
              role="tab"
              aria-selected={index === shown}
              onClick={() => setPlace([at, index])}
            >
              <b>{each.name}</b> {each.leaves.join(", ").replaceAll(".", " ")}
            </button>
          ))}
        </div>
        <RunningChart key={name} atlas={atlas} chart={chart} state={leaves.join(",")} />
      </div>
    </>
  );
}

void atlasOfPage().then((atlas) =>
  render(<Counterexample atlas={atlas} />, document.getElementById("charts") as Element),
);
