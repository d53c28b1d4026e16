import type { TraceSink } from "../common/charts/chart-trace.ts";
import type { Cryptography } from "../common/io/cryptography.ts";
import type { Logger } from "../common/io/environment.ts";
import type { ServerConfig } from "../server/config/config.ts";
import { endpointsOf, type ServerSpec } from "../server/config/ensemble/server-address.ts";
import { withLogins } from "./net/quorum-auth.ts";
import { plain, type Transport, type Transports } from "./net/transport.ts";
import { LiveContext } from "./tls/live-context.ts";
import { TlsTransport } from "./tls/tls-transport.ts";

/**
 * `members`: the present servers of the ensemble. `traced`: receives the steps of logins between
 * servers.
 * @throws StartError if the certificates cannot be used
 */
export function transportsFor(
  config: ServerConfig,
  members: () => readonly ServerSpec[],
  cryptography: Cryptography,
  logger: Logger,
  traced?: TraceSink,
): Transports {
  const { clientTls, quorumTls, clientPortUnification, sslQuorum, portUnification } = config;
  const contexts: LiveContext[] = [];
  const contextOf = (...options: ConstructorParameters<typeof LiveContext>): LiveContext => {
    const context = new LiveContext(...options);
    contexts.push(context);
    return context;
  };
  let client = plain;
  let secureClient = plain;
  if (config.secureClientPort !== null || clientPortUnification) {
    const options = {
      context: contextOf(clientTls, "ssl.", logger),
      settings: clientTls,
      connects: "plain",
      acceptedHosts: clientTls.clientHostnameVerification === true ? () => [] : null,
      logger,
    } as const;
    secureClient = new TlsTransport({ ...options, accepts: "tls", called: "secureClientPort" });
    if (clientPortUnification) {
      client = new TlsTransport({ ...options, accepts: "both", called: "clientPort" });
    }
  }
  let quorum = plain;
  if (sslQuorum || portUnification) {
    const verified = quorumTls.clientHostnameVerification ?? quorumTls.hostnameVerification;
    quorum = new TlsTransport({
      context: contextOf(quorumTls, "ssl.quorum.", logger),
      settings: { ...quorumTls, clientAuth: "need" },
      accepts: portUnification ? "both" : "tls",
      connects: sslQuorum ? "tls" : "plain",
      acceptedHosts: verified
        ? () =>
            members()
              .flatMap(endpointsOf)
              .map(({ host }) => host)
        : null,
      logger,
      called: "ports for servers",
    });
  }
  const { quorumAuth: auth } = config;
  const between = (port: "election" | "quorum"): Transport =>
    auth === null ? quorum : withLogins(quorum, { auth, port, cryptography, logger, traced });
  const learners = between("quorum");
  return {
    client,
    secureClient,
    election: between("election"),
    quorum: learners,
    observerMaster: learners,
    close() {
      for (const context of contexts) context.close();
    },
  };
}
