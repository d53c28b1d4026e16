/**
 * Turns a zoo.cfg, or settings that a program gave as values, into the `ServerConfig` of one
 * server. `ConfigDraft` reads the single keys; this file checks them against each other, and fills
 * in the defaults that depend on other settings. It does no I/O: `src/host` passes in functions
 * that read files.
 *
 * A file is read as Apache ZooKeeper 3.8 reads it (QuorumPeerConfig), so that a file that starts
 * Apache's server also starts this one. A wrong value that Apache silently replaces is replaced by
 * the same value, with a warning. The start stops where Apache's does, and also where continuing
 * could split the ensemble, lose data or leave something unprotected.
 *
 * "Configuration" alone means the members of the ensemble: the `server.N`, `group.N` and `weight.N`
 * lines.
 */

import { isQuorum } from "../../../spec/quorum.ts";
import type { LearnerKind, ServerId } from "../../../spec/vocabulary.ts";
import { parseServerId } from "../../../spec/vocabulary.ts";
import { ConfigDraft } from "./config-draft.ts";
import { ConfigError, placeText } from "./config-error.ts";
import { CLIENT_PORTS, type ClientPort } from "./ensemble/client-ports.ts";
import { MAX_CONFIGURATION_CHARACTERS, type Membership, quorumOf } from "./ensemble/membership.ts";
import {
  type ClientAddress,
  clientAddressesOf,
  endpointsOf,
  type ServerSpec,
} from "./ensemble/server-address.ts";
import { DEFAULTS } from "./keys/config-keys.ts";
import { budgetsFor, type Memory } from "./keys/limit-keys.ts";
import { checkMetricsPorts } from "./metrics-ports.ts";
import { parseProperties, type ReadFile } from "./properties.ts";
import {
  type AuthProvider,
  type LoadModule,
  loadAuthProviders,
} from "./security/auth-providers.ts";
import {
  aclSchemes,
  checkAuditClass,
  checkClientTls,
  checkTransports,
  enforcedAuthSchemes,
  lacksKeyStore,
} from "./security/protection.ts";
import { readSaslLogins, type SaslLogins } from "./security/sasl-logins.ts";
import { entriesText, SETTINGS_PLACE, settingEntries } from "./setting-values.ts";
import type { Settings } from "./settings.ts";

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
      | "configuredMinSessionTimeoutMs"
      | "configuredMaxSessionTimeoutMs"
      | "configuredSnapRetainCount"
    > {
  /** Path of zoo.cfg; null if the settings were given as values. */
  readonly file: string | null;

  /** Names the settings in messages: the path of zoo.cfg, or "settings". */
  readonly source: string;

  /** The settings as they were given, in the syntax of zoo.cfg. */
  readonly text: string;

  /** This server's number (`myid`); 0 if it is standalone, and until `withServerId` has set it. */
  readonly serverId: ServerId;

  /** True if there are no server lines, or only one voter and `standaloneEnabled`, as in Apache. */
  readonly standalone: boolean;

  /** The members of the ensemble, sorted by id; empty if there are no server lines. */
  readonly servers: readonly ServerSpec[];

  /** Members by group number, for hierarchical quorums. If empty, a simple majority decides. */
  readonly groups: ReadonlyMap<number, readonly ServerId[]>;

  /** The weight of a member's vote in its group; 1 for a member that is not listed. */
  readonly weights: ReadonlyMap<ServerId, number>;

  /** Version of the configuration: the zxid of its last reconfig, or 0 if written by hand. */
  readonly membershipVersion: number;

  /** This server's role in the configuration. */
  readonly peerType: LearnerKind;

  // These are described in `Settings`, where they may be unset. Here they have their final values.
  readonly dataDir: string;
  readonly dataLogDir: string;
  readonly initLimitTicks: number;
  readonly syncLimitTicks: number;
  readonly connectToLearnerMasterLimitTicks: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  readonly snapRetainCount: number;

  /** Content of `sessionSecretFile`, one character for each byte. */
  readonly sessionSecret: string | null;

  /** A client is served only after a login with one of these schemes. If empty, all are served. */
  readonly enforcedAuthSchemes: readonly string[];

  /** The schemes by which this server can identify a client. ACLs may also have world and auth. */
  readonly aclSchemes: readonly string[];

  /** The login schemes that the operator has added, by name. */
  readonly authProviders: ReadonlyMap<string, AuthProvider>;
}

