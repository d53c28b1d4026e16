/** The rules for the paths of znodes, which servers and the client share. */

const SLASH = 0x2f;
const LETTER_Z = 0x7a;
const DOT = 0x2e;
const SPACE = 0x20;
const DELETE = 0x7f;

/**
 * Checks a path by the rules of org.apache.zookeeper.common.PathUtils. A server applies them to the
 * final path of create, setData, setACL and check, after the sequence number was appended. It does
 * not check the paths of reads.
 *
 * @returns why the path is invalid, or null if it is valid
 */
export function validatePath(path: string): string | null {
  const length = path.length;
  if (length === 0) return "Path length must be > 0";
  if (path.charCodeAt(0) !== SLASH) return "Path must start with / character";
  if (length === 1) return null;
  if (path.charCodeAt(length - 1) === SLASH) return "Path must not end with / character";

  let componentStart = 1;
  for (let i = 1; i < length; i++) {
    const unit = path.charCodeAt(i);
    if (unit === SLASH) {
      if (i === componentStart) return `empty node name specified @${i}`;
      if (isRelative(path, componentStart, i)) return `relative paths not allowed @${i - 1}`;
      componentStart = i + 1;
    } else if (unit < SPACE || (unit >= DELETE && isForbidden(unit))) {
      return unit === 0 ? `null character not allowed @${i}` : `invalid character @${i}`;
    }
  }

  // No slash follows the last component, so the loop has not checked it.
  if (isRelative(path, componentStart, length)) return `relative paths not allowed @${length - 1}`;
  return null;
}

/** `/a/b` → `/a`, `/a` → `/`. Returns "" for the root and for text without a slash. */
export function parentOf(path: string): string {
  const slash = path.lastIndexOf("/");
  if (slash > 0) return path.slice(0, slash);
  return slash === 0 && path.length > 1 ? "/" : "";
}

/**
 * Whether the path is below /zookeeper. Every write asks this, so one character is compared first,
 * which is much faster than `startsWith`.
 */
export function isSystemPath(path: string): boolean {
  return path.charCodeAt(1) === LETTER_Z && path.startsWith("/zookeeper/");
}

/**
 * For UTF-16 code units from DELETE upwards. Forbidden are control characters, surrogates, the
 * private use area, and the block "Specials".
 */
function isForbidden(unit: number): boolean {
  return unit <= 0x9f || (unit >= 0xd800 && unit <= 0xf8ff) || unit >= 0xfff0;
}

/** Whether the component `path[from, to)` is "." or "..". */
function isRelative(path: string, from: number, to: number): boolean {
  const length = to - from;
  if (length !== 1 && length !== 2) return false;

  return path.charCodeAt(from) === DOT && path.charCodeAt(to - 1) === DOT;
}
