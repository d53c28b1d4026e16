/**
 * Which folders ("rooms") may import which others, and which may use the clock, randomness and I/O.
 * docs/architecture.md has the same table.
 */

export interface Room {
  /** Rooms that it may import in addition to itself. */
  readonly imports: readonly string[];
  /** Allowed packages and modules of Node. */
  readonly packages: readonly string[];
  /**
   * "pure": no clock, timer, randomness, process, console or promise, so that the model checker can run the code
   * unchanged. "quiet": the same, but promises are allowed. "open": no restrictions.
   */
  readonly touch: "pure" | "quiet" | "open";
}

/** Modules without side effects, allowed everywhere. */
const HARMLESS = ["node:buffer", "node:zlib"];
const ANY = ["*"];

/** The rooms of a server without its I/O. Each may import those above it in this list, never those below. */
const SERVER_ROOMS = [
  "spec",
  "src/common/io",
  "src/common",
  "src/common/protocol",
  "src/server/tree/store",
  "src/server/tree",
  "src/server/persistence",
  "src/server/sessions",
  "src/server/replication/membership",
  "src/server/config",
  "src/server/auth",
  "src/server/requests",
  "src/server/replication",
  "src/server/admin",
  "src/server",
];

function serverRooms(): Record<string, Room> {
  const rooms = SERVER_ROOMS.map((name, index): [string, Room] => {
    const packages = name === "spec" || name === "src/common" ? [...HARMLESS, "xstate"] : HARMLESS;
    return [name, { imports: SERVER_ROOMS.slice(0, index), packages, touch: "pure" }];
  });
  return Object.fromEntries(rooms);
}

export const ROOMS: Readonly<Record<string, Room>> = {
  ...serverRooms(),
  "src/host": { imports: SERVER_ROOMS, packages: ANY, touch: "open" },
  "src/client": {
    imports: ["spec", "src/common/io", "src/common/protocol", "src/common", "src/client/system"],
    packages: [...HARMLESS, "xstate", "node:diagnostics_channel"],
    touch: "quiet",
  },
  // The client's sockets, clocks and logins, so that it does not depend on the host.
  "src/client/system": { imports: ["src/common/protocol", "src/client"], packages: ANY, touch: "open" },
  // Inspects data directories, whether or not their server is running.
  "src/cli/backup": {
    imports: [
      "spec",
      "src/common/io",
      "src/common",
      "src/common/protocol",
      "src/server/tree/store",
      "src/server/tree",
      "src/server/persistence",
      "src/client",
    ],
    packages: HARMLESS,
    touch: "quiet",
  },
  // APIs of other clients, implemented with ours.
  "src/client/compat": { imports: ["spec", "src/client"], packages: [...HARMLESS, "node:events"], touch: "quiet" },
  // In-memory ensembles for users' tests: production's server and client in virtual time.
  "src/testing": {
    imports: [...SERVER_ROOMS, "src/client", "src/testing/system"],
    packages: [...HARMLESS, "node:crypto"],
    touch: "quiet",
  },
  // Real ports and turns of the event loop, for clients of other libraries.
  "src/testing/system": { imports: ["src/testing"], packages: ANY, touch: "open" },
  "src/cli": {
    imports: [
      "spec",
      "src/common/io",
      "src/common",
      "src/common/protocol",
      "src/server/tree",
      "src/server/persistence",
      "src/server/config",
      "src/host",
      "src/client",
      "src/cli/backup",
      "src/testing",
      "src/common/incidents",
    ],
    packages: ANY,
    touch: "open",
  },
  // Explains what happened to an ensemble, from its servers' traces.
  "src/common/incidents": { imports: [], packages: [], touch: "pure" },
  // Pages: an ensemble in a browser tab, and the live view of a running one.
  "src/web": {
    imports: [
      "spec",
      "src/common/io",
      "src/common",
      "src/common/protocol",
      "src/client",
      "src/testing",
      "src/cli",
      "src/common/incidents",
    ],
    packages: ANY,
    touch: "open",
  },
  "model-tests": {
    imports: [...SERVER_ROOMS, "src/client", "src/cli/backup", "src/testing"],
    packages: ANY,
    touch: "open",
  },
  // Runs servers and commands as processes, and reads their files with the production code for these formats.
  linearizability: {
    imports: [
      "spec",
      "src/common/io",
      "src/common",
      "src/common/protocol",
      "src/server/tree",
      "src/server/persistence",
      "src/client",
      "model-tests",
    ],
    packages: ANY,
    touch: "open",
  },
  bench: { imports: ANY, packages: ANY, touch: "open" },
  scripts: { imports: ANY, packages: ANY, touch: "open" },
};

/** The room of a file: the one with the longest matching path. */
export function roomOf(path: string): string | undefined {
  return Object.keys(ROOMS)
    .filter((name) => path.startsWith(`${name}/`))
    .sort((a, b) => b.length - a.length)[0];
}