/** Settings with which a server can start. */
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

const MIN_SECRET_BYTES = 16;

const DEFAULT_MIN_SESSION_TICKS = 2;
const DEFAULT_MAX_SESSION_TICKS = 20;

// Only a standalone server gets these two. An ensemble must set both, as in Apache.
const DEFAULT_INIT_LIMIT_TICKS = 10;
const DEFAULT_SYNC_LIMIT_TICKS = 5;

/** The default for callers whose settings name no other files. */
const noFiles = (file: string): never => {
  throw new Error(`The settings name the file ${file}, but files cannot be read here.`);
};

/**
 * Parses the text of a zoo.cfg. For a member of an ensemble, pass the result to `withMyId`.
 * @param file the path of zoo.cfg, for messages
 * @param readFile reads the files that the settings name
 * @param properties Java system properties, as set by `-Dzookeeper.admin.serverPort=8081`
 * @param loadModule loads the modules that `authProvider.*` names
 * @param memory scales the default memory limits; without it they are fixed
 * @throws ConfigError, and errors of `readFile` and `loadModule`
 */
export function parseConfig(
  text: string,
  file: string,
  readFile: ReadFile = noFiles,
  properties: ReadonlyMap<string, string> = new Map(),
  loadModule: LoadModule = noFiles,
  memory: Memory | null = null,
): ParsedConfig {
  const draft = new ConfigDraft({ name: file, text, isFile: true }, defaultsFor(memory));
  draft.readSystemProperties(properties);
  for (const entry of parseProperties(text)) draft.readSetting(entry);
  readDynamicFile(draft, readFile);

  checkConfiguration(draft);
  return { config: complete(draft, readFile, loadModule), warnings: draft.warnings };
}

/**
 * Like `parseConfig`, for an object with the keys of zoo.cfg. Unlike a file, the object must not
 * have unknown keys, or wrong values that Apache ZooKeeper would replace.
 * @throws ConfigError, and errors of `readFile` and `loadModule`
 */
export function parseSettings(
  values: object,
  readFile: ReadFile = noFiles,
  loadModule: LoadModule = noFiles,
  memory: Memory | null = null,
): ParsedConfig {
  const entries = settingEntries(values);
  const source = { name: SETTINGS_PLACE.file, text: entriesText(entries), isFile: false };
  const draft = new ConfigDraft(source, defaultsFor(memory));
  for (const entry of entries) draft.readSetting(entry);

  checkConfiguration(draft);
  return { config: complete(draft, readFile, loadModule), warnings: draft.warnings };
}

function defaultsFor(memory: Memory | null): Settings {
  return memory === null ? DEFAULTS : { ...DEFAULTS, ...budgetsFor(memory) };
}

/** Reads the members from the file that `dynamicConfigFile` names, if that key is set. */
function readDynamicFile(draft: ConfigDraft, readFile: ReadFile): void {
  const file = draft.settings.dynamicConfigFile;
  if (file === null) return;

  const [serverInZooCfg] = draft.serverLines.servers;
  if (serverInZooCfg !== undefined) {
    const key = `server.${serverInZooCfg.id}`;
    throw new ConfigError(
      draft.placeOf(key),
      key,
      "…",
      `the server.N lines only in ${file}, because dynamicConfigFile is set`,
    );
  }

  draft.readDynamicConfiguration(file, readFile(file, "dynamic configuration"));

  // Apache starts a standalone server in this case. Three machines whose files were emptied would
  // then be three separate servers that all accept writes.
  if (draft.serverLines.servers.length === 0) {
    const key = "dynamicConfigFile";
    const expected = "a file with server.N lines, but this file has none";
    throw new ConfigError(draft.placeOf(key), key, file, expected);
  }
}

/** The settings that decide whether a configuration is valid. */
export type ConfigurationSettings = Pick<
  Settings,
  "standaloneEnabled" | "multiAddressEnabled" | "extendedTypesEnabled"
>;

/**
 * Checks the configuration that a reconfig asks for, as its servers will check it when they read it
 * from their files at the next start. Without this, a reconfig could succeed and leave an ensemble
 * that cannot be restarted.
 * @returns why one of the servers would not start with these settings, or null
 */
