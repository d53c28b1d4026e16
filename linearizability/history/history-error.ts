/** The error for a history that cannot be read. It lists all that is wrong with the file. */

/** A recorder that makes one mistake on each of a million lines should not get a million lines. */
const MAX_LISTED = 100;

export class HistoryError extends Error {
  override readonly name = "HistoryError";

  /**
   * One sentence for each mistake, which begins with its line. They are in the order of the file.
   */
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    const more = problems.length - MAX_LISTED;
    const rest = more > 0 ? [`… and ${more.toLocaleString("en")} more mistakes.`] : [];
    super([...problems.slice(0, MAX_LISTED), ...rest].join("\n"));
    this.problems = problems;
  }
}
