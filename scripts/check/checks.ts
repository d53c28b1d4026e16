/**
 * The checks that `npm run check` runs. Together with `npm test`, they run every test file once.
 * docs/testing.md says what each one tries.
 */
import { formatShard, type Shard, shardOf } from "../../harness/shard.ts";
import { SHAPES } from "../../test/large-trees/shapes.ts";
import { USES } from "../../test/readme-on-macos/uses.ts";

/** How much a run of `npm run check` asks of each check. */
export interface Extent {
  /** The first seed of random searches; undefined for their fixed seeds. */
  readonly seed: number | undefined;

  /** The part of the repeated work, such as mutants and seeds, that has its turn. */
  readonly shard: Shard;

  readonly isNightly: boolean;

  /** How many cores one check may use. */
  readonly cores: number;
}

interface Described {
  readonly name: string;

  /** What you know if it passes. */
  readonly shows: string;

  /** What you know besides after a run of all shards, if the quick run never tries that. */
  readonly showsInFull?: string;

  /** About how long its quick run takes on one core. The longest checks start first. */
  readonly seconds: number;

  /** Whether it measures times, so that no other check may run beside it. */
  readonly runsAlone?: true;

  /** Whether it has no quick run, so that it runs only with `--nightly` or by its name. */
  readonly isOnlyNightly?: true;
}

/** A check with a command line of its own, in the `main.ts` of its folder. */
interface ProgramCheck extends Described {
  readonly program: string;

  /** Its arguments, if the user gives none. They fix the work, so that a run can be repeated. */
  readonly args?: (extent: Extent) => readonly string[];
}

/** A check that consists of test files: those in a folder, or those of projects of vitest. */
export interface TestCheck extends Described {
  readonly tests: { readonly folder: string } | { readonly projects: readonly string[] };

  /**
   * Slow files of the folder that take turns, without ".test.ts". Their order gives each shard
   * about the same time.
   */
  readonly inTurns?: readonly string[];

  /** Files of the folder that only a run of all shards takes. All other files run every time. */
  readonly filesOfFullRun?: readonly string[];
}

/** A check that is also typed so often that it has an npm script. */
interface ScriptCheck extends Described {
  readonly script: string;
}

export type Check = ProgramCheck | TestCheck | ScriptCheck;

/** Into how many shards the repeated work is divided. */
export const SHARDS = 16;

/** These checks need only Node.js. If one of them fails, the deep checks do not start. */
const STATIC: readonly Check[] = [
  { name: "typecheck", shows: "the types are right", seconds: 50, script: "typecheck" },
  {
    name: "lint",
    shows: "the code is formatted, and keeps its rules",
    seconds: 20,
    script: "lint",
  },
  {
    name: "conventions",
    shows: "imports follow the layers, nothing is unused, and named files exist",
    seconds: 40,
    tests: { folder: "scripts/conventions" },
  },
  {
    name: "diagrams",
    shows: "the committed pictures are those of the charts, and are legible",
    seconds: 100,
    tests: { folder: "scripts/diagrams" },
  },
];

/**
 * The cases of `crowds` that take turns in its quick run. Each takes seconds, and passes on a slow
 * machine too. The seeds are fixed, because a drawn crowd can take minutes. Every shard gets one
 * of these seeds, each of which has a failover or a slow disk, and some of the named cases.
 */
const SHORT_CROWD_SEEDS = [37, 186, 346, 629, 651, 707, 865, 885];
const SHORT_CROWDS = [
  "watch-storm",
  "large-value-herd",
  "return-to-busy",
  "events-of-multi",
  "events-of-session-end",
  "counting",
  "auth-expansion",
  "equal-names",
  "recursive-levels",
  "million-wchs",
  "identities",
  "multi-list",
  "acl-checks",
  "quota-text",
  "quorum-pings",
  "election-port",
  "ephemerals",
  "unread-answers",
  "equal-crc",
  "election-lists",
];

/**
 * The quick run of `client-matrix` has the libraries that need no download. One of its deployments
 * has all features, and the other has a separate port for TLS.
 */
const SHORT_MATRIX = [
  "kazoo",
  "java",
  "zoetrope",
  "node-zookeeper-client",
  "--deployments",
  "A",
  "B",
];

