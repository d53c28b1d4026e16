/** Renders our Helm chart for the tests. */

import { readFileSync } from "node:fs";
import { execa, execaSync } from "execa";
import { inCheckout } from "../../harness/checkout.ts";

export const CHART = inCheckout("deploy/helm/zoetrope");

export const hasHelm = !execaSync("which", ["helm"], { reject: false }).failed;

/** The manifest of a release named zoetrope. Rejects with Helm's message if it refuses a value. */
export async function render(values: object): Promise<string> {
  const input = JSON.stringify(values);
  return (await execa({ input })`helm template zoetrope ${CHART} --values -`).stdout;
}

/** The notes that Helm prints for a new release with these options. */
export async function notes(...options: readonly string[]): Promise<string> {
  const { stdout } = await execa`helm install zoetrope ${CHART} --dry-run=client ${options}`;
  return stdout.slice(stdout.lastIndexOf("NOTES:"));
}

/** What each `helm upgrade --reuse-values` in a section of deploy/README.md sets, as an option. */
export function upgradesOnPage(heading: string): string[] {
  const sections = readFileSync(inCheckout("deploy/README.md"), "utf8").split(/^#+ /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const commands = section.matchAll(/^helm upgrade .* --reuse-values --set '?([^'\s]+)/gm);
  return [...commands].map(([, values]) => `--set=${values}`);
}
