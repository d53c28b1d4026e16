/** Collects the differences of many runs by their kinds, and prints them. */
import { ASPECTS, type Aspect, type Difference, type Differences } from "./differences.ts";

/** So many kinds are shown in full, as soon as they are found. The summary has the others. */
const MAX_SHOWN_IN_FULL = 4;

/** The summary lists so many kinds of each aspect, the most frequent first. */
const MAX_LISTED: Record<Aspect, number> = { behaviour: 15, timers: 5, monitoring: 5, logs: 3 };

const TITLES: Record<Aspect, string> = {
  behaviour: "Packets, answers, connections and files:",
  timers: "Timers:",
  monitoring: "The four-letter words, at the end of a run:",
  logs: "Log messages:",
};

interface Kind {
  readonly aspect: Aspect;
  readonly kind: string;

  /** In how many runs it has occurred, and the seed of one. */
  runs: number;
  seed: number;

  /** Whether it has occurred only after other behaviour had differed. */
  isLater: boolean;
}

export interface Run {
  readonly seed: number;

  /** The command that compares this run again. */
  readonly replay: string;
}

export class DifferenceReport {
  readonly #commit: string;
  readonly #print: (text: string) => void;
  readonly #showsAll: boolean;

  readonly #kinds = new Map<string, Kind>();
  #shownInFull = 0;

  /** The number of runs that were compared, that differ in more than their logs, that differ only
   * there, and that got out of step. */
  #compared = 0;
  #differing = 0;
  #differingInLogs = 0;
  #parted = 0;

  #hasBrokenOff = false;

  /** With `showsAll`, every kind is shown in full, also log messages and consequences. */
  constructor(commit: string, print: (text: string) => void, { showsAll = false } = {}) {
    this.#commit = commit;
    this.#print = print;
    this.#showsAll = showsAll;
  }

  get hasDifferences(): boolean {
    return this.#kinds.size > 0;
  }

  add(run: Run, { differences, haveParted }: Differences): void {
    this.#compared++;
    if (differences.some(({ aspect }) => aspect !== "logs")) {
      this.#differing++;
    } else if (differences.length > 0) {
      this.#differingInLogs++;
    }
    if (haveParted) this.#parted++;

    // The first difference is nearest to the cause, and the first in behaviour shows the harm.
    const telling = [
      differences.find(({ aspect }) => aspect !== "logs"),
      differences.find(({ aspect }) => aspect === "behaviour"),
    ];

    for (const difference of differences) {
      const isNew = this.#count(difference, run.seed);
      const deservesSpace = telling.includes(difference) && this.#shownInFull < MAX_SHOWN_IN_FULL;
      if (this.#showsAll || (isNew && deservesSpace)) this.#showInFull(difference, run);
    }
  }

  /** A run has hung or crashed, so there is nothing of it to compare. */
  addBrokenOff(): void {
    this.#hasBrokenOff = true;
  }

  /** Prints a line for each kind. */
  printKinds(): void {
    if (this.#kinds.size === 0) return;
    this.#print(`\nWhat differs from ${this.#commit}, with the number of runs and one seed:`);

    for (const aspect of ASPECTS) {
      const kinds = [...this.#kinds.values()].filter((kind) => kind.aspect === aspect);
      const [first, later] = [false, true].map((is) => kinds.filter((it) => it.isLater === is));

      this.#printList(TITLES[aspect], first!, MAX_LISTED[aspect]);
      if (aspect === "behaviour") {
        const title = "Only after one of these, and so perhaps their consequences:";
        this.#printList(title, later!, MAX_LISTED[aspect]);
      }
    }

    if (this.#parted > 0) {
      this.#print(
        `${this.#parted} of the runs got out of step at a difference. Their rest was not compared.`,
      );
    }
  }

  /** One sentence, which says no more than was compared. */
  get verdict(): string {
    const compared = `${this.#compared} compared ${this.#compared === 1 ? "run" : "runs"}`;
    if (this.#hasBrokenOff && this.#differing === 0) {
      return `The failing run did not end, so it could not be compared with ${this.#commit}.`;
    }
    if (this.#compared === 0) return `No run was compared with ${this.#commit}.`;
    if (!this.hasDifferences) {
      return `The servers show no difference from ${this.#commit} in ${compared}.`;
    }

    return this.#differing === 0
      ? `Only log messages differ from ${this.#commit}, in ${this.#differingInLogs} of ${compared}.`
      : `The servers DIFFER from ${this.#commit} in ${this.#differing} of ${compared}.`;
  }

  /** Returns whether the kind is new, or is the first difference of a run for the first time. */
  #count({ aspect, kind, isLater }: Difference, seed: number): boolean {
    const known = this.#kinds.get(kind);
    if (known === undefined) {
      this.#kinds.set(kind, { aspect, kind, runs: 1, seed, isLater });
      return true;
    }

    known.runs++;
    if (isLater || !known.isLater) return false;

    known.isLater = false;
    known.seed = seed;
    return true;
  }

  #showInFull({ kind, lines, story }: Difference, { replay }: Run): void {
    this.#shownInFull++;
    const details = [...lines, ...story, `replay: ${replay}`].map((line) => `  ${line}`);
    this.#print([`\nDIFFERENCE from ${this.#commit}: ${kind}`, ...details, ""].join("\n"));
  }

  #printList(title: string, kinds: readonly Kind[], maxListed: number): void {
    if (kinds.length === 0) return;

    this.#print(`  ${title}`);
    for (const { runs, kind, seed } of kinds
      .toSorted((a, b) => b.runs - a.runs)
      .slice(0, maxListed)) {
      this.#print(`  ${String(runs).padStart(5)}  ${kind} (seed ${seed})`);
    }
    if (kinds.length > maxListed)
      this.#print(`         and ${kinds.length - maxListed} more kinds`);
  }
}
