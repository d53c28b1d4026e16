/**
 * For each TLS setting: whom it lets in and whom it keeps out, on every port and in both
 * directions.
 */
import dns from "node:dns/promises";
import { once } from "node:events";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect as connectPlain, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Duplex } from "node:stream";
import { connect, createServer, type SecureContextOptions } from "node:tls";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { Authority, openssl } from "../../harness/processes/certificates.ts";
import { unless } from "../../harness/processes/installed.ts";
import { connect as connectClient } from "../../src/client/index.ts";
import type { ListenPort } from "../../src/common/io/inputs-and-effects.ts";
import { readClientConfiguration } from "../../src/host/config/client-configuration.ts";
import { HttpService } from "../../src/host/http/http-service.ts";
import { LiveContext } from "../../src/host/tls/live-context.ts";
import { transportsFor } from "../../src/host/transports.ts";
import { parseConfig } from "../../src/server/config/config.ts";
import { simCryptography } from "../../src/testing/host/sim-cryptography.ts";

const HOST = "127.0.0.1";
const BAD_RECORD = Buffer.concat([Buffer.from("1703030020", "hex"), Buffer.alloc(32)]);
const ignore = () => {};

let directory: string;
const file = (name: string) => join(directory, name);

/** Settings without their prefix; locations are names in the test's directory. */
type Settings = Readonly<Record<string, string>>;
/** Whether our side, with these settings, talks to this peer. */
type Admits = (settings: Settings, peer: SecureContextOptions) => Promise<boolean>;

/** Our own certificate comes from the authority "own", and only "trusted" is in the trust store. */
const STORES = {
  "keyStore.location": "server.p12",
  "keyStore.password": "secret",
  "trustStore.location": "trusted.pem",
};

function lines(prefix: string, settings: Settings): string {
  return Object.entries({ ...STORES, ...settings })
    .filter(([, value]) => value !== "")
    .map(([key, value]) => {
      const namespace = key === "crl.location" ? "zoetrope" : "zookeeper";
      const text = key.endsWith("location") ? file(value) : value;
      return `${namespace}.${prefix}${key}=${text}\n`;
    })
    .join("");
}

function peer(name: string, options: SecureContextOptions = {}): SecureContextOptions {
  const pem = readFileSync(file(`${name}.pem`));
  return { key: pem, cert: pem, ...options };
}

function transport(port: ListenPort, settings: Settings, log: string[] = []) {
  const tls =
    port === "client" || port === "secureClient"
      ? `secureClientPort=1\nclient.portUnification=true\n${lines("ssl.", settings)}`
      : `sslQuorum=true\n${lines("ssl.quorum.", settings)}`;
  const ensemble =
    "dataDir=d\ninitLimit=5\nsyncLimit=2\nserver.1=192.0.2.1:2:3\nserver.2=member.test:2:3\n";
  const { config } = parseConfig(ensemble + tls, "zoo.cfg");

  const transports = transportsFor(
    config,
    () => config.servers,
    simCryptography,
    ({ message }) => log.push(message),
  );
  onTestFinished(() => transports.close());
  return transports[port];
}

async function listen(server: Server): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, HOST), "listening");
  return (server.address() as AddressInfo).port;
}

const echoing = (...options: Parameters<typeof transport>) =>
  listen(transport(...options).server(ignore, (socket, chunk) => socket.end(chunk)));

function receivesData(socket: Socket): Promise<boolean> {
  return new Promise<boolean>((resolve) => {
    socket
      .on("data", () => resolve(true))
      .on("error", () => resolve(false))
      .on("close", () => resolve(false));
  }).finally(() => socket.destroy());
}

function isAnswered(port: number, options: SecureContextOptions): Promise<boolean> {
  const socket = connect({ host: HOST, port, rejectUnauthorized: false, ...options });
  socket.write("GET / HTTP/1.0\r\n\r\n");
  return receivesData(socket);
}

/** Whether `call` sends anything to a TLS server with these options. */
async function isCalled(
  options: SecureContextOptions,
  call: (port: number) => void,
): Promise<boolean> {
  const server = createServer(options);
  call(await listen(server));
  return new Promise((resolve) => {
    server
      .on("secureConnection", (socket) => resolve(receivesData(socket)))
      .on("tlsClientError", () => resolve(false));
  });
}

