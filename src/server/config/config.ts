/**
 * Reads zoo.cfg as Apache ZooKeeper 3.8 does (QuorumPeerConfig): every configuration that starts
 * Apache's server also starts this one. A wrong value that Apache silently replaces is replaced by
 * the same value, with a warning. The start stops where Apache's does, and where continuing could
 * split the ensemble, lose data or leave something unprotected. Pure: `src/host` reads the files.
 */

import type { LearnerKind, ServerId } from "../../../spec/vocabulary.ts";
import { parseServerId } from "../../../spec/vocabulary.ts";
import { ConfigError, type Place, placeText } from "./config-error.ts";
import { MAX_CONFIGURATION_CHARACTERS, type Membership } from "./ensemble/membership.ts";
import { endpointsOf, type ServerSpec } from "./ensemble/server-address.ts";
import { DEFAULTS, isApacheOnly, ruleFor } from "./keys/config-keys.ts";
import type { KeyRule } from "./keys/key-rule.ts";
import { budgetsFor, type Memory } from "./keys/limit-keys.ts";
import { type PropertyEntry, parseProperties, type ReadFile } from "./properties.ts";
import {
  type AuthProvider,
  type LoadModule,
  loadAuthProviders,
} from "./security/auth-providers.ts";
import {
  aclSchemes,
  checkTransports,
  enforcedAuthSchemes,
  refuseUnsupportedProtection,
} from "./security/protection.ts";
import { readSaslLogins, type SaslLogins } from "./security/sasl-logins.ts";
import { parseVersion, ServerLines, versionInName } from "./server-lines.ts";
import type { MutableSettings, Settings } from "./settings.ts";

export { ConfigError } from "./config-error.ts";

/** All settings of one server, defaults filled in. Times in ms, sizes in bytes. */
export interface ServerConfig
  extends SaslLogins,
    Omit<
      Settings,
      | "dataDir"
      | "dataLogDir"
      | "initLimitTicks"
      | "syncLimitTicks"
      | "connectToLearnerMasterLimitTicks"
      | "minSessionTimeoutSet"
      | "maxSessionTimeoutSet"
      | "snapRetainCountSet"
    > {
  /** Path of the file, for messages. */
  readonly file: string;
  /** Content of the file. */
  readonly text: string;
  /** `myid`; 0 for a standalone server, and before `withMyId` was called. */
  readonly serverId: ServerId;
  /**
   * True if there are no server lines, or only one voter with standaloneEnabled (Apache's rule).
   */
  readonly standalone: boolean;
  /** Sorted by id; empty if there are no server lines. */
  readonly servers: readonly ServerSpec[];
  /** Members by group number, for hierarchical quorums; empty: a simple majority decides. */
  readonly groups: ReadonlyMap<number, readonly ServerId[]>;
  /** Default 1. Used only with groups. */
  readonly weights: ReadonlyMap<ServerId, number>;
  /**
   * Version of the configuration: zxid of its last reconfig, 0 for a configuration written by hand.
   */
  readonly membershipVersion: number;
  /** This server's role in the configuration. */
  readonly peerType: LearnerKind;
  readonly dataDir: string;
  /** Same as dataDir if not set. */
  readonly dataLogDir: string;
  readonly initLimitTicks: number;
  readonly syncLimitTicks: number;
  readonly connectToLearnerMasterLimitTicks: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  /** Content of `sessionSecretFile`, one character for each byte. */
  readonly sessionSecret: string | null;
  readonly snapRetainCount: number;
  /**
   * Clients are served only after they have proved an identity of one of these schemes; empty: no
   * login is required.
   */
  readonly enforcedAuthSchemes: readonly string[];
  /**
   * Schemes that ACLs may contain besides world and auth: those by which a client can be identified
   * here.
   */
  readonly aclSchemes: readonly string[];
  /** By scheme. */
  readonly authProviders: ReadonlyMap<string, AuthProvider>;
}

export interface ParsedConfig {
  readonly config: ServerConfig;
  /** Messages for the operator's log. */
  readonly warnings: readonly string[];
}

/**
 * With fewer snapshots, a purge could remove files that a recovery still needs
 * (DatadirCleanupManager).
 */
const MIN_SNAP_RETAIN_COUNT = 3;

/** Settings read so far, with the location of each key. */
class Draft {
  readonly file: string;
  readonly text: string;
  readonly settings: MutableSettings;
  readonly #defaults: Settings;
  readonly serverLines = new ServerLines();
  readonly warnings: string[] = [];
  /**
   * Those of the command line, and each key of the file with `zookeeper.` before it, as in Apache's
   * process.
   */
  readonly properties = new Map<string, string>();
  readonly #lines = new Map<string, number>();

