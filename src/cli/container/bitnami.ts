/**
 * Translates the environment variables of the image `bitnami/zookeeper` (ZOO_…), which Bitnami's
 * Helm chart sets too, into a server's settings, so that Zoetrope's image can replace that image.
 */
import { splitAtBlanks } from "../../common/blanks.ts";
import { readText } from "../../host/config/load-config.ts";
import { type Image, logLevelOf, refusal, type Setup, type Variables } from "./image.ts";

const DIGEST_MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required";

type Settings = Setup["settings"];
type Reader = ReturnType<typeof readerOf>;

export const bitnami: Image = {
  name: "bitnami",
  configFile: "/opt/bitnami/zookeeper/conf/zoo.cfg",
  overwrites: false,
  dataDir: "/bitnami/zookeeper/data",
  user: { uid: 1001, gid: 0 },

  setUp(variables) {
    const reader = readerOf(variables);
    const { get, isOn, list } = reader;

    const hasLogins = isOn("ZOO_ENABLE_AUTH");
    const hasQuorumLogins = isOn("ZOO_ENABLE_QUORUM_AUTH");
    const hasTls = isOn("ZOO_TLS_CLIENT_ENABLE");
    const hasQuorumTls = isOn("ZOO_TLS_QUORUM_ENABLE");
    const allowsAnonymous = isOn("ALLOW_ANONYMOUS_LOGIN");
    if (!hasLogins && !allowsAnonymous) {
      throw refusal(
        "Set ZOO_ENABLE_AUTH=yes, or set ALLOW_ANONYMOUS_LOGIN=yes to let " +
          "clients connect without authentication.",
      );
    }

    const port = get("ZOO_PORT_NUMBER") ?? "2181";
    const servers = serverSettings(list("ZOO_SERVERS"), port);

    // The JAAS file has a section for each side of each kind of login.
    const users = readUsers(reader, "ZOO_SERVER", { isRequired: hasLogins });
    const peers = readUsers(reader, "ZOO_QUORUM_SERVER", { isRequired: hasQuorumLogins });
    const client = readLogin(reader, "ZOO_CLIENT");
    const learner = readLogin(reader, "ZOO_QUORUM_LEARNER");

    let jaas = "";
    if (hasLogins) {
      jaas += jaasSection("Server", userOptions(users)) + jaasSection("Client", client);
    }
    if (hasQuorumLogins) {
      jaas += jaasSection("QuorumServer", userOptions(peers));
      jaas += jaasSection("QuorumLearner", learner);
    }

    // These belong to the health check and to Java. Reading them marks them as understood.
    for (const name of ["ZOO_HC_TIMEOUT", "ZOO_FIPS_MODE"]) get(name);

    return {
      myid: get("ZOO_SERVER_ID") ?? "1",
      settings: [
        ["dataDir", this.dataDir],
        ["dataLogDir", get("ZOO_DATA_LOG_DIR")],
        ["clientPort", port],
        ["tickTime", get("ZOO_TICK_TIME") ?? "2000"],
        ["initLimit", get("ZOO_INIT_LIMIT") ?? "10"],
        ["syncLimit", get("ZOO_SYNC_LIMIT") ?? "5"],
        ["preAllocSize", get("ZOO_PRE_ALLOC_SIZE")],
        ["snapCount", get("ZOO_SNAPCOUNT")],
        ["maxCnxns", get("ZOO_MAX_CNXNS")],
        ["maxClientCnxns", get("ZOO_MAX_CLIENT_CNXNS")],
        ["maxSessionTimeout", get("ZOO_MAX_SESSION_TIMEOUT") ?? "40000"],
        ["reconfigEnabled", `${isOn("ZOO_RECONFIG_ENABLED")}`],
        ["quorumListenOnAllIPs", `${isOn("ZOO_LISTEN_ALLIPS_ENABLED")}`],
        ["autopurge.purgeInterval", get("ZOO_AUTOPURGE_INTERVAL")],
        ["autopurge.snapRetainCount", get("ZOO_AUTOPURGE_RETAIN_COUNT")],
        ["4lw.commands.whitelist", get("ZOO_4LW_COMMANDS_WHITELIST") ?? "srvr, mntr"],
        ["admin.enableServer", `${isOn("ZOO_ENABLE_ADMIN_SERVER", true)}`],
        ["admin.serverPort", get("ZOO_ADMIN_SERVER_PORT_NUMBER")],
        ["peerType", get("ZOO_PEER_TYPE")],
        ...when(servers.length > 1, servers),
        ...when(isOn("ZOO_ENABLE_PROMETHEUS_METRICS"), [
          [
            "metricsProvider.className",
            "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
          ],
          ["metricsProvider.httpPort", get("ZOO_PROMETHEUS_METRICS_PORT_NUMBER")],
        ]),
        ...when(hasQuorumLogins, [
          ["quorum.auth.enableSasl", "true"],
          ["quorum.auth.learnerRequireSasl", "true"],
          ["quorum.auth.serverRequireSasl", "true"],
        ]),
        ...when(hasTls, [
          ["secureClientPort", get("ZOO_TLS_PORT_NUMBER") ?? "3181"],
          ["ssl.clientAuth", get("ZOO_TLS_CLIENT_AUTH")],
          ...storeSettings(reader, "ssl", "ZOO_TLS_CLIENT"),
        ]),
        ...when(hasQuorumTls, [
          ["sslQuorum", "true"],
          ["ssl.quorum.clientAuth", get("ZOO_TLS_QUORUM_CLIENT_AUTH")],
          ...storeSettings(reader, "ssl.quorum", "ZOO_TLS_QUORUM"),
        ]),
        ...freeFormSettings(variables),
      ],
      flags: [
        get("JVMFLAGS") ?? "",
        ...(hasLogins && !allowsAnonymous ? ["-Dzookeeper.sessionRequireClientSASLAuth=true"] : []),
      ],
      ...(jaas === "" ? {} : { jaas }),
      ...(hasLogins ? { owners: users } : {}),
      environment: {
        ZK_SERVER_HEAP: get("ZOO_HEAP_SIZE"),
        ZOETROPE_LOG_LEVEL: logLevelOf(get("ZOO_LOG_LEVEL")),
      },
      demands: {
        ZOO_SERVERS: servers.length > 1 && "ensemble",
        ZOO_ENABLE_AUTH: hasLogins && (allowsAnonymous ? "logins" : "onlyLogins"),
        ZOO_ENABLE_QUORUM_AUTH: hasQuorumLogins && "quorumLogins",
        ZOO_TLS_CLIENT_ENABLE: hasTls && "tls",
        ZOO_TLS_QUORUM_ENABLE: hasQuorumTls && "quorumTls",
      },
    };
  },
};

