/** How a learner names its standing: as a comment line in the data of its first packet. */
import { isStanding, type Standing } from "../../../../spec/ensemble/standing.ts";

export function standingLine(standing: Standing): string {
  return `\n#standing=${standing}`;
}

/** null if the text names no standing that this version knows. */
export function standingIn(text: string): Standing | null {
  const [, name = ""] = /\n#standing=(\w+)/.exec(text) ?? [];
  return isStanding(name) ? name : null;
}
