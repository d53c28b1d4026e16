/** The variables of the image `confluentinc/cp-zookeeper`. */
import { readIfThere } from "../../host/disk/files.ts";
import { KEY_NAMES } from "../../server/config/keys/config-keys.ts";
import { parseProperties } from "../../server/config/properties.ts";
import { type Image, logLevelOf, refusal } from "./image.ts";

const PREFIX = "ZOOKEEPER_";
/** The original has this file, and commands append settings to it. */
const TEMPLATE = "/etc/confluent/docker/zookeeper.properties.template";
const LOG_DIR = "/var/lib/zookeeper/log";

const squeezed = (name: string): string => name.replace(/[._]/g, "").toLowerCase();

/**
 * A variable names its key in capitals, with underscores anywhere. The place of the data is fixed.
 */
const KEYS = new Map([
  ...[
    ...KEY_NAMES.filter((key) => !/^data(Log)?Dir$/.test(key)),
    "ssl.authProvider",
    "ssl.context.supplier.class",
    "ssl.quorum.context.supplier.class",
    "ssl.ocsp",
    "ssl.quorum.ocsp",
    "serverCnxnFactory",
    "requireClientAuthScheme",
  ].map((key) => [squeezed(key), key] as const),
  // So the original spells them.
  ["sslocps", "ssl.ocsp"],
  ["sslquorumocps", "ssl.quorum.ocsp"],
]);

export const confluent: Image = {
  name: "confluent",
  configFile: "/etc/kafka/zookeeper.properties",
  // Between the scripts `configure` and `launch`, a command may have added to the file.
  overwrites: process.env["ZOETROPE_CONFIGURED"] === undefined,
  dataDir: "/var/lib/zookeeper/data",
  user: { uid: 1000, gid: 1000 },

  setUp(variables) {
    const get = (name: string) => variables.get(PREFIX + name);
    if ((get("CLIENT_PORT") ?? get("SECURE_CLIENT_PORT")) === undefined) {
      throw refusal("Set ZOOKEEPER_CLIENT_PORT or ZOOKEEPER_SECURE_CLIENT_PORT.");
    }
    const numbered = (name: string, key: string) =>
      (get(name)?.split(";") ?? []).flatMap((value, at) =>
        value.trim() === "" ? [] : [[`${key}.${at + 1}`, value.trim()] as const],
      );
    const servers = numbered("SERVERS", "server");
    const myid = get("SERVER_ID");
    if (servers.length > 0 && myid === undefined) {
      throw refusal("Set ZOOKEEPER_SERVER_ID, because ZOOKEEPER_SERVERS is set.");
    }
    const named = variables.names(/^ZOOKEEPER_/).flatMap((name) => {
      const rest = name.slice(PREFIX.length);
      const provider = /^AUTH_?PROVIDER_(\w+)$/.exec(rest)?.[1];
      const key =
        provider === undefined
          ? KEYS.get(squeezed(rest))
          : `authProvider.${provider.toLowerCase()}`;
      return key === undefined ? [] : [[key, variables.get(name)] as const];
    });
    // These are frequent, and mean nothing to a server.
    for (const name of ["SASL_ENABLED", "SASL_CLIENT", "PEER_PORT"]) get(name);
    const added = readIfThere(TEMPLATE) ?? "";
    if (/\{[{%]/.test(added)) {
      throw refusal(`${TEMPLATE} may only have lines to add to the settings, and no placeholders.`);
    }
    return {
      myid,
      settings: [
        ["dataDir", this.dataDir],
        ["dataLogDir", LOG_DIR],
        ["initLimit", "10"],
        ["syncLimit", "5"],
        ...named,
        ...servers,
        ...numbered("GROUPS", "group"),
        ...numbered("WEIGHTS", "weight"),
        ...parseProperties(added).map(({ key, value }) => [key, value] as const),
      ],
      flags: variables
        .names(/^(KAFKA_(\w+_)?OPTS|EXTRA_ARGS)$/)
        .map((name) => variables.get(name) ?? ""),
      environment: { ZOETROPE_LOG_LEVEL: logLevelOf(get("LOG4J_ROOT_LOGLEVEL")) },
      demands: { ZOOKEEPER_SERVERS: ({ standalone }) => !standalone || servers.length < 2 },
    };
  },
};
