/** Uses a server as monitors, operators, clients and other servers do. Any step may fail. */
import { appendFileSync } from "node:fs";
import { type AllPorts, askAndHalfClose, httpGet } from "../../harness/processes/all-ports.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { SUPER_HEADERS } from "../../harness/processes/super-user.ts";
import { sleep } from "../../harness/processes/until.ts";
import { connect } from "../../src/client/index.ts";
import { ADMIN_COMMAND_NAMES } from "../../src/server/admin/admin-commands.ts";
import { COMMANDS } from "../../src/server/admin/commands/index.ts";

/** How long a step waits for a server that does not answer. */
const TIMEOUT_MS = 2000;

/** A server measures its memory every 5 s, without being asked. */
const MONITORING_MS = 5200;

const WORDS = COMMANDS.flatMap(({ word }) => word ?? []);
const PAGES = ["/", "/livez", "/readyz", ...ADMIN_COMMAND_NAMES.map((it) => `/commands/${it}`)];

/** Does what needs no write: all monitoring commands, kill -3, and a renewal of certificates. */
export async function monitor(site: AllPorts, server: ServerProcess): Promise<void> {
  const { portOf, tls, keyStore } = site;
  const plain = { timeoutMs: TIMEOUT_MS };

  appendFileSync(keyStore, "\n");
  if (server.running) server.child.kill("SIGQUIT");
  await Promise.all([
    ...WORDS.map((word) => askAndHalfClose(server.clientPort, word, plain)),
    ...PAGES.map((path) => askAndHalfClose(portOf(server, "admin"), httpGet(path), plain)),
    askAndHalfClose(portOf(server, "secureClient"), "mntr", { ...plain, tls }),
    askAndHalfClose(portOf(server, "admin"), httpGet("/metrics"), { ...plain, tls }),
    askAndHalfClose(portOf(server, "metrics"), httpGet("/metrics"), plain),
    sleep(MONITORING_MS),
  ]);
}

/**
 * Writes enough for several logs and snapshots, while another server restarts and catches up.
 * @returns the paths whose creation was acknowledged
 */
export async function write(site: AllPorts, server: ServerProcess): Promise<string[]> {
  const other = site.ensemble.servers.find((it) => it !== server)!;
  await other.kill();

  const created: string[] = [];
  const zk = connect(server.address);
  try {
    const limited = zk.with({ signal: AbortSignal.timeout(TIMEOUT_MS) });
    for (let i = 0; i < 50; i++) {
      created.push(await limited.create("/written-", "x", { sequential: true }));
    }
  } catch {
    // The fault may keep the server from answering.
  }
  void zk.close();

  other.start();
  const backup = httpGet("/commands/snapshot", `authorization: ${SUPER_HEADERS.authorization}`);
  await Promise.allSettled([
    askAndHalfClose(site.portOf(server, "admin"), backup, { timeoutMs: TIMEOUT_MS }),
    other.serves(TIMEOUT_MS),
  ]);
  return created;
}
