/**
 * The certificates, protocols and ciphers of one set of TLS settings (`ssl.*` or `ssl.quorum.*`),
 * kept up to date, so that certificates can be renewed without a restart. When their files change,
 * new connections use the new certificates; existing connections are not affected.
 */
import type { SecureContext, SecureContextOptions, Server } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import type { Logger } from "../../common/io/environment.ts";
import { PROTOCOLS } from "../../server/config/keys/tls-keys.ts";
import type { TlsSettings } from "../../server/config/settings.ts";
import { type Contents, contentOf, pollFiles } from "../disk/side-files.ts";
import { StartError } from "../start-error.ts";
import { readCertificates, type TlsPrefix } from "./certificate-stores.ts";
import { renewalTimeOf, trustAnchorsOf } from "./peer-certificate.ts";
import { withStandIns } from "./stand-ins.ts";
import type { TlsRole } from "./x509.ts";

const POLL_INTERVAL_MS = 1000;

const DAY_MS = 86_400_000;
/** A certificate that expires sooner causes a warning. */
const EXPIRES_SOON_DAYS = 30;

type Protocol = NonNullable<SecureContextOptions["minVersion"]>;

/** Watches its files until `close` is called. */
export class LiveContext {
  /** Options for Node's secure context: certificates, protocols and ciphers. */
  options: SecureContextOptions;
  /** The same for a handshake whose result `certificateRefusal` judges by `options`. */
  handshakeOptions: SecureContextOptions;

  readonly #settings: TlsSettings;
  readonly #prefix: TlsPrefix;
  readonly #logger: Logger;
  readonly #role: TlsRole;

  /** The TLS servers that get the new certificates after a change. */
  readonly #servers: Server[] = [];

  /** The content of the files at the last attempt to use them, and at the last poll. */
  #tried: Contents = new Map();
  #polled: Contents = new Map();
  readonly #stopPolling: () => void;

  /** When the next trusted authority is about to expire, in ms since 1970. */
  #renewalTimeMs = Number.POSITIVE_INFINITY;
  readonly #renewalPoll: NodeJS.Timeout;

  /**
   * @param role whether the context is for incoming connections (server) or outgoing ones (client)
   * @throws StartError if the certificates cannot be used
   */
  constructor(settings: TlsSettings, prefix: TlsPrefix, logger: Logger, role: TlsRole = "server") {
    this.#role = role;
    this.#settings = settings;
    this.#prefix = prefix;
    this.#logger = logger;
    this.options = this.#read();
    this.handshakeOptions = withStandIns(this.options);

    const files = [...this.#tried.keys()];
    this.#stopPolling = pollFiles(
      files,
      logger,
      (contents) => this.#found(contents),
      POLL_INTERVAL_MS,
    );

    // The time is polled, because a timer would not notice that the clock has been set.
    this.#renewalPoll = setInterval(() => this.#renewAuthorities(), POLL_INTERVAL_MS).unref();
  }

  /** Makes a server use the current certificates, now and after each change. */
  supply(server: Server): void {
    this.#servers.push(server);
    this.#configure(server);
  }

  #configure(server: Server & { _sharedCreds?: SecureContext }): void {
    server.setSecureContext(this.handshakeOptions);

