/** Joins and splits the paths of nodes. All functions expect valid, absolute paths. */

/** `childPath("/a", "b")` is "/a/b". */
export function childPath(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

/** The parent of "/a/b" is "/a". The root is its own parent. */
export function parentOf(path: string): string {
  const slash = path.lastIndexOf("/");
  return slash <= 0 ? "/" : path.slice(0, slash);
}

/** The name of "/a/b" is "b". */
export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}
