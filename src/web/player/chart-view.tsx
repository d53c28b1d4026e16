/** Picture of a chart with its active state highlighted. */
import { useEffect, useRef } from "preact/hooks";
import { ROLE_FIGURES } from "./state-texts.ts";

export interface ChartViewProps {
  /** SVG of each figure by name: "peer", "leader". */
  readonly figures: Readonly<Record<string, string>>;
  readonly chart: string;
  /** Dotted path of the active state; "" if the chart has not started. */
  readonly state: string;
}

const LIT = `
svg { display: block; }
.overview .active > rect.state { fill: #fff3c4; stroke: #b26a00; stroke-width: 3; }
.overview .active > text { fill: #16202c; }
`;

export function ChartView({ figures, chart, state }: ChartViewProps) {
  const place = useRef<HTMLDivElement>(null);
  const name = (chart === "peer" && ROLE_FIGURES[state.split(".")[0] as string]) || chart;
  useEffect(() => {
    if (place.current === null) return;
    // A shadow tree, because the figures contain style rules that would affect the whole page.
    const shadow = place.current.shadowRoot ?? place.current.attachShadow({ mode: "open" });
    shadow.innerHTML = `${figures[name] ?? ""}<style>${LIT}</style>`;
  }, [figures, name]);
  useEffect(() => {
    const box = place.current;
    for (const drawn of box?.shadowRoot?.querySelectorAll("[data-state]") ?? []) {
      // The state itself, or the closed box that contains it.
      const isAround = `${state}.`.startsWith(`${drawn.getAttribute("data-state")}.`);
      drawn.classList.toggle("active", isAround && drawn.querySelector("rect.state") !== null);
    }
    const lit = box?.shadowRoot?.querySelector(".active")?.getBoundingClientRect();
    if (box === null || lit === undefined) return;
    const around = box.getBoundingClientRect();
    box.scrollBy({
      left: lit.left + lit.width / 2 - (around.left + around.width / 2),
      top: lit.top + lit.height / 2 - (around.top + around.height / 2),
      behavior: "smooth",
    });
  }, [name, state, figures]);
  return <div class="chart" ref={place} role="img" aria-label={`${chart}: ${state || "not started"}`} />;
}
