/** Writes the name or path of a znode so that it differs visibly from every other. */

/** Spaces of all kinds, and characters that take no room. */
const INVISIBLE = /[\p{Z}\p{C}\p{Default_Ignorable_Code_Point}]/gu;

/** A name with invisible characters gets quotes, and those other than the space are escaped. */
export function visibleName(name: string): string {
  if (name.search(INVISIBLE) < 0 && !name.startsWith('"')) return name;

  return JSON.stringify(name).replaceAll(INVISIBLE, (character) =>
    character === " " ? character : `\\u{${character.codePointAt(0)!.toString(16)}}`,
  );
}
