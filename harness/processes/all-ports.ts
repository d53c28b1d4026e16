/** An ensemble of three real servers with every kind of port, and monitors for these ports. */
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { connect as connectSecurely, createSecureContext, type SecureContext } from "node:tls";
import { Authority } from "./certificates.ts";
import { type EnsembleOptions, startEnsemble } from "./ensemble.ts";
import { stretched } from "./patient-clock.ts";
import { freePorts, HOST } from "./ports.ts";
import type { ServerProcess } from "./server-process.ts";

export const PORT_NAMES = [
  "client",
  "secureClient",
  "election",
  "quorum",
  "admin",
  "metrics",
] as const;
export type PortName = (typeof PORT_NAMES)[number];

export type AllPorts = Awaited<ReturnType<typeof startWithAllPorts>>;

/**
 * The AdminServer speaks both HTTP and HTTPS. TLS between the servers needs only `sslQuorum=true`.
 * @param directory where the certificates are written
 */
export async function startWithAllPorts(directory: string, options: Partial<EnsembleOptions> = {}) {
  const authority = new Authority(directory);
  const keyStore = authority.issue("server", "/CN=server", { hosts: `IP:${HOST}` });
  const pem = readFileSync(keyStore);
  const tls = createSecureContext({ ca: readFileSync(authority.certificate), cert: pem, key: pem });

  const numbers = await freePorts(9);
  const furtherPorts = (id: number) => {
    const [secureClient, admin, metrics] = numbers.slice(3 * (id - 1));
    return { secureClient: secureClient!, admin: admin!, metrics: metrics! };
  };

  const ensemble = await startEnsemble({
    ...options,
    servers: 3,
    ownSettings: (server) => [
      ...["ssl", "ssl.quorum"].flatMap((prefix) => [
        `${prefix}.keyStore.location=${keyStore}`,
        `${prefix}.trustStore.location=${authority.certificate}`,
      ]),
      `secureClientPort=${furtherPorts(server.id).secureClient}`,
      `secureClientPortAddress=${HOST}`,
      "admin.enableServer=true",
      "admin.portUnification=true",
      `admin.serverAddress=${HOST}`,
      `admin.serverPort=${furtherPorts(server.id).admin}`,
      "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      `metricsProvider.httpHost=${HOST}`,
      `metricsProvider.httpPort=${furtherPorts(server.id).metrics}`,
      ...(options.ownSettings?.(server) ?? []),
    ],
  });

  return {
    ensemble,
    keyStore,

    /** A client's certificates. */
    tls,
    portOf: ({ id, ports }: ServerProcess, name: PortName): number =>
      ({ ...ports, ...furtherPorts(id) })[name],
    [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose](),
  };
}

interface AskOptions {
  readonly tls?: SecureContext | undefined;
  readonly timeoutMs?: number;
}

/**
 * Sends a request and closes the sending side, as `nc -N` does.
 * @returns all that has arrived when the connection ends, fails, or is silent for too long
 */
export function askAndHalfClose(
  port: number,
  request: string,
  { tls, timeoutMs = stretched(20_000) }: AskOptions = {},
): Promise<string> {
  const address = { host: HOST, port };
  const socket = tls ? connectSecurely({ ...address, secureContext: tls }) : connect(address);
  socket.setTimeout(timeoutMs, () => socket.destroy());
  socket.once(tls ? "secureConnect" : "connect", () => socket.end(request, "latin1"));

  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk)).on("error", () => {});
  return new Promise((resolve) => socket.on("close", () => resolve(chunks.join(""))));
}

/** The text of an HTTP request. */
export function httpGet(path: string, ...headers: readonly string[]): string {
  return [`GET ${path} HTTP/1.1`, "host: localhost", ...headers, "\r\n"].join("\r\n");
}
