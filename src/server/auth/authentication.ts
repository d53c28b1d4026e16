/**
 * Finds out who a client is (ZooKeeper's authentication providers). An *identity* is a scheme and
 * an id, such as `ip:10.0.0.1` or `sasl:alice`, and ACLs grant permissions to identities. A client
 * gets them in three ways:
 *
 * - from its connection: its address (`ip`) and its TLS certificate (`x509`);
 * - by an auth request with a scheme and credentials (`digest`, or a scheme of a plug-in);
 * - by a SASL exchange, with a password or with Kerberos (`sasl`).
 *
 * An identity of the scheme `super` bypasses all ACLs. This file only judges credentials; `Logins`
 * reads the requests and writes the replies.
 */
import type { Id } from "../../../spec/vocabulary.ts";
import type { Cryptography, HashAlgorithm } from "../../common/io/cryptography.ts";
import type { Environment } from "../../common/io/environment.ts";
import type { RemoteAddress, TlsPeer } from "../../common/io/inputs-and-effects.ts";
import { CLIENT_LOGIN } from "../../common/protocol/digest-md5.ts";
import type { AuthProvider } from "../config/security/auth-providers.ts";
import type { KerberosLogin } from "../config/security/kerberos-login.ts";
import type { AuthSettings } from "../config/settings.ts";
import type { AuthExchange } from "./auth-exchange.ts";
import { DigestMd5Login } from "./digest-md5-login.ts";
import { GssapiLogin, userName } from "./kerberos/gssapi-login.ts";
import { KerberosService } from "./kerberos/service.ts";
import { subjectOf } from "./x509-subject.ts";

/** The settings of authentication. Their names in zoo.cfg are given in parentheses. */
export interface AuthConfig extends DigestConfig {
  /**
   * Subject of the certificate whose owner bypasses all ACLs
   * (`X509AuthenticationProvider.superUser`); null if there is none.
   */
  readonly x509SuperUser: string | null;

  /** Passwords by name of the SASL users; null: SASL logins are disabled. */
  readonly saslUsers: ReadonlyMap<string, string> | null;

  /** null: Kerberos logins are disabled. */
  readonly kerberos: KerberosLogin | null;

  /** SASL users that bypass all ACLs (`superUser`). */
  readonly saslSuperUsers: readonly string[];

  /**
   * Clients are served only after they have proved an identity of one of these schemes; empty: no
   * login is required (`enforce.auth.schemes`).
   */
  readonly enforcedAuthSchemes: readonly string[];

  /**
   * Whether a client whose SASL login failed may continue without that identity
   * (`allowSaslFailedClients`).
   */
  readonly allowSaslFailedClients: boolean;

  /**
   * Accepted names of this ensemble, for clients that state which ensemble they expect
   * (`ensembleAuthName`). Empty: any name is accepted; null: the scheme "ensemble" is disabled.
   */
  readonly ensembleNames: readonly string[] | null;

  /** The operator's plug-ins, by the scheme that each one handles. */
  readonly authProviders: ReadonlyMap<string, AuthProvider>;
}

/**
 * The outcome of an auth request: the identities that it adds, or null if it fails (AUTHFAILED).
 * "wrongEnsemble": the client has named the ensemble that it expects, and this is another one.
 */
export type AuthResult = readonly Id[] | null | "wrongEnsemble";

/** One object authenticates all clients of a server. */
export class Authentication {
  readonly #config: AuthConfig;
  readonly #cryptography: Cryptography;
  readonly #clock: Pick<Environment, "wallMs">;
  readonly #kerberos: KerberosService | null;

  /**
   * Identities of the last connection. Consecutive connections often come from one host and share
   * this list.
   */
  #lastIds: readonly Id[] = [];

  constructor(config: AuthConfig, cryptography: Cryptography, clock: Pick<Environment, "wallMs">) {
    this.#config = config;
    this.#cryptography = cryptography;
    this.#clock = clock;
    this.#kerberos =
      config.kerberos === null ? null : new KerberosService(config.kerberos, cryptography);
  }

  /** The schemes of which a client must have an identity to be served; empty if there are none. */
  get enforcedSchemes(): readonly string[] {
    return this.#config.enforcedAuthSchemes;
  }

  get enforcesSasl(): boolean {
    return this.enforcedSchemes.includes("sasl");
  }

  /** Whether a client whose SASL login has failed stays connected, without that identity. */
  get toleratesFailedSasl(): boolean {
    return this.#config.allowSaslFailedClients && !this.enforcesSasl;
  }

  /** Whether a client with these identities is served. */
  admits(ids: readonly Id[]): boolean {
    const { enforcedSchemes } = this;
    return (
      enforcedSchemes.length === 0 || ids.some(({ scheme }) => enforcedSchemes.includes(scheme))
    );
  }

