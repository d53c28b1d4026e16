/** Runs the cells of one deployment, one after the other on the same servers. */

import type { System } from "../../harness/processes/system.ts";
import { type Cell, converse, converseReadOnly, FailedStep } from "./conversation.ts";
import type { Deployment } from "./deployments.ts";
import { Servers } from "./servers.ts";

export interface DeploymentRun {
  readonly system: System;
  readonly deployment: Deployment;
  readonly cells: readonly Cell[];
  readonly secrets: string;
  readonly report: (line: string) => void;
}

/** Returns the cells that have failed. */
export async function runDeployment(run: DeploymentRun): Promise<Map<Cell, FailedStep>> {
  const { system, deployment, cells, secrets, report } = run;
  await using servers = await Servers.start(system, deployment.features, secrets);
  const failures = new Map<Cell, FailedStep>();

  async function attempt(cell: Cell, label: string, talk: typeof converse): Promise<void> {
    const startMs = performance.now();
    try {
      await talk(cell, servers);
      report(`ok    ${label} (${((performance.now() - startMs) / 1000).toFixed(1)} s)`);
    } catch (error) {
      if (!(error instanceof FailedStep)) throw error;
      failures.set(cell, error);
      report(`FAIL  ${label}: ${error.message.trimEnd().replaceAll("\n", "\n        ")}`);
    }
  }

  for (const cell of cells) await attempt(cell, cell.name, converse);

  // The quorum does not come back, so this is the last part for all libraries.
  const readers = cells.filter(
    (cell) => cell.features.includes("read-only mode") && !failures.has(cell),
  );
  if (readers.length > 0) await servers.loseQuorum();
  for (const cell of readers) await attempt(cell, `${cell.name}, read-only`, converseReadOnly);

  return failures;
}
