/**
 * Reads what a server needs to accept Kerberos logins of clients. The entry for Krb5LoginModule in
 * the JAAS file names the keytab (the file with the server's keys) and the server's principal.
 */

import { ConfigError } from "../config-error.ts";
import { type NameRules, parseNameRules } from "../keys/auth-to-local.ts";
import type { ReadFile } from "../properties.ts";
import type { Settings } from "../settings.ts";
import type { LoginModule } from "./jaas-file.ts";
import { Keytab } from "./keytab.ts";

/** How this server checks the Kerberos logins of clients, and which identities it gives them. */
export interface KerberosLogin {
  readonly keytab: Keytab;
  /**
   * The service that clients may have tickets for, as `zookeeper/host@REALM`; null: each service
   * with a key.
   */
  readonly principal: string | null;
  /** The realm whose principals the name rule DEFAULT accepts. */
  readonly defaultRealm: string;
  /** The rules that shorten a client's principal. */
  readonly nameRules: NameRules;
  /** Whether the identity of `name/host@REALM` lacks `/host`, and whether it lacks `@REALM`. */
  readonly removesHost: boolean;
  readonly removesRealm: boolean;
}

const DEFAULT_RULES = parseNameRules("DEFAULT") as NameRules;

/** @throws ConfigError, and errors of `readFile` */
export function readKerberosLogin(
  { options }: LoginModule,
  settings: Settings,
  readFile: ReadFile,
): KerberosLogin {
  const { krb5File, kerberosNameRules, kerberosRemovesHost, kerberosRemovesRealm } = settings;
  const wrong = (key: string, value: string, expected: string): ConfigError =>
    new ConfigError({ file: settings.jaasFile as string, line: null }, key, value, expected);

  const file = options.get("keyTab") ?? "";
  if (file === "") {
    throw wrong(
      "keyTab",
      "",
      "a file with the key of this service, because a server cannot enter a password",
    );
  }

  const keytab = keytabIn(file, readFile, (problem) =>
    wrong("keyTab", file, `a valid keytab file, but ${problem}`),
  );
  const { keys } = keytab;
  const [first] = keys;
  if (first === undefined)
    throw wrong("keyTab", file, "a keytab with at least one key, but this one is empty");

  // Without a default realm in krb5.conf, that of the first key is used.
  const krb5Conf =
    krb5File === null
      ? systemConfiguration(readFile)
      : readFile(krb5File, "Kerberos configuration");
  const defaultRealm =
    /^\s*default_realm\s*=\s*(\S+)/m.exec(krb5Conf)?.[1] ?? realmOf(first.principal);

  const name = options.get("principal") ?? "*";
  const qualifiedName = name.includes("@") ? name : `${name}@${defaultRealm}`;
  const principal = name === "*" ? null : qualifiedName;
  if (principal !== null && !keys.some((key) => key.principal === principal)) {
    const known = [...new Set(keys.map((key) => key.principal))].join(", ");
    throw wrong(
      "principal",
      name,
      `a principal with a key in ${file}, which has keys for ${known}`,
    );
  }

  return {
    keytab,
    principal,
    defaultRealm,
    nameRules: kerberosNameRules ?? DEFAULT_RULES,
    removesHost: kerberosRemovesHost,
    removesRealm: kerberosRemovesRealm,
  };
}

function realmOf(principal: string): string {
  return principal.slice(principal.indexOf("@") + 1);
}

/** The content of the file that Java reads if no other is named; empty if it cannot be read. */
function systemConfiguration(readFile: ReadFile): string {
  try {
    return readFile("/etc/krb5.conf", "Kerberos configuration");
  } catch {
    return "";
  }
}

function keytabIn(
  file: string,
  readFile: ReadFile,
  wrong: (problem: string) => ConfigError,
): Keytab {
  const bytes = Buffer.from(readFile(file, "keytab", "latin1"), "latin1");
  try {
    return new Keytab(file, bytes);
  } catch (error) {
    throw wrong((error as Error).message);
  }
}
