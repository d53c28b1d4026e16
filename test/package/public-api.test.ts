/** Every type in a public signature can be imported, and has a docstring. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { EXPORTS } from "../../scripts/package/entries.ts";
import { findApiProblems } from "../../scripts/package/public-api.ts";

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-api-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

test("the API of all entry points is exported and documented", async () => {
  const root = temporaryFolder();
  await execa("tsc", ["-p", "scripts/package/tsconfig.declarations.json", "--outDir", root], {
    cwd: inCheckout("."),
    preferLocal: true,
  });

  const entryPoints = Object.values(EXPORTS).map(({ source }) =>
    join(root, source.replace(/\.ts$/, ".d.ts")),
  );

  expect(findApiProblems(root, entryPoints)).toEqual([]);
});

test("the check finds hidden types at any depth, and missing docstrings", () => {
  const root = temporaryFolder();
  const entryPoint = join(root, "index.d.ts");

  writeFileSync(entryPoint, 'export { Client, open } from "./client.js";');
  writeFileSync(
    join(root, "client.d.ts"),
    `/** A client. */
     export declare class Client {
       constructor(options: Options);
       /** Reads. */
       read<T>(signal: AbortSignal): Promise<T | Buffer | Removed>;
       close(): void;
     }
     export declare function open(): Client;
     /** Options. */
     export interface Options {
       /** How to retry. */
       retry: Retry;
     }
     /** Retries. */
     export type Retry = { attempts: number };`,
  );

  expect(findApiProblems(root, [entryPoint])).toEqual([
    "client.d.ts: Client refers to Options, which no entry point exports",
    "client.d.ts: Client refers to Removed, which is not published",
    "client.d.ts: Client.close has no docstring",
    "client.d.ts: Options refers to Retry, which no entry point exports",
    "client.d.ts: Retry.attempts has no docstring",
    "client.d.ts: open has no docstring",
  ]);
});
