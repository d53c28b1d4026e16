/**
 * Clients with TLS, certificates and SASL: which are accepted or refused, and the messages in the
 * log.
 */

import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { connect as connectPlain } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Authority, openssl } from "../../harness/processes/certificates.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import {
  apacheTlsClassPath,
  javaCompiler,
  kazooPython,
  unless,
} from "../../harness/processes/installed.ts";
import { zoetrope } from "../../harness/processes/launch.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { HANG_MS, until } from "../../harness/processes/until.ts";
import { connect as connectClient } from "../../src/client/index.ts";

const java = javaCompiler && apacheTlsClassPath !== null;
const here = (name: string) => join(import.meta.dirname, name);

describe.skipIf(!openssl)(`a server with TLS and SASL${unless(openssl, "openssl")}`, () => {
  let directory: string;
  let server: ServerProcess;
  let securePort: number;
  let authority: Authority;

  const file = (name: string) => join(directory, name);
  const client = (name: string): ConnectionOptions => ({
    cert: readFileSync(file(`${name}.pem`)),
    key: readFileSync(file(`${name}.pem`)),
  });

  /** The answer to `ruok` over TLS; empty if the server closes the connection instead. */
  async function ask(
    port: number,
    options: ConnectionOptions,
  ): Promise<{ answer: string; common: string }> {
    const socket = connect({
      host: "127.0.0.1",
      port,
      ca: readFileSync(authority.certificate),
      ...options,
    });

    let answer = "";
    socket.on("data", (chunk) => {
      answer += chunk;
    });

    const common = await new Promise<string>((resolve) => {
      socket.once("secureConnect", () => {
        resolve(String(socket.getPeerCertificate().subject.CN));
        socket.write("ruok");
      });
      socket.once("error", () => resolve("")).once("close", () => resolve(""));
    });
    await new Promise((resolve) =>
      socket.destroyed ? resolve(null) : socket.once("close", resolve),
    );
    return { answer, common };
  }

  const logged = (text: string) =>
    until(`the log to say: ${text}`, () => server.log.includes(text));

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "zoetrope-tls-"));
    authority = new Authority(directory);
    // Like a secret mounted by Kubernetes: the file is a link into a directory that is itself
    // reached through a link.
    mkdirSync(file("first"));
    mkdirSync(file("second"));
    for (const name of ["first", "second"]) {
      const pem = authority.issue(name, `/CN=${name}`, { hosts: "DNS:localhost,IP:127.0.0.1" });
      writeFileSync(file(`${name}/tls.pem`), readFileSync(pem));
    }
    symlinkSync("first", file("..data"));
    symlinkSync("..data/tls.pem", file("tls.pem"));

    authority.issue("ann", "/C=US/O=Org, Inc/CN=ann");
    authority.issue("revoked", "/CN=revoked");
    authority.issue("expired", "/CN=expired", { days: 0 });
    new Authority(directory, "unknown").issue("foreign", "/CN=foreign");
    const crl = authority.revoke("revoked");

    writeFileSync(
      file("jaas.conf"),
      `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret"; };
       Client { org.apache.zookeeper.server.auth.DigestLoginModule required \
username="bob" password="secret"; };`,
    );

    securePort = (await freePorts(1))[0]!;
    const settings = [
      "tickTime=2000",
      `secureClientPort=${securePort}`,
      "secureClientPortAddress=127.0.0.1",
      "client.portUnification=true",
      // This is the memory of 1,000 unfinished handshakes.
      `zoetrope.clientMemory=${1000 * 32 * 1024}`,
      `ssl.keyStore.location=${file("tls.pem")}`,
      `ssl.trustStore.location=${authority.certificate}`,
      "ssl.crl=true",
      `zoetrope.ssl.crl.location=${crl}`,
      `java.security.auth.login.config=${file("jaas.conf")}`,
    ];
    server = (await startEnsemble({ servers: 1, settings, parentDir: directory })).server(1);
  });

  afterAll(async () => {
    await server?.kill();
    rmSync(directory, { recursive: true, force: true });
  });

  test("accepts a trusted certificate on both ports, and also plain connections", async () => {
    for (const port of [securePort, server.clientPort]) {
      expect(await ask(port, client("ann"))).toMatchObject({ answer: "imok", common: "first" });
    }
    expect(await server.ask("ruok")).toBe("imok");
  });

  test.for<[string, () => ConnectionOptions, string]>([
    ["no certificate", () => ({}), "it presented no certificate (clientAuth=need)"],
    [
      "a foreign certificate",
      () => client("foreign"),
      'its certificate for "foreign" was rejected',
    ],
    [
      "an expired certificate",
      () => client("expired"),
      'its certificate for "expired" was rejected: CERT_HAS_EXPIRED',
    ],
    [
      "a revoked certificate",
      () => client("revoked"),
      'its certificate for "revoked" was rejected: CERT_REVOKED',
    ],
    [
      "an old protocol",
      () => ({
        ...client("ann"),
        maxVersion: "TLSv1.1",
        minVersion: "TLSv1.1",
        ciphers: "ALL@SECLEVEL=0",
      }),
      "no version of TLS",
    ],
  ])("refuses %s, and says so", async ([, options, message]) => {
    expect((await ask(securePort, options())).answer).toBe("");
    await logged(message);
  });

  test("logs a message if a client does not trust its certificate", async () => {
    // Node's client closes the connection without an alert; OpenSSL's sends one, like Java's.
    const options = [
      "-connect",
      `127.0.0.1:${securePort}`,
      "-verify_return_error",
      "-CAfile",
      file("unknown.pem"),
    ];

    await execa("openssl", ["s_client", ...options], {
      reject: false,
      stdin: "ignore",
      timeout: HANG_MS,
    });
    await logged("it does not accept this server's certificate");
  });

  test("is not blocked by clients that begin a TLS handshake and send nothing more", async () => {
    const hello = Buffer.from("160301", "hex");
    const silent = Array.from({ length: 1200 }, () =>
      connectPlain({ host: "127.0.0.1", port: securePort }),
    );
    for (const socket of silent) socket.on("error", () => {}).write(hello);
    await logged("1000 newer connections arrived");
    expect((await ask(securePort, client("ann"))).answer).toBe("imok");
    for (const socket of silent) socket.destroy();
  });

  test("uses new certificates without a restart, as Kubernetes replaces them, and keeps existing connections", async () => {
    const old: TLSSocket = connect({
      port: securePort,
      ca: readFileSync(authority.certificate),
      ...client("ann"),
    });
    await new Promise((resolve) => old.once("secureConnect", resolve));

    symlinkSync("second", file("..data_tmp"));
    renameSync(file("..data_tmp"), file("..data"));
    await until(
      "the new certificate",
      async () => (await ask(securePort, client("ann"))).common === "second",
    );

    const answer = new Promise((resolve) => old.once("data", (chunk) => resolve(String(chunk))));
    old.write("ruok");
    expect(await answer).toBe("imok");
  });

  test("serves the TypeScript client and the shell", async () => {
    const tls = { ca: readFileSync(authority.certificate), ...client("ann") };
    const sasl = { username: "bob", password: "secret" };
    const zk = connectClient(`127.0.0.1:${securePort}`, { tls, sasl });
    await zk.create("/typescript", "x", { acl: [{ perms: 31, scheme: "sasl", id: "bob" }] });
    expect(String((await zk.getData("/typescript")).data)).toBe("x");
    await zk.close();

    const unknown = connectClient(`127.0.0.1:${securePort}`, {
      tls,
      sasl: { ...sasl, password: "guess" },
    });
    await expect(unknown.getData("/typescript")).rejects.toThrow("AuthFailed");

    const stores = `zookeeper.client.secure=true
zookeeper.ssl.keyStore.location=${file("ann.pem")}
zookeeper.ssl.trustStore.location=${authority.certificate}
java.security.auth.login.config=${file("jaas.conf")}\n`;
    writeFileSync(file("client.cfg"), stores);
    const options = [
      "-server",
      `127.0.0.1:${securePort}`,
      "-client-configuration",
      file("client.cfg"),
    ];
    expect((await zoetrope("cli", ...options, "get", "/typescript")).output).toMatch(/^x$/m);

    const env = { CLIENT_JVMFLAGS: `-Xmx1g ${stores.replace(/^(?=.)/gm, "-D")}` };
    const { stdout } = await execa(
      here("../../bin/zkCli.sh"),
      ["-server", server.address, "whoami"],
      { env },
    );
    expect(stdout).toContain("x509: CN=ann");
  });

  test.skipIf(kazooPython === null)(
    `serves kazoo${unless(kazooPython !== null, "kazoo")}`,
    async () => {
      const run = (password: string) =>
        execa(kazooPython!, [here("kazoo_secure.py"), String(securePort), directory, password], {
          all: true,
          reject: false,
        });
      expect((await run("secret")).all).toContain("ok ['ip', 'x509', 'sasl']");
      expect((await run("guess")).all).toContain("refused");
      await logged('SASL user "bob" has a wrong password');
    },
  );

  test.skipIf(!java)(
    `serves Apache's Java client${unless(java, "a JDK with Apache ZooKeeper and Netty")}`,
    async () => {
      const stores = [
        "keyStore.location=ann.pem",
        "keyStore.type=PEM",
        "trustStore.location=authority.pem",
        "trustStore.type=PEM",
      ];

      const options = [
        "-XX:TieredStopAtLevel=1",
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
        "-Dzookeeper.client.secure=true",
        "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
        "-Djava.security.auth.login.config=jaas.conf",
        ...stores.map((store) => `-Dzookeeper.ssl.${store}`),
      ];

      const { all } = await execa(
        "java",
        [
          ...options,
          "-cp",
          apacheTlsClassPath!,
          here("SecureSession.java"),
          `127.0.0.1:${securePort}`,
        ],
        {
          cwd: directory,
          all: true,
          reject: false,
          timeout: HANG_MS,
        },
      );
      expect(all).toContain("ok [ip, x509, sasl]");
    },
  );
});
