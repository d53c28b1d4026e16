/**
 * Stores as keytool and openssl write them: Apache ZooKeeper 3.10 and we admit the same clients
 * with each.
 */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, createServer } from "node:tls";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Authority, openssl } from "../../harness/processes/certificates.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { referenceClassPath, unless } from "../../harness/processes/installed.ts";
import { apacheLauncher, type ServerKind } from "../../harness/processes/launch.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { LiveContext } from "../../src/host/tls/live-context.ts";
import { TlsTransport } from "../../src/host/tls/tls-transport.ts";
import { DEFAULTS } from "../../src/server/config/keys/config-keys.ts";

const installed = openssl && referenceClassPath !== null;
const PASSWORD = "secret";
const JAVA_8 = "-J-Dkeystore.pkcs12.legacy";

let directory: string;
const file = (name: string) => join(directory, name);
const pem = (name: string) => readFileSync(file(`${name}.pem`), "utf8");

/** By name: the files that a client shows, its own first. */
const CLIENTS: Readonly<Record<string, readonly string[]>> = {
  nobody: [],
  good: ["good"],
  expired: ["expired"],
  sibling: ["sibling"],
  stranger: ["stranger"],
  below: ["below"],
  "below, with its chain": ["below", "intermediate"],
  "of the old authority": ["heir"],
  "of the old authority, with its chain": ["heir", "old"],
  "expired, of the old authority": ["late"],
  "signed by a client": ["forged", "good"],
};
const BELOW = ["below", "below, with its chain"];
const OF_THE_ROOT = ["good", "sibling", "below, with its chain"];

const keytool = (...args: string[]) =>
  execa("keytool", ["-J-XX:TieredStopAtLevel=1", "-noprompt", ...args], { cwd: directory });
const trustStore = (store: string, certificate: string, ...options: string[]) =>
  keytool(
    "-importcert",
    "-file",
    certificate,
    "-keystore",
    store,
    "-storepass",
    PASSWORD,
    ...options,
  );
const keyStore = (store: string, type: string, ...options: string[]) =>
  keytool(
    "-importkeystore",
    "-srckeystore",
    "server.p12",
    "-srcstorepass",
    PASSWORD,
    "-destkeystore",
    store,
    "-deststorepass",
    PASSWORD,
    "-deststoretype",
    type,
    ...options,
  );

function isAdmitted(port: number, [own, ...chain]: readonly string[]): Promise<boolean> {
  const identity =
    own === undefined ? {} : { key: pem(own), cert: [own, ...chain].map(pem).join("") };
  const socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false, ...identity });
  socket.write("srvr");
  return new Promise<boolean>((resolve) => {
    socket
      .on("data", () => resolve(true))
      .on("error", () => {})
      .on("close", () => resolve(false));
  }).finally(() => socket.destroy());
}

async function admittedBy(
  kind: ServerKind,
  lines: readonly string[],
  clients = CLIENTS,
): Promise<string[]> {
  const [port] = await freePorts(1);
  const settings = [
    `secureClientPort=${port}`,
    "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
    ...lines,
  ];

  const launcher =
    kind === "apache" ? { launcher: apacheLauncher(undefined, referenceClassPath) } : {};
  await using _ = await startEnsemble({
    servers: 1,
    kind,
    settings,
    timeoutMs: 60_000,
    ...launcher,
  });

  // Apache opens this port after the other.
  await expect.poll(() => execa("bash", ["-c", `: >/dev/tcp/127.0.0.1/${port}`])).toBeDefined();

  const admitted: string[] = [];
  for (const [name, files] of Object.entries(clients)) {
    if (await isAdmitted(port!, files)) admitted.push(name);
  }
  return admitted;
}

/** The extensions of a certificate that signs others. */
const SIGNERS = {
  authority: ["basicConstraints=CA:TRUE"],
  "authority-without-keyCertSign": ["basicConstraints=CA:TRUE", "keyUsage=digitalSignature"],
  "authority-of-depth-0": ["basicConstraints=CA:TRUE,pathlen:0"],
  keyCertSign: ["keyUsage=digitalSignature,keyCertSign"],
  "keyCertSign-of-no-authority": [
    "basicConstraints=CA:FALSE",
    "keyUsage=digitalSignature,keyCertSign",
  ],
  netscape: ["nsCertType=sslCA,client,server"],
  host: ["subjectAltName=DNS:host"],
  "host-for-mail": ["extendedKeyUsage=emailProtection"],
};

/**
 * Each kind of signer in each place, with each kind of certificate below it. Writes the trust store
 * `generated.pem`.
 */
async function generateChains(): Promise<typeof CLIENTS> {
  const chains: Record<string, string[]> = {};

  const make = async (
    name: string,
    subject: string,
    issuer: string | null,
    extensions: readonly string[],
  ) => {
    const key =
      "-config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout " +
      `${name}.pem -out ${name}.pem`;
    const signer = issuer === null ? "" : ` -CA ${issuer}.pem -CAkey ${issuer}.pem`;
    const added = extensions.map((it) => ` -addext ${it}`).join("");
    await execa("openssl", `req -x509 ${key} -subj /CN=${subject}${signer}${added}`.split(" "), {
      cwd: directory,
    });
    chains[name] = [name, ...(chains[issuer ?? ""] ?? [])];
  };

  const trust = (name: string) =>
    appendFileSync(file("generated.pem"), String(new X509Certificate(pem(name))));

  for (const name of ["known", "unknown"]) await make(name, name, null, SIGNERS.authority);
  trust("known");

  for (const [kind, extensions] of Object.entries(SIGNERS)) {
    for (const [place, issuer] of Object.entries({
      root: null,
      listed: "unknown",
      intermediate: "known",
    })) {
      const signer = `${place}.${kind}`;
      await make(signer, signer, issuer, extensions);
      if (place !== "intermediate") trust(signer);
      await make(`${signer}.admin`, "admin", signer, SIGNERS.host);
      await make(`${signer}.for-mail`, "admin", signer, SIGNERS["host-for-mail"]);
      await make(`${signer}.namesake`, signer, signer, []);
      await make(`${signer}.impostor`, signer, null, extensions);
    }
  }

  return chains;
}

