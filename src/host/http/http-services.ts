/** Opens the HTTP ports that the settings ask for: the AdminServer and the Prometheus endpoint. */

import type { Socket } from "node:net";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import type { ServerId, Zxid } from "../../../spec/vocabulary.ts";
import type { Logger } from "../../common/io/environment.ts";
import type { OperatedServer } from "../../server/admin/view.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import type { AuditEvent } from "../../server/requests/audit.ts";
import type { Database } from "../../server/tree/database.ts";
import { LiveContext } from "../tls/live-context.ts";
import { adminRoutes } from "./admin-server.ts";
import { type Site, siteOf } from "./callers.ts";
import { type HttpRoute, HttpService, type HttpsOptions, type Upgrade } from "./http-service.ts";
import { inspectorRoute, sendInspection } from "./inspector.ts";
import { leadershipTransferRoute } from "./leadership-transfer-route.ts";
import { metricsRoutes } from "./metrics-server.ts";
import { restoreRoutes } from "./restore-route.ts";
import { snapshotRoute } from "./snapshot-route.ts";
import { forSuperUser } from "./super-user.ts";
import { webClients } from "./web-clients.ts";

/** Actions that HTTP requests can cause, in addition to the operator's commands. */
export interface HttpServiceActs {
  /** Begins a snapshot, unless one is being written. */
  readonly orderSnapshot: () => void;
  /** Begins to transfer the leadership; `ServerView.leadershipTransfer` shows the outcome. */
  readonly transferLeadership: (successor: ServerId) => void;
  /** Restarts the server with this tree. @returns the first zxid of its history */
  readonly replaceTree: (database: Database, epoch: string | null) => Promise<Zxid>;
  /**
   * Adds a client whose bytes arrive through the AdminServer; `carrier` is the connection that
   * transports them.
   */
  readonly join: (stream: Duplex, carrier: Socket) => void;
  /** Writes a line to the audit log, if it is enabled. */
  readonly audit: (event: AuditEvent) => void;
}

interface ServiceSettings {
  readonly what: string;
  /** The setting for the port. */
  readonly key: string;
  readonly host: string | null;
  readonly port: number;
  readonly routes: readonly HttpRoute[];
  readonly site: Site;
  readonly https: HttpsOptions | null;
  readonly upgrade?: Upgrade;
}

/**
 * If a port is not available, the server logs a warning and serves clients without it. (In Apache,
 * a standalone server exits; a member of an ensemble continues.)
 * @returns a function that closes the ports
 */
export function openHttpServices(
  server: OperatedServer,
  config: ServerConfig,
  logger: Logger,
  acts: HttpServiceActs,
): () => void {
  const https = httpsFor(config, logger);
  const services = servicesOf(server, config, https, acts, logger).map((service) =>
    open(service, config.adminIdleTimeoutMs, logger),
  );
  return () => {
    for (const service of services) service.close();
    https?.context.close();
  };
}

/** @throws StartError if the certificates cannot be used */
function httpsFor(config: ServerConfig, logger: Logger): HttpsOptions | null {
  if (!config.adminEnabled || !(config.adminPortUnification || config.adminForceHttps)) return null;
  return {
    context: new LiveContext(config.quorumTls, "ssl.quorum.", logger),
    required: config.adminForceHttps,
    needsCertificate: config.adminNeedClientAuth,
  };
}

function servicesOf(
  server: OperatedServer,
  config: ServerConfig,
  https: HttpsOptions | null,
  acts: HttpServiceActs,
  logger: Logger,
): ServiceSettings[] {
  const site = siteOf(config, config.adminAddress);
  const restricted = (operation: string, route: HttpRoute): HttpRoute =>
    forSuperUser(operation, route, { view: server.view, site, audit: acts.audit, logger });
  const path = `${config.adminCommandUrl}/snapshot`;
  const directory = join(config.dataDir, "version-2");
  const snapshot = config.adminSnapshotEnabled
    ? [snapshotRoute({ path, server, directory, order: acts.orderSnapshot })]
    : [];
  const restore = restoreRoutes({
    commandUrl: config.adminCommandUrl,
    server,
    config,
    replaceTree: acts.replaceTree,
  });
  const services: ServiceSettings[] = [];
  if (config.adminEnabled) {
    services.push({
      what: "AdminServer",
      key: "admin.serverPort",
      host: config.adminAddress,
      port: config.adminPort,
      // The metrics are also available here, in case no exporter is configured.
      routes: [
        ...snapshot.map((route) => restricted("snapshot", route)),
        ...restore.map((route) => restricted("restore", route)),
        restricted(
          "lead",
          leadershipTransferRoute({
            path: `${config.adminCommandUrl}/lead`,
            server,
            order: acts.transferLeadership,
          }),
        ),
        inspectorRoute(),
        ...adminRoutes(server, config.adminCommandUrl),
        ...metricsRoutes(server, config.metricsExportProcess),
      ],
      site,
      https,
      upgrade: webClients({
        config,
        site,
        join: acts.join,
        inspect: (webSocket) => sendInspection(server.view, webSocket),
      }),
    });
  }
  if (config.metricsProviderClass?.endsWith(".PrometheusMetricsProvider") === true) {
    services.push({
      what: "metrics",
      key: "metricsProvider.httpPort",
      host: config.metricsHttpHost,
      port: config.metricsHttpPort,
      routes: metricsRoutes(server, config.metricsExportProcess),
      site: siteOf(config, config.metricsHttpHost),
      https: null,
    });
  }
  return services;
}

function open(
  { what, key, host, port, routes, site, https, upgrade }: ServiceSettings,
  idleTimeoutMs: number,
  logger: Logger,
): HttpService {
  const failed = (error: unknown): void => {
    const stack = error instanceof Error ? error.stack : String(error);
    logger({
      level: "error",
      message: "An HTTP request failed.",
      data: { server: what, error: stack },
    });
  };
  const service = new HttpService({
    host,
    port,
    idleTimeoutMs,
    routes,
    site,
    https,
    failed,
    ...(upgrade === undefined ? {} : { upgrade }),
  });
  service.open().then(
    () =>
      logger({
        level: "info",
        message: `${what} listens`,
        data: { host: host ?? "0.0.0.0", port },
      }),
    (error: NodeJS.ErrnoException) => {
      const reason = error.code === "EADDRINUSE" ? "the port is in use" : error.message;
      const message =
        `The server continues without its ${what} port ${port}: ${reason}. ` +
        `${key} chooses another.`;
      logger({ level: "warn", message });
    },
  );
  return service;
}
