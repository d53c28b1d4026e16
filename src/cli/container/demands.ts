/**
 * What a container's variables demand of the server. A mounted zoo.cfg or a java.env could drop a
 * request for TLS unnoticed. The server itself checks that, because its configuration is final only
 * after java.env has run, and that script must run only once.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { BadVersion, connect, NoAuth } from "../../client/index.ts";
import { Perms } from "../../common/protocol/opcodes.ts";
import { StartError } from "../../host/start-error.ts";
import type { ServerConfig } from "../../server/config/config.ts";

/** A marker file in the data directory. It exists until the root of a new tree has got its ACL. */
export const UNPROTECTED_MARKER = "zoetrope.unprotected";

/** The pause between attempts to set the ACLs, while the server does not serve yet. */
const RETRY_MS = 200;

const offersLogins = (config: ServerConfig): boolean =>
  (config.saslUsers ?? config.kerberos) !== null;

const CHECKS = {
  ensemble: (config) => !config.standalone,
  logins: offersLogins,
  onlyLogins: (config) => offersLogins(config) && config.enforcedAuthSchemes.length > 0,
  quorumLogins: (config) => config.quorumAuth !== null,
  tls: (config) => config.secureClientPort !== null || config.clientPortUnification,
  quorumTls: (config) => config.sslQuorum || config.portUnification,
} satisfies Record<string, (config: ServerConfig) => boolean>;

/** By the name of the variable; false if its value demands nothing. */
export type Demands = Readonly<Record<string, keyof typeof CHECKS | false>>;

/**
 * Checks the configuration of a server that is about to start, and protects its tree if it is new.
 * @throws StartError
 */
export function meetDemands(demands: Demands, configFile: string, config: ServerConfig): void {
  for (const [name, demand] of Object.entries(demands)) {
    if (demand && !CHECKS[demand](config)) {
      throw new StartError(
        "BAD_VARIABLE",
        `The variable ${name} is set, but ${configFile} does not have the matching settings. ` +
          "Add them to that file, or remove either the file or the variable.",
      );
    }
  }

  const isUnprotected = existsSync(join(config.dataDir, UNPROTECTED_MARKER));
  if (demands["ZOO_ENABLE_AUTH"] && isUnprotected) void protectRoot(config);
}

/**
 * Gives the root of the tree to the server's SASL users, as Bitnami's image does at its first
 * start. It retries until the server serves.
 */
async function protectRoot(config: ServerConfig): Promise<void> {
  const users = [...(config.saslUsers ?? [])];
  const [username, password] = users[0] ?? [];
  if (username === undefined || password === undefined || config.clientPort === null) return;

  const acl = users.map(([id]) => ({ scheme: "sasl", id, perms: Perms.ALL }));
  const host = config.clientPortAddress ?? "127.0.0.1";
  const address = `${host.includes(":") ? `[${host}]` : host}:${config.clientPort}`;

  for (;;) {
    const zk = connect(address, { sasl: { username, password } });
    try {
      // The expected version 0 leaves an ACL alone that somebody else has set meanwhile.
      for (const path of ["/", "/zookeeper", "/zookeeper/quota"]) {
        await zk.setAcl(path, acl, 0).catch((error: unknown) => {
          if (!(error instanceof BadVersion || error instanceof NoAuth)) throw error;
        });
      }

      rmSync(join(config.dataDir, UNPROTECTED_MARKER), { force: true });
      return;
    } catch {
      await sleep(RETRY_MS);
    } finally {
      await zk.close();
    }
  }
}