/** The checks of the protocol and of whole ensembles in virtual time. They need only Node.js. */
const MODELS: readonly Check[] = [
  {
    name: "proof",
    shows: "the abstract protocol satisfies its theorems, for any number of servers",
    seconds: 100,
    program: "model-tests/proof",
  },
  {
    name: "models",
    shows: "the invariants hold in every interleaving within small bounds",
    seconds: 240,
    program: "model-tests/models",
    args: ({ shard }) => [`--shard=${formatShard(shard)}`],
  },
  {
    name: "model-based",
    shows: "the real objects follow their charts on generated paths",
    seconds: 290,
    program: "model-tests/model-based",
  },
  {
    name: "compiled-charts",
    shows: "the compiled tables agree with xstate's interpreter",
    seconds: 70,
    tests: { folder: "model-tests/conformance/compiled-charts" },
  },
  {
    name: "simulator",
    shows: "under random faults, every response, txn and file matches the reference model",
    seconds: 60,
    program: "model-tests/simulator",

    // The nightly run takes an hour on each core, and also fails on code that it never executes.
    args: ({ seed = 1, shard, isNightly, cores }) => [
      `--threads=${cores}`,
      ...(isNightly
        ? [`--from=${seed}`, `--seconds=${3600 * cores}`, "--reach"]
        : consecutiveRuns(1000, seed, shard)),
    ],
  },
  {
    name: "scenarios",
    shows: "leases, session moves, partitions, repairs and reconfigs end as documented",
    seconds: 320,
    tests: { folder: "model-tests/scenarios" },
  },
  {
    name: "storage",
    shows: "recovery loses nothing after a crash or a disk error at any point",
    seconds: 40,
    tests: { folder: "model-tests/storage" },
  },
  {
    name: "operators",
    shows: "copying, restoring and moving files loses no write, and errors give good advice",
    seconds: 10,
    program: "model-tests/operators",
    args: ({ seed = 1, shard }) => consecutiveRuns(100, seed, shard),
  },
  {
    name: "availability",
    shows: "slow disks, low-bandwidth links and pauses cause no needless election or expiry",
    seconds: 50,
    tests: { folder: "model-tests/availability" },
  },
  {
    name: "recipes",
    shows: "the client's locks, queues and caches keep to their models under faults",
    seconds: 160,
    tests: { folder: "model-tests/simulator/recipes" },
  },
  {
    name: "fuzz",
    shows: "requests with hostile sizes, counts and orders do not harm a server",
    seconds: 10,
    program: "test/fuzz",
    args: ({ seed = 1, shard }) => consecutiveRuns(40, seed, shard),
  },
  {
    name: "mutants",
    shows: "the checks find the bugs that are planted in the source",
    seconds: 300,
    program: "scripts/mutants",
    args: ({ shard, cores }) => [`--shard=${formatShard(shard)}`, `--jobs=${cores}`],
  },
];

