/**
 * The commands of the README that `npm run check -- readme-on-macos` runs. $PORT is a free port.
 */

export interface Use {
  /** A line for the shell, which must succeed. */
  readonly line: string;

  /** Its output must contain this. */
  readonly prints: string;
}

export const USES: Readonly<Record<string, Use>> = {
  start: {
    line:
      "npm start -- --client-port $PORT > start.log 2>&1 & " +
      'until grep -q "Zoetrope is running" start.log || ! kill -0 $!; do sleep 1; done; ' +
      "cat start.log; bin/zoetrope cli -server 127.0.0.1:$PORT create /greeting hello",
    prints: "Created /greeting",
  },
  test: { line: "npm test", prints: "passed" },
  faults: { line: "npm run faults && npm run check:linearizability", prints: "verdict: valid" },
  demo: { line: "npm run demo:violation", prints: "verdict: violation" },
  program: {
    line:
      "npm run faults -- --nemesis lose-answers " +
      "--run 'sleep 4 | bin/zoetrope cli -server $ZOOKEEPER_CONNECT; " +
      "bin/zoetrope cli -server $ZOOKEEPER_CONNECT ls /' && npm run check:linearizability",
    prints: "The program passed",
  },
  diagrams: {
    line: "npm run diagrams && npm run check -- model-based session",
    prints: "build/charts/index.html",
  },
  bench: { line: "npm run bench", prints: "nothing to compare with" },
  docs: { line: "npm run docs", prints: "Built runs/site/html" },
};