  constructor(file: string, text: string, defaults: Settings) {
    this.#defaults = defaults;
    this.settings = { ...defaults };
    this.file = file;
    this.text = text;
  }

  place(key: string): Place {
    return this.serverLines.placeOf(key) ?? { file: this.file, line: this.#lines.get(key) ?? null };
  }

  missing(key: string, expected: string): ConfigError {
    return new ConfigError({ file: this.file, line: null }, key, null, expected);
  }

  take(entry: PropertyEntry): void {
    const { key, value, line } = entry;
    const place = { file: this.file, line };
    this.#repeated(place, key);
    if (this.serverLines.take(this.file, entry)) return;
    this.properties.set(`zookeeper.${key}`, value);
    refuseUnsupportedProtection(place, key, value);
    const rule = ruleFor(key);
    if (rule === undefined) {
      this.warnings.push(unknownKey(place, key, value));
    } else {
      this.#apply(rule, place, key, value);
    }
  }

  /**
   * Java system properties from the command line. The file is read after them and has precedence.
   */
  takeProperties(properties: ReadonlyMap<string, string>): void {
    const place = { file: "command line", line: null };
    const others: string[] = [];
    for (const [name, value] of properties) {
      const rule = ruleFor(name);
      this.properties.set(name, value);
      refuseUnsupportedProtection(place, name, value);
      if (rule !== undefined && (rule.property || name.startsWith("java."))) {
        this.#apply(rule, place, name, value);
      } else if (ruleFor(name.replace(/^zookeeper\./, "")) !== undefined) {
        this.warnings.push(
          `${placeText(place)}: ${name} is ignored; this setting is read only from ${this.file}.`,
        );
      } else if (/^(zookeeper|znode|jute)\./.test(name)) {
        this.warnings.push(unknownKey(place, name, value));
      } else if (!name.startsWith("user.")) {
        others.push(name);
      }
    }
    if (others.length > 0) {
      this.warnings.push(
        `${placeText(place)}: these properties have no effect, unless a JAAS file names them: ` +
          `${others.join(", ")}.`,
      );
    }
  }

  #apply(rule: KeyRule, place: Place, key: string, value: string): void {
    const outcome = rule.apply(this.settings, value, this.#defaults);
    const shown = rule.secret ? "…" : value;
    if (outcome === "wrong") throw new ConfigError(place, key, shown, rule.expected);
    if (outcome !== "taken") {
      this.warnings.push(
        `${placeText(place)}: ${key}=${shown} is wrong; expected ${rule.expected}. ` +
          `As with Apache ZooKeeper, ${outcome.replacedBy} is used.`,
      );
    }
  }

  /** Reads a file that contains only the dynamic configuration. */
  takeConfiguration(file: string, text: string): void {
    this.serverLines.version = versionInName(file);
    for (const entry of parseProperties(text)) {
      const { key, value, line } = entry;
      const earlier = this.serverLines.placeOf(key);
      if (earlier !== undefined) this.warnings.push(repeated({ file, line }, key, earlier.line));
      if (this.serverLines.take(file, entry)) continue;
      const version = key === "version" ? parseVersion(value) : null;
      const shown = key === "version" || ruleFor(key)?.secret === false ? value : "…";
      if (version === null) {
        throw new ConfigError(
          { file, line },
          key,
          shown,
          "nothing but server.N, group.N, weight.N and version=<hex>",
        );
      }
      this.serverLines.version = version;
    }
  }

  #repeated(place: Place, key: string): void {
    const earlier = this.#lines.get(key);
    if (earlier !== undefined) this.warnings.push(repeated(place, key, earlier));
    this.#lines.set(key, place.line!);
  }
}

function repeated(place: Place, key: string, earlier: number | null): string {
  return `${placeText(place)}: ${key} was already set on line ${earlier}; this line is used.`;
}

function unknownKey(place: Place, key: string, value: string): string {
  // Many guides recommend it.
  if (key.endsWith("requireClientAuthScheme")) {
    return (
      `${placeText(place)}: ${key} keeps nobody out, in Apache ZooKeeper either; ` +
      "sessionRequireClientSASLAuth=true does."
    );
  }
  // It may be a password that has slipped onto a line of its own.
  if (value === "" && !isApacheOnly(key)) {
    return `${placeText(place)}: an unknown key without a value is ignored.`;
  }
  return isApacheOnly(key)
    ? `${placeText(place)}: ${key} is a setting of Apache ZooKeeper that has no effect here.`
    : `${placeText(place)}: unknown key ${key} is ignored.`;
}

