/**
 * Rules that shorten the names of Kerberos principals (`zookeeper.security.auth_to_local`,
 * KerberosName).
 */

/** `[realm, name]` or `[realm, name, host]`. */
export type PrincipalParts = readonly string[];

/** Returns null if the rule does not apply. */
type Rule = (parts: PrincipalParts, defaultRealm: string) => string | null;

export type NameRules = readonly Rule[];

const RULE =
  /\s*(?:(DEFAULT)|RULE:\[(\d*):([^\]]*)\](?:\(([^)]*)\))?(?:s\/([^/]*)\/([^/]*)\/(g)?)?)/y;

const defaultRule: Rule = ([realm, name], defaultRealm) =>
  realm === defaultRealm ? (name ?? null) : null;

/** Returns null if the text is not a list of rules. */
export function parseNameRules(text: string): NameRules | null {
  const rules: Rule[] = [];
  const rest = text.trim();
  for (RULE.lastIndex = 0; RULE.lastIndex < rest.length; ) {
    const found = RULE.exec(rest);
    if (found === null) return null;
    const [, isDefault, count, format = "", match, from, to = "", all] = found;
    if (isDefault !== undefined) {
      rules.push(defaultRule);
      continue;
    }
    const parts = Number(count);
    const references = [...format.matchAll(/\$(\d*)/g)].map(([, number]) => number);
    if (references.some((number) => number === "" || Number(number) > parts)) return null;
    const isMatch = match === undefined ? null : expression(`^(?:${match})$`);
    const replaced = from === undefined ? null : expression(from, all);
    if (isMatch === undefined || replaced === undefined) return null;
    rules.push((principal) => {
      if (principal.length - 1 !== parts) return null;
      const name = format.replace(
        /\$(\d+)/g,
        (_, number: string) => principal[Number(number)] as string,
      );
      if (isMatch !== null && !isMatch.test(name)) return null;
      return replaced === null ? name : name.replace(replaced, to);
    });
  }
  return rules;
}

/** Returns undefined if it is not a regular expression. */
function expression(pattern: string, flags?: string): RegExp | undefined {
  try {
    return new RegExp(pattern, flags);
  } catch {
    return undefined;
  }
}

/**
 * The short name by the first rule that applies; null if there is none, or its result is not a
 * simple name.
 */
export function shortName(
  parts: PrincipalParts,
  rules: NameRules,
  defaultRealm: string,
): string | null {
  for (const rule of rules) {
    const name = rule(parts, defaultRealm);
    if (name !== null) return /[/@]/.test(name) ? null : name;
  }
  return null;
}
