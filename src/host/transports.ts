/**
 * Chooses the transport of each of a server's ports from its settings: plain TCP or TLS, and
 * between servers perhaps a SASL login on top of that.
 */
import { createServer } from "node:net";
import type { TraceSink } from "../common/charts/chart-trace.ts";
import type { Cryptography } from "../common/io/cryptography.ts";
import type { Logger } from "../common/io/environment.ts";
import type { ServerConfig } from "../server/config/config.ts";
import { endpointsOf, type ServerSpec } from "../server/config/ensemble/server-address.ts";
import { lacksKeyStore } from "../server/config/security/protection.ts";
import { withLogins } from "./net/quorum-auth.ts";
import { plain, type Transport, type Transports } from "./net/transport.ts";
import { StartError } from "./start-error.ts";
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

  let clientContext: LiveContext | undefined;
  const forClients = (accepts: "tls" | "both", portName: string): Transport => {
    if (clientTls.keyStoreLocation === null) {
      throw new StartError(
        "BAD_CERTIFICATES",
        "Clients cannot connect over TLS, because ssl.keyStore.location is not set.",
      );
    }

    clientContext ??= openContext(clientTls, "ssl.", logger);
    return new TlsTransport({
      context: clientContext,
      settings: clientTls,
      accepts,
      connects: "plain",
      acceptedHosts: clientTls.clientHostnameVerification === true ? () => [] : null,
      logger,
      portName,
    });
  };

  const hasTls = !lacksKeyStore(config);
  const client = clientPortUnification && hasTls ? forClients("both", "clientPort") : plain;
  const onlyTls = () => forClients("tls", "secureClientPort");
  const secureClient =
    config.secureClientPort !== null && hasTls ? onlyTls() : onDemand(onlyTls, logger);

  let quorum = plain;
  if (sslQuorum || portUnification) {
    const verifiesHost = quorumTls.clientHostnameVerification ?? quorumTls.hostnameVerification;
    const memberHosts = () =>
      members()
        .flatMap(endpointsOf)
        .map(({ host }) => host);

    // If both directions read the same files, one of them logs what happens to those.
    const sharesStores =
      quorumTls.clientKeyStoreLocation === null && quorumTls.serverTrustStoreLocation === null;
    const outgoingLogger = sharesStores ? () => {} : logger;

    quorum = new TlsTransport({
      context: openContext(quorumTls, "ssl.quorum.", logger),
      settings: quorumTls,
      accepts: portUnification ? "both" : "tls",
      connects: sslQuorum
        ? openContext(quorumTls, "ssl.quorum.", outgoingLogger, "client")
        : "plain",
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

/**
 * The transport of a port for TLS that only a reconfig opens. Its certificates are read at that
 * time. If they cannot be used, the server goes on, and the port closes every connection.
 */
function onDemand(create: () => Transport, logger: Logger): Transport {
  return {
    connect: (...options) => create().connect(...options),
    server(accepted, onData) {
      try {
        return create().server(accepted, onData);
      } catch (error) {
        if (!(error instanceof StartError)) throw error;

        const message =
          "The secureClientPort in this server's line rejects all clients until the server is " +
          `restarted with usable certificates. ${error.message}`;
        logger({ level: "error", message });
        return createServer((socket) => socket.destroy());
      }
    },
  };
}