const noFiles = (file: string): never => {
  throw new Error(`Nobody reads ${file}.`);
};

/**
 * @param properties Java system properties, as set by `-Dzookeeper.admin.serverPort=8081`
 * @param memory decides the defaults of the limits for clients and learners; without it they are
 * fixed
 * @throws ConfigError, and errors of `readFile`
 */
export function parseConfig(
  text: string,
  file: string,
  readFile: ReadFile = noFiles,
  properties: ReadonlyMap<string, string> = new Map(),
  loadModule: LoadModule = noFiles,
  memory: Memory | null = null,
): ParsedConfig {
  const draft = new Draft(file, text, { ...DEFAULTS, ...(memory && budgetsFor(memory)) });
  draft.takeProperties(properties);
  for (const entry of parseProperties(text)) draft.take(entry);
  const { dynamicConfigFile } = draft.settings;
  if (dynamicConfigFile !== null) {
    const [server] = draft.serverLines.servers;
    if (server !== undefined) {
      throw new ConfigError(
        draft.place(`server.${server.id}`),
        `server.${server.id}`,
        "…",
        `it in ${dynamicConfigFile}`,
      );
    }
    draft.takeConfiguration(
      dynamicConfigFile,
      readFile(dynamicConfigFile, "dynamic configuration"),
    );
    // Apache starts a standalone server in this case: three machines with an emptied configuration
    // would be three servers that accept writes.
    if (draft.serverLines.servers.length === 0) {
      const expected = "a file with the server.N lines, and there are none in it";
      throw new ConfigError(
        draft.place("dynamicConfigFile"),
        "dynamicConfigFile",
        dynamicConfigFile,
        expected,
      );
    }
  }
  checkConfiguration(draft);
  return { config: complete(draft, readFile, loadModule), warnings: draft.warnings };
}

const MIN_SECRET_BYTES = 16;

function sessionSecret(draft: Draft, readFile: ReadFile): string | null {
  const file = draft.settings.sessionSecretFile;
  if (file === null) return null;
  const secret = readFile(file, "session secret", "latin1").trim();
  if (secret.length >= MIN_SECRET_BYTES) return secret;
  const key = "zoetrope.sessionSecretFile";
  throw new ConfigError(
    draft.place(key),
    key,
    file,
    `a file with at least ${MIN_SECRET_BYTES} random characters`,
  );
}

/** The settings on which it depends whether a configuration is valid. */
export type ConfigurationSettings = Pick<
  Settings,
  "standaloneEnabled" | "multiAddressEnabled" | "extendedTypesEnabled"
>;

/**
 * Reads the configuration of a reconfig as its servers will read it from their files at the next
 * start.
 * @returns why one of them would not start with these settings, or null
 */
export function problemOfConfiguration(
  text: string,
  settings: ConfigurationSettings,
): string | null {
  if (text.length > MAX_CONFIGURATION_CHARACTERS) {
    return `the new configuration has more than ${MAX_CONFIGURATION_CHARACTERS} characters`;
  }
  if (text.includes("\\")) {
    return "the new configuration contains a backslash, which has another meaning in a file";
  }
  const draft = new Draft("the new configuration", text, DEFAULTS);
  Object.assign(draft.settings, settings);
  try {
    draft.takeConfiguration(draft.file, text);
    checkConfiguration(draft);
    for (const server of draft.serverLines.servers) {
      checkClientPort(draft.file, server, server.client?.port ?? null);
    }
    return null;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return error.message;
  }
}

function checkConfiguration(draft: Draft): void {
  const { serverLines, settings, warnings } = draft;
  warnings.push(...serverLines.check(settings.extendedTypesEnabled));
  const several = serverLines.servers.find(({ others }) => others !== undefined);
  if (several !== undefined && !settings.multiAddressEnabled && !isStandalone(draft)) {
    throw draft.missing(
      "multiAddress.enabled",
      `true, because server.${several.id} has several addresses`,
    );
  }
}

function checkClientPort(file: string, server: ServerSpec, clientPort: number | null): void {
  for (const { quorumPort, electionPort } of endpointsOf(server)) {
    if (clientPort !== quorumPort && clientPort !== electionPort) continue;
    const expected =
      `another port than server.${server.id} uses for the ` +
      `${clientPort === quorumPort ? "quorum" : "election"}`;
    throw new ConfigError({ file, line: null }, "clientPort", String(clientPort), expected);
  }
}