/** The names of the chains with which a server is accepted by one of ours that connects to it. */
async function reachedBy(trustStoreLocation: string, chains: typeof CLIENTS): Promise<string[]> {
  const settings = { ...DEFAULTS.clientTls, trustStoreLocation, hostnameVerification: false };
  const context = new LiveContext(settings, "ssl.quorum.", () => {});
  onTestFinished(() => context.close());
  const transport = new TlsTransport({
    context,
    settings,
    accepts: "tls",
    connects: context,
    acceptedHosts: null,
    logger: () => {},
    portName: "",
  });

  const reached: string[] = [];
  for (const [name, files] of Object.entries(chains)) {
    await using server = createServer({ key: pem(name), cert: files.map(pem).join("") }, (it) =>
      it.on("error", () => {}).end(),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    const socket = transport.connect(
      "127.0.0.1",
      (server.address() as AddressInfo).port,
      () => reached.push(name),
      () => {},
    );
    await new Promise((closed) => socket.on("close", closed));
  }
  return reached;
}

describe.skipIf(!installed)(
  `whom a server admits${unless(installed, "Apache ZooKeeper 3.10 with openssl")}`,
  () => {
    beforeAll(async () => {
      directory = mkdtempSync(join(tmpdir(), "zoetrope-tls-"));
      const root = new Authority(directory, "root");
      const old = new Authority(directory, "old");
      const own = new Authority(directory, "own");

      for (const name of ["good", "sibling"]) {
        root.issue(name, `/CN=${name}`, { hosts: "DNS:client" });
      }
      root.issue("expired", "/CN=expired", { days: 0 });
      for (const name of ["server", "stranger"]) own.issue(name, `/CN=${name}`);
      own.keyStore("server");
      new Authority(directory, "intermediate", root).issue("below", "/CN=below");
      old.issue("heir", "/CN=heir");
      old.issue("late", "/CN=late", { days: 0 });

      const run = (command: string) => execa("openssl", command.split(" "), { cwd: directory });
      await run("x509 -in old.pem -signkey old.key -days 0 -out old.pem");
      await run(
        "req -x509 -newkey rsa:2048 -nodes -keyout forged.pem -out forged.pem -subj /CN=forged " +
          "-CA good.crt -CAkey good.key",
      );

      await keyStore("both.jks", "JKS");
      await trustStore("both.jks", "root.pem");
      await keytool(
        ...(
          "-genkeypair -keyalg RSA -dname CN=server -storetype JKS -keystore rsa.jks -storepass " +
          `${PASSWORD} -keypass ${PASSWORD}`
        ).split(" "),
      );
      await trustStore("intermediate.jks", "intermediate.pem", "-storetype", "JKS");
      await keyStore("java8.p12", "PKCS12", JAVA_8);
      await trustStore("good.p12", "good.crt", JAVA_8);
      await trustStore("old.p12", "old.pem");
    });

    afterAll(() => rmSync(directory, { recursive: true, force: true }));

    test("generated chains, in both directions", async () => {
      const chains = await generateChains();
      const lines = [
        `ssl.keyStore.location=${file("server.pem")}`,
        `ssl.trustStore.location=${file("generated.pem")}`,
      ];

      const ours = await admittedBy("zoetrope", lines, chains);
      const theirs = await admittedBy("apache", lines, chains);

      expect(ours).toEqual(
        expect.arrayContaining(["root.authority.admin", "root.authority.namesake", "listed.host"]),
      );
      expect(await reachedBy(file("generated.pem"), chains)).toEqual(ours);
      expect(ours).toEqual(theirs);
    });

    test.each([
      ["one JKS file for both stores", "both.jks", "both.jks", [], OF_THE_ROOT],
      [
        "only the issuing authority",
        "rsa.jks",
        "intermediate.jks",
        ["ssl.keyStore.type=", "ssl.trustStore.type="],
        BELOW,
      ],
      ["Java 8's PKCS#12, with only a client's certificate", "java8.p12", "good.p12", [], ["good"]],
      [
        "an expired authority",
        "server.p12",
        "old.p12",
        [],
        ["of the old authority", "of the old authority, with its chain"],
      ],
    ])("%s", async (_, keys, trusted, more, expected) => {
      const lines = Object.entries({ keyStore: keys, trustStore: trusted }).flatMap(
        ([store, name]) => [
          `ssl.${store}.location=${file(name)}`,
          `ssl.${store}.password=${PASSWORD}`,
        ],
      );

      const ours = await admittedBy("zoetrope", [...lines, ...more]);
      const theirs = await admittedBy("apache", [...lines, ...more]);

      expect(theirs).toEqual(expect.arrayContaining(ours));
      expect(ours).toEqual(expected);
      // Java lets a trusted certificate sign others, even if it is no authority's
      // (docs/differences/security.md).
      expect(theirs.filter((name) => name !== "signed by a client")).toEqual(expected);
    });
  },
);