/**
 * The settings, if the condition holds. The caller has read their variables in either case, so that
 * these count as understood even if their feature is off.
 */
function when(condition: boolean, settings: Settings): Settings {
  return condition ? settings : [];
}

/** The `server.N` lines for entries like host:2888:3888[:observer][::id]. Ids default to 1, 2, … */
function serverSettings(entries: readonly string[], clientPort: string): Settings {
  return entries.map((entry, at) => {
    const [, address, id = at + 1] =
      /^(\S+:\d+:\d+(?::observer|:participant)?)(?:::(\d+))?$/.exec(entry) ?? [];
    if (address === undefined) {
      throw refusal(
        `The entry "${entry}" in ZOO_SERVERS is wrong; expected host:2888:3888[:observer][::id].`,
      );
    }
    return [`server.${id}`, `${address};${clientPort}`];
  });
}

/** The key store and trust store, such as ssl.keyStore.type from ZOO_TLS_CLIENT_KEYSTORE_TYPE. */
function storeSettings({ get }: Reader, keyPrefix: string, variablePrefix: string): Settings {
  return ["keyStore", "trustStore"].flatMap((store): Settings => {
    const variable = `${variablePrefix}_${store.toUpperCase()}`;
    return [
      [`${keyPrefix}.${store}.location`, get(`${variable}_FILE`)],
      [`${keyPrefix}.${store}.password`, get(`${variable}_PASSWORD`)],
      [`${keyPrefix}.${store}.type`, get(`${variable}_TYPE`)],
    ];
  });
}

/** Any key can be set by a variable: ZOO_CFG_admin_serverPort sets admin.serverPort. */
function freeFormSettings(variables: Variables): Settings {
  return variables.names(/^ZOO_CFG_(?!EXTRA$)/).map((name) => {
    const key = name.slice("ZOO_CFG_".length).replaceAll("_", ".");
    return [key, variables.get(name)];
  });
}

/** The passwords by user name, from the two lists PREFIX_USERS and PREFIX_PASSWORDS. */
function readUsers(
  { list }: Reader,
  prefix: string,
  { isRequired }: { readonly isRequired: boolean },
): Map<string, string> {
  const names = list(`${prefix}_USERS`);
  const passwords = list(`${prefix}_PASSWORDS`);
  if (isRequired && (names.length === 0 || names.length !== passwords.length)) {
    throw refusal(
      `${prefix}_USERS must name users, ` +
        `and ${prefix}_PASSWORDS must have a password for each of them.`,
    );
  }

  return new Map(names.map((name, at) => [name, passwords[at]!]));
}

/** The JAAS options of the side that logs in. */
function readLogin({ get }: Reader, prefix: string) {
  return { username: get(`${prefix}_USER`), password: get(`${prefix}_PASSWORD`) };
}

/** The JAAS options of the side that checks logins: `user_NAME="password"` for each user. */
function userOptions(users: ReadonlyMap<string, string>): Record<string, string> {
  return Object.fromEntries([...users].map(([name, password]) => [`user_${name}`, password]));
}

/** Functions that read a variable by Bitnami's conventions: as a text, a switch or a list. */
function readerOf(variables: Variables) {
  // The variable NAME_FILE names a file that has the value of NAME, such as a mounted secret.
  const get = (name: string): string | undefined => {
    const value = variables.get(name);
    const file = variables.get(`${name}_FILE`);
    return file === undefined ? value : readText(file, `file of ${name}_FILE`).trim() || undefined;
  };

  const isOn = (name: string, byDefault = false): boolean => {
    const value = get(name)?.toLowerCase() ?? `${byDefault}`;
    if (!/^(yes|true|1|no|false|0)$/.test(value)) {
      throw refusal(`${name}=${value} is wrong; expected yes or no.`);
    }
    return /^(yes|true|1)$/.test(value);
  };

  const list = (name: string): string[] => splitAtBlanks(get(name)?.replace(/[,;]/g, " ") ?? "");

  return { get, isOn, list };
}

/** A section of a JAAS file for DIGEST-MD5. Options without a value are left out. */
function jaasSection(name: string, options: Readonly<Record<string, string | undefined>>): string {
  const lines = Object.entries(options).flatMap(([key, value]) =>
    value === undefined ? [] : [`\n  ${JSON.stringify(key)}=${JSON.stringify(value)}`],
  );
  return `${name} {\n  ${DIGEST_MODULE}${lines.join("")};\n};\n`;
}
