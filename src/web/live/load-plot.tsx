/** A small line plot on the live page: one measure of a server's load over the last two minutes. */
import { nice, ticks } from "d3-array";
import { LOAD_HISTORY_MS, type LoadSample, type Source } from "./source.ts";

interface LoadPlotProps {
  readonly name: string;
  readonly unit: string;
  readonly source: Source;
  /** Picks the measure from a sample. */
  measure(sample: LoadSample): number;
}

/** The area within the axes, and the space around it, in px. */
const WIDTH = 270;
const HEIGHT = 64;
const LEFT = 62;
const TOP = 10;

/** The line is interrupted where no sample was taken for longer than this. */
const MAX_GAP_MS = 2500;

/** The plot, with the latest value in its caption. */
export function LoadPlot({ name, unit, source, measure }: LoadPlotProps) {
  const { loadSamples, problem } = source;
  const latest = loadSamples.at(-1);

  const [, maxValue] = nice(0, Math.max(1, ...loadSamples.map(measure)), 2);
  const x = (agoMs: number): number => LEFT + WIDTH * (1 - agoMs / LOAD_HISTORY_MS);
  const y = (value: number): number => TOP + HEIGHT * (1 - value / maxValue);

  const nowMs = Date.now();
  const line = loadSamples
    .filter(({ atMs }) => nowMs - atMs <= LOAD_HISTORY_MS)
    .map((sample, at, all) => {
      const continues = at > 0 && sample.atMs - all[at - 1]!.atMs <= MAX_GAP_MS;
      return `${continues ? "L" : "M"}${x(nowMs - sample.atMs)} ${y(measure(sample))}`;
    });

  return (
    <figure>
      <figcaption>
        {name}:{" "}
        <b>{problem === null && latest ? `${NUMBER.format(measure(latest))}${unit}` : "unknown"}</b>
      </figcaption>
      <svg viewBox={`0 0 ${LEFT + WIDTH + 16} ${TOP + HEIGHT + 20}`} role="img" aria-label={name}>
        {ticks(0, maxValue, 2).map((value) => (
          <g key={value}>
            <line x1={LEFT} x2={LEFT + WIDTH} y1={y(value)} y2={y(value)} />
            <text x={LEFT - 5} y={y(value) + 4} text-anchor="end">
              {NUMBER.format(value) + unit}
            </text>
          </g>
        ))}
        {[LOAD_HISTORY_MS, LOAD_HISTORY_MS / 2, 0].map((agoMs) => (
          <text key={agoMs} x={x(agoMs)} y={TOP + HEIGHT + 16} text-anchor="middle">
            {agoMs === 0 ? "now" : `${agoMs / 1000} s ago`}
          </text>
        ))}
        <path d={line.join("")} />
      </svg>
    </figure>
  );
}

const NUMBER = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
