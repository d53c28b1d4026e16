/**
 * `npm run check -- mutants FILE --score`: finds out which mutants of a sample any of the short
 * checks (suites.ts) kills. These take a quarter of an hour together, which is too long to spend on
 * each mutant. So there are two stages:
 *
 * 1. Each mutant meets a few simulated runs, and the tests next to its file.
 * 2. All that are left are planted together. If a suite fails, its failing part is run on each half
 *    of them, and so on, until a single mutant is left (group testing).
 *
 * A mutant counts as killed only if a suite fails with this mutant alone, and passes without it.
 * One mutant may hide another, which makes the score too low. On an overloaded machine a test may
 * run out of time, which makes it too high; the recorded finding then says so.
 */
import { UsageError } from "../../src/cli/command-line.ts";
import { mutatedSources, type SourceMutant } from "./catalog.ts";
import type { MutantCheckout } from "./mutant-checkout.ts";
import type { Failure, Suite } from "./suites.ts";

export interface Kill {
  /** The name of the suite, and what it has reported. */
  readonly killedBy: string;
  readonly finding: string;
}

/** Where mutants are planted, one group at a time. */
type Copy = Pick<MutantCheckout, "directory" | "with">;

export class Scoring {
  readonly kills = new Map<SourceMutant, Kill>();

  /** The names of the suites that fail without a mutant, and so say nothing. */
  readonly brokenSuites = new Set<string>();

  readonly #mutants: readonly SourceMutant[];
  readonly #copies: readonly Copy[];
  readonly #say: (line: string) => void;

  /** The names of the suites that are known to pass without a mutant. */
  readonly #soundSuites = new Set<string>();

  /** One suite runs in each copy at a time. `say` receives the progress. */
  constructor(
    mutants: readonly SourceMutant[],
    copies: readonly Copy[],
    say: (line: string) => void,
  ) {
    this.#mutants = mutants;
    this.#copies = copies;
    this.#say = say;
  }

  get survivors(): SourceMutant[] {
    return this.#mutants.filter((mutant) => !this.kills.has(mutant));
  }

  /** The first stage. */
  async tryEach(suitesOf: (mutant: SourceMutant) => readonly Suite[]): Promise<void> {
    await this.#forEach(this.#mutants, async (mutant, copy) => {
      for (const suite of suitesOf(mutant)) await this.#search(suite, [mutant], copy);
      if (!this.kills.has(mutant)) this.#say(`passes the first stage\t${mutant.name}`);
    });
  }

  /** The second stage. */
  async trySuites(suites: readonly Suite[]): Promise<void> {
    await this.#forEach(suites, async (suite, copy) => {
      const group = this.survivors.filter(({ file }) => suite.concerns?.test(file) ?? true);
      this.#say(`Running ${suite.name} on ${group.length} mutants together.`);
      await this.#search(suite, group, copy);
    });
  }

  /** Records a kill for each of these mutants with which the suite fails. */
  async #search(suite: Suite, candidates: readonly SourceMutant[], copy: Copy): Promise<void> {
    const group = candidates.filter((mutant) => !this.kills.has(mutant));
    if (group.length === 0) return;

    const planted = together(group);
    if (planted === null) return this.#searchHalves(suite, group, copy);

    const failure = await copy.with(planted, () => suite.run(copy.directory));
    if (failure === null) return;

    const isExplained = await this.#explain(failure, group, copy);
    if (failure.rest === null) return;

    // If only several mutants together have caused the failure, they would cause many more.
    await (isExplained
      ? this.#search(failure.rest, group, copy)
      : this.#searchHalves(failure.rest, group, copy));
  }

  async #searchHalves(suite: Suite, group: readonly SourceMutant[], copy: Copy): Promise<void> {
    const middle = group.length >> 1;
    await this.#search(suite, group.slice(0, middle), copy);
    await this.#search(suite, group.slice(middle), copy);
  }

  /** Looks for the cause of a failure. Returns whether that is one mutant, or the suite itself. */
  async #explain(
    { part, finding }: Failure,
    group: readonly SourceMutant[],
    copy: Copy,
  ): Promise<boolean> {
    if (await this.#failsUnchanged(part, copy)) return true;

    if (group.length > 1) {
      await this.#searchHalves(part, group, copy);
    } else if (!this.kills.has(group[0]!)) {
      this.kills.set(group[0]!, { killedBy: part.name, finding });
      this.#say(["killed", part.name, group[0]!.name, finding].join("\t"));
    }
    return group.some((mutant) => this.kills.has(mutant));
  }

  async #failsUnchanged(suite: Suite, copy: Copy): Promise<boolean> {
    const { name } = suite;
    if (this.#soundSuites.has(name)) return false;
    if (this.brokenSuites.has(name)) return true;

    const failure = await suite.run(copy.directory);
    if (failure !== null) this.#say(`${name} fails without a mutant too: ${failure.finding}`);
    (failure === null ? this.#soundSuites : this.brokenSuites).add(name);
    return failure !== null;
  }

  /** Each copy takes the next item as soon as it is free. */
  async #forEach<T>(items: readonly T[], work: (item: T, copy: Copy) => Promise<void>) {
    const queue = items.values();
    await Promise.all(
      this.#copies.map(async (copy) => {
        for (const item of queue) await work(item, copy);
      }),
    );
  }
}

/** One mutant with the changes of all these; null if two of them change the same text. */
function together(group: readonly SourceMutant[]): SourceMutant | null {
  const [first, ...also] = group.flatMap((mutant) => [
    mutant,
    ...(mutant.also ?? []).map((change) => ({ ...change, file: change.file ?? mutant.file })),
  ]);
  const mutant = { ...first!, name: group[0]!.name, also };

  try {
    mutatedSources(mutant);
    return mutant;
  } catch (error) {
    if (error instanceof UsageError && group.length > 1) return null;
    throw error;
  }
}
