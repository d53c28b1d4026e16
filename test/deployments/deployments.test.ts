/**
 * The real image with the users, variables, volumes and probes of our manifest, and of files for
 * the images that it replaces.
 */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { Authority } from "../../harness/processes/certificates.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath } from "../../harness/processes/installed.ts";
import { casesInTurn } from "../../harness/shard.ts";
import { connect } from "../../src/client/index.ts";
import { type Container, Deployment, type Service } from "./deployment.ts";
import { Engine } from "./engine.ts";
import { hasHelm, render } from "./helm.ts";
import { buildImages, canRunContainers, type Target } from "./image.ts";
import { statefulSet } from "./stateful-set.ts";

const file = (name: string) => inCheckout(`test/deployments/files/${name}`);
const MOUNTED = `${file("conf")}:/conf:ro`;
const shell = (container: Container | undefined, ...args: string[]) =>
  container!.exec("zkCli.sh", ...args);
const anonymously = (container: Container | undefined, ...args: string[]) =>
  container!.exec("zoetrope", "cli", ...args);

function single(
  target: Target,
  environment: Readonly<Record<string, string>>,
  ...volumes: string[]
): Service {
  return { image: `zoetrope:${target}`, environment, volumes };
}

/**
 * Makes the folders that stand for the Secrets `certificate` and `users`. The second also has the
 * login of a client.
 */
async function createSecrets(directory: string, hosts: readonly string[]): Promise<void> {
  const certificate = join(directory, "certificate");
  mkdirSync(certificate);
  const authority = new Authority(certificate);
  authority.issue("tls-combined", "/CN=zk", { hosts: hosts.map((host) => `DNS:${host}`).join() });
  cpSync(authority.certificate, join(certificate, "ca.crt"));

  const users = join(directory, "users");
  mkdirSync(users);
  writeFileSync(join(users, "users"), "ann=secret\n");
  writeFileSync(
    join(users, "client.conf"),
    "Client { org.apache.zookeeper.server.auth.DigestLoginModule required " +
      'username="ann" password="secret"; };',
  );

  await execa("chmod", ["-R", "a+rX", certificate, users]);
}

