/** Loaded into an instrumented process and its threads: appends to a file how often the place of each mutant was reached. */
import { appendFileSync } from "node:fs";

process.on("exit", () => {
  const { __stryker__: stryker } = globalThis as { __stryker__?: { mutantCoverage?: { static: object } } };
  appendFileSync(process.env["MUTANT_COVERAGE"]!, `${JSON.stringify(stryker?.mutantCoverage?.static ?? {})}\n`);
});
