/**
 * Opens the HTTP ports that the settings ask for, and gives each its routes. The AdminServer has
 * the operator's commands, health probes and a live page. The ports of the exporter have only the
 * metrics for Prometheus.
 */

import type { Socket } from "node:net";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import type { ServerId, Zxid } from "../../../spec/vocabulary.ts";
import { stackOf } from "../../common/errors.ts";
import type { Logger } from "../../common/io/environment.ts";
import type { OperatedServer } from "../../server/admin/view.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { metricsPortsOf } from "../../server/config/metrics-ports.ts";
import type { AuditEvent } from "../../server/requests/audit.ts";
import type { Database } from "../../server/tree/database.ts";
import { LiveContext } from "../tls/live-context.ts";
import { adminRoutes } from "./admin-server.ts";
import { clientRulesOf, type Site, siteOf } from "./callers.ts";
import { type HttpRoute, HttpService, type HttpsOptions, type Upgrade } from "./http-service.ts";
import { inspectorRoute, sendInspection } from "./inspector.ts";
import { leadershipTransferRoute } from "./leadership-transfer-route.ts";
import { metricsRoutes } from "./metrics-server.ts";
import { restoreRoutes } from "./restore-route.ts";
import { shedRoutes } from "./shed-route.ts";
import { snapshotRoute } from "./snapshot-route.ts";
import { forSuperUser } from "./super-user.ts";
import { webClients } from "./web-clients.ts";

/** What the routes need from the host, because they do more than read the server's state. */
export interface HttpActions {
  /** Begins a snapshot, unless one is being written. */
  readonly orderSnapshot: () => void;
  /** Begins to transfer the leadership; `ServerView.leadershipTransfer` shows the outcome. */
  readonly transferLeadership: (successor: ServerId) => void;
  /** Disconnects this share of the clients; `counters.connectionsShed` shows how many. */
  readonly shedConnections: (percentage: number) => void;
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

/** Roughly the memory that a busy connection takes: TLS, a request, and a part of the answer. */
const CONNECTION_BYTES = 256 * 1024;

/** One HTTP port. */
interface ServiceSettings {
  /** Names the port in the log. */
  readonly name: string;
  /** The key of zoo.cfg that chooses the port. */
  readonly portKey: string;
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
  actions: HttpActions,
): () => void {
  const wanted: ServiceSettings[] = [];
  const closeContexts = (): void => {
    for (const { https } of wanted) https?.context.close();
  };

  try {
    if (config.adminEnabled) {
      wanted.push(adminService(server, config, httpsFor(config, logger), actions, logger));
    }
    wanted.push(...metricsServices(server, config, logger));
  } catch (error) {
    closeContexts();
    throw error;
  }

  const services = wanted.map((service) => open(service, config, logger));
  return () => {
    for (const service of services) service.close();
    closeContexts();
  };
}

/**
 * The HTTPS settings of the AdminServer; null if it speaks only HTTP.
 * @throws StartError if the certificates cannot be used
 */
function httpsFor(config: ServerConfig, logger: Logger): HttpsOptions | null {
  if (!config.adminPortUnification && !config.adminForceHttps) return null;

  return {
    context: new LiveContext(config.quorumTls, "ssl.quorum.", logger),
    required: config.adminForceHttps,
    needsCertificate: config.adminNeedClientAuth,
  };
}

function adminService(
  server: OperatedServer,
  config: ServerConfig,
  https: HttpsOptions | null,
  actions: HttpActions,
  logger: Logger,
): ServiceSettings {
  const { adminCommandUrl: commandUrl } = config;
  const site = siteOf(config, config.adminAddress);
  const restricted = (operation: string, route: HttpRoute): HttpRoute =>
    forSuperUser(operation, route, { view: server.view, site, audit: actions.audit, logger });

  const snapshot = snapshotRoute({
    path: `${commandUrl}/snapshot`,
    server,
    directory: join(config.dataDir, "version-2"),
    order: actions.orderSnapshot,
  });
  const restore = restoreRoutes({ commandUrl, server, config, replaceTree: actions.replaceTree });
  const lead = leadershipTransferRoute({
    path: `${commandUrl}/lead`,
    server,
    order: actions.transferLeadership,
  });
  const shed = shedRoutes({ commandUrl, server, order: actions.shedConnections });

  // The first matching route is used, so these commands come before the route for all others.
  const routes = [
    ...(config.adminSnapshotEnabled ? [restricted("snapshot", snapshot)] : []),
    ...restore.map((route) => restricted("restore", route)),
    restricted("lead", lead),
    ...shed.map((route) => restricted("shed_connections", route)),
    inspectorRoute(),
    ...adminRoutes(server, commandUrl, restricted),
    // The metrics are also available here, in case no exporter is configured.
    ...metricsRoutes(server, config.metricsExportProcess),
  ];

  return {
    name: "AdminServer",
    portKey: "admin.serverPort",
    host: config.adminAddress,
    port: config.adminPort,
    routes,
    site,
    https,
    upgrade: webClients({
      config: clientRulesOf(server.view),
      site,
      join: actions.join,
      inspect: (webSocket) => sendInspection(server.view, webSocket, logger),
    }),
  };
}

/**
 * The exporter's ports: none, one for HTTP or HTTPS or both, or one for each.
 * @throws StartError if the certificates cannot be used
 */
function metricsServices(
  server: OperatedServer,
  config: ServerConfig,
  logger: Logger,
): ServiceSettings[] {
  const { http, https } = metricsPortsOf(config);
  const services: ServiceSettings[] = [];
  const common = {
    name: "metrics",
    host: config.metricsHttpHost,
    routes: metricsRoutes(server, config.metricsExportProcess),
    site: siteOf(config, config.metricsHttpHost),
  };

  if (http !== null && http !== https) {
    services.push({ ...common, portKey: "metricsProvider.httpPort", port: http, https: null });
  }

  if (https !== null) {
    services.push({
      ...common,
      portKey: "metricsProvider.httpsPort",
      port: https,
      https: {
        context: new LiveContext(config.metricsTls, "metricsProvider.ssl.", logger),
        required: http !== https,
        needsCertificate: config.metricsNeedClientAuth,
        wantsCertificate: config.metricsWantClientAuth,
      },
    });
  }

  return services;
}

/** Begins to listen, and logs the outcome when it is known. */
function open(
  { name, portKey, host, port, routes, site, https, upgrade }: ServiceSettings,
  config: ServerConfig,
  logger: Logger,
): HttpService {
  const failed = (error: unknown): void => {
    logger({
      level: "error",
      message: "An HTTP request failed.",
      data: { server: name, error: stackOf(error) },
    });
  };

  const service = new HttpService({
    host,
    port,
    idleTimeoutMs: config.adminIdleTimeoutMs,
    budget: { name, maxAnonymous: Math.ceil(config.clientMemoryBytes / CONNECTION_BYTES), logger },
    routes,
    site,
    https,
    failed,
    skipped: (address, error) => {
      const message = `The ${name} port ${port} is not open at ${address}: ${error.message}.`;
      logger({ level: "warn", message });
    },
    ...(upgrade === undefined ? {} : { upgrade }),
  });

  service.open().then(
    () =>
      logger({
        level: "info",
        message: `${name} listens`,
        data: { host: host ?? "0.0.0.0", port },
      }),
    (error: NodeJS.ErrnoException) => {
      const reason = error.code === "EADDRINUSE" ? "the port is in use" : error.message;
      const message =
        `The server continues without its ${name} port ${port}: ${reason}. To use ` +
        `another port, set ${portKey}.`;
      logger({ level: "warn", message });
    },
  );

  return service;
}
