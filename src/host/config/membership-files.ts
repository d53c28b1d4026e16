/**
 * Stores the members of the ensemble (its "configuration") after a reconfig, so that a restart does
 * not undo the change.
 *
 * A server with a zoo.cfg does what Apache ZooKeeper does (QuorumPeerConfig.writeDynamicConfig,
 * editStaticConfig): it writes the members to `zoo.cfg.dynamic.VERSION`, and makes zoo.cfg refer to
 * that file.
 *
 * But zoo.cfg may be read-only or generated anew at each start, and settings that were given as
 * values have no file at all. So a server also finds the last reconfig in its tree, and must then
 * decide: are the members in its settings merely out of date, or has the operator edited them to
 * overrule the tree? A record in the data directory answers that.
 */
import { existsSync, rmSync } from "node:fs";
import { readFile, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { assert } from "../../common/assert.ts";
import type { Logger } from "../../common/io/environment.ts";
import { membershipOf, type ServerConfig } from "../../server/config/config.ts";
import {
  CLIENT_PORTS,
  type ClientPort,
  ClientPorts,
} from "../../server/config/ensemble/client-ports.ts";
import {
  differences,
  membershipText,
  parseMembership,
  withOwnWildcard,
} from "../../server/config/ensemble/membership.ts";
import {
  type ClientAddress,
  clientAddressesOf,
  parseServerSpec,
} from "../../server/config/ensemble/server-address.ts";
import { escapedValue } from "../../server/config/properties.ts";
import type { ConfigurationHistory } from "../../server/replication/membership/ensemble-membership.ts";
import { diskDirs } from "../disk/disk.ts";
import { readIfThere, replaceFile } from "../disk/files.ts";
import { withoutUtf16 } from "../disk/text.ts";
import { StartError } from "../start-error.ts";

/**
 * The record has four lines. Settings that equal one of the last three were not edited.
 * 1. The version of the configuration that was last in force.
 * 2. The configuration that the operator last gave.
 * 3. The configuration that the settings had before the last change.
 * 4. The configuration that was last in force.
 */
const RECORD = "zoetrope.lists";

/** Makes the next start obey the settings, even if a reconfig has left others in the tree. */
export function forgetEarlierSettings(snapDir: string): void {
  rmSync(join(snapDir, RECORD), { force: true });
}

/** Writes configurations in the order in which they took effect, one file at a time. */
export class MembershipFiles {
  /** What the record said when the server started. */
  readonly history: ConfigurationHistory;

  readonly #config: ServerConfig;
  readonly #clientPorts: ClientPorts;
  readonly #logger: Logger;
  readonly #recordFile: string;

  /** The last configuration that the operator gave, in one line. */
  readonly #given: string;

  /** The configuration that the settings have now, in one line. */
  #configured: string;

  /** The end of the queue of writes. It never rejects. */
  #written: Promise<void> = Promise.resolve();

  /**
   * Must be called before the server recovers its data.
   * @throws StartError if the record cannot be read, or if starting would undo a reconfig
   */
  constructor(config: ServerConfig, logger: Logger) {
    const { snap } = diskDirs(config.dataDir, config.dataLogDir);
    this.#config = config;
    this.#clientPorts = new ClientPorts(config);
    this.#logger = logger;
    this.#recordFile = join(snap, RECORD);
    this.#configured = oneLine(membershipText(membershipOf(config)));

    // By removing currentEpoch, the operator makes a server forget all earlier configurations.
    if (!existsSync(join(snap, "currentEpoch"))) forgetEarlierSettings(snap);

    const [version = "", ...known] = readIfThere(this.#recordFile)?.split("\n") ?? [];
    const edited = !known.includes(this.#configured);
    this.#given = edited ? this.#configured : known[0]!;
    this.history = { edited, lastVersion: Number.parseInt(version, 16) || 0 };

    if (!edited) this.#refuseToUndoReconfig(known.at(-1)!);
  }

  /**
   * Without `reconfigEnabled`, a server ignores the configuration in its tree. That is harmless if
   * the reconfig has rewritten zoo.cfg. Settings that were given as values still list the old
   * members, whose quorums need not overlap with those of the new ones.
   */
  #refuseToUndoReconfig(lastInForce: string): void {
    if (this.#config.file !== null || this.#config.reconfigEnabled) return;

    const last = parseMembership(lastInForce.replaceAll(" ", "\n"));
    const changes = last === null ? [] : differences(last, membershipOf(this.#config));
    if (changes.length === 0) return;

    throw new StartError(
      "RECONFIGURED",
      `A reconfig has replaced the configuration in the settings: ${changes.join("; ")}. ` +
        "Without reconfigEnabled, this server would undo that. " +
        "Set reconfigEnabled, or give the current members as server.N. " +
        `To return to the old members on all servers, remove ${this.#recordFile}.`,
    );
  }

  /**
   * Stores a configuration that has come into force, in the background. A failure is logged.
   * @param agreed as in /zookeeper/config, with its version in the last line
   */
  store(agreed: string): void {
    const configuration = this.#withOwnWildcard(agreed);
    const lines = configuration.split("\n");
    const version = lines.pop()?.replace("version=", "") ?? "";

    // The record comes first. If zoo.cfg were changed before it, a crash in between would make the
    // change look like an operator's edit.
    this.#enqueue(`to ${this.#recordFile}`, () => {
      const record = [version, this.#given, this.#configured, oneLine(configuration)];
      return replaceFile(this.#recordFile, record.join("\n"));
    });

    const { file } = this.#config;
    if (file === null) return;

    this.#enqueue(`beside ${file}`, async () => {
      const isWritten = await this.#writeConfigFiles(file, lines, version);
      if (isWritten) this.#configured = oneLine(configuration);
    });
  }

  /** Resolves when all files have been written or have failed. */
  settled(): Promise<void> {
    return this.#written;
  }

  /** A server that lists itself as 0.0.0.0 must find that in its file at the next start. */
  #withOwnWildcard(agreed: string): string {
    const parsed = parseMembership(agreed);
    if (parsed === null) return agreed;

    const servers = parsed.servers.map((server) => withOwnWildcard(server, this.#config));
    const isChanged = servers.some((server, index) => server !== parsed.servers[index]);
    return isChanged ? membershipText({ ...parsed, servers }) : agreed;
  }

  #enqueue(where: string, write: () => Promise<void>): void {
    this.#written = this.#written.then(write).catch((error: Error) => {
      const message =
        "The ensemble's new configuration is in force, but it could not be saved " +
        `${where}: ${error.message}.`;
      this.#logger({ level: "warn", message });
    });
  }

  /** @returns whether the files have this configuration now */
  async #writeConfigFiles(path: string, lines: string[], version: string): Promise<boolean> {
    const file = await realpath(path);

    // A server cannot start with a configuration that does not contain it, not even to be added
    // again later.
    const ownLine = lines.find((line) => line.startsWith(`server.${this.#config.serverId}=`));
    if (ownLine === undefined) return false;

    const dynamicFile = `${file}.dynamic.${version}`;
    const bytes = withoutUtf16(await readFile(file));
    const permissions = await stat(file);

    // Latin-1 has a character for each byte, so the lines that stay keep their bytes.
    const before = bytes.toString("latin1");
    const after = this.#rewritten(before, dynamicFile, ownLine);

    // zoo.cfg is replaced last, so that it never refers to a file that does not exist.
    await replaceFile(dynamicFile, lines.sort().join("\n"), permissions);
    if (SERVER_LINE.test(String(bytes))) await replaceFile(`${file}.bak`, bytes, permissions);
    if (after !== before) await replaceFile(file, Buffer.from(after, "latin1"), permissions);
    return true;
  }

  /** The text of zoo.cfg with which the next start opens the same ports as are open now. */
  #rewritten(text: string, dynamicFile: string, ownLine: string): string {
    const config = this.#config;
    const own = parseServerSpec(config.serverId, ownLine.slice(ownLine.indexOf("=") + 1));
    assert(own !== null, "The server lines of the current configuration are valid.");
    const addresses = this.#clientPorts.follow(own);

    // The setting of a port goes if the line has that port, or if a reconfig has closed it.
    const replacedPorts = CLIENT_PORTS.filter((port) => {
      const wasClosed = addresses[port] === null && config[`${port}Port`] !== null;
      return own[port] != null || wasClosed;
    });

    let result = withDynamicFile(text, dynamicFile, replacedPorts);
    if (clientAddressesOf(own).length === 0) {
      for (const port of CLIENT_PORTS) result = withPort(result, port, addresses[port]);
    }
    return result;
  }
}

