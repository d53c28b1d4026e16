/** Renders our Helm chart for the tests. */
import { execa, execaSync } from "execa";
import { inCheckout } from "../../harness/checkout.ts";

export const CHART = inCheckout("deploy/helm/zoetrope");

export const hasHelm = !execaSync("which", ["helm"], { reject: false }).failed;

/** The manifest of a release named zoetrope. Rejects with Helm's message if it refuses a value. */
export async function render(values: object): Promise<string> {
  const input = JSON.stringify(values);
  return (await execa({ input })`helm template zoetrope ${CHART} --values -`).stdout;
}
