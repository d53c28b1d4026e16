/**
 * Reads and checks the lines that describe the members of an ensemble, in zoo.cfg or in its
 * `dynamicConfigFile` (QuorumPeerConfig.parseDynamicConfig, QuorumHierarchical):
 *
 *     server.1=host:2888:3888    a member and its ports
 *     group.1=1:2:3              a group of members, for hierarchical quorums
 *     weight.1=2                 the weight of a member's vote in its group
 */

import { MAX_SERVER_ID, parseServerId, type ServerId } from "../../../spec/vocabulary.ts";
import { ConfigError, type Place, placeText } from "./config-error.ts";
import {
  clientAddressesOf,
  endpointsOf,
  parseServerSpec,
  SERVER_SPEC_SHAPE,
  type ServerSpec,
} from "./ensemble/server-address.ts";
import type { SettingEntry } from "./properties.ts";

/** Reads the lines of one configuration and remembers their locations for messages. */
export class ServerLines {
  readonly groups = new Map<number, readonly ServerId[]>();
  readonly weights = new Map<ServerId, number>();

  /** Zxid of the last reconfig; 0: none, or unknown. */
  version = 0;

  readonly #specs = new Map<ServerId, ServerSpec>();
  readonly #places = new Map<string, Place>();

  /** Sorted by id. */
  get servers(): readonly ServerSpec[] {
    return [...this.#specs.values()].sort((a, b) => a.id - b.id);
  }

  /** Location of a key, if it belongs to the configuration. */
  placeOf(key: string): Place | undefined {
    return this.#places.get(key);
  }

  /**
   * Reads a line if it describes members.
   * @returns false if it is any other setting
   * @throws ConfigError
   */
  read(file: string, { key, value, line }: SettingEntry): boolean {
    const [, kind, number] = /^(server|group|weight)\.(.*)$/.exec(key) ?? [];
    if (kind === undefined) return false;

    const place = { file, line };
    const fail = (expected: string) => new ConfigError(place, key, value, expected);
    this.#places.set(key, place);

    if (kind === "group") {
      const members = value.split(":").map((part) => parseServerId(part.trim()));
      if (!/^\d+$/.test(number!) || members.includes(null)) {
        throw fail("group.N=id:id:…, such as group.1=1:2:3");
      }
      this.groups.set(Number(number), members as ServerId[]);
      return true;
    }

    const id = parseServerId(number!);
    if (kind === "weight") {
      if (id === null || !/^\d{1,9}$/.test(value)) {
        throw fail("weight.N=W with W an integer of at least 0");
      }
      this.weights.set(id, Number(value));
      return true;
    }

    if (id === null) throw fail(`server.N with N an integer from 0 to ${MAX_SERVER_ID}`);
    const spec = parseServerSpec(id, value);
    if (spec === null) throw fail(SERVER_SPEC_SHAPE);

    if (endpointsOf(spec).some(({ quorumPort, electionPort }) => quorumPort === electionPort)) {
      throw fail("two different ports for the quorum and the election");
    }

    const { client, secureClient } = spec;
    if (
      client !== null &&
      client.port === secureClient?.port &&
      client.host === secureClient.host
    ) {
      throw fail(
        "different ports for plain and TLS clients. To serve both on one port, " +
          "set client.portUnification",
      );
    }

    this.#specs.set(id, spec);
    return true;
  }

  /**
   * Checks the lines against each other, after all of them were read.
   * @returns warnings
   * @throws ConfigError if lines contradict each other
   */
  check({ extendedTypesEnabled }: { readonly extendedTypesEnabled: boolean }): string[] {
    this.#checkSessionBytes(extendedTypesEnabled);
    this.#checkGroups();
    return this.#sharedPortWarnings();
  }

  /**
   * A session id begins with the lowest byte of its server's id, so two servers with the same byte
   * could issue the same session id. With `extendedTypes`, the byte 0xff marks the owners of TTL
   * znodes (EphemeralType).
   */
  #checkSessionBytes(extendedTypes: boolean): void {
    const serverWithByte = new Map<number, ServerId>();
    for (const { id } of this.servers) {
      const byte = id & 0xff;

      // The error is about the key, so the line's value is left out.
      const fail = (expected: string) => this.#wrong(`server.${id}`, "…", expected);
      if (extendedTypes && byte === 0xff) {
        throw fail(
          "a server id whose lowest byte is not 255, because extendedTypesEnabled reserves " +
            "that value for TTL znodes",
        );
      }

      const other = serverWithByte.get(byte);
      if (other !== undefined) {
        throw fail(
          `server ids that do not differ by a multiple of 256, because servers ${other} and ` +
            `${id} would assign the same session ids`,
        );
      }

      serverWithByte.set(byte, id);
    }
  }

