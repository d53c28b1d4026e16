/** The exporter of metrics with TLS, as a scraper meets it. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { get as getPlain, type IncomingMessage } from "node:http";
import { get as getSecure } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Authority, openssl } from "../../harness/processes/certificates.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { unless } from "../../harness/processes/installed.ts";
import { freePorts, HOST } from "../../harness/processes/ports.ts";

describe.skipIf(!openssl)(`metrics with TLS${unless(openssl, "openssl")}`, () => {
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

  /** Which kinds of scrapers get the metrics. */
  async function served(port: number): Promise<string[]> {
    const options = {
      host: HOST,
      port,
      path: "/metrics",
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
      if (answer?.resume().statusCode === 200) names.push(name);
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
});