export function problemOfConfiguration(
  text: string,
  settings: ConfigurationSettings,
): string | null {
  const name = "the new configuration";
  if (text.length > MAX_CONFIGURATION_CHARACTERS) {
    return `${name} has more than ${MAX_CONFIGURATION_CHARACTERS} characters`;
  }
  if (text.includes("\\")) {
    return `${name} contains a backslash, which has another meaning in a file`;
  }

  const draft = new ConfigDraft({ name, text, isFile: true }, DEFAULTS);
  Object.assign(draft.settings, settings);

  try {
    draft.readDynamicConfiguration(name, text);
    checkConfiguration(draft);
    for (const server of draft.serverLines.servers) {
      checkClientPort(name, server, "clientPort", server.client?.port ?? null);
      checkClientPort(name, server, "secureClientPort", server.secureClient?.port ?? null);
    }
    return null;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return error.message;
  }
}

/** Checks the members against each other, and against the settings that concern them. */
function checkConfiguration(draft: ConfigDraft): void {
  const { serverLines, settings, warnings } = draft;
  warnings.push(...serverLines.check(settings));

  const multiHomed = serverLines.servers.find(({ others }) => others !== undefined);
  if (multiHomed !== undefined && !settings.multiAddressEnabled && !isStandalone(draft)) {
    const expected = `true, because server.${multiHomed.id} has several addresses`;
    throw draft.missing("multiAddress.enabled", expected);
  }
}

/** @throws ConfigError if the server uses a client port for the quorum or the election too */
function checkClientPort(
  source: string,
  server: ServerSpec,
  key: `${ClientPort}Port`,
  clientPort: number | null,
): void {
  for (const { quorumPort, electionPort } of endpointsOf(server)) {
    if (clientPort !== quorumPort && clientPort !== electionPort) continue;

    const use = clientPort === quorumPort ? "quorum" : "election";
    const expected = `another port than server.${server.id} uses for the ${use}`;
    throw new ConfigError({ file: source, line: null }, key, String(clientPort), expected);
  }
}

/**
 * Other hosts reach the AdminServer only if the settings ask for it. Apache ZooKeeper 3.10 starts
 * none by default, so its zoo.cfg has no reason to close that port.
 */
function adminAddressOf({ settings, properties }: ConfigDraft): string | null {
  const asks = /^(zookeeper\.)*admin\.(enableServer|serverAddress)$/;
  const isAskedFor = [...properties].some(([name, value]) => asks.test(name) && value !== "");
  return isAskedFor ? settings.adminAddress : "127.0.0.1";
}

/** Checks the settings against each other, and derives those that depend on others. */
function complete(draft: ConfigDraft, readFile: ReadFile, loadModule: LoadModule): ServerConfig {
  const { source, settings, serverLines, warnings } = draft;
  const { dataDir } = settings;
  const { servers } = serverLines;
  const missing = (key: string, expected: string): ConfigError => draft.missing(key, expected);
  const warn = (sentence: string): void => draft.warn(sentence);

  if (dataDir === null) {
    throw missing("dataDir", "the directory for snapshots (and the log, unless dataLogDir is set)");
  }

  const standalone = isStandalone(draft);
  if (!standalone) {
    checkEnsemble(draft);
  } else if (servers.length === 1) {
    warn("there is only one server line, so this server runs standalone, without an ensemble.");
  }

  if (standalone) dropProtectionBetweenServers(draft);
  if (lacksKeyStore(settings) && !source.isFile) {
    throw missing("ssl.keyStore.location", "a key store, because clients are to use TLS");
  }
  checkTransports(settings, missing, warn);
  checkAuditClass(settings, draft.placeOf("audit.impl.class"));
  checkMetricsPorts(draft);
  checkClientAccess(draft, { standalone });
  const snapRetainCount = snapRetainCountOf(draft);

  // Local sessions end when their server restarts, which makes them useless if there is only one
  // server. Apache turns them off too.
  const localSessionsEnabled = settings.localSessionsEnabled && !standalone;
  if (settings.localSessionsEnabled && standalone) {
    draft.warnOrRefuse(
      "localSessionsEnabled",
      "localSessionsEnabled has no effect, because this server is standalone.",
    );
  }

  // Only a server that never votes may do without a log.
  const syncEnabled = settings.syncEnabled || settings.reconfigEnabled || standalone;
  if (!settings.syncEnabled && settings.reconfigEnabled) {
    draft.warnOrRefuse(
      "syncEnabled",
      "syncEnabled=false has no effect with reconfigEnabled=true, " +
        "because an observer may get a vote at any time.",
    );
  }

  const logins = readSaslLogins(settings, (key) => draft.placeOf(key), readFile, draft.properties);
  const authProviders = loadAuthProviders(settings.authModules, loadModule);
  const addedSchemes = [...authProviders.keys()];

  const initLimitTicks = settings.initLimitTicks ?? DEFAULT_INIT_LIMIT_TICKS;
  const config: ServerConfig = {
    ...settings,
    ...logins,
    ...sessionTimeouts(draft),
    localSessionsEnabled,
    syncEnabled,
    adminAddress: adminAddressOf(draft),
    file: source.isFile ? source.name : null,
    source: source.name,
    text: source.text,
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
    syncLimitTicks: settings.syncLimitTicks ?? DEFAULT_SYNC_LIMIT_TICKS,
    connectToLearnerMasterLimitTicks: settings.connectToLearnerMasterLimitTicks ?? initLimitTicks,
    sessionSecret: readSessionSecret(draft, readFile),
    authProviders,
    aclSchemes: [...aclSchemes({ ...settings, servers }, logins), ...addedSchemes],
    enforcedAuthSchemes: enforcedAuthSchemes(
      { ...settings, servers },
      logins,
      addedSchemes,
      missing,
      warn,
    ),
    snapRetainCount,
  };

  // The only server line of a standalone server is its own, and may have the client port.
  return standalone && servers[0] !== undefined
    ? withClientAddresses(config, servers[0], warnings)
    : config;
}