function complete(draft: Draft, readFile: ReadFile, loadModule: LoadModule): ServerConfig {
  const { file, settings, serverLines, warnings } = draft;
  const { dataDir } = settings;
  if (dataDir === null) {
    throw draft.missing(
      "dataDir",
      "the directory for snapshots (and the log, unless dataLogDir is set)",
    );
  }
  const { servers } = serverLines;
  const standalone = isStandalone(draft);
  if (!standalone) {
    checkEnsemble(draft);
  } else if (servers.length === 1) {
    warnings.push(`${file}: only one server line, so this server is standalone.`);
  }
  const missing = (key: string, expected: string): ConfigError => draft.missing(key, expected);
  const warn = (warning: string): void => void warnings.push(`${file}: ${warning}`);
  checkTransports(settings, missing, warn);
  if (
    standalone &&
    settings.clientPort === null &&
    settings.secureClientPort === null &&
    (servers[0]?.client ?? null) === null
  ) {
    warnings.push(`${file}: there is no clientPort, so no client can connect.`);
  }
  if (settings.clientPortAddress !== null && settings.clientPort === null) {
    throw draft.missing("clientPort", "a port, because clientPortAddress is set");
  }
  if (settings.snapRetainCountSet < MIN_SNAP_RETAIN_COUNT) {
    const key = "autopurge.snapRetainCount";
    warnings.push(`${placeText(draft.place(key))}: ${key} is raised to ${MIN_SNAP_RETAIN_COUNT}.`);
  }

  // If there is only one server, sessions that end with its restart would be useless. Apache does
  // the same.
  const localSessionsEnabled = settings.localSessionsEnabled && !standalone;
  if (settings.localSessionsEnabled && standalone) {
    warn("localSessionsEnabled has no effect, because this server is standalone.");
  }
  const syncEnabled = settings.syncEnabled || settings.reconfigEnabled || standalone;
  if (!settings.syncEnabled && settings.reconfigEnabled) {
    warn(
      "syncEnabled=false has no effect with reconfigEnabled=true, " +
        "because an observer may get a vote at any time.",
    );
  }
  const logins = readSaslLogins(settings, (key) => draft.place(key), readFile, draft.properties);
  const authProviders = loadAuthProviders(settings.authModules, loadModule);
  const addedSchemes = [...authProviders.keys()];
  const initLimitTicks = settings.initLimitTicks ?? 10;
  const config: ServerConfig = {
    ...settings,
    ...logins,
    ...sessionTimeouts(draft),
    localSessionsEnabled,
    syncEnabled,
    file,
    text: draft.text,
    serverId: 0 as ServerId,
    standalone,
    servers,
    groups: serverLines.groups,
    weights: serverLines.weights,
    membershipVersion: serverLines.version,
    peerType: "participant",
    dataDir,
    dataLogDir: settings.dataLogDir ?? dataDir,
    initLimitTicks,
    syncLimitTicks: settings.syncLimitTicks ?? 5,
    connectToLearnerMasterLimitTicks: settings.connectToLearnerMasterLimitTicks ?? initLimitTicks,
    sessionSecret: sessionSecret(draft, readFile),
    authProviders,
    aclSchemes: [...aclSchemes(settings, logins), ...addedSchemes],
    enforcedAuthSchemes: enforcedAuthSchemes(settings, logins, addedSchemes, missing, warn),
    snapRetainCount: Math.max(settings.snapRetainCountSet, MIN_SNAP_RETAIN_COUNT),
  };
  return standalone && servers[0] !== undefined
    ? withClientAddress(config, servers[0], warnings)
    : config;
}

function sessionTimeouts(draft: Draft): {
  minSessionTimeoutMs: number;
  maxSessionTimeoutMs: number;
} {
  const { tickTimeMs, minSessionTimeoutSet, maxSessionTimeoutSet } = draft.settings;
  const minSessionTimeoutMs = minSessionTimeoutSet ?? 2 * tickTimeMs;
  const maxSessionTimeoutMs = maxSessionTimeoutSet ?? 20 * tickTimeMs;
  if (minSessionTimeoutMs <= maxSessionTimeoutMs) {
    return { minSessionTimeoutMs, maxSessionTimeoutMs };
  }
  const key = minSessionTimeoutSet === null ? "maxSessionTimeout" : "minSessionTimeout";
  const value = minSessionTimeoutSet === null ? maxSessionTimeoutMs : minSessionTimeoutMs;
  const expected =
    `minSessionTimeout (${minSessionTimeoutMs}) not to be larger than maxSessionTimeout ` +
    `(${maxSessionTimeoutMs})`;
  throw new ConfigError(draft.place(key), key, String(value), expected);
}

