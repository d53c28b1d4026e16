/** The error for a wrong setting, and how messages say where that setting is. */

/** The location of a setting. */
export interface Place {
  /** A path, or a description such as "command line". */
  readonly file: string;

  /** The 1-based line of the key; null if the key is missing, or is not in a file. */
  readonly line: number | null;
}

/** For example `zoo.cfg line 3`. */
export function placeText({ file, line }: Place): string {
  return line === null ? file : `${file} line ${line}`;
}

/** A setting prevents the server from starting. The message says which one, where, and why. */
export class ConfigError extends Error {
  /** The name of this class. */
  override readonly name = "ConfigError";

  /** The name of the setting, such as `clientPort`. */
  readonly key: string;

  /** The 1-based line of the setting in its file; null if it is missing, or is not in a file. */
  readonly line: number | null;

  /** The wrong value; "…" if it is not shown, and null if it is missing or not at fault. */
  readonly value: string | null;

  /** Describes what would be accepted. */
  readonly expected: string;

  /**
   * @param problem a sentence to use instead of "is wrong; expected …"
   * @internal
   */
  constructor(place: Place, key: string, value: string | null, expected: string, problem?: string) {
    const found = value === null ? `${key} is missing` : `${key}=${value} is wrong`;
    super(`${placeText(place)}: ${problem ?? `${found}; expected ${expected}.`}`);

    this.key = key;
    this.line = place.line;
    this.value = value;
    this.expected = expected;
  }
}
