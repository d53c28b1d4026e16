/**
 * The table of all settings. Keys, valid values and defaults come from the rules with which a
 * server reads zoo.cfg, and the meanings from the comments in src/server/config/settings.ts.
 */
import { markdownTable } from "../../harness/doc-tables.ts";
import { DEFAULTS, KEYS, ruleFor } from "../../src/server/config/keys/config-keys.ts";
import type { KeyRule } from "../../src/server/config/keys/key-rule.ts";
import { budgetsFor } from "../../src/server/config/keys/limit-keys.ts";
import { kibibytes, yesNo } from "../../src/server/config/keys/value-kinds.ts";
import { SiteError } from "./page.ts";
import { SETTINGS_FILE, type SettingField } from "./setting-fields.ts";

/** The page is committed. settings-page.test.ts writes it, when it runs with --update. */
export const SETTINGS_PAGE = "docs/zoo-cfg.md";

/** The heading for the keys of each interface of settings, and of each set of TLS settings. */
const SECTIONS: Readonly<Record<string, string>> = {
  Settings: "Server, ensemble and storage",
  LimitSettings: "Limits on connections and requests",
  ConnectionThrottleSettings: "Throttling of new connections",
  BudgetSettings: "Limits on memory",
  AdminSettings: "AdminServer and metrics",
  AuditSettings: "Audit log",
  AuthSettings: "Authentication",
  TransportSettings: "Ports with TLS",
  clientTls: "TLS for clients",
  quorumTls: "TLS between servers",
  metricsTls: "TLS for metrics",
};

/** The keys that may occur several times are not in `KEYS`. */
const RULES: readonly (readonly [key: string, rule: KeyRule])[] = [
  ...Object.entries(KEYS),
  ...["authProvider.NAME", "superUser.NAME"].map((key) => [key, ruleFor(key)!] as const),
];

const DEPENDS_ON_MEMORY = Object.keys(budgetsFor({ processBytes: 0, heapBytes: 0 }));

const INTRODUCTION = `# Settings

Use this page to look up a key of \`zoo.cfg\`: its default, its meaning and the values that it
takes. The tables are generated from [the code](../src/server/config/settings.ts).

A key that is marked with <sup>-D</sup> can also be given on the command line as a Java system
property, as in Apache ZooKeeper. Keys that begin with \`zoetrope.\` exist only in Zoetrope.

Every server requires [\`dataDir\`](#datadir), and clients need a port:
[\`clientPort\`](#clientport), or one in the server's own \`server.N\` line. An ensemble also
requires [\`initLimit\`](#initlimit), [\`syncLimit\`](#synclimit), a \`server.N\` line for each
member, and the file \`myid\` in \`dataDir\`. [Operate](guide/operate.md) shows a whole file.

If you miss a key of Apache ZooKeeper, see [the differences](differences/README.md).`;

/** @throws SiteError if a setting has no comment */
export function settingsPage(fields: readonly SettingField[]): string {
  const sections = new Map(Object.keys(SECTIONS).map((name) => [name, [] as string[][]]));

  // The file has the fields in an order that makes sense to a reader.
  for (const { name, owner, comment } of fields) {
    for (const [key, rule] of RULES.filter(([, it]) => (it.tlsField ?? it.field) === name)) {
      const rows = sections.get(rule.tlsField === undefined ? owner : rule.field);
      if (comment === "" || rows === undefined) {
        throw new SiteError(`${name} in ${SETTINGS_FILE} needs a comment, and a section here.`);
      }

      rows.push([
        `<a id="${anchorOf(key)}"></a>\`${key}\`${rule.isSystemProperty ? " <sup>-D</sup>" : ""}`,
        defaultOf(rule),
        `${meaningOf(comment, rule)}<br><small>Value: ${escaped(rule.expected)}.</small>`,
      ]);
    }
  }

  const tables = [...sections].map(
    ([name, rows]) =>
      `## ${SECTIONS[name]}\n\n${markdownTable([["key", "default", "meaning"], ...rows])}`,
  );
  return [`${INTRODUCTION}\n`, ...tables].join("\n");
}

/** The anchor that a heading with the key would have. The site's search leads there. */
function anchorOf(key: string): string {
  return key.toLowerCase().replaceAll(".", "");
}

/** The default as one would write it in zoo.cfg. */
function defaultOf({ field, tlsField, expected }: KeyRule): string {
  if (DEPENDS_ON_MEMORY.includes(field)) {
    return "[depends on the memory](reference/client-memory.md)";
  }

  const outer = DEFAULTS[field];
  const value: unknown = tlsField === undefined ? outer : Reflect.get(Object(outer), tlsField);
  const isEmpty = value === null || String(value) === "";
  if (isEmpty || (field === "snapshotCompression" && value === "none")) return "not set";

  if (expected === yesNo.expected) return value ? "`yes`" : "`no`";
  return `\`${expected === kibibytes.expected ? Number(value) / 1024 : value}\``;
}

/** A comment speaks of fields and of null. An operator knows keys, which are set or not. */
function meaningOf(comment: string, { field }: KeyRule): string {
  const keyOf = (name: string): string | undefined =>
    RULES.find(([, rule]) =>
      rule.tlsField === undefined
        ? rule.field === name
        : rule.tlsField === name && rule.field === field,
    )?.[0];

  // The first form is a word in code quotes, the second a name in camel case without them.
  const withKeys = comment.replaceAll(/`([^`]*)`|\b[a-z]+[A-Z]\w*/g, (found, quoted) => {
    const key = keyOf(quoted ?? found);
    return key === undefined ? found : `\`${key}\``;
  });

  return withKeys
    .replaceAll("; null: not set", "")
    .replaceAll("; null:", ". If not set:")
    .replaceAll(/\bnull:/g, "If not set:")
    .replaceAll(/\bis null\b/g, "is not set")
    .replaceAll(/\btxn/g, "transaction");
}

function escaped(text: string): string {
  return text.replaceAll(/[*[\]|]/g, "\\$&");
}
