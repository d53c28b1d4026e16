/** A txn that takes longer than `zoetrope.suspectAfter` costs no election (decision 13). */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Authority, openssl } from "../../harness/processes/certificates.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { CreateFlags } from "../../src/common/protocol/opcodes.ts";

const OPS_OF_MULTI = 150_000;

const SETTINGS = [
  "zoetrope.suspectAfter=500",
  "jute.maxbuffer=16777216",
  "tickTime=2000",
  "initLimit=30",
  "syncLimit=30",
];

/** TLS is the harder case, because a socket sends only one write during the txn. */
function tlsSettings(): string[] {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-long-txns-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));

  const authority = new Authority(directory);
  const certificate = authority.issue("server", "/CN=server", { hosts: "IP:127.0.0.1" });
  return [
    "sslQuorum=true",
    `ssl.quorum.keyStore.location=${certificate}`,
    `ssl.quorum.trustStore.location=${authority.certificate}`,
  ];
}

function hugeMulti(parent: string): op.RawRequest {
  const creates = Array.from({ length: OPS_OF_MULTI }, (_, index) =>
    op.create(`${parent}/${index}`, { flags: CreateFlags.ephemeral }),
  );
  return op.multi([op.create(parent), ...creates]);
}

test("huge multis and the end of their sessions cost no election", {
  timeout: 120_000,
}, async () => {
  const settings = [...SETTINGS, ...(openssl ? tlsSettings() : [])];
  await using ensemble = await startEnsemble({ servers: 3, settings });
  const leader = await ensemble.leader();
  const [follower] = await ensemble.followers();

  const epochOf = async () => /Zxid: 0x(\w+)\w{8}/.exec(await leader.ask("srvr"))?.[1];
  const epoch = await epochOf();
  expect(epoch).toBeDefined();

  for (const [role, server] of Object.entries({ leader, follower: follower! })) {
    const client = await TcpClient.open({ port: server.clientPort, timeOut: 40_000 });

    await client.call([hugeMulti(`/${role}-1`)]);
    await client.call([hugeMulti(`/${role}-2`)]);
    expect(await epochOf(), `the epoch after multis through the ${role}`).toBe(epoch);
    expect(await server.ask("mntr")).toContain(`zk_ephemerals_count\t${2 * OPS_OF_MULTI}`);

    await client.close();
    expect(await epochOf(), `the epoch after a session's end at the ${role}`).toBe(epoch);
    expect(await server.ask("mntr")).toContain("zk_ephemerals_count\t0");
  }
});
