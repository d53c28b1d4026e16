/** A replayed path as numbered steps for a reader, and the search for a path to show. */
import { brief, type PathStep } from "./replay.ts";

/** A path, with all that has happened on it. */
export interface ReplayedPath {
  readonly chart: string;
  readonly setting: string;
  /** Its position among the paths of its setting, from 1. */
  readonly number: number;
  /** The environment, if it differs between the paths of the setting. */
  readonly situation: string | null;
  readonly initialState: string;
  /** The start, and then one step for each event. */
  readonly steps: readonly PathStep[];
}

export function formatPath(path: ReplayedPath): string {
  const { chart, setting, number, situation, initialState, steps } = path;
  const lines = [`Chart ${chart}, setting "${setting}", path ${number}`];
  if (situation !== null) lines.push(`(${situation})`);

  for (const [index, step] of steps.entries()) {
    const title = step.event === null ? "start" : brief(step.event);
    const details = step.event === null ? [["state", initialState.replaceAll(",", ", ")]] : [];
    details.push(...detailsOf(step));

    lines.push(`${String(index).padStart(3)}. ${title}`);
    for (const [label, text] of details) lines.push(`       ${`${label}:`.padEnd(9)} ${text}`);
  }
  return lines.join("\n");
}

/** The lines below the title of a step, each with its label. */
function detailsOf({ event, chartSteps, outputs, obstacle, mismatch }: PathStep): string[][] {
  const details: string[][] = [];

  // If the inputs have caused several events, each state is shown with the event that led to it.
  for (const { event: taken, state } of chartSteps) {
    const isOnlyEvent = chartSteps.length === 1 && taken.type === event?.type;
    const cause = isOnlyEvent ? "" : ` (on ${brief({ type: taken.type })})`;
    details.push(["state", `${state.replaceAll(",", ", ")}${cause}`]);
  }

  for (const output of outputs) details.push(["saw", output.trimEnd()]);
  if (obstacle !== null) details.push(["skipped", obstacle]);
  if (mismatch !== null) details.push(["MISMATCH", mismatch]);
  return details;
}

/** A path on which object and chart have differed, with the command that repeats it. */
export function formatMismatch(path: ReplayedPath): string {
  const { chart, setting, number } = path;
  const command = `npm run check -- model-based ${chart} --setting "${setting}" --path ${number}`;
  return `${formatPath(path)}\nTo repeat it: ${command}`;
}

/**
 * Keeps the shortest path to each transition that matches a name. The name is that of an event, of
 * a state or of a transition ("state EVENT#index", where the index may be left out).
 */
export class PathFinder {
  /** Key of a transition → the path that ends with it. */
  readonly found = new Map<string, ReplayedPath>();
  readonly #name: string;

  constructor(name: string) {
    this.#name = name.trim();
  }

  consider(path: ReplayedPath): void {
    let from = path.initialState;
    for (const [index, { chartSteps }] of path.steps.entries()) {
      for (const { event, label, state } of chartSteps) {
        const entersState = this.#isIn(state) && !this.#isIn(from);
        const isWanted = entersState || brief({ type: event.type }) === this.#name;
        from = state;

        // A step may go on with eventless transitions. It is filed under the event's own.
        const keys = label.split(" + ");
        const wanted = isWanted ? keys.slice(0, 1) : keys.filter((key) => this.#names(key));
        for (const key of wanted) this.#keep(key, path, index + 1);
      }
    }
  }

  #keep(key: string, path: ReplayedPath, length: number): void {
    const known = this.found.get(key);
    if (known !== undefined && known.steps.length <= length) return;

    this.found.set(key, { ...path, steps: path.steps.slice(0, length) });
  }

  #names(key: string): boolean {
    return [key, key.replace(/#\d+$/, "")].some((name) => name.trim() === this.#name);
  }

  /** @param state dotted paths, joined by commas if they are parallel */
  #isIn(state: string): boolean {
    return state.split(",").some((leaf) => `.${leaf}.`.includes(`.${this.#name}.`));
  }
}
