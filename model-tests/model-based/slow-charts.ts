/**
 * The ids of the charts whose paths take too long for `npm test`. `npm run check -- model-based`
 * runs them.
 */
export const SLOW_CHARTS: readonly string[] = [
  "peer",
  "election",
  "leadership-transfer",
  "recovery",
];
