/**
 * The first half of reading a server's settings: collects them key by key, from system properties,
 * zoo.cfg and its dynamic file, or from values that a program gave. A draft checks each value by
 * itself. config.ts then checks the settings against each other, and makes a `ServerConfig`.
 */

import { closestName } from "../../common/suggestion.ts";
import { ConfigError, type Place, placeText } from "./config-error.ts";
import { isApacheOnly, ruleFor } from "./keys/config-keys.ts";
import type { KeyRule } from "./keys/key-rule.ts";
import { similarKey } from "./keys/similar-key.ts";
import {
  BAD_ENCODING,
  isMisdecoded,
  lastValueOf,
  parseProperties,
  type SettingEntry,
} from "./properties.ts";
import {
  refuseMisplacedProtection,
  refuseSwallowedProtection,
  refuseUnknownProtection,
  refuseUnsupportedProtection,
} from "./security/protection.ts";
import { parseVersion, ServerLines, versionInName } from "./server-lines.ts";
import type { MutableSettings, Settings } from "./settings.ts";

/** Where settings come from. */
export interface ConfigSource {
  /** Names the source in messages; for a file, its path. */
  readonly name: string;

  /** The settings in the syntax of zoo.cfg. */
  readonly text: string;

  /**
   * False for settings that a program gave as values. A file may have been written for Apache
   * ZooKeeper, so what Apache ignores in a file causes only a warning. Among values it is an error.
   */
  readonly isFile: boolean;
}

/** The settings that were read so far, with the location of each key for messages. */
export class ConfigDraft {
  readonly source: ConfigSource;
  readonly settings: MutableSettings;
  readonly serverLines = new ServerLines();

  /** Sentences for the operator's log. */
  readonly warnings: string[] = [];

  /**
   * The system properties that Apache's process would have: those of the command line, and each key
   * of zoo.cfg with the prefix `zookeeper.`. A JAAS file may refer to them.
   */
  readonly properties = new Map<string, string>();

  readonly #defaults: Settings;

  /** For each key that the source has, the last line that sets it. */
  readonly #lines = new Map<string, number | null>();

  constructor(source: ConfigSource, defaults: Settings) {
    this.source = source;
    this.settings = { ...defaults };
    this.#defaults = defaults;
  }

  /** Whether the source sets this key. */
  has(key: string): boolean {
    return this.#lines.has(key);
  }

  /** Where this key is set; without a line if it is not set. */
  placeOf(key: string): Place {
    const line = this.#lines.get(key) ?? null;
    return this.serverLines.placeOf(key) ?? { file: this.source.name, line };
  }

  /** The error for a key that is required, and not set. */
  missing(key: string, expected: string): ConfigError {
    return new ConfigError({ file: this.source.name, line: null }, key, null, expected);
  }

  /** Adds a warning about the source as a whole. */
  warn(sentence: string): void {
    this.warnings.push(`${this.source.name}: ${sentence}`);
  }

  /**
   * Warns that a setting will not do what it says.
   * @throws ConfigError instead, if the settings were given as values
   */
  warnOrRefuse(key: string, sentence: string): void {
    if (!this.source.isFile) {
      throw new ConfigError(this.placeOf(key), key, null, "settings that take effect", sentence);
    }

    this.warn(sentence);
  }

  /**
   * Reads one setting of the source. If a key is repeated, its last value is used.
   * @throws ConfigError
   */
  readSetting(entry: SettingEntry): void {
    const { key, value, line } = entry;
    const place = { file: this.source.name, line };

    const earlierLine = this.#lines.get(key);
    if (earlierLine !== undefined) this.warnings.push(repeatedKeyWarning(place, key, earlierLine));
    this.#lines.set(key, line);

    // Such a directory may have data already, which host/config/data-location.ts finds out.
    const isDirectory = key === "dataDir" || key === "dataLogDir";
    if (!isDirectory && isMisdecoded(key + value)) {
      throw new ConfigError(place, key, "…", "text in UTF-8", `${BAD_ENCODING}.`);
    }

    refuseSwallowedProtection(place, key, value);

    const isServerLine = this.serverLines.read(this.source.name, entry);
    if (isServerLine) return;

    this.properties.set(`zookeeper.${key}`, value);
    refuseUnsupportedProtection(place, key, value);

    const rule = ruleFor(key);
    if (rule !== undefined) {
      this.#apply(rule, place, key, value);
    } else if (this.source.isFile) {
      refuseUnknownProtection(place, key, value);
      this.warnings.push(unknownKeyWarning(place, key, value));
    } else {
      const hint = spellingHint(key);
      const problem =
        hint === "" && isApacheOnly(key)
          ? `${key} is a setting of Apache ZooKeeper that has no effect here.`
          : `there is no setting ${key}.${hint}`;
      throw new ConfigError(place, key, "…", "the name of a setting", problem);
    }
  }

