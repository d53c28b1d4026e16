/** Writes the name or path of a znode so that spaces and invisible characters can be seen. */

/** Spaces of all kinds, and characters that take no room. */
const INVISIBLE = /[\p{Z}\p{C}\p{Default_Ignorable_Code_Point}]/gu;

/** A name with invisible characters gets quotes, and those other than the space are escaped. */
export function visibleName(name: string): string {
  // A letter with a separate accent looks like the single character.
  const hidden = name === name.normalize() ? INVISIBLE : /[^!-~]/gu;
  if (name.search(hidden) < 0 && !name.startsWith('"')) return name;

  return JSON.stringify(name).replaceAll(hidden, (character) =>
    character === " " ? character : `\\u{${character.codePointAt(0)!.toString(16)}}`,
  );
}