describe.skipIf(!canRunContainers)("deployments (needs Linux, root)", () => {
  let engine: Engine;

  beforeAll(async () => {
    engine = new Engine(mkdtempSync(join(tmpdir(), "zoetrope-image-")));
    await buildImages(engine);
    await engine.start();
  }, 1_200_000);

  afterAll(async () => {
    await engine[Symbol.asyncDispose]();
    rmSync(engine.directory, { recursive: true, force: true, maxRetries: 5 });
  });

  /** Writes through the first server, replaces all containers, and reads through the last. */
  async function survives(
    deployment: Deployment,
    specs: string | readonly Service[],
    ...server: string[]
  ) {
    await deployment.replace(specs);
    await deployment.ready();
    expect(
      await shell(deployment.containers[0], ...server, "create", "/kept", "before"),
    ).toMatchObject({ ok: true });
    expect(await deployment.containers[0]!.exec("zkCleanup.sh", "-n", "3")).toMatchObject({
      ok: true,
    });

    await deployment.replace(specs);
    await deployment.ready();
    expect((await shell(deployment.containers.at(-1), ...server, "get", "/kept")).output).toContain(
      "before",
    );

    const modes = await Promise.all(
      deployment.containers.map((it) => it.exec("zkServer.sh", "status")),
    );
    const expected = modes.length === 1 ? ["standalone"] : ["follower", "follower", "leader"];
    expect(modes.map(({ output }) => /Mode: (\w+)/.exec(output)?.[1]).sort()).toEqual(expected);
  }

  const DEPLOYMENTS: [string, (at: string) => string | readonly Service[]][] = [
    ["our manifest", (at: string) => statefulSet(inCheckout("deploy/kubernetes.yaml"), at)],
    [
      "a manifest with its own command and volume",
      (at: string) => statefulSet(file("own-command.yaml"), at),
    ],
    ["the official image", () => file("official.yaml")],
    ["the official image with mounted settings", () => file("official-mounted.yaml")],
    [
      "root without capabilities",
      () => [{ ...single("official", {}, "data:/data", "log:/datalog"), cap_drop: ["ALL"] }],
    ],
  ];
  test.each(casesInTurn(DEPLOYMENTS))("%s keeps its data", async (_, specs) => {
    await using deployment = new Deployment(engine);
    await survives(deployment, specs(deployment.directory));
  });

  test.skipIf(!hasHelm)(
    "our chart with TLS and logins keeps its data through a rolling update (needs conda-forge)",
    async () => {
      await using deployment = new Deployment(engine);
      const hosts = [0, 1, 2].map((at) => `zoetrope-${at}.zoetrope-servers`);
      await createSecrets(deployment.directory, hosts);

      const podsWith = async (tls: object) => {
        const manifest = join(deployment.directory, "manifest.yaml");
        const values = { tls: { secret: "certificate", ...tls }, logins: { secret: "users" } };
        writeFileSync(manifest, await render(values));
        return statefulSet(manifest, deployment.directory);
      };
      const TLS = ["-Dzookeeper.client.secure=true", "-Dssl.trustStore.location=/tls/ca.crt"];
      const CERTIFICATE = "-Dssl.keyStore.location=/tls/tls-combined.pem";
      const LOGIN = "-Djava.security.auth.login.config=/logins/client.conf";
      const cli = (container: Container, at: number, ...args: string[]) =>
        container.exec("zoetrope", "cli", "-server", `${hosts[at]}:2281`, ...TLS, ...args);

      await deployment.replace(await podsWith({ keepPlainPort: true }));
      for (const container of deployment.containers) await container.healthy();
      const first = deployment.containers[0]!;
      expect(await anonymously(first, LOGIN, "create", "/before")).toMatchObject({ ok: true });
      expect(await anonymously(first, "ls", "/")).toMatchObject({ ok: false });

      // Clients and servers are met with TLS, and are not served without a certificate.
      for (const port of [2281, 3888]) {
        const probe = `echo srvr | timeout 20 openssl s_client -quiet -connect localhost:${port}`;
        const { output } = await first.exec("sh", "-c", probe);
        expect(output).toMatch(/CN ?= ?zk/);
        expect(output).not.toContain("Mode");
      }
      expect(await cli(first, 0, CERTIFICATE, LOGIN, "create", "/tls")).toMatchObject({ ok: true });

      // The update closes the plain port, and admits clients without a certificate. A pod that had
      // lost its volume would get the nodes from the others, so the volumes are marked too.
      for (const container of deployment.containers) await container.exec("touch", "/data/mark");
      await deployment.roll(await podsWith({ clientAuth: "none" }), async (container, at) => {
        expect(await container.exec("ls", "/data/mark")).toMatchObject({ ok: true });
        expect(await cli(container, at, LOGIN, "create", `/during${at}`)).toMatchObject({
          ok: true,
        });
      });

      const updated = deployment.containers[0]!;
      expect((await cli(updated, 0, LOGIN, "ls", "/")).output).toContain(
        "[before, during0, during1, during2, tls, zookeeper]",
      );
      expect(await updated.exec("nc", "-z", "localhost", "2181")).toMatchObject({ ok: false });
      expect((await updated.exec("curl", "-s", "localhost:7000/metrics")).output).toContain(
        "znode_count",
      );
    },
  );

  test("Bitnami's image keeps its data, and keeps out who does not log in", async () => {
    await using deployment = new Deployment(engine);
    await survives(deployment, file("bitnami.yaml"));
    const [first] = deployment.containers;
    expect(await anonymously(first, "get", "/kept")).toMatchObject({ ok: false });
    await expect
      .poll(async () => (await shell(first, "getAcl", "/")).output)
      .toMatch(/'sasl,'kafka.*'sasl,'solr/s);
  });

  test("with ALLOW_ANONYMOUS_LOGIN beside ZOO_ENABLE_AUTH, the ACL of the root keeps them out", async () => {
    await using deployment = new Deployment(engine);
    const logins = {
      ZOO_ENABLE_AUTH: "yes",
      ZOO_SERVER_USERS: "ann",
      ZOO_SERVER_PASSWORDS: "secret",
    };
    await deployment.replace([single("bitnami", { ...logins, ALLOW_ANONYMOUS_LOGIN: "yes" })]);
    await deployment.ready();
    await expect
      .poll(async () => (await anonymously(deployment.containers[0], "ls", "/")).output)
      .toContain("Insufficient permission");
  });

  test("Confluent's image keeps its data, its port and its users", async () => {
    await using deployment = new Deployment(engine);
    await survives(deployment, file("confluent.yaml"), "-server", "localhost:32181");
    const options = "KAFKA_OPTS=-Djava.security.auth.login.config=/tmp/client.conf";
    const script =
      "grep Client /etc/kafka/secrets/jaas.conf >/tmp/client.conf; " +
      `${options} zookeeper-shell localhost:32181 whoami`;
    expect((await deployment.containers[1]!.exec("bash", "-c", script)).output).toContain(
      "sasl: kafka",
    );
  });

  test.each(["1001:1001", "0:0"])(
    "Bitnami's chart serves an existing volume as user %s",
    async (user) => {
      await using deployment = new Deployment(engine);
      const data = join(deployment.directory, "data-zk-0/data");

      {
        await using before = await startEnsemble({
          servers: 1,
          kind: apacheClassPath === null ? "zoetrope" : "apache",
        });
        const zk = connect(before.addresses);
        await zk.create("/old", "from Apache");
        await zk.close();
        await before.killAll();
        cpSync(join(before.server(1).dataDir, "version-2"), join(data, "version-2"), {
          recursive: true,
        });
      }

      await execa("chown", ["-R", "1001:1001", join(deployment.directory, "data-zk-0")]);

      await survives(
        deployment,
        statefulSet(file("bitnami-chart.yaml"), deployment.directory).map((spec) => ({
          ...spec,
          user,
        })),
      );
      expect((await shell(deployment.containers[0], "get", "/old")).output).toContain(
        "from Apache",
      );
      expect(statSync(join(data, "myid")).uid).toBe(1001);
    },
  );

  test("Bitnami's chart makes its stores with openssl and keytool, and serves with TLS", async () => {
    await using deployment = new Deployment(engine);
    const certificates = join(deployment.directory, "certs");
    mkdirSync(certificates);
    new Authority(certificates, "ca").issue("tls", "/CN=zk", { hosts: "DNS:localhost" });
    await execa("chown", ["-R", "1001", certificates]);

    const stores = {
      KEYSTORE_FILE: "/tmp/key.jks",
      KEYSTORE_PASSWORD: "secret",
      TRUSTSTORE_FILE: "/tmp/trust.jks",
      ENABLE: "true",
    };
    const env = Object.fromEntries(
      Object.entries(stores).map(([name, value]) => [`ZOO_TLS_CLIENT_${name}`, value]),
    );
    const script = `openssl pkcs12 -export -in /certs/tls.crt -inkey /certs/tls.key \
-passout pass:secret -out /tmp/key.p12
      keytool -importkeystore -srckeystore /tmp/key.p12 -srcstoretype PKCS12 \
-destkeystore /tmp/key.jks
      keytool -import -file /certs/ca.pem -keystore /tmp/trust.jks -noprompt
      chmod a+r /tmp/*.jks; exec /entrypoint.sh /run.sh`;

    await deployment.replace([
      {
        ...single("bitnami", { ...env, ALLOW_ANONYMOUS_LOGIN: "yes" }, `${certificates}:/certs`),
        entrypoint: ["bash", "-ec", script],
      },
    ]);
    await deployment.ready();

    const ask = async (options: string) =>
      (
        await deployment.containers[0]!.exec(
          "sh",
          "-c",
          `echo srvr | openssl s_client -quiet -connect localhost:3181 ${options}`,
        )
      ).output;
    expect(await ask("-cert /certs/tls.pem")).toContain("Mode: standalone");
    expect(await ask("")).not.toContain("Mode");
  });

  test("Stackable's operator starts the server with its own command", async () => {
    await using deployment = new Deployment(engine);
    const entrypoint = ["bash", "-c", "exec bin/zkServer.sh start-foreground /conf/zoo.cfg"];
    await deployment.replace([
      {
        ...single("stackable", { SERVER_JVMFLAGS: "-javaagent:/jmx.jar=9505" }, MOUNTED),
        tmpfs: "/data:mode=777",
        entrypoint,
      },
    ]);

    await expect
      .poll(() => shell(deployment.containers[0], "create", "/node"))
      .toMatchObject({ ok: true });
    expect(await deployment.containers[0]!.log()).toContain(
      "are for Java, and have no effect: -javaagent:/jmx.jar.",
    );
  });

  const logins = { ZOO_ENABLE_AUTH: "yes", ZOO_SERVER_USERS: "ann" };
  const PROTECT = "sessionRequireClientSASLAuth=true";
  const CONF = "/opt/bitnami/zookeeper/conf";
  const cfg = `dataDir=/tmp/data\nclientPort=2181\n${PROTECT}`;
  const confluent = { ZOOKEEPER_CLIENT_PORT: "2181" };
  const inShell = (script: string) => ({
    command: ["bash", "-ec", `cd /etc/confluent/docker; ${script}`],
  });

  test.each<[string, Service, Record<string, string>]>([
    [
      "Bitnami's zoo.cfg",
      { image: "zoetrope:bitnami", environment: { ALLOW_ANONYMOUS_LOGIN: "yes" } },
      { [`${CONF}/zoo.cfg`]: cfg },
    ],
    [
      "a zoo.cfg that --config names",
      { command: ["bin/zkServer.sh", "--config", "/zk", "start-foreground"] },
      { "/zk/zoo.cfg": cfg },
    ],
    ["JAVA_TOOL_OPTIONS", { environment: { JAVA_TOOL_OPTIONS: `-Dzookeeper.${PROTECT}` } }, {}],
    [
      "KAFKA_JMX_OPTS",
      {
        image: "zoetrope:confluent",
        environment: { ...confluent, KAFKA_JMX_OPTS: `-Dzookeeper.${PROTECT}` },
      },
      {},
    ],
    [
      "ZOO_ENABLE_AUTH beside a java.env",
      { image: "zoetrope:bitnami", environment: { ...logins, ZOO_SERVER_PASSWORDS: "a" } },
      { [`${CONF}/java.env`]: "JVMFLAGS=; SERVER_JVMFLAGS=" },
    ],
    [
      "a line added after configure",
      {
        image: "zoetrope:confluent",
        environment: confluent,
        ...inShell(`./configure; echo ${PROTECT} >>/etc/kafka/zookeeper.properties; exec ./launch`),
      },
      {},
    ],
    [
      "a line added to the template",
      {
        image: "zoetrope:confluent",
        environment: confluent,
        ...inShell(`echo ${PROTECT} >>zookeeper.properties.template; exec ./run`),
      },
      {},
    ],
  ])("%s keeps clients out, also at the second start", async (_, more, files) => {
    await using deployment = new Deployment(engine);

    const volumes = Object.entries(files).map(([at, text]) => {
      writeFileSync(join(deployment.directory, "file"), text);
      return `${deployment.directory}/file:${at}:ro`;
    });

    for (const _ of [1, 2]) {
      await deployment.replace([{ ...single("official", {}), ...more, volumes }]);
      const [container] = deployment.containers;
      await expect
        .poll(
          async () => (await container!.exec("sh", "-c", "echo srvr | nc localhost 2181")).output,
        )
        .toContain("Mode");
      expect(await anonymously(container, "ls", "/")).toMatchObject({ ok: false });
    }
  });

  const three = "a:2888:3888,b:2888:3888,c:2888:3888";
  test.each<[string, Service]>([
    [
      "ZOO_SERVER_PASSWORDS_FILE /missing",
      single("bitnami", { ...logins, ZOO_SERVER_PASSWORDS_FILE: "/missing" }),
    ],
    ["does not know these: ZOOKEEPER_SERVERS", single("official", { ZOOKEEPER_SERVERS: three })],
    ["must have a password for each", single("bitnami", logins)],
    ["ALLOW_ANONYMOUS_LOGIN=yes to let", single("bitnami", {}, "data:/bitnami")],
    [
      "expected yes or no",
      single("bitnami", { ALLOW_ANONYMOUS_LOGIN: "yes", ZOO_TLS_CLIENT_ENABLE: "on" }),
    ],
    [
      "does not know these: ZOO_MY_ID",
      single("bitnami", { ALLOW_ANONYMOUS_LOGIN: "yes", ZOO_SERVERS: three, ZOO_MY_ID: "2" }),
    ],
    [
      "does not know these: ZOOKEEPER_DATA_DIR",
      single("confluent", { ZOOKEEPER_CLIENT_PORT: "2181", ZOOKEEPER_DATA_DIR: "/mnt" }),
    ],
    ["does not know these: ZOO_SSL_ENABLED", single("official", { ZOO_SSL_ENABLED: "true" })],
    [
      "Set ZOOKEEPER_SERVER_ID",
      single("confluent", {
        ZOOKEEPER_CLIENT_PORT: "2181",
        ZOOKEEPER_SERVERS: three.replaceAll(",", ";"),
      }),
    ],
    [
      "The variable ZOO_SERVERS is set, but",
      single("official", { ZOO_SERVERS: "server.1=a:2:3 server.2=b:2:3" }, MOUNTED),
    ],
    [
      "zookeeper.properties is read-only",
      single("confluent", confluent, `${file("conf/zoo.cfg")}:/etc/kafka/zookeeper.properties:ro`),
    ],
    ["outside the volume at /bitnami", single("official", {}, "data:/bitnami")],
    [
      "outside the volume at /var/lib/zookeeper",
      single("confluent", confluent, "data:/var/lib/zookeeper"),
    ],
  ])("the start stops with: %s", async (sentence, spec) => {
    await using deployment = new Deployment(engine);
    await deployment.replace([spec]);
    const [container] = deployment.containers;
    await expect.poll(() => container!.log()).toContain(sentence);
    expect(await container!.exitCode()).toBe(1);
  });

  test("Confluent's start script has default settings", async () => {
    await using deployment = new Deployment(engine);
    await deployment.replace([
      {
        ...single("confluent", {}),
        command: "zookeeper-server-start /etc/kafka/zookeeper.properties",
      },
    ]);
    await expect.poll(() => shell(deployment.containers[0], "ls", "/")).toMatchObject({ ok: true });
  });

  test("a server does not start empty beside the data of another image", async () => {
    await using deployment = new Deployment(engine);
    await deployment.replace([
      single("bitnami", { ALLOW_ANONYMOUS_LOGIN: "yes" }, "data:/bitnami"),
    ]);
    await deployment.ready();
    await deployment.replace([single("official", {}, "data:/bitnami")]);
    await expect
      .poll(() => deployment.containers[0]!.log())
      .toContain("There is data in /bitnami/zookeeper/data");
  });
});

test("systemd restarts a server after every failure", () => {
  const unit = readFileSync(inCheckout("deploy/zoetrope.service"), "utf8");
  expect(unit.match(/^(Restart\w*|SuccessExitStatus)=.*/gm)).toEqual([
    "Restart=on-failure",
    "RestartSec=2",
  ]);
});
