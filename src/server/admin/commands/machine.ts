/**
 * Configuration and environment of a server: conf, envi, dirs, its settings file, its latest
 * snapshot, the trace mask.
 */

import { FULL_VERSION } from "../../../common/version.ts";
import { ruleFor } from "../../config/keys/config-keys.ts";
import { parseProperties } from "../../config/properties.ts";
import { CommandError, order, question } from "../command.ts";
import type { JsonObject } from "../json.ts";
import type { ServerView } from "../view.ts";

/**
 * Keys of `conf` with their JSON names; null if only the four-letter word has the key
 * (ZooKeeperServerConf).
 */
type Setting = readonly [word: string, json: string | null, value: string | number];

const conf = question({
  names: ["configuration", "conf", "config"],
  word: "conf",
  run: (view) => ({
    settings: settings(view),
    backlog: view.config.clientPortListenBacklog,
    ensemble: ensembleSettings(view),
    membership: view.ensembleConfigText(),
  }),
  text: ({ settings: all, ensemble, membership }) => {
    const lines = [...all, ...ensemble].map(([key, , value]) => `${key}=${value}\n`).join("");
    return ensemble.length === 0 ? lines : `${lines}membership: \n${membership}`;
  },
  json: ({ settings: all, backlog }) => {
    const json: Record<string, string | number> = {};
    for (const [, key, value] of all) if (key !== null) json[key] = value;
    return { ...json, client_port_listen_backlog: backlog };
  },
});

function settings({ config, host, clientAddress }: ServerView): Setting[] {
  return [
    ["clientPort", "client_port", clientAddress()?.port ?? -1],
    ["secureClientPort", null, config.secureClientPort ?? -1],
    ["dataDir", "data_dir", `${config.dataDir}/version-2`],
    ["dataDirSize", null, host.dataDirSize()],
    ["dataLogDir", "data_log_dir", `${config.dataLogDir}/version-2`],
    ["dataLogSize", null, host.logDirSize()],
    ["tickTime", "tick_time", config.tickTimeMs],
    ["maxClientCnxns", "max_client_cnxns", config.maxClientCnxns],
    ["minSessionTimeout", "min_session_timeout", config.minSessionTimeoutMs],
    ["maxSessionTimeout", "max_session_timeout", config.maxSessionTimeoutMs],
    ["clientPortListenBacklog", null, config.clientPortListenBacklog],
    ["serverId", "server_id", config.serverId],
  ];
}

function ensembleSettings(view: ServerView): Setting[] {
  const { config } = view;
  if (config.standalone) return [];
  const own = view.members().find((server) => server.id === config.serverId);
  return [
    ["initLimit", null, config.initLimitTicks],
    ["syncLimit", null, config.syncLimitTicks],
    ["electionAlg", null, config.electionAlg],
    ["electionPort", null, own?.electionPort ?? -1],
    ["quorumPort", null, own?.quorumPort ?? -1],
    ["peerType", null, own?.kind === "observer" ? 1 : 0],
  ];
}

/**
 * Only on standalone servers, as in Apache. Passwords are masked, because the command needs no
 * authentication.
 */
const icfg = question({
  names: ["initial_configuration", "icfg"],
  run: ({ config }) => (config.standalone ? withoutSecrets(config.text) : null),
  json: (text) => ({ initial_configuration: text }),
});

/**
 * The settings as the server has read them. Comments, misspelled keys and stray words may be
 * passwords too.
 */
function withoutSecrets(text: string): string {
  const lines = parseProperties(text).map(({ key, value }) => {
    const rule = ruleFor(key);
    if (rule === undefined && value === "") return "";
    const isPublic = rule?.secret === false || /^server\.\d+$/.test(key);
    // A backslash at the end of a line makes the next setting a part of this value.
    return `${key}=${isPublic && !/password|superdigest/i.test(value) ? value : "********"}\n`;
  });
  return lines.join("");
}

const envi = question({
  names: ["environment", "env", "envi"],
  word: "envi",
  whileNotServing: "all",
  run: ({ host }) => [["zookeeper.version", FULL_VERSION] as const, ...host.environment()],
  text: (entries) => `Environment:\n${entries.map(([key, value]) => `${key}=${value}\n`).join("")}`,
  json: (entries) => Object.fromEntries(entries),
});

const sysp = question({
  names: ["system_properties", "sysp"],
  whileNotServing: "all",
  run: ({ host }) => [...host.environment()].sort(([a], [b]) => (a < b ? -1 : 1)),
  json: (entries) => Object.fromEntries(entries),
});

const dirs = question({
  names: ["dirs"],
  word: "dirs",
  run: ({ host }) => ({ dataDirBytes: host.dataDirSize(), logDirBytes: host.logDirSize() }),
  text: ({ dataDirBytes, logDirBytes }) =>
    `datadir_size: ${dataDirBytes}\nlogdir_size: ${logDirBytes}\n`,
  json: ({ dataDirBytes, logDirBytes }) => ({
    datadir_size: dataDirBytes,
    logdir_size: logDirBytes,
  }),
});

/** Zxid in hex without 0x, and time in seconds. */
const lsnp = question({
  names: ["last_snapshot", "lsnp"],
  run: ({ host }) => host.lastSnapshot(),
  json: (snapshot) =>
    snapshot === null
      ? { zxid: "-1", timestamp: -1 }
      : { zxid: snapshot.zxid.toString(16), timestamp: Math.trunc(snapshot.takenAtMs / 1000) },
});

const maskJson = (mask: bigint): JsonObject => ({ tracemask: mask });

const gtmk = question({
  names: ["get_trace_mask", "gtmk"],
  word: "gtmk",
  whileNotServing: "all",
  run: (view) => view.traceMask(),
  text: String,
  json: maskJson,
});

const stmk = order({
  names: ["set_trace_mask", "stmk"],
  word: "stmk",
  whileNotServing: "all",
  run: (acts, args) => {
    const text = args("traceMask") ?? "";
    if (!/^[+-]?\d{1,19}$/.test(text)) {
      throw new CommandError("setTraceMask requires long traceMask argument");
    }
    const mask = BigInt(text);
    acts.setTraceMask(mask);
    return mask;
  },
  text: String,
  json: maskJson,
});

export const MACHINE_COMMANDS = [conf, icfg, envi, sysp, dirs, lsnp, gtmk, stmk];