  /**
   * Reads Java system properties from the command line. Call this first: the file has precedence.
   * @throws ConfigError
   */
  readSystemProperties(properties: ReadonlyMap<string, string>): void {
    const place = { file: "command line", line: null };
    const unrelated: string[] = [];

    for (const [name, value] of properties) {
      const rule = ruleFor(name);
      const key = name.replace(/^zookeeper\./, "");
      this.properties.set(name, value);
      refuseUnsupportedProtection(place, name, value);
      refuseSwallowedProtection(place, name, value);

      if (rule !== undefined && (rule.isSystemProperty || name.startsWith("java."))) {
        this.#apply(rule, place, name, value);
      } else if (ruleFor(key) !== undefined) {
        const isInFile = lastValueOf(this.source.text, key) !== undefined;
        if (!isInFile) refuseMisplacedProtection(place, name, value);
        this.warnings.push(
          `${placeText(place)}: ${name} is ignored; ` +
            `this setting is read only from ${this.source.name}.`,
        );
      } else if (/^(zookeeper|znode|jute)\./.test(name) || isMisspelledPrefix(name)) {
        refuseUnknownProtection(place, name, value);
        this.warnings.push(unknownKeyWarning(place, name, value));
      } else if (!name.startsWith("user.")) {
        unrelated.push(name);
      }
    }

    if (unrelated.length > 0) {
      this.warnings.push(
        `${placeText(place)}: these properties have no effect, unless a JAAS file names them: ` +
          `${unrelated.join(", ")}.`,
      );
    }
  }

  /**
   * Reads a dynamic configuration: the members of the ensemble, and perhaps their version.
   * @throws ConfigError if the text has any other setting
   */
  readDynamicConfiguration(file: string, text: string): void {
    this.serverLines.version = versionInName(file);

    for (const entry of parseProperties(text)) {
      const { key, value, line } = entry;
      const place = { file, line };

      const earlier = this.serverLines.placeOf(key);
      if (earlier !== undefined) this.warnings.push(repeatedKeyWarning(place, key, earlier.line));

      const isServerLine = this.serverLines.read(file, entry);
      if (isServerLine) continue;

      const version = key === "version" ? parseVersion(value) : null;
      if (version === null) {
        // The value of an unknown key may be a password.
        const shown = key === "version" || ruleFor(key)?.isSecret === false ? value : "…";
        const expected = "nothing but server.N, group.N, weight.N and version=<hex>";
        throw new ConfigError(place, key, shown, expected);
      }
      this.serverLines.version = version;
    }
  }

  #apply(rule: KeyRule, place: Place, key: string, value: string): void {
    const outcome = rule.apply(this.settings, value, this.#defaults);
    if (outcome === "accepted") return;

    const shown = rule.isSecret ? "…" : value;
    if (outcome === "wrong" || !this.source.isFile) {
      throw new ConfigError(place, key, shown, rule.expected);
    }

    this.warnings.push(
      `${placeText(place)}: ${key}=${shown} is wrong; expected ${rule.expected}. ` +
        `Instead, ${outcome.replacedBy} is used.`,
    );
  }
}

/** Whether a property begins with a typo of `zookeeper.`. */
function isMisspelledPrefix(name: string): boolean {
  const [prefix = ""] = name.split(".");
  return closestName(prefix, ["zookeeper"]) !== undefined;
}

function repeatedKeyWarning(place: Place, key: string, earlierLine: number | null): string {
  return `${placeText(place)}: ${key} was already set on line ${earlierLine}; this line is used.`;
}

function unknownKeyWarning(place: Place, key: string, value: string): string {
  const where = placeText(place);

  // Many guides recommend this key, so an operator may believe that it protects the server.
  if (key.endsWith("requireClientAuthScheme")) {
    return (
      `${where}: ${key} does not force clients to authenticate, here or in Apache ZooKeeper. To ` +
      "require authentication, set sessionRequireClientSASLAuth=true."
    );
  }

  // A misspelling comes first, because Apache's keys are known by prefixes such as `ssl.`.
  const hint = spellingHint(key);
  if (hint !== "") return `${where}: unknown key ${key} is ignored.${hint}`;

  if (isApacheOnly(key)) {
    return `${where}: ${key} is a setting of Apache ZooKeeper that has no effect here.`;
  }

  // Such a key is not shown: it may be a password that has slipped onto a line of its own.
  if (value === "") return `${where}: a line with an unknown key and no value is ignored.`;

  return `${where}: unknown key ${key} is ignored.`;
}

/** A question to append to the message about an unknown key; empty if no known key is like it. */
function spellingHint(key: string): string {
  const similar = similarKey(key);
  return similar === null ? "" : ` Did you mean ${similar}?`;
}