const accepting =
  (port: ListenPort): Admits =>
  async (settings, other) =>
    isAnswered(await echoing(port, settings), other);

const connecting =
  (to: ListenPort): Admits =>
  (settings, other) =>
    isCalled(other, (port) => {
      const socket: Socket = transport(to, settings).connect(
        HOST,
        port,
        () => socket.end("hello"),
        ignore,
      );
    });

function openAdminServer(settings: Settings): Promise<number> {
  const { config } = parseConfig(`dataDir=d\n${lines("ssl.quorum.", settings)}`, "zoo.cfg");
  const context = new LiveContext(config.quorumTls, "ssl.quorum.", ignore);
  context.close();

  const https = { context, required: true, needsCertificate: true };
  const site = { names: [], origins: [], allowsOtherNames: true };
  const service = new HttpService({
    budget: { name: "test", maxAnonymous: 64, logger: () => {} },
    host: HOST,
    port: 0,
    idleTimeoutMs: 5000,
    routes: [],
    site,
    https,
    failed: ignore,
  });

  onTestFinished(() => service.close());
  return service.open();
}

const adminServer: Admits = async (settings, other) =>
  isAnswered(await openAdminServer(settings), other);

function clientConfiguration(text: string) {
  writeFileSync(file("client.cfg"), text);
  return readClientConfiguration(file("client.cfg")).clientOptions;
}

const shell: Admits = (settings, other) =>
  isCalled(other, (port) => {
    const zk = connectClient(
      `${HOST}:${port}`,
      clientConfiguration(`zookeeper.client.secure=true\n${lines("ssl.", settings)}`),
    );
    onTestFinished(() => zk.close());
  });

const CLIENT_PORTS = {
  secureClientPort: accepting("secureClient"),
  "a unified clientPort": accepting("client"),
};
const SERVER_PORTS = {
  "the election port": accepting("election"),
  "the quorum port": accepting("quorum"),
  observerMasterPort: accepting("observerMaster"),
};
const CALLERS = {
  "a voter": connecting("election"),
  "a learner": connecting("quorum"),
  "the shell": shell,
};

