/** The exporter of metrics and the AdminServer with TLS, as a scraper meets them. */

import { hash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { get as getPlain, type IncomingMessage } from "node:http";
import { get as getSecure } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Authority, openssl } from "../../harness/processes/certificates.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { unless } from "../../harness/processes/installed.ts";
import { freePorts, HOST } from "../../harness/processes/ports.ts";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { startServer } from "../../src/host/start-server.ts";

describe.skipIf(!openssl)(`HTTP with TLS${unless(openssl, "openssl")}`, () => {
  let directory: string;
  let authority: Authority;
  let stores: string[];
  let certificates: Record<"trusted" | "renewed" | "foreign", string>;

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "zoetrope-metrics-"));
    authority = new Authority(directory);

    // The trust store has two authorities with the same subject, as while one is being replaced.
    const successorDirectory = join(directory, "successor");
    mkdirSync(successorDirectory);
    const successor = new Authority(successorDirectory);
    const trustStore = join(directory, "both.pem");
    writeFileSync(
      trustStore,
      [authority, successor].map((each) => readFileSync(each.certificate)).join(""),
    );

    const keyStore = authority.issue("server", "/CN=server", { hosts: `IP:${HOST}` });
    stores = [`ssl.keyStore.location=${keyStore}`, `ssl.trustStore.location=${trustStore}`];
    certificates = {
      trusted: authority.issue("scraper", "/CN=scraper", { hosts: "DNS:scraper" }),
      renewed: successor.issue("scraper", "/CN=scraper", { hosts: "DNS:scraper" }),
      foreign: new Authority(directory, "other").issue("stranger", "/CN=stranger"),
    };
  });

  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  function start(settings: readonly string[]) {
    const className = "className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
    const all = [className, `httpHost=${HOST}`, ...stores, ...settings];
    return startEnsemble({ servers: 1, settings: all.map((line) => `metricsProvider.${line}`) });
  }

  /** Which kinds of scrapers get the page. */
  async function served(port: number, path = "/metrics", headers = {}): Promise<string[]> {
    const options = {
      host: HOST,
      port,
      path,
      headers,
      agent: false,
      ca: readFileSync(authority.certificate),
    };

    const showing = (pem: string) => ({
      ...options,
      key: readFileSync(pem),
      cert: readFileSync(pem),
    });

    const scrapers = {
      plain: () => getPlain(options),
      anonymous: () => getSecure(options),
      trusted: () => getSecure(showing(certificates.trusted)),
      renewed: () => getSecure(showing(certificates.renewed)),
      foreign: () => getSecure(showing(certificates.foreign)),
    };

    const names: string[] = [];
    for (const [name, ask] of Object.entries(scrapers)) {
      const answer = await new Promise<IncomingMessage | null>((resolve) => {
        ask()
          .on("response", resolve)
          .on("error", () => resolve(null));
      });

      // As in Apache, a command that is switched off has the status 200 too.
      const body = String(Buffer.concat((await answer?.toArray()) ?? []));
      if (answer?.statusCode === 200 && !body.includes("Unknown command")) names.push(name);
    }
    return names;
  }

  test("by default, a scraper needs a trusted certificate", async () => {
    const [port] = (await freePorts(1)) as [number];
    await using _ = await start([`httpsPort=${port}`]);
    expect(await served(port)).toEqual(["trusted", "renewed"]);
  });

  test("one port can serve HTTP and HTTPS, and still refuses an untrusted certificate", async () => {
    const [port] = (await freePorts(1)) as [number];
    await using _ = await start([
      `httpsPort=${port}`,
      `httpPort=${port}`,
      "ssl.need.client.auth=false",
    ]);
    expect(await served(port)).toEqual(["plain", "anonymous", "trusted", "renewed"]);
  });

  /** Starts the only member of an ensemble, and returns its AdminServer's port once it leads. */
  async function startAdminServer(
    clientPortKey: string,
    admin: readonly string[],
  ): Promise<number> {
    const [port, clientPort, quorum, election] = await freePorts(4);
    const dataDir = temporaryDirectory();
    const configFile = join(dataDir, "zoo.cfg");
    const lines = [
      `dataDir=${dataDir}`,
      `${clientPortKey}=${clientPort}`,
      "initLimit=30",
      "syncLimit=30",
      "standaloneEnabled=false",
      `server.1=${HOST}:${quorum}:${election}`,
      `DigestAuthenticationProvider.superDigest=super:${hash("sha1", "super:secret", "base64")}`,
      ...stores.flatMap((line) => [line, line.replace("ssl.", "ssl.quorum.")]),
      ...[`serverAddress=${HOST}`, `serverPort=${port}`, ...admin].map((line) => `admin.${line}`),
    ];
    writeFileSync(configFile, lines.join("\n"));

    const logged: string[] = [];
    const server = await startServer({
      configFile,
      serverId: 1,
      logger: ({ message }) => logged.push(message),
    });
    onTestFinished(async () => {
      server.stop();
      await server.ended;
    });
    await expect.poll(() => logged).toContain("leading");
    return port!;
  }

  const CERTIFIED = ["trusted", "renewed"];
  const SECURE = ["anonymous", ...CERTIFIED, "foreign"];

  test.for([
    { admin: ["portUnification=true"], callers: ["plain", ...SECURE] },
    { admin: ["forceHttps=true"], callers: SECURE },
    { admin: ["forceHttps=true", "needClientAuth=true"], callers: CERTIFIED },
  ])("the AdminServer with $admin answers $callers", async ({ admin, callers }) => {
    const port = await startAdminServer("clientPort", admin);
    expect(await served(port, "/commands/ruok")).toEqual(callers);
  });

  test.for([
    { admin: ["portUnification=true"], callers: [] },
    { admin: ["portUnification=true", "needClientAuth=true"], callers: CERTIFIED },
  ])("$admin shows paths to $callers on other machines", async ({ admin, callers }) => {
    const port = await startAdminServer("clientPort", admin);
    expect(await served(port, "/commands/dump", { via: "1.1 proxy" })).toEqual(callers);
  });

  test.for([
    { admin: ["portUnification=true"], callers: [] },
    { admin: ["forceHttps=true", "needClientAuth=true"], callers: CERTIFIED },
    { admin: ["forceHttps=true", "needClientAuth=true", "snapshot.enabled=false"], callers: [] },
  ])(
    "where clients need a certificate, $admin gives the super user's snapshot to $callers",
    async ({ admin, callers }) => {
      const port = await startAdminServer("secureClientPort", admin);
      const login = { authorization: "digest super:secret" };
      expect(await served(port, "/commands/snapshot", login)).toEqual(callers);
    },
  );
});
