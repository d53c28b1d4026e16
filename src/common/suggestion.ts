/** Finds the name that somebody probably meant with a mistyped word, for "Did you mean …?". */

/** A word may have one typing error for each so many characters, and always one. */
const CHARACTERS_PER_ERROR = 4;
const MAX_ERRORS = 3;

/**
 * The name that is most similar to `word`, whatever their case; the first one if several are.
 * Returns undefined if none is similar enough.
 */
export function closestName(word: string, names: Iterable<string>): string | undefined {
  const byLength = Math.floor(word.length / CHARACTERS_PER_ERROR);
  let allowedErrors = Math.min(Math.max(byLength, 1), MAX_ERRORS, word.length - 1);

  let closest: string | undefined;
  for (const name of names) {
    if (Math.abs(name.length - word.length) > allowedErrors) continue;

    const errors = editDistance(word.toLowerCase(), name.toLowerCase());
    if (errors > allowedErrors) continue;

    closest = name;
    allowedErrors = errors - 1;
  }
  return closest;
}

/** How many characters must be added, removed, replaced, or swapped with their neighbour. */
function editDistance(from: string, to: string): number {
  // rows[i][j] is the distance between the first i characters of `from` and the first j of `to`.
  const rows = [Array.from({ length: to.length + 1 }, (_, j) => j)];

  for (let i = 1; i <= from.length; i++) {
    const above = rows[i - 1]!;
    const row = [i];
    for (let j = 1; j <= to.length; j++) {
      const replaced = above[j - 1]! + (from[i - 1] === to[j - 1] ? 0 : 1);
      const isSwap = i > 1 && j > 1 && from[i - 1] === to[j - 2] && from[i - 2] === to[j - 1];
      const swapped = isSwap ? rows[i - 2]![j - 2]! + 1 : replaced;
      row.push(Math.min(above[j]! + 1, row[j - 1]! + 1, replaced, swapped));
    }
    rows.push(row);
  }

  return rows[from.length]![to.length]!;
}
