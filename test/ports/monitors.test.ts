/** Monitors get their answers on every port, and cannot make other clients wait. */
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { askAndHalfClose, httpGet, startWithAllPorts } from "../../harness/processes/all-ports.ts";
import { openssl } from "../../harness/processes/certificates.ts";
import { attach, attachingLacks } from "../../harness/processes/disk/strace.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { unless } from "../../harness/processes/installed.ts";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { connect } from "../../src/client/index.ts";

const QUESTIONS = [
  { port: "client", request: "ruok", answer: /^imok$/ },
  { port: "client", request: "srvr\n", answer: /Proposal sizes.*\n$/ },
  { port: "client", request: "dirs", answer: /logdir_size: \d+\n$/ },
  { port: "secureClient", hasTls: true, request: "mntr", answer: /^zk_version.*\n$/s },
  { port: "admin", request: httpGet("/commands/dirs"), answer: /"logdir_size" : \d+/ },
  { port: "admin", hasTls: true, request: httpGet("/commands/ruok"), answer: /"error" : null/ },
  { port: "metrics", request: httpGet("/metrics"), answer: /nodejs_eventloop_utilization \S+\n/ },
] as const;

test.skipIf(!openssl)(
  `100 monitors at once close their sending side, and are answered${unless(openssl, "openssl")}`,
  async () => {
    const settings = ["maxClientCnxns=0"];
    await using site = await startWithAllPorts(temporaryDirectory(), { settings });
    const leader = await site.ensemble.leader();

    for (const question of QUESTIONS) {
      const tls = "hasTls" in question ? site.tls : undefined;
      const port = site.portOf(leader, question.port);
      const ask = () => askAndHalfClose(port, question.request, { tls });

      for (const answer of await Promise.all(Array.from({ length: 100 }, ask))) {
        expect(answer, `${question.port}: ${question.request}`).toMatch(question.answer);
      }
    }
  },
);

test("an entry of the data directory that cannot be examined is not counted", async () => {
  await using ensemble = await startEnsemble({ servers: 1 });
  const server = ensemble.server(1);
  symlinkSync("loop", join(server.filesDir, "loop"));

  expect(await server.ask("srvr")).toContain("Mode: standalone");
  expect(await server.ask("dirs")).toMatch(/^datadir_size: \d+\n/);
});

const canTrace = attachingLacks() === null;

test.skipIf(!canTrace)(
  `words are answered while listing the data directory hangs${unless(canTrace, "strace")}`,
  async () => {
    await using ensemble = await startEnsemble({ servers: 1 });
    const server = ensemble.server(1);
    const sizes = await server.ask("dirs");

    const hang = ["-P", server.filesDir, "-e", "inject=getdents64:delay_enter=600s"];
    const detach = await attach(server.pid, ["-o", "/dev/null", ...hang]);
    try {
      // These are more than the threads of Node's pool, which must stay free for the log.
      for (let i = 0; i < 8; i++)
        expect(await askAndHalfClose(server.clientPort, "dirs")).toBe(sizes);
      expect(await server.ask("srvr")).toContain("Mode: standalone");

      await using zk = connect(server.address);
      await zk.setData("/", "written");
    } finally {
      await detach();
    }
  },
);
