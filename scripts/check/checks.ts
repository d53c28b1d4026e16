/**
 * What `npm run check` runs. Every check is an npm script, so it can also be run by itself.
 * Together with `npm test`, these checks run every test file once. With `--nightly`, they also run
 * every quick search.
 */

export interface Check {
  /** The name of the npm script. */
  readonly script: string;
  /** Arguments for the script. They give a random search a fixed amount of work and a seed. */
  readonly args?: (seed: number, run: { readonly isNightly: boolean }) => readonly string[];
  /** About how long the check takes on one core. The longest checks start first. */
  readonly seconds: number;
}

/** These checks need only Node.js. If one of them fails, the deep checks do not start. */
const STATIC: readonly Check[] = [
  { script: "typecheck", seconds: 25 },
  { script: "lint", seconds: 15 },
  { script: "check:conventions", seconds: 35 },
  { script: "check:diagrams", seconds: 40 },
];

/**
 * The searches that only the nightly run makes. Each has a sibling with other bounds that every run
 * makes. The first six take more than 20 s each. The others exist for mutants, and must hold
 * without them.
 */
const NIGHTLY_SEARCHES = [
  "zab/three txns",
  "repair/crash",
  "repair/two damages",
  "election/new epoch",
  "joined/start",
  "joined/break",
  "serving",
  "election/apart, new epoch",
  "reconfig/moved",
];

/** Searches, simulations, and tests with real processes and other software. */
const DEEP: readonly Check[] = [
  { script: "check:proof", seconds: 100 },
  {
    script: "check:models",
    seconds: 700,
    args: (_, { isNightly }) => (isNightly ? [] : ["--except", ...NIGHTLY_SEARCHES]),
  },
  { script: "check:mutants", seconds: 750, args: () => ["rules", "searches", "--jobs=1"] },
  {
    script: "check:simulator",
    seconds: 300,
    // The nightly run is more than twice as long, and also fails on code that it never executes.
    args: (seed, { isNightly }) => [
      "--threads=1",
      `--from=${seed}`,
      isNightly ? "--reach" : "--runs=1000",
    ],
  },
  { script: "check:zab", seconds: 90, args: (seed) => ["--seconds=75", `--seed=${seed}`] },
  { script: "check:scenarios", seconds: 300 },
  { script: "check:storage", seconds: 110 },
  { script: "check:operators", seconds: 60, args: (seed) => [`--from=${seed}`, "--runs=100"] },
  { script: "check:availability", seconds: 70 },
  { script: "check:recipes", seconds: 110 },
  { script: "check:parity", seconds: 50 },
  { script: "check:fault-runs", seconds: 200 },
  { script: "check:ensembles", seconds: 400 },
  { script: "check:differential", seconds: 80 },
  { script: "check:clients", seconds: 90 },
  { script: "check:commands", seconds: 100 },
  { script: "check:security", seconds: 45 },
  { script: "check:pages", seconds: 170 },
  { script: "check:package", seconds: 75 },
  { script: "check:guide", seconds: 300 },
  { script: "check:consumers", seconds: 120 },
  { script: "check:deployments", seconds: 200 },
  { script: "test:slow", seconds: 330 },
];

/** The stages, in the order in which they run. */
export const STAGES = { static: STATIC, deep: DEEP } as const;
