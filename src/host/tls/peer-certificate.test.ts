import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { execaSync } from "execa";
import { expect, onTestFinished, test, vi } from "vitest";
import { Authority, openssl } from "../../../harness/processes/certificates.ts";
import { DEFAULTS } from "../../server/config/keys/config-keys.ts";
import { LiveContext } from "./live-context.ts";
import { TlsTransport } from "./tls-transport.ts";

// The tests of Apache's C client create their certificates in this way.
test.skipIf(!openssl)(
  "a certificate with its issuer's name is verified with the issuer's key",
  async () => {
    const directories = ["own", "other"].map((name) =>
      mkdtempSync(join(tmpdir(), `zoetrope-${name}-`)),
    );
    const [own, other] = directories as [string, string];
    const authority = new Authority(own, "home");
    const settings = {
      ...DEFAULTS.clientTls,
      keyStoreLocation: authority.issue("server", "/CN=home"),
      trustStoreLocation: authority.certificate,
    };

    const told: string[] = [];
    const logger = ({ message }: { message: string }) => told.push(message);
    const context = new LiveContext(settings, "ssl.", logger);

    const transport = new TlsTransport({
      context,
      settings,
      accepts: "tls",
      connects: context,
      acceptedHosts: null,
      logger,
      portName: "client port",
    });

    const server = transport
      .server(
        (socket) => socket.end("welcome"),
        () => {},
      )
      .listen(0, "127.0.0.1");
    onTestFinished(() => {
      server.close();
      context.close();
      for (const directory of directories) rmSync(directory, { recursive: true, force: true });
    });
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;

    const answerTo = async (pem: string): Promise<string> => {
      const bytes = readFileSync(pem);
      const socket = connect({
        host: "127.0.0.1",
        port,
        cert: bytes,
        key: bytes,
        rejectUnauthorized: false,
      });

      let answer = "";
      socket.on("data", (chunk) => {
        answer += chunk;
      });
      socket.on("error", () => {});
      await once(socket, "close");
      return answer;
    };

    // Without key identifiers, OpenSSL takes such a certificate for a self-signed one.
    const namesake = (issuer: Authority, name: string, days = 30) =>
      issuer.issue(name, "/CN=home", { days, withoutKeyIds: true });

    expect(await answerTo(namesake(authority, "client"))).toBe("welcome");
    expect(await answerTo(namesake(authority, "expired", 0))).toBe("");
    expect(await answerTo(namesake(new Authority(other, "home"), "unknown"))).toBe("");

    const refusals = told.flatMap(
      (message) => message.split('its certificate for "home" was rejected: ')[1] ?? [],
    );
    // The reason for an unknown issuer depends on the version of OpenSSL.
    const unknownIssuer = expect.stringMatching(/^[A-Z_]+$|has not been signed by that CA/);
    expect(refusals).toEqual(["CERT_HAS_EXPIRED", unknownIssuer]);

    vi.setSystemTime(Date.now() - 86_400_000);
    onTestFinished(() => void vi.useRealTimers());
    expect(await answerTo(namesake(authority, "early"))).toBe("");
    expect(told.at(-1)).toContain("CERT_NOT_YET_VALID");
  },
);

test.skipIf(!openssl)("an authority that expires while the server runs stays trusted", () => {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-expiry-"));
  const authority = new Authority(directory);
  const settings = {
    ...DEFAULTS.clientTls,
    keyStoreLocation: authority.issue("server", "/CN=server", { days: 90 }),
    trustStoreLocation: authority.certificate,
  };
  const client = authority.issue("client", "/CN=client", { days: 90 });

  vi.useFakeTimers({ toFake: ["Date", "setInterval", "clearInterval"] });
  const told: string[] = [];
  const context = new LiveContext(settings, "ssl.", ({ message }) => told.push(message));
  onTestFinished(() => {
    context.close();
    vi.useRealTimers();
    rmSync(directory, { recursive: true });
  });

  // Node's own OpenSSL cannot be given another time, so the command judges what Node would get.
  const laterMs = Date.now() + 60 * 86_400_000;
  const isTrustedLater = (): boolean => {
    const anchors = join(directory, "anchors.pem");
    writeFileSync(anchors, (context.options.ca as string[]).join(""));
    const args = ["verify", "-attime", String(Math.floor(laterMs / 1000)), "-CAfile", anchors];
    return !execaSync("openssl", [...args, client], { reject: false }).failed;
  };
  expect(isTrustedLater()).toBe(false);

  vi.setSystemTime(laterMs);
  vi.advanceTimersByTime(5000);
  expect(isTrustedLater()).toBe(true);
  expect(told).toEqual([expect.stringContaining("still trusts it")]);
});