    // Node's servers drop this option, so it is set through their internals. Should those change,
    // fewer certificates are accepted, never more.
    if (this.options.allowPartialTrustChain === true) {
      server._sharedCreds?.context.setAllowPartialTrustChain?.();
    }
  }

  close(): void {
    clearInterval(this.#renewalPoll);
    this.#stopPolling();
  }

  /** A key and its certificate are often written one after the other, so a change must last. */
  #found(contents: Contents): void {
    const hasSettled = isDeepStrictEqual(contents, this.#polled);
    this.#polled = contents;
    if (!hasSettled || isDeepStrictEqual(contents, this.#tried)) return;

    this.#tried = contents;
    try {
      this.#use(this.#read((file) => contentOf(contents, file)));
    } catch (error) {
      const message =
        `The key store or trust store of the settings ${this.#prefix}* has changed and ` +
        "cannot be used; the previous certificates stay in use";
      this.#logger({ level: "warn", message, data: { error: (error as Error).message } });
      return;
    }

    this.#logger({ level: "info", message: `The certificates of ${this.#prefix}* were reloaded` });
  }

  #use(options: SecureContextOptions): void {
    this.handshakeOptions = withStandIns(options);
    this.options = options;
    for (const server of this.#servers) this.#configure(server);
  }

  /**
   * Keeps trusting an authority that is about to expire, as Java does. The files are not read for
   * this, because they may be unusable at the moment.
   */
  #renewAuthorities(): void {
    if (Date.now() < this.#renewalTimeMs) return;

    const ca = (this.options.ca as readonly string[]).flatMap(trustAnchorsOf);
    this.#use({ ...this.options, ca });
    this.#renewalTimeMs = renewalTimeOf(ca);

    const message =
      `A CA certificate in the trust store of ${this.#prefix}* has expired or expires soon. ` +
      "This server still trusts it, but other programs may not: replace it.";
    this.#logger({ level: "warn", message });
  }

  /** Reads and checks the files. */
  #read(readFile?: (file: string) => Buffer): SecureContextOptions {
    const { options, files } = readCertificates(this.#settings, this.#prefix, this.#role, readFile);

    const { SSL_OP_NO_TICKET, SSL_OP_NO_RENEGOTIATION } =
      process.getBuiltinModule("node:crypto").constants;
    // A resumed session skips the check of the certificate, and a renegotiation can replace the one
    // that was checked.
    const secureOptions = SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION;
    const complete = {
      ...options,
      secureOptions,
      ...protocolsAndCiphers(this.#settings, this.#prefix),
    };

    // Creating a context reveals a wrong password or key now, and not at the first connection.
    const { createSecureContext } = process.getBuiltinModule("node:tls");
    try {
      const { context } = createSecureContext(complete);
      this.#warnOfExpiry(
        (context as { getCertificate?(): Buffer | null }).getCertificate?.() ?? null,
      );
    } catch (error) {
      throw new StartError(
        "BAD_CERTIFICATES",
        `The TLS settings ${this.#prefix}* are not usable: ${explained(error as Error)}.`,
        {
          cause: error,
        },
      );
    }

    this.#tried = files;
    this.#renewalTimeMs = renewalTimeOf((options.ca ?? []) as readonly string[]);
    return complete;
  }

  #warnOfExpiry(certificate: Buffer | null): void {
    if (certificate === null) return;

    const { X509Certificate } = process.getBuiltinModule("node:crypto");
    const { validTo, subject } = new X509Certificate(certificate);
    const days = Math.floor((Date.parse(validTo) - Date.now()) / DAY_MS);
    if (days >= EXPIRES_SOON_DAYS) return;

    const unit = days === 1 ? "day" : "days";
    const when = days < 0 ? "has expired" : `expires in ${days} ${unit}`;
    const data = { subject: subject.replaceAll("\n", ","), validTo };
    this.#logger({ level: "warn", message: `The certificate of ${this.#prefix}* ${when}`, data });
  }
}

/** Translates OpenSSL's error message, naming the setting to check. */
function explained(error: Error): string {
  const { message } = error;
  if (/bad decrypt|password/i.test(message)) return "the password of the key store is wrong";
  if (/key values mismatch/i.test(message)) {
    return "the first certificate of the key store does not belong to its private key";
  }
  return `the certificates cannot be used: ${message}`;
}

/** @throws StartError if none of the cipher suites can be used with the enabled versions */
function protocolsAndCiphers(settings: TlsSettings, prefix: TlsPrefix): SecureContextOptions {
  const { protocol, enabledProtocols, cipherSuites } = settings;
  const enabled =
    enabledProtocols ??
    (protocol === null || protocol === "TLS" ? ["TLSv1.2", "TLSv1.3"] : [protocol]);
  if (cipherSuites === null) return versionRange(enabled);

  const { getCiphers } = process.getBuiltinModule("node:tls");
  const known = new Set(getCiphers());
  const usable = cipherSuites.map(opensslCipher).filter((name) => known.has(name.toLowerCase()));

  // A version is enabled only if one of the suites is for it. Without a suite for TLS 1.3, Node
  // would use that version with its default suites.
  const versions = enabled.filter((version) =>
    usable.some((name) => isForTls13(name) === (version === "TLSv1.3")),
  );
  if (versions.length > 0) return { ...versionRange(versions), ciphers: usable.join(":") };

  throw new StartError(
    "NO_CIPHER",
    `${prefix}ciphersuites names no cipher suite that this Node.js supports for ` +
      `${enabled.join(" or ")}. It names: ${cipherSuites.join(", ")}.`,
  );
}

/** Node takes a range of versions. If the list has a gap, only the versions above it are used. */
function versionRange(enabled: readonly string[]): SecureContextOptions {
  const newest = PROTOCOLS.findLastIndex((version) => enabled.includes(version));
  const gap = PROTOCOLS.slice(0, newest).findLastIndex((version) => !enabled.includes(version));
  return { minVersion: PROTOCOLS[gap + 1] as Protocol, maxVersion: PROTOCOLS[newest] as Protocol };
}

function isForTls13(name: string): boolean {
  return /^TLS_(AES|CHACHA20)_/.test(name);
}

/** Converts Java's name of a cipher suite to OpenSSL's. OpenSSL's own names stay as they are. */
export function opensslCipher(name: string): string {
  if (isForTls13(name) || !name.startsWith("TLS_")) return name;

  const [exchange, cipher] = name.slice("TLS_".length).split("_WITH_");
  if (exchange === undefined || cipher === undefined) return name;

  const algorithm = cipher
    .replace(/^AES_(\d+)/, "AES$1")
    // OpenSSL's names omit CBC, and the hash of CHACHA20.
    .replace("_CBC_", "_")
    .replace(/^CHACHA20_POLY1305.*/, "CHACHA20-POLY1305")
    .replaceAll("_", "-");
  return exchange === "RSA" ? algorithm : `${exchange.replaceAll("_", "-")}-${algorithm}`;
}
