/** Finds the key of zoo.cfg that an operator probably meant by an unknown one. */

import { closestName } from "../../../common/suggestion.ts";
import { KEY_NAMES } from "./config-keys.ts";

/** The known key that is most like this unknown one, whatever its case; null if none is close. */
export function similarKey(unknown: string): string | null {
  const typed = unknown.toLowerCase().replace(/^zookeeper\./, "");
  const [number] = /\d+$/.exec(typed) ?? [];
  const memberKeys =
    number === undefined ? [] : ["server", "group", "weight"].map((kind) => `${kind}.${number}`);

  return closestName(typed, [...KEY_NAMES, ...memberKeys]) ?? null;
}