function isStandalone(draft: Draft): boolean {
  const { servers } = draft.serverLines;
  const voters = servers.filter((server) => server.kind === "participant").length;
  const observer = servers.find((server) => server.kind === "observer");
  if (servers.length === 0 && !draft.settings.standaloneEnabled) {
    const expected = "at least one server.N line, because a server without one is a standalone one";
    throw new ConfigError(draft.place("standaloneEnabled"), "standaloneEnabled", "false", expected);
  }
  const standalone = servers.length === 0 || (voters === 1 && draft.settings.standaloneEnabled);
  if (observer === undefined || (voters > 0 && !standalone)) return standalone;
  const key = `server.${observer.id}`;
  const expected =
    voters === 0
      ? "at least one participant"
      : "standaloneEnabled=false, or at least two participants, when there are observers";
  throw new ConfigError(draft.place(key), key, "observer", expected);
}

function checkEnsemble(draft: Draft): void {
  const { file, serverLines, warnings } = draft;
  const isMissing = (key: string) => draft.place(key).line === null;
  if (isMissing("initLimit")) {
    throw draft.missing("initLimit", "ticks a follower may take to connect and synchronize");
  }
  if (isMissing("syncLimit")) {
    throw draft.missing("syncLimit", "ticks a follower may lag behind its leader");
  }
  const voters = serverLines.servers.filter((server) => server.kind === "participant").length;
  if (serverLines.groups.size > 0) return;
  if (voters === 2) {
    warnings.push(`${file}: with two voters no server may fail; use three.`);
  } else if (voters % 2 === 0) {
    warnings.push(
      `${file}: ${voters} voters tolerate no more failed servers than ${voters - 1} voters do.`,
    );
  }
}

/**
 * The configuration of one member. Its id comes from the text of the `myid` file (null if there is
 * none), its role and client address from its own server line. A standalone server needs no myid.
 * @throws ConfigError
 */
export function withMyId(parsed: ParsedConfig, myid: string | null): ParsedConfig {
  const { config } = parsed;
  if (config.standalone) return parsed;
  const file = `${config.dataDir}/myid`;
  const ids = config.servers.map((server) => server.id).join(", ");
  if (myid === null) {
    throw new ConfigError(
      { file, line: null },
      "myid",
      null,
      `a file with this server's number, one of ${ids}`,
    );
  }
  const [first = ""] = myid.trim().split(/\r?\n/);
  const serverId = parseServerId(first.trim());
  const own = config.servers.find((server) => server.id === serverId);
  if (serverId === null || own === undefined) {
    throw new ConfigError({ file, line: 1 }, "myid", first, `the id of a server.N line: ${ids}`);
  }
  const warnings = [...parsed.warnings];
  const withClient = withClientAddress(config, own, warnings);
  checkClientPort(config.file, own, withClient.clientPort);
  if (config.peerTypeSet !== null && config.peerTypeSet !== own.kind) {
    warnings.push(
      `${config.file}: peerType=${config.peerTypeSet} differs from server.${serverId}, ` +
        `which is used: ${own.kind}.`,
    );
  }
  const syncEnabled = config.syncEnabled || own.kind === "participant";
  return { config: { ...withClient, serverId, peerType: own.kind, syncEnabled }, warnings };
}

/**
 * The `;[host:]port` part of the own server line has precedence over clientPort and
 * clientPortAddress, which must not contradict it.
 */
function withClientAddress(
  config: ServerConfig,
  own: ServerSpec,
  warnings: string[],
): ServerConfig {
  if (own.client === null) return config;
  const { clientPort, clientPortAddress, file } = config;
  const { host, port } = own.client;
  const line = `server.${own.id}`;
  const samePort = clientPort === null || clientPort === port;
  if (samePort && clientPortAddress !== null && host !== null && clientPortAddress !== host) {
    // Both may denote the same address, for example by a host name.
    warnings.push(
      `${file}: clientPortAddress=${clientPortAddress} is not written as in ${line}, ` +
        `which is used: ${host}.`,
    );
  } else if (!samePort || (clientPortAddress !== null && host === null)) {
    const expected = `the client address of ${line}: ${host ?? "0.0.0.0"}:${port}`;
    const found = `${clientPortAddress ?? "0.0.0.0"}:${clientPort ?? ""}`;
    throw new ConfigError({ file, line: null }, "clientPort", found, expected);
  }
  return { ...config, clientPort: port, clientPortAddress: host };
}

// The server, group and weight lines as a Membership.

/**
 * Without reconfigEnabled, every configuration is treated like one from a file, whatever its
 * version.
 */
export function membershipOf(config: ServerConfig): Membership {
  const { servers, groups, weights, reconfigEnabled, membershipVersion } = config;
  return { version: reconfigEnabled ? membershipVersion : 0, servers, groups, weights };
}
