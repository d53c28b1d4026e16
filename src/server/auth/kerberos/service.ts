import type { Cryptography } from "../../../common/io/cryptography.ts";
import type { KerberosLogin } from "../../config/security/kerberos-login.ts";
import { type EncryptionKey, encryptionName, isSupported, UsageKey } from "./encryption.ts";
import {
  type Authenticator,
  type EncryptedData,
  readAuthenticator,
  readServiceRequest,
  readTicket,
} from "./messages.ts";

/** Key usages of RFC 4120 section 7.5.1. */
const Usage = { ticket: 2, authenticator: 11 } as const;

/** Name of clients that did not tell their KDC who they are (RFC 8062). */
const ANONYMOUS = "WELLKNOWN/ANONYMOUS@";
/** Maximum difference between the clocks of client and server. */
const MAX_SKEW_MS = 5 * 60_000;
/** Maximum number of remembered authenticators, some 100 bytes each. */
const MAX_USED = 500_000;

/** A client that has proved its identity. */
export interface AcceptedClient {
  /** `alice@REALM`. */
  readonly principal: string;
  readonly sessionKey: EncryptionKey;
  readonly authenticator: Authenticator;
}

/**
 * Checks the requests of clients with the service's keys. There is one object for all connections.
 */
export class KerberosService {
  readonly #login: KerberosLogin;
  readonly #cryptography: Cryptography;
  /**
   * Authenticators that were accepted, with the time until which they are valid, oldest first:
   * whoever records one must not be able to use it again.
   */
  readonly #used = new Map<string, number>();

  constructor(login: KerberosLogin, cryptography: Cryptography) {
    this.#login = login;
    this.#cryptography = cryptography;
  }

  /** `bytes`: AP-REQ; `nowMs`: wall clock. Returns why it is refused. @throws DerError */
  accept(bytes: Buffer, nowMs: number): AcceptedClient | string {
    const request = readServiceRequest(bytes);
    const openTicket = this.#open(request.service, request.ticket);
    if (typeof openTicket === "string") {
      const { problem } = this.#login.keytab;
      return problem === null
        ? openTicket
        : `${openTicket}; the changed keytab cannot be used: ${problem}`;
    }
    const ticket = readTicket(openTicket);
    const { client, sessionKey } = ticket;
    if (!isSupported(sessionKey)) {
      return `${client} uses ${encryptionName(sessionKey.type)}, which is not supported`;
    }
    const plain = new UsageKey(this.#cryptography, sessionKey, Usage.authenticator).decrypt(
      request.authenticator.bytes,
    );
    if (plain === null) return `a client that is not ${client} sent its ticket`;
    const authenticator = readAuthenticator(plain);
    if (authenticator.client !== client) {
      return `${authenticator.client} sent a ticket of ${client}`;
    }
    if (client.startsWith(ANONYMOUS)) {
      return "a client has an anonymous ticket, which proves no identity";
    }
    if (ticket.isInvalid) {
      return `the ticket of ${client} was postdated, and its KDC has not validated it yet`;
    }
    if (nowMs < ticket.startMs - MAX_SKEW_MS || nowMs > ticket.endMs + MAX_SKEW_MS) {
      return (
        `the ticket of ${client} is valid from ${timeText(ticket.startMs)} to ` +
        `${timeText(ticket.endMs)}; it is ${timeText(nowMs)}`
      );
    }
    const lateMs = nowMs - authenticator.timeMs;
    if (Math.abs(lateMs) > MAX_SKEW_MS) {
      return (
        `the clock of ${client} differs by ` +
        `${Math.round(Math.abs(lateMs) / 1000)} s from this server's`
      );
    }
    if (this.#wasUsed(request.authenticator.bytes, nowMs)) {
      return `a login of ${client} was repeated`;
    }
    return { principal: client, sessionKey, authenticator };
  }

  /** Decrypts a ticket, or returns why that is impossible. */
  #open(service: string, { type, version, bytes }: EncryptedData): Buffer | string {
    const { principal, keytab } = this.#login;
    const own = keytab.keys.filter(
      (key) => key.principal === service && (principal === null || principal === service),
    );
    if (own.length === 0) return `a client has a ticket for ${service}, which is not this service`;
    const fitting = own.filter((key) => key.type === type && isSupported(key));
    if (fitting.length === 0) {
      return (
        `a client has a ticket with ${encryptionName(type)}, ` +
        "and the keytab has no supported key of this type"
      );
    }
    // All are tried, newest first, because the versions in a keytab may be wrong: ktutil asks its
    // user for them.
    for (const key of fitting.toReversed()) {
      const ticket = new UsageKey(this.#cryptography, key, Usage.ticket).decrypt(bytes);
      if (ticket !== null) return ticket;
    }
    // Some keytabs contain only the last 8 bits.
    const isKnown = version === null || fitting.some((key) => key.version % 256 === version % 256);
    return isKnown
      ? `the ticket for ${service} was made with another key than the one in the keytab`
      : `the keytab has no key of version ${version} for ${service}`;
  }

  #wasUsed(authenticator: Buffer, nowMs: number): boolean {
    for (const [used, untilMs] of this.#used) {
      if (untilMs > nowMs && this.#used.size < MAX_USED) break;
      this.#used.delete(used);
    }
    // Ends with a checksum that covers 16 random bytes.
    const identity = authenticator.subarray(-12).toString("latin1");
    if (this.#used.has(identity)) return true;
    this.#used.set(identity, nowMs + 2 * MAX_SKEW_MS);
    return false;
  }
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