describe.skipIf(!openssl)(`trust${unless(openssl, "openssl")}`, () => {
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "zoetrope-trust-"));
    const here = { hosts: `IP:${HOST}` };

    const own = new Authority(directory, "own");
    for (const name of ["server", "sibling"]) own.issue(name, `/CN=${name}`, here);
    own.keyStore("server");

    const trusted = new Authority(directory, "trusted");
    for (const name of ["good", "revoked"]) trusted.issue(name, `/CN=${name}`, here);
    trusted.issue("expired", "/CN=expired", { ...here, days: 0 });
    trusted.issue("elsewhere", "/CN=localhost", { hosts: "IP:192.0.2.1" });
    trusted.issue("named", "/CN=named", { hosts: "DNS:localhost" });
    trusted.issue("member", "/CN=member", { hosts: "DNS:member.test" });
    trusted.revoke("revoked");

    new Authority(directory, "intermediate", own).issue("below", "/CN=below", here);
  });

  afterEach(() => {
    vi.restoreAllMocks();
    vi.unstubAllEnvs();
  });

  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  describe.each(
    Object.entries({
      ...CLIENT_PORTS,
      ...SERVER_PORTS,
      "the AdminServer": adminServer,
      ...CALLERS,
    }),
  )("%s", (_, admits) => {
    test("trusts the trust store, and not the authority in its key store", async () => {
      expect(await admits({}, peer("good"))).toBe(true);
      expect(await admits({}, peer("sibling"))).toBe(false);
      expect(await admits({}, peer("expired"))).toBe(false);
      expect(await admits({}, {})).toBe(false);
    });

    test("trusts an intermediate authority without its root", async () => {
      const settings = { "trustStore.location": "intermediate.pem" };
      expect(await admits(settings, peer("below"))).toBe(true);
      expect(await admits(settings, peer("sibling"))).toBe(false);
    });

    test("trusts a single certificate without its authority", async () => {
      const settings = { "trustStore.location": "sibling.crt" };
      expect(await admits(settings, peer("sibling"))).toBe(true);
      expect(await admits(settings, peer("server"))).toBe(false);
    });

    test("obeys revocation lists", async () => {
      const settings = { crl: "true", "crl.location": "revoked.crl" };
      expect(await admits(settings, peer("good"))).toBe(true);
      expect(await admits(settings, peer("revoked"))).toBe(false);
    });

    test.each<Settings>([{ protocol: "TLSv1.3" }, { enabledProtocols: "TLSv1.1,TLSv1.3" }])(
      "refuses TLS 1.2 with %o",
      async (settings) => {
        expect(await admits(settings, peer("good"))).toBe(true);
        expect(await admits(settings, peer("good", { maxVersion: "TLSv1.2" }))).toBe(false);
      },
    );

    test("uses only the listed cipher suites", async () => {
      const settings = { ciphersuites: "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384" };
      expect(await admits(settings, peer("good"))).toBe(true);
      for (const ciphers of ["ECDHE-ECDSA-AES128-GCM-SHA256", "TLS_AES_128_GCM_SHA256"]) {
        expect(await admits(settings, peer("good", { ciphers }))).toBe(false);
      }
    });
  });

  test.each(Object.entries({ ...SERVER_PORTS, ...CALLERS }))(
    "%s refuses another member's certificate, whatever its common name",
    async (_, admits) => {
      expect(await admits({}, peer("elsewhere"))).toBe(false);
      expect(await admits({ hostnameVerification: "false" }, peer("elsewhere"))).toBe(true);
      expect(await admits({ hostnameVerification: "false" }, peer("sibling"))).toBe(false);
    },
  );

  test.each(Object.entries(SERVER_PORTS))(
    "%s accepts a name only if DNS confirms it, and asks reverse DNS only if that is allowed",
    async (_, admits) => {
      const reverse = { allowReverseDnsLookup: "true" };
      expect(await admits(reverse, peer("named"))).toBe(true);
      expect(await admits({}, peer("named"))).toBe(false);
      expect(await admits({}, peer("good"))).toBe(true);
      for (const address of [HOST, "192.0.2.2"]) {
        vi.spyOn(dns, "lookup").mockResolvedValue([{ address, family: 4 }] as never);
        expect(await admits({}, peer("member"))).toBe(address === HOST);
        expect(await admits(reverse, peer("named"))).toBe(address === HOST);
      }
    },
  );

  test.each(["a voter", "a learner"] as const)(
    "%s that calls an address accepts a name if reverse DNS confirms it",
    async (who) => {
      const reverse = { allowReverseDnsLookup: "true" };
      expect(await CALLERS[who](reverse, peer("named"))).toBe(true);
      expect(await CALLERS[who](reverse, peer("member"))).toBe(false);
      expect(await CALLERS[who]({}, peer("named"))).toBe(false);
    },
  );

  test.each(Object.entries({ ...CLIENT_PORTS, ...SERVER_PORTS, "the AdminServer": adminServer }))(
    "%s trusts only server.trustStore, if that is set",
    async (_, admits) => {
      const settings = { "server.trustStore.location": "own.pem" };
      expect(await admits(settings, peer("sibling"))).toBe(true);
      expect(await admits(settings, peer("good"))).toBe(false);
    },
  );

  test.each(Object.entries(CALLERS))(
    "%s shows the certificate of client.keyStore, and ignores server.trustStore",
    async (_, admits) => {
      const ca = readFileSync(file("trusted.pem"));
      const demanding = { ...peer("good"), ca, requestCert: true, maxVersion: "TLSv1.2" } as const;
      const settings = { "server.trustStore.location": "own.pem" };
      const withKeys = { ...settings, "client.keyStore.location": "good.pem" };
      expect(await admits(withKeys, demanding)).toBe(true);
      expect(await admits(withKeys, peer("sibling"))).toBe(false);
    },
  );

  test.each(Object.entries(SERVER_PORTS))("%s obeys clientAuth", async (_, admits) => {
    expect(await admits({ clientAuth: "none" }, {})).toBe(true);
    expect(await admits({ clientAuth: "want" }, {})).toBe(true);
    expect(await admits({ clientAuth: "want" }, peer("sibling"))).toBe(false);
  });

  test.each(Object.entries(CLIENT_PORTS))(
    "%s obeys clientAuth and clientHostnameVerification",
    async (_, admits) => {
      expect(await admits({ clientAuth: "want" }, {})).toBe(true);
      expect(await admits({ clientAuth: "want" }, peer("sibling"))).toBe(false);
      expect(await admits({ "trustStore.location": "" }, peer("sibling"))).toBe(false);
      expect(await admits({}, peer("named"))).toBe(true);
      const verified = { clientHostnameVerification: "true" };
      expect(await admits(verified, peer("named"))).toBe(false);
      expect(await admits({ ...verified, allowReverseDnsLookup: "true" }, peer("named"))).toBe(
        true,
      );
    },
  );

  test.each(Object.entries(CALLERS))(
    "%s ignores NODE_TLS_REJECT_UNAUTHORIZED",
    async (_, admits) => {
      vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0");
      vi.spyOn(process, "emitWarning").mockImplementation(ignore);
      expect(await admits({}, peer("expired"))).toBe(false);
    },
  );

  test("a client gets the protection that it asks for, or an error", () => {
    expect(clientConfiguration("zookeeper.client.secure=True").tls).toBeDefined();
    expect(() => clientConfiguration("zookeeper.client.secure=yes")).toThrow(
      "expected true or false",
    );
    expect(() => clientConfiguration("zoetrope.ssl.crl.location=l")).toThrow(
      "ssl.crl=true is missing",
    );
    expect(() => readClientConfiguration(null, new Map([["zookeeper.ssl.ocsp", "true"]]))).toThrow(
      "not supported",
    );

    const tls = { pfx: readFileSync(file("server.p12")), passphrase: "secret" };
    expect(() => connectClient(HOST, { tls })).toThrow("Use tls.key and tls.cert");
  });

  test("after a reload the new trust store decides, and sessions are neither resumed nor renegotiated", async () => {
    const log: string[] = [];
    copyFileSync(file("trusted.pem"), file("changing.pem"));
    const port = await echoing("secureClient", { "trustStore.location": "changing.pem" }, log);
    expect(await isAnswered(port, peer("good"))).toBe(true);

    copyFileSync(file("intermediate.pem"), file("changing.pem"));
    await vi.waitFor(() => expect(log.join()).toContain("were reloaded"), 10_000);
    expect(await isAnswered(port, peer("good"))).toBe(false);
    expect(await isAnswered(port, peer("below"))).toBe(true);

    const options = {
      host: HOST,
      port,
      rejectUnauthorized: false,
      ...peer("below", { maxVersion: "TLSv1.2" }),
    };
    const first = connect(options);
    const [session] = await once(first, "session");
    const second = connect({ ...options, session }).resume();
    onTestFinished(() => void [first.destroy(), second.destroy()]);
    await once(second, "secureConnect");
    expect(second.isSessionReused()).toBe(false);

    const outcome = await new Promise((resolve) =>
      second.on("error", resolve).renegotiate({}, resolve),
    );
    expect(outcome).toMatchObject({ code: "ERR_SSL_NO_RENEGOTIATION" });
  });

  test("an invalid record after CONNECT does not end the AdminServer", async () => {
    const port = await openAdminServer({});

    const raw = connectPlain(port, HOST).on("error", ignore);
    let suffix = Buffer.alloc(0);
    const carrier = new Duplex({
      read: ignore,
      write: (chunk, _, done) => raw.write(Buffer.concat([chunk, suffix]), done),
    });
    raw.on("data", (chunk) => carrier.push(chunk));

    const socket = connect({
      socket: carrier,
      rejectUnauthorized: false,
      ...peer("good", { maxVersion: "TLSv1.2" }),
    });
    await once(socket.on("error", ignore), "secureConnect");

    // The invalid record arrives in the same write as the request.
    suffix = BAD_RECORD;
    socket.write("CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n");
    await new Promise((closed) => raw.on("close", closed));

    expect(await isAnswered(port, peer("good"))).toBe(true);
  });

  test("an invalid record during the reverse lookup closes only its connection", async () => {
    const port = await echoing("election", { allowReverseDnsLookup: "true" });
    const raw = connectPlain(port, HOST);
    const lookup = vi.spyOn(dns, "lookupService").mockImplementation(() => {
      raw.write(BAD_RECORD);
      return new Promise(ignore);
    });
    const socket = connect({ socket: raw, rejectUnauthorized: false, ...peer("named") });
    await new Promise((closed) => socket.on("error", ignore).on("close", closed).resume());
    expect(lookup).toHaveBeenCalled();
    expect(await isAnswered(port, peer("good"))).toBe(true);
  });
});
