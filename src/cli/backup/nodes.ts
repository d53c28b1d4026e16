import type { Acl } from "../../../spec/vocabulary.ts";

/** Whether the path is `top` or below it. */
export function isWithin(path: string, top: string): boolean {
  return path === top || top === "/" || path.startsWith(`${top}/`);
}

/** For any path except "/". */
export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

export function childOf(path: string, name: string): string {
  return path === "/" ? `/${name}` : `${path}/${name}`;
}

/** Compares ACLs regardless of the order of their entries. */
export function isSameAcl(one: readonly Acl[], other: readonly Acl[]): boolean {
  return aclText(one) === aclText(other);
}

function aclText(acl: readonly Acl[]): string {
  return JSON.stringify(acl.map(({ perms, scheme, id }) => [scheme, id, perms]).sort());
}
