/**
 * Reads who may log in with SASL, as a client or as another server. As in Apache ZooKeeper, the
 * users are in a JAAS file (Java's file of login modules), which has one section for clients and
 * two for servers. The users for clients may also be in a plain list (`zoetrope.sasl.users`).
 */

import { ConfigError, type Place } from "../config-error.ts";
import { BAD_ENCODING, isMisdecoded, parseProperties, type ReadFile } from "../properties.ts";
import type { Settings } from "../settings.ts";
import { JaasError, type LoginModule, parseJaasFile } from "./jaas-file.ts";
import { type KerberosLogin, readKerberosLogin } from "./kerberos-login.ts";

export interface SaslLogins {
  /** Passwords by user, for clients; null: SASL logins of clients are disabled. */
  readonly saslUsers: ReadonlyMap<string, string> | null;
  /** null: clients cannot log in with Kerberos. */
  readonly kerberos: KerberosLogin | null;
  /** null: servers do not log in to each other. */
  readonly quorumAuth: QuorumAuth | null;
}

/** The logins between the servers of an ensemble (`quorum.auth.*`). */
export interface QuorumAuth {
  /**
   * Name and password with which this server logs in when it connects to another; null: it does not
   * log in.
   */
  readonly login: { readonly username: string; readonly password: string } | null;
  /** Passwords by user, for incoming connections of other servers. */
  readonly users: ReadonlyMap<string, string>;
  /** Whether to refuse connections without a login. */
  readonly required: boolean;
}

/** The login modules of a JAAS file, by the name of their section. */
type Sections = ReadonlyMap<string, readonly LoginModule[]>;

/**
 * @param place tells where a key is set, for messages
 * @param properties the system properties that the JAAS file may refer to
 * @throws ConfigError, and errors of `readFile`
 */
export function readSaslLogins(
  settings: Settings,
  place: (key: string) => Place,
  readFile: ReadFile,
  properties: ReadonlyMap<string, string>,
): SaslLogins {
  const { jaasFile, saslUsersFile, saslServerSection, saslSuperPassword } = settings;
  const sections =
    jaasFile === null ? null : sectionsIn(jaasFile, readFile(jaasFile, "JAAS file"), properties);

  const users = new Map<string, string>();
  let kerberos: KerberosLogin | null = null;
  for (const module of sections?.get(saslServerSection) ?? []) {
    if (isKerberos(module)) {
      kerberos = readKerberosLogin(module, settings, readFile);
    } else {
      addUsers(users, module, jaasFile as string);
    }
  }

  if (saslUsersFile !== null) {
    const text = readFile(saslUsersFile, "list of SASL users");
    for (const { key, value, line } of parseProperties(text)) {
      if (isMisdecoded(key + value)) {
        throw new ConfigError({ file: saslUsersFile, line }, key, "…", "UTF-8", `${BAD_ENCODING}.`);
      }
      users.set(key, value);
    }
  }

  // The super user alone does not switch SASL on.
  if (users.size > 0 && saslSuperPassword !== null) users.set("super", saslSuperPassword);

  return {
    saslUsers: users.size === 0 ? null : users,
    kerberos,
    quorumAuth: quorumAuthOf(settings, sections, place),
  };
}

function sectionsIn(file: string, text: string, properties: ReadonlyMap<string, string>): Sections {
  try {
    return parseJaasFile(text, properties);
  } catch (error) {
    if (!(error instanceof JaasError)) throw error;
    const key = "java.security.auth.login.config";
    throw new ConfigError({ file, line: null }, key, file, "a JAAS file", `${error.message}.`);
  }
}

/** Adds a user for each option of the form `user_<name>=<password>`. */
function addUsers(users: Map<string, string>, { name, options }: LoginModule, file: string): void {
  refuseOtherModules(name, file);

  for (const [key, value] of options) {
    if (key.startsWith("user_")) users.set(key.slice("user_".length), value);
  }
}

function isKerberos({ name }: LoginModule): boolean {
  return name.endsWith("Krb5LoginModule");
}

function refuseOtherModules(name: string, file: string): void {
  // ZooKeeper only reads a module's options. These modules, two of which are Kafka's, are nothing
  // but such options.
  if (/\.(Digest|Plain|Scram)LoginModule$/.test(name)) return;

  const problem = name.endsWith("Krb5LoginModule")
    ? "Kerberos is not supported between servers; " +
      "use org.apache.zookeeper.server.auth.DigestLoginModule or TLS (sslQuorum)."
    : `the login module ${name} is not supported; ` +
      "org.apache.zookeeper.server.auth.DigestLoginModule is.";

  throw new ConfigError(
    { file, line: null },
    "java.security.auth.login.config",
    name,
    "another module",
    problem,
  );
}

/** @throws ConfigError if the keys contradict each other, or the JAAS file lacks a section */
function quorumAuthOf(
  settings: Settings,
  sections: Sections | null,
  place: (key: string) => Place,
): QuorumAuth | null {
  const { quorumAuthEnabled, quorumLearnerRequiresSasl, quorumServerRequiresSasl } = settings;

  // Logins are introduced in three rolling restarts: servers accept them, then send them, then
  // require them. A step without the one before would cut servers off from each other.
  const demand = (key: string, needed: string) =>
    new ConfigError(
      place(key),
      key,
      "true",
      `${needed}=true as well, which must be set on all servers first`,
    );

  if (quorumServerRequiresSasl && !quorumLearnerRequiresSasl) {
    throw demand("quorum.auth.serverRequireSasl", "quorum.auth.learnerRequireSasl");
  }
  if (quorumLearnerRequiresSasl && !quorumAuthEnabled) {
    throw demand("quorum.auth.learnerRequireSasl", "quorum.auth.enableSasl");
  }
  if (!quorumAuthEnabled) return null;

  const section = (name: string): readonly LoginModule[] => {
    const modules = sections?.get(name) ?? [];
    for (const module of modules) refuseOtherModules(module.name, settings.jaasFile as string);
    if (modules.length > 0) return modules;

    const key = "quorum.auth.enableSasl";
    throw new ConfigError(
      place(key),
      key,
      "true",
      `a section ${name} in the file of java.security.auth.login.config`,
    );
  };

  const users = new Map<string, string>();
  for (const module of section(settings.quorumServerSection)) {
    addUsers(users, module, settings.jaasFile as string);
  }

  const [learner] = section(settings.quorumLearnerSection) as [LoginModule];
  const username = learner.options.get("username") ?? "";
  const password = learner.options.get("password") ?? "";
  if (quorumLearnerRequiresSasl && !learner.options.has("password")) {
    const file = { file: settings.jaasFile as string, line: null };
    throw new ConfigError(
      file,
      "password",
      null,
      `a password in the section ${settings.quorumLearnerSection}`,
    );
  }

  return {
    login: quorumLearnerRequiresSasl ? { username, password } : null,
    users,
    required: quorumServerRequiresSasl,
  };
}