/** A form of a configuration that can be compared, whatever the order of its lines. */
function oneLine(configuration: string): string {
  return configuration.split("\n").sort().join(" ");
}

/**
 * If a reconfig takes both addresses for clients out of the configuration, zoo.cfg needs them, or
 * the next start would open no port for clients.
 */
function withPort(text: string, port: ClientPort, address: ClientAddress | null): string {
  if (address === null || new RegExp(`^\\s*${port}Port[=:\\s]`, "m").test(text)) return text;

  const addressLine = address.host === null ? "" : `${port}PortAddress=${address.host}\n`;
  return `${port}Port=${address.port}\n${addressLine}${text}`;
}

const SERVER_LINE = /^\s*server\./m;
const DYNAMIC_KEY = /^(server\.|group|weight|dynamicConfigFile|peerType)/;
const CLIENT_ADDRESS_KEY = /^(client|secureClient)Port(Address)?\s*[=:\s]/;
const COMMENT = /^\s*[#!]/;

/** An odd number of backslashes at the end of a line continues it, except in a comment. */
const CONTINUED = /(^|[^\\])(\\\\)*\\\r?$/;

/**
 * Returns the text of zoo.cfg with a reference to the dynamic file, and without the settings that
 * this file replaces. Comments and all other lines stay as they are.
 */
function withDynamicFile(
  text: string,
  dynamicFile: string,
  replacedPorts: readonly string[],
): string {
  const kept: string[] = [];
  const lines = text.replace(/\n$/, "").split("\n");

  for (let index = 0; index < lines.length; index++) {
    const first = index;

    // A line is classified as the server reads it: as UTF-8, and without a byte order mark.
    const start = Buffer.from(lines[first]!, "latin1").toString().trimStart();
    if (!COMMENT.test(start)) {
      while (CONTINUED.test(lines[index]!) && index + 1 < lines.length) index++;
    }

    const [, port = ""] = CLIENT_ADDRESS_KEY.exec(start) ?? [];
    const isReplaced = DYNAMIC_KEY.test(start) || replacedPorts.includes(port);
    if (!isReplaced) kept.push(...lines.slice(first, index + 1));
  }

  return `${kept.join("\n")}\ndynamicConfigFile=${escapedValue(dynamicFile)}\n`;
}
