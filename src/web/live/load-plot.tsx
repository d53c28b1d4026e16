/** One figure of a server over the last two minutes. */
import { nice, ticks } from "d3-array";
import { type Moment, SHOWN_MS, type Source } from "./source.ts";

interface LoadPlotProps {
  readonly name: string;
  readonly unit: string;
  readonly source: Source;
  of(moment: Moment): number;
}

/** The area within the axes, and the space around it, in px. */
const WIDTH = 270;
const HEIGHT = 64;
const LEFT = 62;
const TOP = 10;

export function LoadPlot({ name, unit, source, of }: LoadPlotProps) {
  const { moments, silence } = source;
  const latest = moments.at(-1);
  const [, most] = nice(0, Math.max(1, ...moments.map(of)), 2);
  const x = (agoMs: number): number => LEFT + WIDTH * (1 - agoMs / SHOWN_MS);
  const y = (value: number): number => TOP + HEIGHT * (1 - value / most);
  const nowMs = Date.now();
  const points = moments
    .filter(({ atMs }) => nowMs - atMs <= SHOWN_MS)
    .map((it) => `${x(nowMs - it.atMs)},${y(of(it))}`);
  return (
    <figure>
      <figcaption>
        {name}:{" "}
        <b>{silence === null && latest ? `${NUMBER.format(of(latest))}${unit}` : "unknown"}</b>
      </figcaption>
      <svg viewBox={`0 0 ${LEFT + WIDTH + 16} ${TOP + HEIGHT + 20}`} role="img" aria-label={name}>
        {ticks(0, most, 2).map((value) => (
          <g key={value}>
            <line x1={LEFT} x2={LEFT + WIDTH} y1={y(value)} y2={y(value)} />
            <text x={LEFT - 5} y={y(value) + 4} text-anchor="end">
              {NUMBER.format(value) + unit}
            </text>
          </g>
        ))}
        {[SHOWN_MS, SHOWN_MS / 2, 0].map((agoMs) => (
          <text key={agoMs} x={x(agoMs)} y={TOP + HEIGHT + 16} text-anchor="middle">
            {agoMs === 0 ? "now" : `${agoMs / 1000} s ago`}
          </text>
        ))}
        <polyline points={points.join(" ")} />
      </svg>
    </figure>
  );
}

const NUMBER = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