/**
 * A standalone server has no ports for other servers. So it needs neither the certificates nor the
 * logins that a zoo.cfg from an ensemble may ask for, and Apache does not look for them either.
 */
function dropProtectionBetweenServers(draft: ConfigDraft): void {
  const { settings } = draft;
  const requested = {
    sslQuorum: settings.sslQuorum,
    portUnification: settings.portUnification,
    "quorum.auth.enableSasl": settings.quorumAuthEnabled,
  };
  for (const [key, isOn] of Object.entries(requested)) {
    if (isOn) draft.warnOrRefuse(key, `${key} has no effect, because this server is standalone.`);
  }

  settings.sslQuorum = false;
  settings.portUnification = false;
  settings.quorumAuthEnabled = false;
  settings.quorumLearnerRequiresSasl = false;
  settings.quorumServerRequiresSasl = false;
}

function checkClientAccess(draft: ConfigDraft, { standalone }: { standalone: boolean }): void {
  const { clientPort, clientPortAddress, secureClientPort } = draft.settings;

  // A member's port may be in its own server line, which is unknown until its id is.
  const isInServerLine = draft.serverLines.servers.flatMap(clientAddressesOf).length > 0;
  const hasPort = clientPort !== null || secureClientPort !== null || isInServerLine;
  if (standalone && !hasPort) {
    draft.warnOrRefuse("clientPort", "there is no clientPort, so no client can connect.");
  }

  if (clientPortAddress !== null && clientPort === null) {
    throw draft.missing("clientPort", "a port, because clientPortAddress is set");
  }
}

function snapRetainCountOf(draft: ConfigDraft): number {
  const count = draft.settings.configuredSnapRetainCount;
  if (count >= MIN_SNAP_RETAIN_COUNT) return count;

  const key = "autopurge.snapRetainCount";
  const place = draft.placeOf(key);
  if (!draft.source.isFile) {
    throw new ConfigError(place, key, String(count), `at least ${MIN_SNAP_RETAIN_COUNT}`);
  }

  draft.warnings.push(
    `${placeText(place)}: ${key}=${count} is below the minimum, so it is raised to ` +
      `${MIN_SNAP_RETAIN_COUNT}.`,
  );
  return MIN_SNAP_RETAIN_COUNT;
}

function readSessionSecret(draft: ConfigDraft, readFile: ReadFile): string | null {
  const file = draft.settings.sessionSecretFile;
  if (file === null) return null;

  const secret = readFile(file, "session secret", "latin1").trim();
  if (secret.length >= MIN_SECRET_BYTES) return secret;

  const key = "zoetrope.sessionSecretFile";
  const expected = `a file with at least ${MIN_SECRET_BYTES} random characters`;
  throw new ConfigError(draft.placeOf(key), key, file, expected);
}

