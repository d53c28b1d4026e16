/**
 * Chooses the transport of each of a server's ports from its settings: plain TCP or TLS, and
 * between servers perhaps a SASL login on top of that.
 */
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
 * @param members returns the current members of the ensemble
 * @param traced receives the steps of logins between servers, for the trace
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

  // A context watches the files of its certificates until it is closed.
  const contexts: LiveContext[] = [];
  const openContext = (...options: ConstructorParameters<typeof LiveContext>): LiveContext => {
    const context = new LiveContext(...options);
    contexts.push(context);
    return context;
  };

  let client = plain;
  let secureClient = plain;
  if (config.secureClientPort !== null || clientPortUnification) {
    const options = {
      context: openContext(clientTls, "ssl.", logger),
      settings: clientTls,
      connects: "plain",
      acceptedHosts: clientTls.clientHostnameVerification === true ? () => [] : null,
      logger,
    } as const;
    secureClient = new TlsTransport({ ...options, accepts: "tls", portName: "secureClientPort" });
    if (clientPortUnification) {
      client = new TlsTransport({ ...options, accepts: "both", portName: "clientPort" });
    }
  }

  let quorum = plain;
  if (sslQuorum || portUnification) {
    const verifiesHost = quorumTls.clientHostnameVerification ?? quorumTls.hostnameVerification;
    const memberHosts = () =>
      members()
        .flatMap(endpointsOf)
        .map(({ host }) => host);
    quorum = new TlsTransport({
      context: openContext(quorumTls, "ssl.quorum.", logger),
      settings: { ...quorumTls, clientAuth: "need" },
      accepts: portUnification ? "both" : "tls",
      connects: sslQuorum ? "tls" : "plain",
      acceptedHosts: verifiesHost ? memberHosts : null,
      logger,
      portName: "ports for servers",
    });
  }

  const { quorumAuth: auth } = config;
  const betweenServers = (port: "election" | "quorum"): Transport =>
    auth === null ? quorum : withLogins(quorum, { auth, port, cryptography, logger, traced });
  const learners = betweenServers("quorum");

  return {
    client,
    secureClient,
    election: betweenServers("election"),
    quorum: learners,
    observerMaster: learners,
    close() {
      for (const context of contexts) context.close();
    },
  };
}
