/** Reconfigs that open and close the ports for clients with and without TLS. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Authority, openssl } from "../../harness/processes/certificates.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { unless } from "../../harness/processes/installed.ts";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { freePorts, HOST } from "../../harness/processes/ports.ts";
import { SUPER_HEADERS, SUPER_SETTING } from "../../harness/processes/super-user.ts";
import { until } from "../../harness/processes/until.ts";
import { askFourLetterWord } from "../../src/cli/four-letter-query.ts";
import { type ClientOptions, connect } from "../../src/client/index.ts";

function clientOf(port: number, options: ClientOptions = {}) {
  const zk = connect(`${HOST}:${port}`, options);
  onTestFinished(() => zk.close().catch(() => {}));
  return zk;
}

const answersPlainly = (port: number): Promise<boolean> =>
  askFourLetterWord(HOST, port, "srvr").then(
    (answer) => answer !== "",
    () => false,
  );

const PATIENT = { timeoutMs: 30_000 };

test.skipIf(!openssl)(
  `a running server changes to TLS, and never opens that port without it${unless(openssl, "openssl")}`,
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "zoetrope-lines-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const authority = new Authority(directory);
    const keyStore = authority.issue("server", "/CN=server", { hosts: `IP:${HOST}` });
    const tls = { ca: readFileSync(authority.certificate) };

    // Only server 1 has a certificate.
    const [securePort, uselessPort, adminPort] = (await freePorts(3)) as [number, number, number];
    const first = [
      `ssl.keyStore.location=${keyStore}`,
      "ssl.clientAuth=none",
      "admin.enableServer=true",
      `admin.serverAddress=${HOST}`,
      `admin.serverPort=${adminPort}`,
    ];
    await using ensemble = await startEnsemble({
      servers: 2,
      settings: ["reconfigEnabled=true", "skipACL=yes", SUPER_SETTING],
      ownSettings: ({ id }) => (id === 1 ? first : []),
    });
    const one = ensemble.server(1);
    const two = ensemble.server(2);

    const zk = clientOf(two.clientPort);
    const members = String((await zk.getConfig()).data);
    const setPorts = async (id: number, ports: string) => {
      const [line] = new RegExp(`^server\\.${id}=[^;\\n]*`, "m").exec(members)!;
      return String((await zk.reconfig({ joining: [`${line}${ports}`] })).data);
    };
    const expectServedWithTls = async () => {
      const secure = clientOf(securePort, { tls });
      await expect.poll(() => secure.exists("/"), { timeout: stretched(30_000) }).not.toBe(null);
      await secure.close();
    };

    expect(await setPorts(1, `;${one.clientPort};${securePort}`)).toContain(
      `:participant;0.0.0.0:${one.clientPort};0.0.0.0:${securePort}\n`,
    );
    await expectServedWithTls();
    expect(await answersPlainly(securePort)).toBe(false);

    // Without the plain port, the AdminServer too requires TLS from the super user.
    expect(await setPorts(1, `;;${securePort}`)).toContain(`:participant;;0.0.0.0:${securePort}\n`);
    await until(
      "the plain port to close",
      async () => !(await answersPlainly(one.clientPort)),
      PATIENT,
    );
    const url = `http://${HOST}:${adminPort}/commands/shed`;
    expect((await fetch(url, { method: "POST", headers: SUPER_HEADERS })).status).toBe(403);

    await setPorts(2, `;${two.clientPort};${uselessPort}`);
    await until("the error", async () => ensemble.logs.includes("rejects all clients"), PATIENT);
    expect(await answersPlainly(uselessPort)).toBe(false);

    // The files have the change too.
    const readZooCfg = () => readFileSync(join(one.directory, "zoo.cfg"), "utf8");
    const readMembers = () =>
      readFileSync(/^dynamicConfigFile=(.*)/m.exec(readZooCfg())![1]!, "utf8");
    await expect
      .poll(readMembers, { timeout: stretched(30_000) })
      .toContain(`;0.0.0.0:${uselessPort}`);
    await one.kill();
    const file = readZooCfg();
    one.configure(() => file);
    one.start();
    await expectServedWithTls();
    expect(await answersPlainly(one.clientPort)).toBe(false);
  },
);

test("without a key store, a server warns, and serves only its plain port", async () => {
  const [securePort] = await freePorts(1);
  await using ensemble = await startEnsemble({
    servers: 1,
    settings: [`secureClientPort=${securePort}`, "client.portUnification=true"],
  });

  expect(await answersPlainly(ensemble.server(1).clientPort)).toBe(true);
  await expect(askFourLetterWord(HOST, securePort!, "srvr")).rejects.toThrow(/refused/i);
  expect(ensemble.logs).toContain(`the secureClientPort ${securePort} stays closed`);
});