/** The checks that run real processes. Most of them need other software too. */
const SYSTEMS: readonly Check[] = [
  {
    name: "fault-injection",
    shows: "the README's fault run is valid; nightly also the tier standard, and each nemesis",
    seconds: 130,
    program: "test/fault-injection",
    args: ({ seed, isNightly }) => [
      ...(isNightly ? ["smoke", "power-loss", "standard", "nightly"] : ["smoke"]),
      ...(seed === undefined ? [] : [`--seed=${seed}`]),
    ],
    runsAlone: true,
  },
  {
    name: "readme-on-macos",
    shows: "the README's commands work in a download, on a Mac or an emulated one",
    seconds: 100,
    program: "test/readme-on-macos",
    args: ({ shard }) => shardOf(Object.keys(USES), shard),
    runsAlone: true,
  },
  {
    name: "zab",
    shows: "one real server among simulated peers keeps Zab's invariants",
    seconds: 120,
    program: "model-tests/conformance/zab",

    // The nightly run takes every step once.
    args: ({ seed = 1, shard, isNightly }) => [
      `--seed=${seed + shard.number - 1}`,
      ...(isNightly ? [] : ["--paths=8"]),
    ],
  },
  {
    name: "fault-tools",
    shows: "fault runs work on other systems too, and find known bugs",
    showsInFull: "they check other people's programs, and run from an installed package",
    seconds: 300,
    tests: { folder: "test/fault-tools" },
    inTurns: ["own-system", "zab"],
    filesOfFullRun: ["programs", "installed"],
  },
  {
    name: "ensembles",
    shows: "failover, growth, repair and ensembles with Apache's servers work",
    seconds: 260,
    tests: { folder: "test/ensembles" },
    inTurns: [
      "versions",
      "operators",
      "migration",
      "repair",
      "observer-master",
      "leadership-transfer",
      "small-heap",
      "edited-configurations",
      "frozen-follower",
      "bad-input",
      "lost-log",
      "full-disk",
      "incident-questions",
      "moving-ports",
      "long-txns",
      "large-records",
    ],
  },
  {
    name: "differential",
    shows: "responses and files match those of Apache ZooKeeper",
    seconds: 150,
    tests: { folder: "test/differential" },
    inTurns: ["tls", "sync-plan", "node-zookeeper-client"],
  },
  {
    name: "clients",
    shows: "unmodified clients for Java, Python, C and JavaScript work",
    seconds: 180,
    tests: { folder: "test/clients" },
    inTurns: ["contention", "clickhouse", "recipes", "java-shell", "four-letter-words"],
  },
  {
    name: "client-matrix",
    shows: "client libraries get correct responses in time, with each pair of features",
    seconds: 30,
    program: "test/client-matrix",
    args: ({ isNightly }) => (isNightly ? [] : SHORT_MATRIX),
    runsAlone: true,
  },
  {
    name: "security",
    shows: "TLS, SASL and Kerberos work with other implementations",
    seconds: 70,
    tests: { folder: "test/security" },
  },
  {
    name: "ports",
    shows: "monitoring works on every port, and a flood of connections stops no server",
    seconds: 40,
    tests: { folder: "test/ports" },
  },
  {
    name: "syscalls",
    shows: "after any failed system call, a server serves or has stopped because of its storage",
    seconds: 70,
    program: "test/syscalls",
    args: ({ seed = 1, shard }) => [`--seed=${seed}`, `--shard=${formatShard(shard)}`],
  },
  {
    name: "crowds",
    shows: "bursts of clients and expensive requests cost no session, connection or leader",
    seconds: 30,
    program: "test/crowds",
    args: ({ seed = 1, shard, isNightly }) =>
      isNightly
        ? ["--named", `--from=${seed}`, "--runs=40"]
        : [
            ...shardOf(SHORT_CROWD_SEEDS, shard).map((fixed) => `seed-${fixed}`),
            ...shardOf(SHORT_CROWDS, shard),
          ],
    runsAlone: true,
  },
  {
    name: "slowdowns",
    shows: "the bench finds slowdowns that are planted in the servers",
    seconds: 80,
    program: "bench/slowdowns",

    // The other slowdowns need a quiet machine, so they are a step of docs/releasing.md.
    args: () => ["frequent-blocking", "--may-be-busy", "--loads", "reads"],
    runsAlone: true,
  },
  {
    name: "commands",
    shows: "the commands of bin work, and explain their errors",
    seconds: 160,
    tests: { folder: "test/commands" },
    inTurns: ["check", "build", "arguments", "start", "restore", "status"],
  },
  {
    name: "large-trees",
    shows: "the tools work on wide, deep and heavy trees, with a small heap and a slow reader",
    seconds: 60,
    program: "test/large-trees",
    args: ({ shard, isNightly }) => (isNightly ? ["--large"] : shardOf(Object.keys(SHAPES), shard)),
  },
  {
    name: "pages",
    shows: "the viewer, the live page and the reports work in Chromium",
    showsInFull: "the lab and the site",
    seconds: 110,
    tests: { folder: "test/pages" },
    filesOfFullRun: ["lab", "site", "live-ensemble"],
  },
  {
    name: "package",
    shows: "the packed package installs, and its entry points and types work",
    showsInFull: "the docstrings of public types",
    seconds: 70,
    tests: { folder: "test/package" },
    filesOfFullRun: ["public-api"],
  },
  {
    name: "guide",
    shows: "the guide's procedures and the tutorial work, and its programs survive faults",
    seconds: 140,
    tests: { folder: "test/guide" },
    inTurns: ["files", "tutorial", "troubleshoot", "advice"],
  },
  {
    name: "user-projects",
    shows: "other people's tools and npm packages work with ours",
    showsInFull: "the guide's examples run as printed",
    seconds: 120,
    tests: { folder: "test/user-projects" },
  },
  {
    name: "deployments",
    shows: "Helm, Kubernetes and Compose accept our files",
    showsInFull: "the images run, and keep their data",
    seconds: 90,
    tests: { folder: "test/deployments" },
    filesOfFullRun: ["deployments"],
  },
  {
    name: "kubernetes",
    shows: "on a real kubelet, helm and kubectl lose no write and no session",
    seconds: 1200,
    program: "test/kubernetes",
    runsAlone: true,
    isOnlyNightly: true,
  },
  {
    name: "script-lint",
    shows: "the shell scripts and the Python programs keep the rules of their linters",
    seconds: 10,
    tests: { folder: "test/script-lint" },
  },
  {
    name: "alerts",
    shows: "Prometheus's alerts fire, and are resolved again",
    seconds: 30,
    program: "test/alerts",
  },
  {
    name: "slow-tests",
    shows: "the unit tests pass that are too slow for npm test, or need other software",
    seconds: 550,
    tests: { projects: ["slow", "slow-system"] },
  },
];

/** The stages, in the order in which they run. */
export const STAGES = { static: STATIC, deep: [...MODELS, ...SYSTEMS] } as const;

export const CHECKS: readonly Check[] = Object.values(STAGES).flat();

/** Whether a run of all checks includes this one. */
export function isDue({ isOnlyNightly }: Check, { isNightly }: Pick<Extent, "isNightly">): boolean {
  return isNightly || !isOnlyNightly;
}

/** The options for a shard of `total` runs, whose seeds begin at `firstSeed`. */
function consecutiveRuns(total: number, firstSeed: number, { number, count }: Shard): string[] {
  const runs = Math.ceil(total / count);
  return [`--from=${firstSeed + (number - 1) * runs}`, `--runs=${runs}`];
}