  /** Groups and weights must name members. If there are groups, each voter is in exactly one. */
  #checkGroups(): void {
    const groupOf = new Map<ServerId, number>();
    const known = new Set(this.servers.map((server) => server.id));

    for (const [group, members] of this.groups) {
      for (const id of members) {
        const fail = (expected: string) =>
          this.#wrong(`group.${group}`, members.join(":"), expected);
        if (!known.has(id))
          throw fail(`only ids that have a server.N line, but there is no server.${id}`);

        if (groupOf.has(id)) {
          throw fail(
            `each server to be in only one group, but server ${id} is in ` +
              `group.${groupOf.get(id)} too`,
          );
        }

        groupOf.set(id, group);
      }
    }

    for (const [id, weight] of this.weights) {
      if (!known.has(id)) {
        throw this.#wrong(`weight.${id}`, String(weight), "the id of a server.N line");
      }
    }

    if (this.groups.size === 0) return;
    for (const server of this.servers) {
      if (server.kind === "participant" && !groupOf.has(server.id)) {
        throw this.#wrong(
          `server.${server.id}`,
          "…",
          "this server to be in a group: once there are group.N lines, every " +
            "participant must be in one",
        );
      }
    }
  }

  /**
   * Warns about ports that two servers on the same host share, since only one of them can listen.
   */
  #sharedPortWarnings(): string[] {
    const useOfAddress = new Map<string, string>();
    const warnings: string[] = [];
    const claim = (host: string, port: number, key: string, role: string) => {
      const use = `the ${role} port of ${key}`;
      const other = useOfAddress.get(`${host} ${port}`);
      if (other === undefined) {
        useOfAddress.set(`${host} ${port}`, use);
      } else {
        warnings.push(
          `${placeText(this.#places.get(key)!)}: ${host}:${port} is ${use}, but also ${other}.`,
        );
      }
    };

    for (const server of this.servers) {
      const key = `server.${server.id}`;
      for (const { host, quorumPort, electionPort } of endpointsOf(server)) {
        claim(host, quorumPort, key, "quorum");
        claim(host, electionPort, key, "election");
      }
      for (const { host, port } of clientAddressesOf(server)) {
        claim(host ?? server.host, port, key, "client");
      }
    }

    return warnings;
  }

  #wrong(key: string, value: string, expected: string): ConfigError {
    return new ConfigError(this.#places.get(key)!, key, value, expected);
  }
}

/**
 * The version at the end of a dynamic file's name: `zoo.cfg.dynamic.100000003` has version
 * 0x100000003. 0 for other names (QuorumPeerConfig.getVersionFromFilename).
 */
export function versionInName(file: string): number {
  return parseVersion(file.slice(file.lastIndexOf(".") + 1)) ?? 0;
}

/** Parses a version in hexadecimal, without 0x; null if it is malformed or too large. */
export function parseVersion(text: string): number | null {
  if (!/^[0-9a-fA-F]{1,14}$/.test(text)) return null;

  const version = Number.parseInt(text, 16);
  return version <= Number.MAX_SAFE_INTEGER ? version : null;
}
