/** The jobs of .github/workflows/ci.yml. Each runs `.ci/run --only PART OPTIONS`. */
import { type Extent, isDue, STAGES } from "./checks.ts";

export interface WorkflowJob {
  readonly part: string;
  readonly options: string;
}

export function workflowJobs(extent: Pick<Extent, "isNightly" | "seed">): WorkflowJob[] {
  const { isNightly, seed } = extent;
  const options = [
    ...(isNightly ? ["--nightly"] : []),
    ...(seed === undefined ? [] : [`--seed ${seed}`]),
  ].join(" ");
  const checks = STAGES.deep.filter((check) => isDue(check, extent));

  return ["test", ...checks.map(({ name }) => name)].map((part) => ({ part, options }));
}