function sessionTimeouts(draft: ConfigDraft): {
  minSessionTimeoutMs: number;
  maxSessionTimeoutMs: number;
} {
  const { tickTimeMs, configuredMinSessionTimeoutMs, configuredMaxSessionTimeoutMs } =
    draft.settings;
  const minSessionTimeoutMs =
    configuredMinSessionTimeoutMs ?? DEFAULT_MIN_SESSION_TICKS * tickTimeMs;
  const maxSessionTimeoutMs =
    configuredMaxSessionTimeoutMs ?? DEFAULT_MAX_SESSION_TICKS * tickTimeMs;
  if (minSessionTimeoutMs <= maxSessionTimeoutMs) {
    return { minSessionTimeoutMs, maxSessionTimeoutMs };
  }

  // The error names a key that the operator has set.
  const key = configuredMinSessionTimeoutMs === null ? "maxSessionTimeout" : "minSessionTimeout";
  const value = configuredMinSessionTimeoutMs === null ? maxSessionTimeoutMs : minSessionTimeoutMs;
  const expected =
    `minSessionTimeout (${minSessionTimeoutMs}) not to be larger than ` +
    `maxSessionTimeout (${maxSessionTimeoutMs})`;
  throw new ConfigError(draft.placeOf(key), key, String(value), expected);
}

/** @throws ConfigError if the members are neither a standalone server nor an ensemble */
function isStandalone(draft: ConfigDraft): boolean {
  const { servers } = draft.serverLines;
  const { standaloneEnabled } = draft.settings;
  if (servers.length === 0 && !standaloneEnabled) {
    const key = "standaloneEnabled";
    const expected =
      "at least one server.N line, because a server without such lines runs standalone";
    throw new ConfigError(draft.placeOf(key), key, "false", expected);
  }

  const voters = countVoters(servers);
  const standalone = servers.length === 0 || (voters === 1 && standaloneEnabled);

  // An observer needs a leader to learn from, and a standalone server is not a leader.
  const observer = servers.find((server) => server.kind === "observer");
  if (observer !== undefined && (voters === 0 || standalone)) {
    const key = `server.${observer.id}`;
    const expected =
      voters === 0
        ? "at least one participant"
        : "standaloneEnabled=false, or at least two participants, when there are observers";
    throw new ConfigError(draft.placeOf(key), key, "observer", expected);
  }

  return standalone;
}

function countVoters(servers: readonly ServerSpec[]): number {
  return servers.filter((server) => server.kind === "participant").length;
}

/** Requires the settings that only an ensemble needs, and warns of an even number of voters. */
function checkEnsemble(draft: ConfigDraft): void {
  if (!draft.has("initLimit")) {
    throw draft.missing(
      "initLimit",
      "the number of ticks that a follower may take to connect and synchronize, such as 10",
    );
  }
  if (!draft.has("syncLimit")) {
    throw draft.missing(
      "syncLimit",
      "the number of ticks for which a follower may be silent or lag " +
        "behind its leader, such as 5",
    );
  }

  // With groups, the number of voters does not tell how many may fail.
  if (draft.serverLines.groups.size > 0) return;

  const voters = countVoters(draft.serverLines.servers);
  if (voters === 2) {
    draft.warn(
      "an ensemble of two voters stops as soon as either of them fails. Use three voters.",
    );
  } else if (voters % 2 === 0) {
    draft.warn(`${voters} voters tolerate no more failed servers than ${voters - 1} voters do.`);
  }
}

/**
 * Like `withServerId`, with the id from the file `myid`. A standalone server needs no such file.
 * @param myid the content of the file; null if there is none
 * @throws ConfigError
 */
export function withMyId(parsed: ParsedConfig, myid: string | null): ParsedConfig {
  const { config } = parsed;
  if (config.standalone) return parsed;

  const file = `${config.dataDir}/myid`;
  const ids = config.servers.map((server) => server.id).join(", ");
  if (myid === null) {
    const expected = `a file with this server's number, one of ${ids}`;
    throw new ConfigError({ file, line: null }, "myid", null, expected);
  }

  const [firstLine = ""] = myid.trim().split(/\r?\n/);
  const serverId = parseServerId(firstLine.trim());
  if (serverId === null || !config.servers.some((server) => server.id === serverId)) {
    const expected = `the id of a server.N line: ${ids}`;
    throw new ConfigError({ file, line: 1 }, "myid", firstLine, expected);
  }

  return withServerId(parsed, serverId);
}

/**
 * Makes the settings those of one member of the ensemble. Its role and its client address come from
 * its own server line.
 * @throws ConfigError if the settings have no such member
 */
