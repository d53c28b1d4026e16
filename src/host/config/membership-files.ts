/**
 * Files that a server writes after a reconfig, as Apache ZooKeeper does
 * (QuorumPeerConfig.writeDynamicConfig, editStaticConfig): `zoo.cfg.dynamic.VERSION` contains the
 * configuration, and zoo.cfg refers to it.
 *
 * These files may be read-only, or generated anew at each start, so a server also finds the
 * configuration of the last reconfig in its tree. A record in the data directory tells a file that
 * is only out of date from one that the operator has edited.
 */
import { existsSync, rmSync } from "node:fs";
import { readFile, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Logger } from "../../common/io/environment.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { membershipOf } from "../../server/config/config.ts";
import {
  membershipText,
  parseMembership,
  withOwnWildcard,
} from "../../server/config/ensemble/membership.ts";
import type { ConfigurationHistory } from "../../server/replication/membership/ensemble-membership.ts";
import { diskDirs } from "../disk/disk.ts";
import { readIfThere, replaceFile } from "../disk/files.ts";

/**
 * Its lines: the version of the configuration that was last in force, the configuration that the
 * operator gave, and the configurations that the configuration had before and after this server
 * last wrote it.
 */
const RECORD = "zoetrope.lists";

/** Writes configurations in the order in which they took effect, one file at a time. */
export class MembershipFiles {
  readonly history: ConfigurationHistory;
  readonly #config: ServerConfig;
  readonly #logger: Logger;
  readonly #record: string;
  /** The last configuration that the operator gave, in one line. */
  readonly #given: string;
  /** The configuration that the files have now, in one line. */
  #configured: string;
  #written: Promise<void> = Promise.resolve();

  /** To be called before recovery. @throws StartError if the record cannot be read */
  constructor(config: ServerConfig, logger: Logger) {
    const { snap } = diskDirs(config.dataDir, config.dataLogDir);
    this.#config = config;
    this.#logger = logger;
    this.#record = join(snap, RECORD);
    this.#configured = oneLine(membershipText(membershipOf(config)));
    // By removing currentEpoch, the operator makes a server forget all earlier configurations.
    if (!existsSync(join(snap, "currentEpoch"))) rmSync(this.#record, { force: true });
    const [version = "", ...known] = readIfThere(this.#record)?.split("\n") ?? [];
    const edited = !known.includes(this.#configured);
    this.#given = edited ? this.#configured : known[0]!;
    this.history = { edited, lastVersion: Number.parseInt(version, 16) || 0 };
  }

  /** @param agreed as in /zookeeper/config, with its version */
  keep(agreed: string): void {
    const parsed = parseMembership(agreed);
    const servers = parsed?.servers.map((server) => withOwnWildcard(server, this.#config)) ?? [];
    const configuration = parsed?.servers.some((it, at) => it !== servers[at])
      ? membershipText({ ...parsed, servers })
      : agreed;
    const lines = configuration.split("\n");
    const version = lines.pop()?.replace("version=", "") ?? "";
    const failed = (where: string) => (error: Error) => {
      const message =
        `The ensemble's new configuration is in force, and could not be written ${where}: ` +
        `${error.message}.`;
      this.#logger({ level: "warn", message });
    };
    this.#written = this.#written
      .then(() =>
        replaceFile(
          this.#record,
          [version, this.#given, this.#configured, oneLine(configuration)].join("\n"),
        ),
      )
      .catch(failed(`to ${this.#record}`))
      .then(async () => {
        if (await this.#write(lines, version)) this.#configured = oneLine(configuration);
      })
      .catch(failed(`beside ${this.#config.file}`));
  }

  /** Resolves when all files have been written or have failed. */
  settled(): Promise<void> {
    return this.#written;
  }

  /** @returns whether the files have this configuration now */
  async #write(lines: string[], version: string): Promise<boolean> {
    const { serverId } = this.#config;
    const file = await realpath(this.#config.file);
    // A server cannot start with a configuration that does not contain it, not even to be added
    // again later.
    const own = lines.find((line) => line.startsWith(`server.${serverId}=`));
    if (own === undefined) return false;
    const dynamicFile = `${file}.dynamic.${version}`;
    const [bytes, original] = await Promise.all([readFile(file), stat(file)]);
    const before = bytes.toString("utf8");
    const hasClient = own.includes(";");
    const after = withDynamicFile(
      hasClient ? before : withClientPort(before, this.#config),
      dynamicFile,
      hasClient,
    );
    await replaceFile(dynamicFile, lines.sort().join("\n"), original);
    if (SERVER_LINE.test(before)) await replaceFile(`${file}.bak`, bytes, original);
    if (after !== before) await replaceFile(file, after, original);
    return true;
  }
}

const oneLine = (configuration: string): string => configuration.split("\n").sort().join(" ");

/**
 * If a reconfig takes the client address out of the configuration, zoo.cfg needs it, or the next
 * start would open no client port.
 */
function withClientPort(text: string, { clientPort, clientPortAddress }: ServerConfig): string {
  if (clientPort === null || /^\s*clientPort[=:\s]/m.test(text)) return text;
  return (
    `clientPort=${clientPort}\n` +
    `${clientPortAddress === null ? "" : `clientPortAddress=${clientPortAddress}\n`}${text}`
  );
}

const SERVER_LINE = /^\s*server\./m;
const MOVED = /^(server\.|group|weight|dynamicConfigFile|peerType)/;

/**
 * Returns zoo.cfg without the lines that are in the dynamic file. `clientAddress`: whether the
 * dynamic file also contains the client address.
 */
function withDynamicFile(text: string, dynamicFile: string, clientAddress: boolean): string {
  const kept: string[] = [];
  const lines = text.replace(/\n$/, "").split("\n");
  for (let at = 0; at < lines.length; at++) {
    const from = at;
    // A backslash at the end of a line continues it, except in a comment.
    if (!/^\s*[#!]/.test(lines[at]!)) {
      while (/(^|[^\\])(\\\\)*\\\r?$/.test(lines[at]!) && at + 1 < lines.length) at++;
    }
    const key = lines[from]!.trimStart();
    if (MOVED.test(key) || (clientAddress && /^clientPort(Address)?\s*[=:\s]/.test(key))) continue;
    kept.push(...lines.slice(from, at + 1));
  }
  return `${kept.join("\n")}\ndynamicConfigFile=${dynamicFile.replace(/\\/g, "\\\\")}\n`;
}
