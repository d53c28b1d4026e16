/** Times and counts as reports show them. */
import type { History } from "../history/history.ts";

/** Formats a time in µs roughly: `2.50 s`, `12.5 s`, or `1:02.5` from one minute on. */
export function formatTime(us: number): string {
  const seconds = us / 1e6;
  if (seconds < 60) return `${seconds.toFixed(seconds < 10 ? 2 : 1)} s`;
  const minutes = Math.floor(seconds / 60);
  return `${minutes}:${(seconds - minutes * 60).toFixed(1).padStart(4, "0")}`;
}

/** A history that was written by hand may be over within this time. */
const SHORT_US = 100_000;

/**
 * Formats a moment of a history in the terms that suit all of it: `2.500 s`, `40 µs` or `line 7`.
 * @param line counted from 0
 */
export function formatMoment({ hasTimes, endedAt }: History, us: number, line: number): string {
  if (!hasTimes) return `line ${line + 1}`;
  return endedAt < SHORT_US ? `${formatCount(us)} µs` : formatExactTime(us);
}

/** Formats a time in µs to the millisecond: `2.500 s`, or `1:02.500` from one minute on. */
function formatExactTime(us: number): string {
  const minutes = Math.floor(us / 60e6);
  const seconds = (us / 1e6 - minutes * 60).toFixed(3);
  return minutes === 0 ? `${seconds} s` : `${minutes}:${seconds.padStart(6, "0")}`;
}

/** Formats how long an operation took, given in µs: `10 µs` or `2.5 ms`. */
export function formatLatency(us: number): string {
  return us < 100 ? `${formatCount(us)} µs` : `${(us / 1000).toFixed(1)} ms`;
}

/** Rounds a number and groups its digits: `1,234`. */
export function formatCount(value: number): string {
  return Math.round(value).toLocaleString("en");
}
