/** The jobs of .github/workflows/ci.yml. Each runs `.ci/run --only PART OPTIONS`. */
import { type Extent, isDue, STAGES } from "./checks.ts";

/** The oldest supported version of Node.js, and the LTS lines. */
const NODE_VERSIONS = ["20.19", "22", "24", "26"];

/** These parts run on every version. The others run on the oldest. */
const ON_EVERY_VERSION = ["test", "package"];

export interface WorkflowJob {
  readonly part: string;
  readonly node: string;
  readonly options: string;
}

export function workflowJobs(extent: Pick<Extent, "isNightly" | "seed">): WorkflowJob[] {
  const { isNightly, seed } = extent;
  const options = [
    ...(isNightly ? ["--nightly"] : []),
    ...(seed === undefined ? [] : [`--seed ${seed}`]),
  ].join(" ");
  const checks = STAGES.deep.filter((check) => isDue(check, extent));

  return ["test", ...checks.map(({ name }) => name)].flatMap((part) => {
    const versions = ON_EVERY_VERSION.includes(part) ? NODE_VERSIONS : NODE_VERSIONS.slice(0, 1);
    return versions.map((node) => ({ part, node, options }));
  });
}
