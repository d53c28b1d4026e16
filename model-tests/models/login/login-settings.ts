/**
 * The settings of servers in the login model: all combinations of the `quorum.auth.*` switches with
 * which a server starts. Production's parser reads them, so it decides which ones are valid.
 */

import { parseConfig } from "../../../src/server/config/config.ts";
import { ConfigError } from "../../../src/server/config/config-error.ts";
import type { QuorumAuth } from "../../../src/server/config/security/sasl-logins.ts";

export const MEMBER = { username: "zk", password: "right" } as const;

const SWITCHES = ["enableSasl", "learnerRequireSasl", "serverRequireSasl"] as const;

export interface ServerSettings {
  /** The switches that are true. */
  readonly switches: readonly (typeof SWITCHES)[number][];
  readonly auth: QuorumAuth | null;
}

/** Every server accepts `MEMBER`; it logs in with the given name and password. */
export function allSettings({
  username,
  password,
}: NonNullable<QuorumAuth["login"]>): ServerSettings[] {
  const module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
  const jaas = `QuorumServer { ${module} user_${MEMBER.username}="${MEMBER.password}"; };
    QuorumLearner { ${module} username="${username}" password="${password}"; };`;
  const ensemble = "dataDir=d\ninitLimit=5\nsyncLimit=2\nserver.1=a:2:3\nserver.2=b:2:3";

  const settings: ServerSettings[] = [];
  for (let bits = 0; bits < 2 ** SWITCHES.length; bits++) {
    const switches = SWITCHES.filter((_, at) => (bits >> at) & 1);
    const lines = [
      ensemble,
      "java.security.auth.login.config=jaas",
      ...switches.map((name) => `quorum.auth.${name}=true`),
    ];

    // A combination that the parser refuses is left out.
    try {
      settings.push({
        switches,
        auth: parseConfig(lines.join("\n"), "zoo.cfg", () => jaas).config.quorumAuth,
      });
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
    }
  }

  return settings;
}