  /** The identities of a new connection, before its client has sent anything. */
  identitiesOf(remote: RemoteAddress, tls: TlsPeer | null): readonly Id[] {
    if (this.#lastIds[0]?.id !== remote.host) this.#lastIds = [{ scheme: "ip", id: remote.host }];
    if (tls === null || tls.certificate === null) return this.#lastIds;

    const id = subjectOf(tls.certificate);
    const ids = [...this.#lastIds, { scheme: "x509", id }];

    return id === this.#config.x509SuperUser ? [...ids, { scheme: "super", id }] : ids;
  }

  /** Judges the credentials of an auth request (opcode 100). */
  prove(scheme: string, credentials: Buffer, remote: RemoteAddress): AuthResult {
    switch (scheme) {
      case "ip":
        return [{ scheme, id: remote.host }];
      case "digest":
        return digestIdentities(credentials, this.#config, this.#cryptography);
      case "ensemble":
        return this.#checkEnsembleName(credentials.toString("utf8"));
      default:
        return this.#askProvider(scheme, credentials, remote);
    }
  }

  /** A plug-in is foreign code: if it throws, or returns anything but ids, the login fails. */
  #askProvider(scheme: string, credentials: Buffer, { host }: RemoteAddress): readonly Id[] | null {
    try {
      // The plug-in gets a copy, because the bytes belong to a buffer that is reused.
      const provider = this.#config.authProviders.get(scheme);
      const ids: unknown = provider?.authenticate(Buffer.from(credentials), { host });

      // A promise is not a valid result. If it were rejected without a handler, the process would
      // end.
      if (ids instanceof Promise) ids.catch(() => {});

      const areValid =
        Array.isArray(ids) &&
        ids.length > 0 &&
        ids.every((id) => typeof id === "string" && id !== "");
      return areValid ? ids.map((id) => ({ scheme, id })) : null;
    } catch {
      return null;
    }
  }

  /** The scheme `ensemble` adds no identity. It protects a client from using the wrong ensemble. */
  #checkEnsembleName(name: string): AuthResult {
    const { ensembleNames } = this.#config;
    if (ensembleNames === null) return null;

    const isAccepted = name === "" || ensembleNames.length === 0 || ensembleNames.includes(name);
    return isAccepted ? [] : "wrongEnsemble";
  }

  /**
   * Starts a SASL login (opcode 102) for the client's first token, which the caller must then pass
   * to the exchange. Clients do not name their mechanism, but their first tokens differ. If this
   * server does not offer the mechanism, returns the reason for the log instead.
   */
  startSasl(token: Buffer): AuthExchange | string {
    const { saslUsers, kerberos } = this.#config;

    if (GssapiLogin.isFirstToken(token)) {
      if (this.#kerberos === null || kerberos === null) {
        return (
          "it authenticates with Kerberos, " +
          "and this server has no key for that (Krb5LoginModule in a JAAS file)"
        );
      }

      const identitiesOf = (principal: string): readonly Id[] =>
        this.#saslIdentities(userName(principal, kerberos));
      return new GssapiLogin(this.#kerberos, this.#cryptography, this.#clock, identitiesOf);
    }

    if (saslUsers === null) {
      return "it authenticates with a SASL password, but this server has no such users";
    }

    return new DigestMd5Login(
      CLIENT_LOGIN,
      saslUsers,
      (user) => this.#saslIdentities(user),
      this.#cryptography,
    );
  }

  #saslIdentities(user: string): readonly Id[] {
    const identity: Id = { scheme: "sasl", id: user };
    return this.#config.saslSuperUsers.includes(user)
      ? [identity, { scheme: "super", id: "" }]
      : [identity];
  }
}

type DigestConfig = Pick<AuthSettings, "digestLogins" | "digestAlgorithm" | "superDigest">;

/**
 * The identities for the credentials `user:password` of the scheme `digest`
 * (DigestAuthenticationProvider); null if the scheme is disabled. No password is wrong here:
 * another password only results in another identity, which no ACL names.
 */
function digestIdentities(
  credentials: Buffer,
  { digestLogins, digestAlgorithm, superDigest }: DigestConfig,
  cryptography: Cryptography,
): readonly Id[] | null {
  if (!digestLogins) return null;

  const identity: Id = {
    scheme: "digest",
    id: digestId(credentials, digestAlgorithm, cryptography),
  };

  const isSuper = superDigest?.split(",").includes(identity.id) === true;
  return isSuper ? [{ scheme: "super", id: "" }, identity] : [identity];
}

/** `user:password` → `user:base64(hash(user:password))`. The user name ends at the first colon. */
function digestId(credentials: Buffer, algorithm: HashAlgorithm, { hash }: Cryptography): string {
  const user = credentials.toString("utf8").split(":", 1)[0]!;
  return `${user}:${hash(algorithm, credentials).toString("base64")}`;
}
