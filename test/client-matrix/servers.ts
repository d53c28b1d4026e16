/** Starts the three servers of a deployment. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Authority } from "../../harness/processes/certificates.ts";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheLauncher, type ServerKind } from "../../harness/processes/launch.ts";
import { freePorts, HOST } from "../../harness/processes/ports.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import type { System } from "../../harness/processes/system.ts";
import { until } from "../../harness/processes/until.ts";
import type { Feature } from "./deployments.ts";

const SERVERS = 3;
const OBSERVER_ID = 3;

/** The conversation programs know this user too. */
export const SASL_USER = { username: "bob", password: "secret" };

/** A slow disk must not make a step late. */
const SETTINGS = ["maxSessionTimeout=30000", "maxClientCnxns=0", "forceSync=no"];

/** Writes the certificates and passwords of servers and clients into a directory. */
export function writeSecrets(directory: string): void {
  const authority = new Authority(directory);
  for (const name of ["server", "client"]) {
    authority.issue(name, `/CN=${name}`, { hosts: `DNS:localhost,IP:${HOST}` });
  }

  const { username, password } = SASL_USER;
  const login = "org.apache.zookeeper.server.auth.DigestLoginModule required";
  writeFileSync(join(directory, "password"), password);
  writeFileSync(
    join(directory, "jaas.conf"),
    `Server { ${login} user_${username}="${password}"; };
     Client { ${login} username="${username}" password="${password}"; };`,
  );
}

export class Servers implements AsyncDisposable {
  /** The server that all clients use: the observer if there is one, and otherwise a follower. */
  readonly entry: ServerProcess;

  /** Where that server accepts TLS. With port unification, this is its ordinary address. */
  readonly tlsAddress: string;

  /** The directory that `writeSecrets` has filled. */
  readonly secrets: string;

  readonly #ensemble: Ensemble;

  static async start(
    { kind, classPath }: System,
    features: readonly Feature[],
    secrets: string,
  ): Promise<Servers> {
    const hasObserver = features.includes("observer");
    const hasSecurePort = features.includes("TLS") && !features.includes("port unification");
    const securePorts = await freePorts(SERVERS);

    // Apache ZooKeeper reads the place of the passwords only from a system property. And its
    // newer releases refuse DIGEST-MD5 in FIPS mode, which is their default.
    const jaas = `-Djava.security.auth.login.config=${secrets}/jaas.conf`;
    const jvmArgs = ["-Xmx256m", "-XX:TieredStopAtLevel=1"];
    if (features.includes("SASL")) jvmArgs.push(jaas, "-Dzookeeper.fips-mode=false");

    const ensemble = await startEnsemble({
      servers: SERVERS,
      kind,
      observers: hasObserver ? [OBSERVER_ID] : [],
      settings: [...SETTINGS, ...features.flatMap((feature) => settingsOf(feature, kind, secrets))],
      ownSettings: ({ id }) => (hasSecurePort ? [`secureClientPort=${securePorts[id - 1]}`] : []),
      ...(kind === "apache" && { launcher: apacheLauncher(jvmArgs, classPath) }),
    });

    const entry = hasObserver ? ensemble.server(OBSERVER_ID) : (await ensemble.followers())[0]!;
    const tlsAddress = hasSecurePort ? `${HOST}:${securePorts[entry.id - 1]}` : entry.address;
    return new Servers(ensemble, entry, tlsAddress, secrets);
  }

  private constructor(
    ensemble: Ensemble,
    entry: ServerProcess,
    tlsAddress: string,
    secrets: string,
  ) {
    this.#ensemble = ensemble;
    this.entry = entry;
    this.tlsAddress = tlsAddress;
    this.secrets = secrets;
  }

  /** Kills the other servers, and waits until the clients' server is in read-only mode. */
  async loseQuorum(): Promise<void> {
    const others = this.#ensemble.running.filter((server) => server !== this.entry);
    await Promise.all(others.map((server) => server.kill()));
    await until("read-only mode", async () => (await this.entry.mode()) === "read-only");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#ensemble[Symbol.asyncDispose]();
  }
}

/** The lines of zoo.cfg that switch a feature on. */
function settingsOf(feature: Feature, kind: ServerKind, secrets: string): readonly string[] {
  const tls = [
    "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
    `ssl.keyStore.location=${secrets}/server.pem`,
    `ssl.trustStore.location=${secrets}/authority.pem`,
  ];

  const settings: Record<Feature, readonly string[]> = {
    TLS: tls,

    // Without a separate port for TLS, Apache ZooKeeper does not find this provider by itself.
    "port unification": [
      ...tls,
      "client.portUnification=true",
      "authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider",
    ],
    SASL: [
      "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      `java.security.auth.login.config=${secrets}/jaas.conf`,
    ],
    chroot: [],
    observer: [],
    "local sessions": ["localSessionsEnabled=true", "localSessionsUpgradingEnabled=true"],
    "read-only mode": ["readonlymode.enabled=true"],
    "Keeper's extensions": kind === "zoetrope" ? ["zoetrope.keeperExtensions=true"] : [],
  };
  return settings[feature];
}
