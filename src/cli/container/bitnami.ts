/** The variables of the image `bitnami/zookeeper`, which its Helm chart sets too. */
import { readText } from "../../host/config/load-config.ts";
import { type Image, logLevelOf, refusal, type Setup, type Variables } from "./image.ts";

const DIGEST_MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required";

export const bitnami: Image = {
  name: "bitnami",
  configFile: "/opt/bitnami/zookeeper/conf/zoo.cfg",
  overwrites: false,
  dataDir: "/bitnami/zookeeper/data",
  user: { uid: 1001, gid: 0 },

  setUp(variables) {
    const { get, isOn, list } = readerOf(variables);
    const hasLogins = isOn("ZOO_ENABLE_AUTH");
    const hasQuorumLogins = isOn("ZOO_ENABLE_QUORUM_AUTH");
    const hasTls = isOn("ZOO_TLS_CLIENT_ENABLE");
    const hasQuorumTls = isOn("ZOO_TLS_QUORUM_ENABLE");
    const admitsAll = isOn("ALLOW_ANONYMOUS_LOGIN");
    if (!hasLogins && !admitsAll) {
      throw refusal("Set ZOO_ENABLE_AUTH=yes, or ALLOW_ANONYMOUS_LOGIN=yes to let everybody in.");
    }
    const port = get("ZOO_PORT_NUMBER") ?? "2181";
    const servers = list("ZOO_SERVERS").map((server, at) => {
      const [, address, id = at + 1] =
        /^(\S+:\d+:\d+(?::observer|:participant)?)(?:::(\d+))?$/.exec(server) ?? [];
      if (address === undefined) {
        throw refusal(`ZOO_SERVERS has "${server}"; expected host:2888:3888[:observer][::id].`);
      }
      return [`server.${id}`, `${address};${port}`] as const;
    });
    const when = (isSet: boolean, settings: Setup["settings"]) => (isSet ? settings : []);
    const tls = (key: string, prefix: string): Setup["settings"] => [
      [
        `${key}.clientAuth`,
        get(key === "ssl" ? "ZOO_TLS_CLIENT_AUTH" : "ZOO_TLS_QUORUM_CLIENT_AUTH"),
      ],
      ...["keyStore", "trustStore"].flatMap((store): Setup["settings"] => [
        [`${key}.${store}.location`, get(`${prefix}_${store.toUpperCase()}_FILE`)],
        [`${key}.${store}.password`, get(`${prefix}_${store.toUpperCase()}_PASSWORD`)],
        [`${key}.${store}.type`, get(`${prefix}_${store.toUpperCase()}_TYPE`)],
      ]),
    ];
    const usersOf = (prefix: string, isNeeded: boolean) => {
      const names = list(`${prefix}_USERS`);
      const passwords = list(`${prefix}_PASSWORDS`);
      if (isNeeded && (names.length === 0 || names.length !== passwords.length)) {
        throw refusal(
          `${prefix}_USERS must name users, ` +
            `and ${prefix}_PASSWORDS must have a password for each of them.`,
        );
      }
      return new Map(names.map((name, at) => [name, passwords[at]!]));
    };
    const users = usersOf("ZOO_SERVER", hasLogins);
    const servesPeers = usersOf("ZOO_QUORUM_SERVER", hasQuorumLogins);
    const loginOf = (prefix: string) => ({
      username: get(`${prefix}_USER`),
      password: get(`${prefix}_PASSWORD`),
    });
    const client = loginOf("ZOO_CLIENT");
    const learner = loginOf("ZOO_QUORUM_LEARNER");
    const listed = (some: typeof users) =>
      Object.fromEntries([...some].map(([name, password]) => [`user_${name}`, password]));
    const jaas = [
      ...(hasLogins ? [jaasSection("Server", listed(users)), jaasSection("Client", client)] : []),
      ...(hasQuorumLogins
        ? [jaasSection("QuorumServer", listed(servesPeers)), jaasSection("QuorumLearner", learner)]
        : []),
    ].join("");
    // These belong to the health check, and to Java.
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
        ...when(
          hasQuorumLogins,
          ["enableSasl", "learnerRequireSasl", "serverRequireSasl"].map((key) => [
            `quorum.auth.${key}`,
            "true",
          ]),
        ),
        ...when(hasTls, [
          ["secureClientPort", get("ZOO_TLS_PORT_NUMBER") ?? "3181"],
          ...tls("ssl", "ZOO_TLS_CLIENT"),
        ]),
        ...when(hasQuorumTls, [["sslQuorum", "true"], ...tls("ssl.quorum", "ZOO_TLS_QUORUM")]),
        ...variables
          .names(/^ZOO_CFG_(?!EXTRA$)/)
          .map(
            (name) =>
              [name.slice("ZOO_CFG_".length).replaceAll("_", "."), variables.get(name)] as const,
          ),
      ],
      flags: [
        get("JVMFLAGS") ?? "",
        ...(hasLogins && !admitsAll ? ["-Dzookeeper.sessionRequireClientSASLAuth=true"] : []),
      ],
      ...(jaas === "" ? {} : { jaas }),
      ...(hasLogins ? { owners: users } : {}),
      environment: {
        ZK_SERVER_HEAP: get("ZOO_HEAP_SIZE"),
        ZOETROPE_LOG_LEVEL: logLevelOf(get("ZOO_LOG_LEVEL")),
      },
      demands: {
        ZOO_SERVERS: ({ standalone }) => !standalone || servers.length < 2,
        ZOO_ENABLE_AUTH: ({ saslUsers, kerberos, enforcedAuthSchemes }) =>
          !hasLogins ||
          ((saslUsers ?? kerberos) !== null && (admitsAll || enforcedAuthSchemes.length > 0)),
        ZOO_ENABLE_QUORUM_AUTH: ({ quorumAuth }) => !hasQuorumLogins || quorumAuth !== null,
        ZOO_TLS_CLIENT_ENABLE: (config) =>
          !hasTls || config.secureClientPort !== null || config.clientPortUnification,
        ZOO_TLS_QUORUM_ENABLE: (config) =>
          !hasQuorumTls || config.sslQuorum || config.portUnification,
      },
    };
  },
};

function readerOf(variables: Variables) {
  /** NAME_FILE names a file with the value. */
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
  return {
    get,
    isOn,
    list: (name: string) =>
      get(name)
        ?.split(/[\s,;]+/)
        .filter(Boolean) ?? [],
  };
}

function jaasSection(name: string, options: Readonly<Record<string, string | undefined>>): string {
  const lines = Object.entries(options).flatMap(([key, value]) =>
    value === undefined ? [] : [`\n  ${JSON.stringify(key)}=${JSON.stringify(value)}`],
  );
  return `${name} {\n  ${DIGEST_MODULE}${lines.join("")};\n};\n`;
}
