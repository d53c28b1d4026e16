/** Finds the key of zoo.cfg that an operator probably meant by an unknown one. */

import { KEY_NAMES } from "./config-keys.ts";

/** Longer keys may differ by two edits, shorter ones by one. */
const SHORT_KEY_CHARACTERS = 8;

/** The known key that is most like this unknown one, whatever its case; null if none is close. */
export function similarKey(unknown: string): string | null {
  const typed = unknown.toLowerCase().replace(/^zookeeper\./, "");
  const [number] = /\d+$/.exec(typed) ?? [];
  const memberKeys =
    number === undefined ? [] : ["server", "group", "weight"].map((kind) => `${kind}.${number}`);

  let best: string | null = null;
  let maxEdits = typed.length < SHORT_KEY_CHARACTERS ? 1 : 2;
  for (const key of [...KEY_NAMES, ...memberKeys]) {
    if (Math.abs(key.length - typed.length) > maxEdits) continue;

    const edits = editDistance(typed, key.toLowerCase());
    if (edits > maxEdits) continue;

    best = key;
    maxEdits = edits - 1;
  }

  return best;
}

/** How many characters must be added, removed, replaced or swapped to get `to`. */
function editDistance(from: string, to: string): number {
  // `rows[i][j]` is the distance between the first i characters of `from` and the first j of `to`.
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
