/**
 * The options of `startServer`: their types, and the checks for callers that no compiler has
 * checked. The single settings are checked later, by the rules that also check a zoo.cfg.
 */
import type { Logger } from "../common/io/environment.ts";
import type { KEYS } from "../server/config/keys/config-keys.ts";

/** The options of `startServer`. They have either `settings` or `configFile`. */
export type ServerOptions = OptionsWithSettings | OptionsWithConfigFile;

/** Options for a server whose settings are given as values. */
export interface OptionsWithSettings extends CommonServerOptions {
  /** The settings, with the keys of zoo.cfg. */
  readonly settings: ServerSettings;

  /** Cannot be combined with `settings`. */
  readonly configFile?: undefined;
}

/** Options for a server whose settings are in a file. */
export interface OptionsWithConfigFile extends CommonServerOptions {
  /**
   * The path of a zoo.cfg. As in Apache ZooKeeper, unknown keys in it cause only warnings, and a
   * reconfig rewrites it.
   */
  readonly configFile: string;

  /** Cannot be combined with `configFile`. */
  readonly settings?: undefined;
}

/** The options that go with both `settings` and `configFile`. */
export interface CommonServerOptions {
  /**
   * Which member of the ensemble this server is: the N of its `server.N`. A standalone server has
   * none. The server records the number in the file `myid` of its `dataDir`, and refuses a
   * directory with another number. If that file exists, this option may be left out.
   */
  readonly serverId?: number | undefined;

  /**
   * Receives warnings, errors and other messages for the operator. By default nothing does. If it
   * throws, the server goes on, and the error becomes a warning of the process.
   */
  readonly logger?: Logger | undefined;
}

/**
 * The settings of a server, with the keys of zoo.cfg: `{ dataDir: "data", clientPort: 2181 }`.
 * Unknown keys and wrong values are errors. Relative paths are resolved against the current
 * directory when the server starts.
 */
export interface ServerSettings extends Readonly<Partial<Record<SettingName, SettingValue>>> {
  /** The directory for the server's data. It is created if it is missing. */
  readonly dataDir: string;

  /** A separate directory for the transaction log. Default: `dataDir`. */
  readonly dataLogDir?: string | undefined;

  /** The port for clients, from 1 to 65535. */
  readonly clientPort?: number | undefined;

  /** The address on which `clientPort` listens. Default: all addresses. */
  readonly clientPortAddress?: string | undefined;

  /** The length of a tick in ms. Default: 3000. */
  readonly tickTime?: number | undefined;

  /** The ticks that a follower may take to connect and synchronize. An ensemble needs this. */
  readonly initLimit?: number | undefined;

  /** The ticks that a follower may lag behind its leader. An ensemble needs this. */
  readonly syncLimit?: number | undefined;

  /** A member: `"server.1": "host:quorumPort:electionPort[;[clientPort][;secureClientPort]]"`. */
  readonly [member: `server.${number}`]: string | undefined;

  /** Whether clients can change the members. The change is stored in `dataDir`. Default: false. */
  readonly reconfigEnabled?: boolean | undefined;

  /** Whether to open the HTTP port for operators. Default: true. */
  readonly "admin.enableServer"?: boolean | undefined;

  /** The number of that port. Default: 8080. */
  readonly "admin.serverPort"?: number | undefined;

  /** Its address. Default: 127.0.0.1, or all addresses if `admin.enableServer` is given. */
  readonly "admin.serverAddress"?: string | undefined;
}

/** A key of zoo.cfg that can be given in `settings`. */
export type SettingName =
  | Exclude<keyof typeof KEYS, "dynamicConfigFile" | "peerType">
  | `server.${number}`
  | `group.${number}`
  | `weight.${number}`
  | `authProvider.${string}`
  | "superUser"
  | `superUser.${string}`;

/**
 * The value of a setting. A boolean also stands for the `yes` and `no` of zoo.cfg, a list is a
 * string with commas, and undefined means that the setting is not given.
 */
export type SettingValue = string | number | boolean | undefined;

const OPTION_NAMES = ["settings", "configFile", "serverId", "logger"];

/**
 * Checks all arguments of a call of `startServer`.
 * @throws TypeError unless they are one object with valid options
 */
export function checkArguments(args: readonly unknown[]): void {
  const [options] = args;
  if (args.length !== 1 || !isRecord(options)) {
    throw new TypeError(
      "startServer takes one object: " +
        'startServer({ settings: { dataDir: "data", clientPort: 2181 } }), or ' +
        'startServer({ configFile: "zoo.cfg", logger }).',
    );
  }

  const unknown = Object.keys(options).find((name) => !OPTION_NAMES.includes(name));
  if (unknown !== undefined) {
    throw new TypeError(
      `startServer has no option ${unknown}; its options are ${OPTION_NAMES.join(", ")}. ` +
        "The keys of zoo.cfg belong in settings.",
    );
  }

  const { settings, configFile, serverId, logger } = options;
  if (settings === undefined && configFile === undefined) {
    throw new TypeError("startServer needs either settings or configFile.");
  }

  // A reconfig rewrites the file, so settings beside it could contradict it at the next start.
  if (settings !== undefined && configFile !== undefined) {
    throw new TypeError("startServer takes either settings or configFile, not both.");
  }

  if (settings !== undefined && !isRecord(settings)) {
    throw wrongOption("settings", "an object with the keys of zoo.cfg");
  }
  if (configFile !== undefined && (typeof configFile !== "string" || configFile === "")) {
    throw wrongOption("configFile", "a path, as a string");
  }
  if (serverId !== undefined && !Number.isInteger(serverId)) {
    throw wrongOption("serverId", "an integer");
  }
  if (logger !== undefined && typeof logger !== "function") {
    throw wrongOption("logger", "a function that takes { level, message, data }");
  }
}

function wrongOption(name: string, expected: string): TypeError {
  return new TypeError(`The option ${name} of startServer must be ${expected}.`);
}

/** Excludes arrays, maps and URLs. Unlike a test of the prototype, this also works in Jest. */
function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return Object.prototype.toString.call(value) === "[object Object]";
}
