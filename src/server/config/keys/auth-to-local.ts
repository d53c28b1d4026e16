/**
 * Rules that map a Kerberos principal, such as `zk/host@REALM`, to the short name that ACLs use
 * (`zookeeper.security.auth_to_local`, KerberosName). There are two forms:
 *
 *     DEFAULT                          the bare name of a principal of the default realm
 *     RULE:[2:$1](zk.*)s/zk/admin/     for principals of 2 components: format them as `$1`,
 *                                      require a match of `zk.*`, and replace `zk` by `admin`
 */

/** `[realm, name]` or `[realm, name, host]`. In a rule, these are `$0`, `$1` and `$2`. */
export type PrincipalParts = readonly string[];

/** Returns the short name, or null if the rule does not apply. */
type Rule = (parts: PrincipalParts, defaultRealm: string) => string | null;

export type NameRules = readonly Rule[];

/** Groups: DEFAULT; or count, format, filter, pattern, replacement and the flag `g`. */
const RULE =
  /\s*(?:(DEFAULT)|RULE:\[(\d*):([^\]]*)\](?:\(([^)]*)\))?(?:s\/([^/]*)\/([^/]*)\/(g)?)?)/y;

const defaultRule: Rule = ([realm, name], defaultRealm) =>
  realm === defaultRealm ? (name ?? null) : null;

/** Returns null if the text is not a list of rules. */
export function parseNameRules(text: string): NameRules | null {
  const rules: Rule[] = [];
  const trimmed = text.trim();

  // The pattern is sticky: each match begins where the previous one ended.
  RULE.lastIndex = 0;
  while (RULE.lastIndex < trimmed.length) {
    const match = RULE.exec(trimmed);
    const rule = match === null ? null : ruleOf(match);
    if (rule === null) return null;
    rules.push(rule);
  }

  return rules;
}

/** Returns null if the rule refers to a missing component, or has an invalid pattern. */
function ruleOf(match: RegExpExecArray): Rule | null {
  const [, defaultWord, count, format = "", filterText, patternText, replacement = "", flags] =
    match;
  if (defaultWord !== undefined) return defaultRule;

  const components = Number(count);
  const references = [...format.matchAll(/\$(\d*)/g)].map(([, number]) => number);
  if (references.some((number) => number === "" || Number(number) > components)) return null;

  // Each is null if the rule has no such part, and undefined if the part is malformed.
  const filter = filterText === undefined ? null : compile(`^(?:${filterText})$`);
  const pattern = patternText === undefined ? null : compile(patternText, flags);
  if (filter === undefined || pattern === undefined) return null;

  return (principal) => {
    // The realm does not count as a component.
    if (principal.length - 1 !== components) return null;

    const name = format.replace(
      /\$(\d+)/g,
      (_, number: string) => principal[Number(number)] as string,
    );
    if (filter !== null && !filter.test(name)) return null;
    return pattern === null ? name : name.replace(pattern, replacement);
  };
}

/** Returns undefined if the pattern is not a regular expression. */
function compile(pattern: string, flags?: string): RegExp | undefined {
  try {
    return new RegExp(pattern, flags);
  } catch {
    return undefined;
  }
}

/**
 * The result of the first rule that applies; null if none applies, or if that result still contains
 * `/` or `@`.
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
