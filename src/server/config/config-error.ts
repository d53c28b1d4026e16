/** Location of a setting: a file and the 1-based line of its key; null if the key is missing. */
export interface Place {
  readonly file: string;
  readonly line: number | null;
}

export function placeText({ file, line }: Place): string {
  return line === null ? file : `${file} line ${line}`;
}

/** A setting that prevents the server from starting. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
  readonly key: string;
  readonly line: number | null;
  readonly value: string | null;
  readonly expected: string;

  /**
   * @param value null if the key is missing
   * @param problem a sentence to use instead of "is wrong; expected …"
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
