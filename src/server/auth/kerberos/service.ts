/**
 * Checks the Kerberos request (AP-REQ) with which a client logs in (RFC 4120 section 3.2.3).
 *
 * The request has two parts. The *ticket* comes from the key distribution center (KDC) and is
 * encrypted with this service's key, which is in the *keytab* file. It names the client and
 * contains a session key. The *authenticator* comes from the client, and is the client's name and
 * the current time, encrypted with that session key. Only the ticket's owner can make it.
 */
import type { Cryptography } from "../../../common/io/cryptography.ts";
import type { KerberosLogin } from "../../config/security/kerberos-login.ts";
import { type EncryptionKey, encryptionName, isSupported, UsageKey } from "./encryption.ts";
import {
  type Authenticator,
  type EncryptedData,
  readAuthenticator,
  readServiceRequest,
  readTicket,
  type Ticket,
} from "./messages.ts";

/** Key usages of RFC 4120 section 7.5.1. */
const Usage = { ticket: 2, authenticator: 11 } as const;

/** Name of clients that did not tell their KDC who they are (RFC 8062). */
const ANONYMOUS = "WELLKNOWN/ANONYMOUS@";

/** Maximum difference between the clocks of client and server. */
const MAX_SKEW_MS = 5 * 60_000;

/** Maximum number of remembered authenticators, some 100 bytes each. */
const MAX_USED = 500_000;

/** The last bytes of an encrypted authenticator, by which it is recognized. */
const FINGERPRINT_BYTES = 12;

/** A client that has proved its identity. */
export interface AcceptedClient {
  /** `alice@REALM`. */
  readonly principal: string;
  readonly sessionKey: EncryptionKey;
  readonly authenticator: Authenticator;
}

/** One object checks the logins of all connections, so that it can notice a repeated one. */
export class KerberosService {
  readonly #login: KerberosLogin;
  readonly #cryptography: Cryptography;

  /**
   * The fingerprints of accepted authenticators, oldest first, each with the time until which it
   * could still be valid. An eavesdropper must not be able to use one again.
   */
  readonly #used = new Map<string, number>();

  constructor(login: KerberosLogin, cryptography: Cryptography) {
    this.#login = login;
    this.#cryptography = cryptography;
  }

  /**
   * Returns the client that has sent this AP-REQ, or for the log, why it is refused. `nowMs` is the
   * time of the wall clock.
   * @throws DerError if a part of the request is malformed
   */
  accept(bytes: Buffer, nowMs: number): AcceptedClient | string {
    const request = readServiceRequest(bytes);

    // A ticket that this service's key decrypts was made by the KDC.
    const ticketBytes = this.#decryptTicket(request.service, request.ticket);
    if (typeof ticketBytes === "string") return this.#withKeytabProblem(ticketBytes);

    const ticket = readTicket(ticketBytes);
    const { client, sessionKey } = ticket;
    if (!isSupported(sessionKey)) {
      return `${client} uses ${encryptionName(sessionKey.type)}, which is not supported`;
    }

    // Anybody can copy a ticket from the network, but only its owner knows the session key.
    const key = new UsageKey(this.#cryptography, sessionKey, Usage.authenticator);
    const plain = key.decrypt(request.authenticator.bytes);
    if (plain === null)
      return (
        `a client sent the Kerberos ticket of ${client}, but does not have ` +
        "that ticket's session key"
      );

    const authenticator = readAuthenticator(plain);
    if (authenticator.client !== client) {
      return `${authenticator.client} sent a ticket of ${client}`;
    }

    const problem = ticketProblem(ticket, nowMs);
    if (problem !== null) return problem;

    // An authenticator can be copied too. So it is valid only for a few minutes, and only once.
    const skewMs = Math.abs(nowMs - authenticator.timeMs);
    if (skewMs > MAX_SKEW_MS) {
      return `the clock of ${client} differs by ${Math.round(skewMs / 1000)} s from this server's`;
    }

    const isFirstUse = this.#recordUse(request.authenticator.bytes, nowMs);
    if (!isFirstUse)
      return `${client}'s Kerberos authenticator was sent twice, which may be a replay attack`;

    return { principal: client, sessionKey, authenticator };
  }

  /** If the keytab was changed and cannot be read, that may be why a ticket does not fit. */
  #withKeytabProblem(reason: string): string {
    const { problem } = this.#login.keytab;
    return problem === null ? reason : `${reason}; the changed keytab cannot be used: ${problem}`;
  }

