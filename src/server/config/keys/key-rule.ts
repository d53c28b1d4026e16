/** Rules that turn keys of zoo.cfg into settings. */
import type { MutableSettings, Settings } from "../settings.ts";
import type { ValueKind } from "./value-kinds.ts";

/**
 * Result for a value: accepted, wrong (the start stops), or replaced by the value that the text
 * describes.
 */
type Outcome = "taken" | "wrong" | { readonly replacedBy: string };

export interface KeyRule {
  readonly field: keyof Settings;
  readonly expected: string;
  readonly property: boolean;
  /** Whether to hide the value in messages. */
  readonly secret: boolean;
  /** Stores the value, or the one that Apache ZooKeeper uses instead if it is wrong. */
  readonly apply: (settings: MutableSettings, value: string, defaults: Settings) => Outcome;
}

export function key<K extends keyof Settings>(
  field: K,
  kind: ValueKind<Settings[K]>,
  property = false,
): KeyRule {
  return {
    field,
    expected: kind.expected,
    property,
    secret: kind.secret === true,
    apply: (settings, value, defaults) => {
      const parsed = kind.parse(value);
      if (parsed !== undefined) {
        settings[field] = parsed;
        return "taken";
      }
      const substitute = kind.instead?.(value);
      if (substitute === undefined && !property) return "wrong";
      settings[field] = substitute?.value ?? defaults[field];
      return { replacedBy: substitute?.called ?? "the default" };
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
      return outcome === "taken" || harmless?.test(value) === true ? outcome : "wrong";
    },
  };
}
