/**
 * The script of the page that the model checker writes for a counterexample. The reader steps
 * through the run, and sees the statecharts of its participants above its sequence diagram. A frame
 * is the state of the model at the start, or after a step.
 */
import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type ChartData, chartDataOfPage } from "../../../src/web/viewer/chart-data.ts";
import { RunningChart } from "../../../src/web/viewer/viewer.tsx";
import type { Frame } from "./frames.ts";

const frames = JSON.parse(document.getElementById("frames")?.textContent ?? "") as readonly Frame[];
/** The boxes of the sequence diagram, one for each step. The first leads to the second frame. */
const boxes = [...document.querySelectorAll("g.step")];

/** The index of the chart whose state the step has changed, or else of one in the acting lane. */
function chartOfStep(step: number): number {
  const { charts, lane } = frames[step] as Frame;
  const changed = charts.findIndex(
    ({ leaves }, index) => String(leaves) !== String(frames[step - 1]?.charts[index]?.leaves),
  );
  if (changed !== -1) return changed;

  const ofLane = charts.findIndex((chart) => chart.lane === lane);
  return Math.max(0, ofLane);
}

function Counterexample({ chartData }: { readonly chartData: ChartData }) {
  // The page opens at the last step, where the violation is.
  const lastStep = frames.length - 1;
  const [step, setStep] = useState(lastStep);
  const [chartIndex, setChartIndex] = useState(chartOfStep(lastStep));
  const goTo = (target: number): void => {
    setStep(target);
    setChartIndex(chartOfStep(target));
  };

  // The sequence diagram is static HTML outside this component.
  useEffect(() => {
    for (const [index, box] of boxes.entries()) {
      box.addEventListener("click", () => goTo(index + 1));
    }
  }, []);
  useEffect(() => {
    for (const [index, box] of boxes.entries()) box.classList.toggle("current", index === step - 1);
    boxes[Math.max(0, step - 1)]?.scrollIntoView({ block: "center" });
  }, [step]);

  const { text, charts } = frames[step] as Frame;
  const { name, chart, leaves } = charts[chartIndex] as Frame["charts"][number];
  return (
    <>
      <nav>
        <button type="button" disabled={step === 0} onClick={() => goTo(step - 1)}>
          Step back
        </button>
        <button type="button" disabled={step === lastStep} onClick={() => goTo(step + 1)}>
          Next step
        </button>
        <input
          type="range"
          aria-label="Step"
          max={lastStep}
          value={step}
          onInput={({ currentTarget }) => goTo(Number(currentTarget.value))}
        />
        <output>
          {step} of {lastStep}: {text}
        </output>
      </nav>
      <div class="parts">
        <div role="tablist" aria-orientation="vertical">
          {charts.map((each, index) => (
            <button
              key={each.name}
              type="button"
              role="tab"
              aria-selected={index === chartIndex}
              onClick={() => setChartIndex(index)}
            >
              <b>{each.name}</b> {each.leaves.join(", ").replaceAll(".", " ")}
            </button>
          ))}
        </div>
        <RunningChart key={name} chartData={chartData} chart={chart} state={leaves.join(",")} />
      </div>
    </>
  );
}

void chartDataOfPage().then((chartData) =>
  render(<Counterexample chartData={chartData} />, document.getElementById("charts") as Element),
);