  /** Decrypts a ticket, or returns why that is impossible. */
  #decryptTicket(service: string, { type, version, bytes }: EncryptedData): Buffer | string {
    // Without a configured principal, this server is every service that the keytab has a key for.
    const { principal, keytab } = this.#login;
    const ownKeys = keytab.keys.filter((key) => principal === null || key.principal === principal);
    const serviceKeys = ownKeys.filter((key) => key.principal === service);

    if (serviceKeys.length === 0) {
      // The ticket may name an alias of this account, as Active Directory's often do. As in Java,
      // the key decides. The name proves nothing, because it is outside the encrypted part.
      const fitting = ownKeys.filter((key) => key.type === type && isSupported(key));
      const ticket = this.#decryptWithAny(fitting, bytes);
      return ticket ?? `a client has a ticket for ${service}, which is not this service`;
    }

    const candidates = serviceKeys.filter((key) => key.type === type && isSupported(key));
    if (candidates.length === 0) {
      return (
        `a client has a ticket with ${encryptionName(type)}, ` +
        "and the keytab has no supported key of this type"
      );
    }

    const ticket = this.#decryptWithAny(candidates, bytes);
    if (ticket !== null) return ticket;

    // The version only selects the message. Some keytabs contain only its lowest 8 bits.
    const isKnown =
      version === null || candidates.some((key) => key.version % 256 === version % 256);
    return isKnown
      ? `the ticket for ${service} was made with another key than the one in the keytab`
      : `the keytab has no key of version ${version} for ${service}`;
  }

  /** Tries all keys, newest first: the versions in a keytab may be wrong, since users type them. */
  #decryptWithAny(keys: readonly EncryptionKey[], bytes: Buffer): Buffer | null {
    for (const key of keys.toReversed()) {
      const ticket = new UsageKey(this.#cryptography, key, Usage.ticket).decrypt(bytes);
      if (ticket !== null) return ticket;
    }
    return null;
  }

  /** Remembers an encrypted authenticator. Returns false if it has been used before. */
  #recordUse(authenticator: Buffer, nowMs: number): boolean {
    // Entries are forgotten when they are too old to be accepted anyway, or when there are too
    // many.
    for (const [fingerprint, untilMs] of this.#used) {
      if (untilMs > nowMs && this.#used.size < MAX_USED) break;
      this.#used.delete(fingerprint);
    }

    // An encrypted message ends with a checksum that covers 16 random bytes, so its end is unique.
    const fingerprint = authenticator.subarray(-FINGERPRINT_BYTES).toString("latin1");
    if (this.#used.has(fingerprint)) return false;

    // The client's clock may be ahead by the maximum skew, and the authenticator lasts as long
    // again.
    this.#used.set(fingerprint, nowMs + 2 * MAX_SKEW_MS);
    return true;
  }
}

/** Why a genuine ticket cannot be used now; null if it can. */
function ticketProblem(
  { client, isInvalid, startMs, endMs }: Ticket,
  nowMs: number,
): string | null {
  if (client.startsWith(ANONYMOUS)) {
    return "a client has an anonymous ticket, which proves no identity";
  }

  if (isInvalid) {
    return `the ticket of ${client} was postdated, and its KDC has not validated it yet`;
  }

  if (nowMs < startMs - MAX_SKEW_MS || nowMs > endMs + MAX_SKEW_MS) {
    const period = `from ${timeText(startMs)} to ${timeText(endMs)}`;
    return (
      `the ticket of ${client} is valid ${period}, but this server's ` +
      `clock says ${timeText(nowMs)}`
    );
  }

  return null;
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
