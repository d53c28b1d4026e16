/**
 * Servers that use TLS between each other, including Apache's, and a migration to TLS without
 * losing the quorum.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect as connectPlain } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { Authority, openssl } from "../../harness/processes/certificates.ts";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep, until } from "../../harness/processes/until.ts";
import { connect } from "../../src/client/index.ts";

/**
 * The steps from Apache's administrator's guide, with a rolling restart for each: sslQuorum,
 * portUnification.
 */
const STEPS = {
  takesBoth: [false, true],
  connectsSecurely: [true, true],
  onlySecure: [true, false],
} as const;

describe.skipIf(!openssl)(`servers with TLS between them${unless(openssl, "openssl")}`, () => {
  let directory: string;
  let authority: Authority;
  let certificate: string;

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "zoetrope-tls-"));
    authority = new Authority(directory);
    certificate = authority.issue("server", "/CN=server", { hosts: "IP:127.0.0.1" });
  });

  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  const stores = (pem = certificate) => [
    `ssl.quorum.keyStore.location=${pem}`,
    `ssl.quorum.trustStore.location=${authority.certificate}`,
  ];

  function set(server: ServerProcess, step: keyof typeof STEPS): void {
    const [sslQuorum, portUnification] = STEPS[step];
    server.set("sslQuorum", String(sslQuorum));
    server.set("portUnification", String(portUnification));
  }

  async function restart(
    ensemble: Ensemble,
    server: ServerProcess,
    step: keyof typeof STEPS,
  ): Promise<void> {
    await server.stop();
    set(server, step);
    server.start();
    await ensemble.serves().catch((error: Error) => {
      throw new Error(`${server.id} to ${step}: ${error.message}\n${ensemble.logs}`);
    });
    const zk = connect(ensemble.addresses, { sessionTimeoutMs: 15_000 });
    await zk.create(`/${server.id}-${step}`, null);
    await zk.close();
  }

  const apache = apacheClassPath !== null;
  test.skipIf(!apache)(
    `are changed to TLS by rolling restarts, including one of Apache's${unless(apache, "Apache ZooKeeper")}`,
    async () => {
      const kind = ["zoetrope", "zoetrope", "apache"] as const;
      await using ensemble = await startEnsemble({
        servers: 3,
        kind,
        settings: ["tickTime=1000", ...stores()],
        start: false,
      });

      // Half-way through the migration: one server still connects without TLS.
      set(ensemble.server(1), "takesBoth");
      set(ensemble.server(2), "connectsSecurely");
      set(ensemble.server(3), "connectsSecurely");

      ensemble.startAll();
      await ensemble.serves();

      await restart(ensemble, ensemble.server(1), "connectsSecurely");
      for (const server of ensemble.servers) await restart(ensemble, server, "onlySecure");
    },
  );

  test.skipIf(!apache)(
    `log in to each other over TLS, including one of Apache's${unless(apache, "Apache ZooKeeper")}`,
    async () => {
      const jaas = (name: string, password: string): string => {
        const module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
        const file = join(directory, name);
        writeFileSync(
          file,
          `QuorumServer { ${module} user_zk="pw"; }; ` +
            `QuorumLearner { ${module} username="zk" password="${password}"; };`,
        );
        return file;
      };
      const right = jaas("right.conf", "pw");
      vi.stubEnv(
        "JAVA_TOOL_OPTIONS",
        `-Djava.security.auth.login.config=${right} -Dzookeeper.fips-mode=false`,
      );
      onTestFinished(() => void vi.unstubAllEnvs());

      const logins = ["enableSasl", "learnerRequireSasl", "serverRequireSasl"].map(
        (key) => `quorum.auth.${key}=true`,
      );
      const settings = [
        "tickTime=1000",
        ...stores(),
        ...logins,
        `java.security.auth.login.config=${right}`,
      ];
      const kind = ["zoetrope", "zoetrope", "apache"] as const;

      await using ensemble = await startEnsemble({ servers: 3, kind, settings, start: false });
      for (const server of ensemble.servers) set(server, "onlySecure");
      ensemble.startAll();
      await ensemble.serves();

      // The server with the higher id must open the election connection, and so must log in. The
      // other way round, that would depend on who connects first, and on who leads.
      const [first, second] = ensemble.servers as [ServerProcess, ServerProcess];
      await second.kill();
      await ensemble.leader();
      second.set("java.security.auth.login.config", jaas("wrong.conf", "guess"));
      second.start();
      await until("the refusal", () => first.log.includes('SASL user "zk" has a wrong password'));
      expect(await second.mode()).toBeNull();
    },
  );

  test("wait for a frozen voter while they are empty, although its handshake times out", async () => {
    const settings = [...stores(), "sslQuorum=true"];
    await using ensemble = await startEnsemble({ servers: 3, settings, start: false });
    const [frozen, ...added] = ensemble.servers as [ServerProcess, ...ServerProcess[]];
    frozen.start();
    await until("its recovery", () => frozen.log.includes("REPLAYED"));
    await sleep(1000);
    frozen.pause();

    for (const server of added) server.start();
    await until("the timeouts", () => added.every(({ log }) => log.includes("no response within")));
    await sleep(3000);
    expect(await Promise.all(added.map((server) => server.mode()))).toEqual([null, null]);

    frozen.resume();
    await ensemble.serves();
  });

  test("refuse plain connections and connections without a trusted certificate", async () => {
    const unknown = new Authority(directory, "unknown").issue("foreign", "/CN=foreign", {
      hosts: "IP:127.0.0.1",
    });
    const elsewhere = authority.issue("elsewhere", "/CN=elsewhere", { hosts: "IP:192.0.2.1" });
    await using ensemble = await startEnsemble({ servers: 3, settings: stores(), start: false });
    for (const server of ensemble.servers) set(server, "onlySecure");
    const [first, second, third] = ensemble.servers as [
      ServerProcess,
      ServerProcess,
      ServerProcess,
    ];

    first.declareNew();
    for (const [pem, message] of [
      [unknown, 'its certificate for "foreign" was rejected'],
      [elsewhere, "it was issued for IP Address:192.0.2.1, not for 127.0.0.1"],
    ] as const) {
      third.set("ssl.quorum.keyStore.location", pem);
      ensemble.startAll();
      await Promise.all([first.serves(), second.serves()]);
      await until("the refusal", () => (first.log + second.log).includes(message));
      expect(await third.mode()).toBeNull();
      await third.kill();
    }

    third.set("ssl.quorum.keyStore.location", certificate);
    third.start();
    await ensemble.serves();

    const zooCfg = readFileSync(join(first.directory, "zoo.cfg"), "utf8");
    const port = Number(/^server\.1=127\.0\.0\.1:\d+:(\d+)/m.exec(zooCfg)?.[1]);
    const plain = connectPlain({ host: "127.0.0.1", port }).on("error", () => {});
    plain.write(Buffer.from("ffffffffffff0000", "hex"));
    await new Promise((resolve) => plain.once("close", resolve));
    await until("the refusal", () => first.log.includes("it does not speak TLS"));
  });
});
