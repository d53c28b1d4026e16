/**
 * Translates the environment variables of Confluent's image `confluentinc/cp-zookeeper`
 * (ZOOKEEPER_…) into a server's settings, so that Zoetrope's image can replace it.
 */
import { readIfThere } from "../../host/disk/files.ts";
import { KEY_NAMES } from "../../server/config/keys/config-keys.ts";
import { parseProperties } from "../../server/config/properties.ts";
import { type Image, logLevelOf, refusal } from "./image.ts";

const PREFIX = "ZOOKEEPER_";

/** Confluent's image has this template, and users' start commands append settings to it. */
const TEMPLATE = "/etc/confluent/docker/zookeeper.properties.template";

const LOG_DIR = "/var/lib/zookeeper/log";

/** Makes the name of a variable comparable with a key: SNAP_COUNT and snapCount become the same. */
const normalize = (name: string): string => name.replace(/[._]/g, "").toLowerCase();

/**
 * The keys of zoo.cfg that a variable can set, by their normalized names. The data directories are
 * not among them, because they are fixed in this image.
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
  ].map((key) => [normalize(key), key] as const),
  // Confluent's image misspells these two.
  ["sslocps", "ssl.ocsp"],
  ["sslquorumocps", "ssl.quorum.ocsp"],
]);

export const confluent: Image = {
  name: "confluent",
  configFile: "/etc/kafka/zookeeper.properties",
  // This image writes the file at each start. The exception is the script `launch`, which sets the
  // variable: it runs after `configure`, and a start command may have added to the file in between.
  overwrites: process.env["ZOETROPE_CONFIGURED"] === undefined,
  dataDir: "/var/lib/zookeeper/data",
  user: { uid: 1000, gid: 1000 },

  setUp(variables) {
    const get = (name: string) => variables.get(PREFIX + name);
    if ((get("CLIENT_PORT") ?? get("SECURE_CLIENT_PORT")) === undefined) {
      throw refusal("Set ZOOKEEPER_CLIENT_PORT or ZOOKEEPER_SECURE_CLIENT_PORT.");
    }

    // A list "a;b" becomes the settings key.1=a and key.2=b.
    const numbered = (name: string, key: string) =>
      (get(name)?.split(";") ?? []).flatMap((value, at) =>
        value.trim() === "" ? [] : [[`${key}.${at + 1}`, value.trim()] as const],
      );
    const servers = numbered("SERVERS", "server");
    const myid = get("SERVER_ID");
    if (servers.length > 0 && myid === undefined) {
      throw refusal("Set ZOOKEEPER_SERVER_ID, because ZOOKEEPER_SERVERS is set.");
    }

    const namedSettings = variables.names(/^ZOOKEEPER_/).flatMap((name) => {
      const key = keyOf(name.slice(PREFIX.length));
      return key === undefined ? [] : [[key, variables.get(name)] as const];
    });

    // These are often set, but mean nothing to a server. Reading them avoids a complaint.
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
        ["admin.enableServer", "true"],
        ...namedSettings,
        ...servers,
        ...numbered("GROUPS", "group"),
        ...numbered("WEIGHTS", "weight"),
        ...parseProperties(added).map(({ key, value }) => [key, value] as const),
      ],
      flags: variables
        .names(/^(KAFKA_(\w+_)?OPTS|EXTRA_ARGS)$/)
        .map((name) => variables.get(name) ?? ""),
      environment: { ZOETROPE_LOG_LEVEL: logLevelOf(get("LOG4J_ROOT_LOGLEVEL")) },
      demands: { ZOOKEEPER_SERVERS: servers.length > 1 && "ensemble" },
    };
  },
};

/**
 * The key of zoo.cfg that a variable sets, given its name without the prefix; undefined if none.
 */
function keyOf(name: string): string | undefined {
  const provider = /^AUTH_?PROVIDER_(\w+)$/.exec(name)?.[1];
  if (provider !== undefined) return `authProvider.${provider.toLowerCase()}`;

  return KEYS.get(normalize(name));
}
