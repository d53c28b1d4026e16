/** Shows a counterexample: in the terminal, and on request as a page. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Model } from "./model.ts";
import { printTrace } from "./print-trace.ts";
import type { Counterexample } from "./trace.ts";
import "../../harness/pages/jsx.ts";

/** The help text of the option `--diagrams`, whose value is passed to `counterexamplePrinter`. */
export const DIAGRAMS_HELP =
  "write a page for each counterexample there, with its steps and the model's charts";

/** Shows one counterexample. `name` is that of the search. */
export type ShowCounterexample = (
  name: string,
  model: Model<unknown>,
  counterexample: Counterexample,
) => void;

/** @param directory where pages are written; without it, none are */
export async function counterexamplePrinter(directory?: string): Promise<ShowCounterexample> {
  if (directory === undefined) return (_, model, counterexample) => print(model, counterexample);

  // The bundler is slow to load, so it is loaded only if pages are wanted.
  const { counterexamplePages } = await import("./counterexample-page.tsx");
  const pageOf = await counterexamplePages();

  return (name, model, counterexample) => {
    print(model, counterexample);

    const { property, trace } = counterexample;
    const title = `${name} ${property}`;
    const file = join(directory, title.replace(/[^A-Za-z0-9]+/g, "-").toLowerCase());
    mkdirSync(directory, { recursive: true });
    writeFileSync(`${file}.html`, pageOf(model, trace, title));

    console.log(`  written: ${file}.html`);
  };
}

function print(model: Model<unknown>, counterexample: Counterexample): void {
  for (const line of printTrace(model, counterexample)) console.log(line);
}
