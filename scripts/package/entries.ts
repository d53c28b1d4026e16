/** The entry points of the package. `exports` in package.json refers to the same files (tested). */

/** Name in `dist/` → source, relative to the repository. */
export type Entries = Readonly<Record<string, string>>;

export const ENTRIES: Entries = {
  client: "src/client/index.ts",
  recipes: "src/client/recipes/index.ts",
  testing: "src/testing/index.ts",
  server: "src/host/start-server.ts",
  "compat/node-zookeeper-client": "src/client/compat/node-zookeeper-client.ts",
  "compat/zookeeper": "src/client/compat/zookeeper.ts",
  cli: "src/cli/main.ts",
};

/** Executed, not imported, so it needs no types. */
export const COMMANDS = "cli";
