/**
 * The operator's commands about a server's configuration and the machine that it runs on: settings,
 * environment, data directories, latest snapshot, and trace mask. Their names and answers are
 * Apache ZooKeeper's.
 *
 * Each command computes a record in `run`, which `text` formats for the four-letter `word` and
 * `json` for the AdminServer.
 */

import { FULL_VERSION } from "../../../common/version.ts";
import { ruleFor } from "../../config/keys/config-keys.ts";
import { parseProperties } from "../../config/properties.ts";
import { CommandError, mutation, query } from "../command.ts";
import type { JsonObject } from "../json.ts";
import type { ServerView } from "../view.ts";

/**
 * A setting as `conf` shows it (ZooKeeperServerConf): its key in the text, its key in JSON (null if
 * only the text has it), and its value.
 */
type Setting = readonly [textKey: string, jsonKey: string | null, value: string | number];

/** The settings in effect. The text of an ensemble's server also lists the members. */
const conf = query({
  names: ["configuration", "conf", "config"],
  word: "conf",
  showsFilesIn: ["text"],
  run: (view) => ({
    general: generalSettings(view),
    backlog: view.config.clientPortListenBacklog,
    ensemble: ensembleSettings(view),
    membership: view.ensembleConfigText(),
  }),
  text: ({ general, ensemble, membership }) => {
    const lines = [...general, ...ensemble].map(([key, , value]) => `${key}=${value}\n`).join("");
    return ensemble.length === 0 ? lines : `${lines}membership: \n${membership}`;
  },
  json: ({ general, backlog }) => {
    const json: Record<string, string | number> = {};
    for (const [, key, value] of general) {
      if (key !== null) json[key] = value;
    }
    return { ...json, client_port_listen_backlog: backlog };
  },
});

function generalSettings(view: ServerView): Setting[] {
  const { config, host, clientAddress, secureClientAddress } = view;
  return [
    ["clientPort", "client_port", clientAddress()?.port ?? -1],
    ["secureClientPort", null, secureClientAddress()?.port ?? -1],
    ["dataDir", "data_dir", `${config.dataDir}/version-2`],
    ["dataDirSize", null, host.dataFiles().dataDirBytes],
    ["dataLogDir", "data_log_dir", `${config.dataLogDir}/version-2`],
    ["dataLogSize", null, host.dataFiles().logDirBytes],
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
 * The configuration file as it was at the start. As in Apache, only a standalone server shows it.
 * Passwords are masked, because the command needs no authentication.
 */
const icfg = query({
  names: ["initial_configuration", "icfg"],
  run: ({ config }) => (config.standalone ? withoutSecrets(config.text) : null),
  json: (text) => ({ initial_configuration: text }),
});

/**
 * Rewrites a configuration file so that it shows only values that are known to be public. Comments,
 * misspelled keys and stray words may be passwords too, so they are left out or masked.
 */
function withoutSecrets(text: string): string {
  const lines = parseProperties(text).map(({ key, value }) => {
    const rule = ruleFor(key);
    const isStrayWord = rule === undefined && value === "";
    if (isStrayWord) return "";

    // A backslash at the end of a line makes the next setting a part of this value, so even the
    // value of a public key may contain a secret.
    const isPublicKey = rule?.isSecret === false || /^server\.\d+$/.test(key);
    const mayContainSecret = /password|superdigest/i.test(value);
    return `${key}=${isPublicKey && !mayContainSecret ? value : "********"}\n`;
  });

  return lines.join("");
}

/** The server's version, and facts about its host. */
const envi = query({
  names: ["environment", "env", "envi"],
  word: "envi",
  whileNotServing: "all",
  run: ({ host }) => [["zookeeper.version", FULL_VERSION] as const, ...host.environment()],
  text: (entries) => `Environment:\n${entries.map(([key, value]) => `${key}=${value}\n`).join("")}`,
  json: (entries) => Object.fromEntries(entries),
});

/** Apache lists Java's system properties. Here they are the facts about the host, sorted by key. */
const sysp = query({
  names: ["system_properties", "sysp"],
  whileNotServing: "all",
  run: ({ host }) => [...host.environment()].sort(([a], [b]) => (a < b ? -1 : 1)),
  json: (entries) => Object.fromEntries(entries),
});

/** The sizes of the snapshot directory and of the log directory, in bytes. */
const dirs = query({
  names: ["dirs"],
  word: "dirs",
  showsFilesIn: ["text", "json"],
  run: ({ host }) => host.dataFiles(),
  text: ({ dataDirBytes, logDirBytes }) =>
    `datadir_size: ${dataDirBytes}\nlogdir_size: ${logDirBytes}\n`,
  json: ({ dataDirBytes, logDirBytes }) => ({
    datadir_size: dataDirBytes,
    logdir_size: logDirBytes,
  }),
});

/** The latest snapshot: its zxid in hex without 0x, and its time in seconds since 1970. */
const lsnp = query({
  names: ["last_snapshot", "lsnp"],
  showsFilesIn: ["json"],
  run: ({ host }) => host.dataFiles().lastSnapshot,
  json: (snapshot) =>
    snapshot === null
      ? { zxid: "-1", timestamp: -1 }
      : { zxid: snapshot.zxid.toString(16), timestamp: Math.trunc(snapshot.takenAtMs / 1000) },
});

const maskJson = (mask: bigint): JsonObject => ({ tracemask: mask });

/** Returns the mask that selects Apache's trace logging. It is stored, but has no effect here. */
const gtmk = query({
  names: ["get_trace_mask", "gtmk"],
  word: "gtmk",
  whileNotServing: "all",
  run: (view) => view.traceMask(),
  text: String,
  json: maskJson,
});

/** Sets the mask that `gtmk` returns. */
const stmk = mutation({
  names: ["set_trace_mask", "stmk"],
  word: "stmk",
  whileNotServing: "all",
  run: (actions, args) => {
    const text = args("traceMask") ?? "";
    if (!/^[+-]?\d{1,19}$/.test(text)) {
      throw new CommandError("setTraceMask requires long traceMask argument");
    }

    const mask = BigInt(text);
    actions.setTraceMask(mask);
    return mask;
  },
  text: String,
  json: maskJson,
});

/** The commands of this file, for the list of all commands. */
export const MACHINE_COMMANDS = [conf, icfg, envi, sysp, dirs, lsnp, gtmk, stmk];
