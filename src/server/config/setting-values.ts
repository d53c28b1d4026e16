/**
 * Settings that a program gives to `startServer` as an object, in place of a zoo.cfg. They have the
 * keys of zoo.cfg. This file turns the values into the text that a file would have, so that the
 * same rules check both.
 */

import { ConfigError, type Place } from "./config-error.ts";
import { ruleFor } from "./keys/config-keys.ts";
import { trueFalse, yesNo } from "./keys/value-kinds.ts";
import type { SettingEntry } from "./properties.ts";

/** Stands in messages where the path of a zoo.cfg would stand. */
export const SETTINGS_PLACE: Place = { file: "settings", line: null };

/** Keys that are of use only in a file, and what to do instead. */
const FILE_ONLY_KEYS: ReadonlyMap<string, string> = new Map([
  [
    "dynamicConfigFile",
    "list the members as server.N settings; the result of a reconfig is stored in dataDir",
  ],
  ["peerType", "end the server.N setting of an observer with :observer"],
]);

/** In zoo.cfg, 0 closes these ports. A Node.js program would expect to get a free port. */
const PORT_KEYS = ["clientPort", "secureClientPort", "observerMasterPort"];

/**
 * The settings as text, without those that are undefined.
 * @throws ConfigError for a value of the wrong type, and for keys that need a file
 */
export function settingEntries(values: object): SettingEntry[] {
  const entries: SettingEntry[] = [];

  for (const [key, value] of Object.entries(values)) {
    if (value === undefined) continue;

    refuseFileSyntax(key, value);
    entries.push({ key, value: valueText(key, value), line: null });
  }

  return entries;
}

function refuseFileSyntax(key: string, value: unknown): void {
  const refusal = (problem: string) =>
    new ConfigError(SETTINGS_PLACE, key, "…", "no such setting", problem);

  const advice = FILE_ONLY_KEYS.get(key);
  if (advice !== undefined) throw refusal(`${key} is only for a configFile; ${advice}.`);

  // With two spellings of a key, one could silently override the other.
  if (key.startsWith("zookeeper.")) throw refusal(`write ${key} without "zookeeper.".`);

  if (PORT_KEYS.includes(key) && String(value) === "0") {
    throw refusal(`${key}=0 does not choose a free port; give a port, or leave the setting out.`);
  }
}

function valueText(key: string, value: unknown): string {
  if (typeof value === "string" || typeof value === "number") return String(value);

  const expected = ruleFor(key)?.expected;
  if (typeof value === "boolean") {
    if (expected === yesNo.expected) return value ? "yes" : "no";

    // An unknown key is refused later, with a better message.
    if (expected === trueFalse.expected || expected === undefined) return String(value);

    throw new ConfigError(SETTINGS_PLACE, key, String(value), expected);
  }

  // The value is not shown, because it may contain a password.
  const problem =
    `${key} must be a string, a number or a boolean. ` +
    "Settings are not nested, and a list is a string with commas.";
  throw new ConfigError(SETTINGS_PLACE, key, "…", "a string, a number or a boolean", problem);
}

/** The entries as a zoo.cfg, which the command `initial_configuration` shows. */
export function entriesText(entries: readonly SettingEntry[]): string {
  // Without these escapes, a part of a password could be read as a line of its own, and be shown.
  const escaped = (text: string) =>
    text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n").replaceAll("\r", "\\r");

  return entries.map(({ key, value }) => `${escaped(key)}=${escaped(value)}\n`).join("");
}
