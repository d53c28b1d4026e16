/**
 * A key rule says how one key of zoo.cfg becomes a field of `Settings`: how its text is parsed, and
 * what happens if the text is wrong. The tables in this folder have a rule for each key.
 *
 * Apache ZooKeeper has two sorts of keys. Its parser handles some itself (`fileKey`). It turns all
 * others into Java system properties (`systemProperty`), which can also be given with `-D`.
 */
import type { MutableSettings, Settings, TlsSettings } from "../settings.ts";
import type { ValueKind } from "./value-kinds.ts";

/**
 * What became of a value. "wrong" stops the start. `replacedBy` describes the value that is used in
 * place of a wrong one, for a warning.
 */
type Outcome = "accepted" | "wrong" | { readonly replacedBy: string };

export interface KeyRule {
  /** The field that the key sets. Its comment explains the key in docs/zoo-cfg.md. */
  readonly field: keyof Settings;

  /** If `field` is a set of TLS settings: the one of them that the key sets. */
  readonly tlsField?: keyof TlsSettings;

  /** Describes the valid values; it follows the word "expected" in messages. */
  readonly expected: string;

  /** Whether the key can also be given on the command line, and with the prefix `zookeeper.`. */
  readonly isSystemProperty: boolean;

  /** Whether messages must hide the value. */
  readonly isSecret: boolean;

  /** Stores the value, or its substitute if it is wrong. */
  readonly apply: (settings: MutableSettings, value: string, defaults: Settings) => Outcome;
}

/** A key that only zoo.cfg can set. A wrong value stops the start, unless it has a substitute. */
export function fileKey<K extends keyof Settings>(field: K, kind: ValueKind<Settings[K]>): KeyRule {
  return keyRule(field, kind, { isSystemProperty: false });
}

/** A key that `-D` can set too. A wrong value is replaced by its substitute or by the default. */
export function systemProperty<K extends keyof Settings>(
  field: K,
  kind: ValueKind<Settings[K]>,
): KeyRule {
  return keyRule(field, kind, { isSystemProperty: true });
}

function keyRule<K extends keyof Settings>(
  field: K,
  kind: ValueKind<Settings[K]>,
  { isSystemProperty }: { readonly isSystemProperty: boolean },
): KeyRule {
  return {
    field,
    expected: kind.expected,
    isSystemProperty,
    isSecret: kind.isSecret === true,
    apply: (settings, value, defaults) => {
      const parsed = kind.parse(value);
      if (parsed !== undefined) {
        settings[field] = parsed;
        return "accepted";
      }

      const substitute = kind.substitute?.(value);
      if (substitute === undefined && !isSystemProperty) return "wrong";

      settings[field] = substitute?.value ?? defaults[field];
      return { replacedBy: substitute?.description ?? "the default" };
    },
  };
}

/**
 * Makes a wrong value stop the start, because its default would leave something unprotected.
 * @param harmless wrong values that mean the default, and so only cause a warning
 */
export function strict(rule: KeyRule, harmless?: RegExp): KeyRule {
  return {
    ...rule,
    apply: (settings, value, defaults) => {
      const outcome = rule.apply(settings, value, defaults);
      return outcome === "accepted" || harmless?.test(value) === true ? outcome : "wrong";
    },
  };
}
