/**
 * `connect`, which creates a client. It checks the options, chooses the runtime (real sockets, or
 * an in-memory ensemble in a test), and joins that runtime, a `ConnectionCore` and a `ZooKeeper`.
 */
import type { Logger } from "../common/io/environment.ts";
import {
  type ArgumentType,
  FLAG,
  FUNCTION,
  INTEGER,
  MILLISECONDS,
  OBJECT,
  requireOptions,
  requireType,
  TEXT,
} from "./arguments.ts";
import { parseConnectString } from "./connection/connect-string.ts";
import { ConnectionCore } from "./connection/connection-core.ts";
import type { BackoffOptions, SessionCredentials } from "./connection/connection-options.ts";
import { diagnosticsObserver } from "./diagnostics.ts";
import { BadArguments } from "./errors.ts";
import type { ClientIoEffect, ClientRuntime } from "./io.ts";
import type { ClientObserver } from "./observer.ts";
import { runtimeOf } from "./runtime-registry.ts";
import { digestLogin, type SaslCredentials } from "./system/digest-login.ts";
import type { TlsOptions } from "./system/socket.ts";
import { runtimeWith } from "./system/system-runtime.ts";
import { ZooKeeper } from "./zookeeper.ts";

/** The options of `connect`. */
export interface ClientOptions {
  /** Requested session timeout in ms; the server limits it to its own bounds. Default 30000. */
  readonly sessionTimeoutMs?: number;

  /**
   * Whether a new session follows an expired one. If not, the client ends. Default true, except
   * with `session`.
   */
  readonly renewSession?: boolean;

  /**
   * Whether the client gives up a session after 4/3 of its timeout without an answer. If not, only
   * a server can tell it that the session has expired, and the session survives an outage of the
   * whole ensemble. Default true.
   */
  readonly localExpiry?: boolean;

  /**
   * Whether calls wait for a connection however long it takes, as in node-zookeeper-client.
   * @internal
   */
  readonly holdsRequests?: boolean;

  /** Whether to accept a server without a quorum, for reads. Default false. */
  readonly readOnly?: boolean;

  /** Whether to try the servers in random order. Default true. */
  readonly shuffle?: boolean;

  /**
   * Largest accepted reply in bytes. Default 64 MiB, because a long list of children can exceed
   * jute.maxbuffer.
   */
  readonly maxFrameBytes?: number;

  /** How long the client pauses between attempts to connect. */
  readonly backoff?: BackoffOptions;

  /**
   * Encrypts connections. It takes the options of Node's `tls.connect`: `ca` for the authorities to
   * trust, and `cert` and `key` if the server requires a client certificate. An empty object uses
   * the authorities that Node trusts.
   */
  readonly tls?: TlsOptions;

  /** Logs in by SASL (DIGEST-MD5) on every connection before sending anything else. */
  readonly sasl?: SaslCredentials;

  /** Continues an existing session. */
  readonly session?: SessionCredentials;

  /**
   * The network and clock to use. The default is the real network, or the in-memory ensemble that
   * the connect string names.
   * @internal
   */
  readonly runtime?: ClientRuntime;

  /** Gets every request, reply and event, for traces and metrics. */
  readonly observer?: ClientObserver;

  /** Gets messages about lost connections and faulty servers. By default nothing is logged. */
  readonly logger?: Logger;
}

const OPTIONS: Readonly<Record<keyof ClientOptions, ArgumentType>> = {
  sessionTimeoutMs: INTEGER,
  renewSession: FLAG,
  localExpiry: FLAG,
  holdsRequests: FLAG,
  readOnly: FLAG,
  shuffle: FLAG,
  maxFrameBytes: INTEGER,
  backoff: OBJECT,
  tls: OBJECT,
  sasl: OBJECT,
  session: OBJECT,
  runtime: OBJECT,
  observer: OBJECT,
  logger: FUNCTION,
};

const DEFAULT_TIMEOUT_MS = 30_000;
const DEFAULT_MAX_FRAME_BYTES = 64 * 1024 * 1024;
const DEFAULT_BACKOFF: BackoffOptions = { firstMs: 25, maxMs: 1000 };

/** The handshake has 32 bits with a sign for the timeout. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/**
 * Creates a client. It connects in the background, and operations can be called at once.
 * @param connectString `host:port,host:port/chroot`
 * @throws BadArguments if the connect string or an option is invalid; TypeError if an option is
 * unknown or of another type
 */
export function connect(connectString: string, options: ClientOptions = {}): ZooKeeper {
  requireType("connectString", connectString, TEXT);
  const { servers, chroot } = parseConnectString(connectString);
  validateOptions(options);

  const { sessionTimeoutMs = DEFAULT_TIMEOUT_MS, sasl } = options;
  const runtime = options.runtime ?? runtimeOf(servers) ?? runtimeWith(options.tls);
  const { environment } = runtime;

  return new ZooKeeper((hooks) => {
    // The core and the runtime need each other. The core has no effects before it is started, so it
    // can be created first.
    let perform: (effect: ClientIoEffect) => void = () => {};
    const core = new ConnectionCore({
      servers,
      shuffle: options.shuffle ?? true,
      chroot,
      timeoutMs: sessionTimeoutMs,
      renewsSession: options.renewSession ?? options.session === undefined,
      expiresLocally: options.localExpiry ?? true,
      holdsRequests: options.holdsRequests ?? false,
      readOnly: options.readOnly ?? false,
      maxFrameBytes: options.maxFrameBytes ?? DEFAULT_MAX_FRAME_BYTES,
      backoff: options.backoff ?? DEFAULT_BACKOFF,
      session: options.session,
      login: sasl === undefined ? undefined : () => digestLogin(sasl),
      environment,
      perform: (effect) => perform(effect),
      observer: diagnosticsObserver(() => environment.monotonicMs(), options.observer),
      logger: options.logger ?? (() => {}),
      ...hooks,
    });

    perform = runtime.open(core);
    return core;
  });
}

function validateOptions(options: ClientOptions): void {
  // A likely mistake gets a message of its own.
  if ("timeoutMs" in Object(options)) {
    throw new TypeError(
      "connect takes sessionTimeoutMs, not timeoutMs. " +
        "To limit the time of a call, use zk.with({ timeoutMs })",
    );
  }

  requireOptions(options, OPTIONS);

  const backoff = options.backoff ?? DEFAULT_BACKOFF;
  requireType("backoff.firstMs", backoff.firstMs, MILLISECONDS);
  requireType("backoff.maxMs", backoff.maxMs, MILLISECONDS);

  const { sessionTimeoutMs = DEFAULT_TIMEOUT_MS, tls } = options;
  if (sessionTimeoutMs <= 0 || sessionTimeoutMs > MAX_TIMEOUT_MS) {
    throw new BadArguments(
      null,
      `sessionTimeoutMs must be from 1 to ${MAX_TIMEOUT_MS}, not ${sessionTimeoutMs}`,
    );
  }

  if (tls !== undefined && "pfx" in tls && tls.pfx !== undefined) {
    throw new BadArguments(
      null,
      "tls.pfx is not supported, because Node would also trust the authorities in that key " +
        "store. Use tls.key and tls.cert instead; this prints them: openssl pkcs12 -nodes -in FILE",
    );
  }
}
