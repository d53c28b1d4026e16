/** Times and counts as reports show them. */

/** `1:02.5`, or `2.5 s`. */
export function clock(us: number): string {
  const seconds = us / 1e6;
  if (seconds < 60) return `${seconds.toFixed(seconds < 10 ? 2 : 1)} s`;
  const minutes = Math.floor(seconds / 60);
  return `${minutes}:${(seconds - minutes * 60).toFixed(1).padStart(4, "0")}`;
}

/** With milliseconds: `1:02.500`. */
export function moment(us: number): string {
  const minutes = Math.floor(us / 60e6);
  const seconds = (us / 1e6 - minutes * 60).toFixed(3);
  return minutes === 0 ? `${seconds} s` : `${minutes}:${seconds.padStart(6, "0")}`;
}

export function whole(value: number): string {
  return Math.round(value).toLocaleString("en");
}
