export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface CableProps {
  readonly between: readonly [number, number];
  readonly from: Point;
  readonly to: Point;
  readonly isCut: boolean;
  toggle(between: readonly [number, number], isCut: boolean): void;
}

export function Cable({ between, from, to, isCut, toggle }: CableProps) {
  const ends = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
  const name = `Cable between servers ${between[0]} and ${between[1]}: ${isCut ? "cut, plug it in" : "pull it"}`;
  const switchOver = (): void => toggle(between, !isCut);
  return (
    // biome-ignore lint/a11y/useSemanticElements: there is no button inside an SVG
    <g
      class={`cable ${isCut ? "cut" : ""}`}
      role="button"
      tabIndex={0}
      aria-pressed={isCut}
      aria-label={name}
      onClick={switchOver}
      onKeyDown={(event) => {
        if (event.key === "Enter" || event.key === " ") switchOver();
      }}
    >
      <title>{name}</title>
      <line class="grip" {...ends} />
      <line class="wire" {...ends} />
    </g>
  );
}