export function withServerId(parsed: ParsedConfig, serverId: number): ParsedConfig {
  const { config } = parsed;
  const own = config.servers.find((server) => server.id === serverId);
  if (config.standalone || own === undefined) {
    const expected = config.standalone
      ? "no serverId, because this server is standalone. An ensemble needs two or more " +
        "server.N settings, or one and standaloneEnabled=false"
      : "the number N of one of the server.N settings: " +
        `${config.servers.map((server) => server.id).join(", ")}`;
    const place = { file: config.source, line: null };
    throw new ConfigError(place, "serverId", String(serverId), expected);
  }

  const warnings = [...parsed.warnings];
  const withClient = withClientAddresses(config, own, warnings);
  checkClientPort(config.source, own, "clientPort", withClient.clientPort);
  checkClientPort(config.source, own, "secureClientPort", withClient.secureClientPort);

  if (config.configuredPeerType !== null && config.configuredPeerType !== own.kind) {
    warnings.push(
      `${config.source}: peerType=${config.configuredPeerType} is ignored, because the line ` +
        `server.${serverId} gives this server the role ${own.kind}.`,
    );
  }

  // A voter's acknowledgement promises that the txn is on its disk, so a voter always logs.
  const syncEnabled = config.syncEnabled || own.kind === "participant";

  return { config: { ...withClient, serverId: own.id, peerType: own.kind, syncEnabled }, warnings };
}

/**
 * Takes the addresses for clients from this server's own line, as far as it has them.
 * @throws ConfigError if the settings contradict that line
 */
function withClientAddresses(
  config: ServerConfig,
  own: ServerSpec,
  warnings: string[],
): ServerConfig {
  let result = config;

  for (const port of CLIENT_PORTS) {
    const address = own[port] ?? null;
    if (address === null) continue;

    checkAgainstLine(config, `${port}Port`, { line: `server.${own.id}`, ...address }, warnings);
    result = { ...result, [`${port}Port`]: address.port, [`${port}PortAddress`]: address.host };
  }

  // If the settings had asked for TLS too, it has been checked already.
  const isTlsNew = config.secureClientPort === null && !config.clientPortUnification;
  if (isTlsNew) {
    checkClientTls(result, (sentence) => warnings.push(`${config.source}: ${sentence}`));
  }

  return result;
}

/** @throws ConfigError if the settings for a port contradict its address in the server's line */
function checkAgainstLine(
  config: ServerConfig,
  key: `${ClientPort}Port`,
  { line, host, port }: ClientAddress & { readonly line: string },
  warnings: string[],
): void {
  const { source, [key]: setPort, [`${key}Address` as const]: setHost } = config;
  const portDiffers = setPort !== null && setPort !== port;
  const hostDiffers = setHost !== null && setHost !== host;

  // A file may name the same host in two ways, for example by its name and by its address.
  const mayBeSameHost = host !== null && config.file !== null;

  if (portDiffers || (hostDiffers && !mayBeSameHost)) {
    const expected = `the client address of ${line}: ${host ?? "0.0.0.0"}:${port}`;
    const found = `${setHost ?? "0.0.0.0"}:${setPort ?? ""}`;
    throw new ConfigError({ file: source, line: null }, key, found, expected);
  }
  if (hostDiffers) {
    warnings.push(
      `${source}: ${key}Address=${setHost} is ignored, because ${line} ` +
        `gives the address ${host}.`,
    );
  }
}

/**
 * The members of the ensemble as the settings list them. Without `reconfigEnabled` the version is
 * 0, like that of a configuration written by hand, even if a reconfig once wrote the file.
 */
export function membershipOf(config: ServerConfig): Membership {
  const { servers, groups, weights, reconfigEnabled, membershipVersion } = config;
  return { version: reconfigEnabled ? membershipVersion : 0, servers, groups, weights };
}

/** Whether the other servers in the settings can elect a leader without this one. */
export function hasQuorumWithout(config: ServerConfig, absent: ServerId | null): boolean {
  return isQuorum(quorumOf(membershipOf(config)), (id) => id !== absent);
}

/**
 * The longest delay in ms that the settings regard as normal: `tickTime` or
 * `zoetrope.suspectAfter`, whichever is longer. That is 2 s with the usual settings.
 */
export function patienceMsOf({
  tickTimeMs,
  suspectAfterMs,
}: Pick<ServerConfig, "tickTimeMs" | "suspectAfterMs">): number {
  return Math.max(tickTimeMs, suspectAfterMs);
}
