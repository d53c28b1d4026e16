/**
 * The server's side of a client's SASL login with Kerberos: the mechanism GSSAPI (RFC 4752; Java's
 * GssKrb5Server). The client sends up to three tokens:
 *
 * 1. Its ticket, which `KerberosService` checks. If the client asks for mutual authentication, the
 *    server answers with a proof that it could read the ticket.
 * 2. An empty token, which acknowledges that proof. Without mutual authentication, it is left out.
 *    The server now offers its *security layers*, the ways to protect later messages.
 * 3. Its choice of a layer. Offer and choice are *wrapped*: signed with the key from the ticket.
 */
import type { Id } from "../../../../spec/vocabulary.ts";
import type { Cryptography } from "../../../common/io/cryptography.ts";
import type { Environment } from "../../../common/io/environment.ts";
import { shortName } from "../../config/keys/auth-to-local.ts";
import type { KerberosLogin } from "../../config/security/kerberos-login.ts";
import type { AuthExchange, AuthStep } from "../auth-exchange.ts";
import { DerError, readDer, writeDer } from "../der.ts";
import { type EncryptionKey, isSupported, UsageKey } from "./encryption.ts";
import { type Authenticator, writeReply, writeReplyPart } from "./messages.ts";
import type { KerberosService } from "./service.ts";

/** [APPLICATION 0]: the first token of a mechanism (RFC 2743 section 3.1). */
const FIRST_TOKEN = 0x60;

/** 1.2.840.113554.1.2.2, with its tag and length. */
const KERBEROS_OID = Buffer.from("06092a864886f712010202", "hex");

/** The two bytes that say what a token is (RFC 4121 sections 4.1 and 4.2.6.2). */
const TokenType = { request: 0x0100, reply: 0x0200, wrap: 0x0504 } as const;
const TOKEN_TYPE_BYTES = 2;

/**
 * Type of the authenticator's checksum that contains the client's flags (RFC 4121 section 4.1.1).
 */
const GSS_CHECKSUM = 0x8003;
const GSS_FLAGS_OFFSET = 20;
const MIN_GSS_CHECKSUM_BYTES = 24;
const MUTUAL_FLAG = 0x02;

/** Key usages: AP-REP, and wrapped messages of each side (RFC 4121 section 2). */
const Usage = { reply: 12, fromServer: 22, fromClient: 24 } as const;

/** Size and fields of the header of a wrapped message (RFC 4121 section 4.2.6.2). */
const WRAP_HEADER_BYTES = 16;
const WrapOffset = {
  flags: 2,
  filler: 3,
  checksumLength: 4,
  rotation: 6,
  sequence: 8,
  sequenceLowHalf: 12,
} as const;
const WRAP_FILLER = 0xff;

/** In the flags of a wrapped message. */

const SENT_BY_SERVER = 0x01;

/**
 * The only layer that is offered: messages after the login are neither signed nor encrypted (RFC
 * 4752).
 */
const NO_SECURITY_LAYER = 0x01;

/** An offer or a choice of layers: one byte of layers, and three for the size of a buffer. */
const LAYER_MESSAGE_BYTES = 4;

/** The token that is expected next. */
type Phase = "ticket" | "acknowledgement" | "layer" | "over";

/** One login of one client. */
export class GssapiLogin implements AuthExchange {
  readonly #service: KerberosService;
  readonly #cryptography: Cryptography;
  readonly #clock: Pick<Environment, "wallMs">;
  readonly #identitiesOf: (principal: string) => readonly Id[];

  #phase: Phase = "ticket";

  /** The client whose ticket was accepted. */
  #principal = "";

  /** Protects the messages of both sides after the ticket; null until one was accepted. */
  #key: EncryptionKey | null = null;

  /** Sequence number of this server's next message. */
  #sequence = 0;

  constructor(
    service: KerberosService,
    cryptography: Cryptography,
    clock: Pick<Environment, "wallMs">,
    identitiesOf: (principal: string) => readonly Id[],
  ) {
    this.#service = service;
    this.#cryptography = cryptography;
    this.#clock = clock;
    this.#identitiesOf = identitiesOf;
  }

  /** Whether a client's first SASL token belongs to this mechanism. */
  static isFirstToken(token: Buffer): boolean {
    return token[0] === FIRST_TOKEN;
  }

  step(token: Buffer): AuthStep {
    // The login is over unless this step succeeds and sets the next phase.
    const phase = this.#phase;
    this.#phase = "over";

    try {
      switch (phase) {
        case "ticket":
          return this.#acceptTicket(token);
        case "acknowledgement":
          return token.length === 0
            ? this.#offerLayer()
            : refused("it sent a GSSAPI token with data, but this step needs an empty one");
        case "layer":
          return this.#acceptLayer(token);
        case "over":
          return refused("it sent another SASL token after authentication had ended");
      }
    } catch (error) {
      if (!(error instanceof DerError)) throw error;
      return refused(`it sent an invalid GSSAPI token: ${error.message}`);
    }
  }

  /** Handles the first token: the mechanism's OID, the token's type, and an AP-REQ. */
  #acceptTicket(token: Buffer): AuthStep {
    const first = readDer(token);
    const mechanism = readDer(first.content);
    const message = first.content.subarray(mechanism.encoded.length);
    const isRequest =
      message.length > TOKEN_TYPE_BYTES && message.readUInt16BE() === TokenType.request;
    if (first.tag !== FIRST_TOKEN || !mechanism.encoded.equals(KERBEROS_OID) || !isRequest) {
      return refused("its first GSSAPI token does not begin Kerberos authentication");
    }

    const client = this.#service.accept(message.subarray(TOKEN_TYPE_BYTES), this.#clock.wallMs());
    if (typeof client === "string") return refused(client);

    // The client may choose a key for this login, in place of the ticket's.
    const { subkey, checksum, sequence } = client.authenticator;
    const key = subkey ?? client.sessionKey;
    if (!isSupported(key))
      return refused(
        `${client.principal} uses a Kerberos key of an encryption type that is not supported`,
      );

    this.#principal = client.principal;
    this.#key = key;
    this.#sequence = sequence;

    if (checksum?.type !== GSS_CHECKSUM || checksum.bytes.length < MIN_GSS_CHECKSUM_BYTES) {
      return refused(
        `the Kerberos authenticator of ${client.principal} lacks the ` +
          "checksum that GSSAPI requires",
      );
    }

    const wantsProof = (checksum.bytes.readUInt32LE(GSS_FLAGS_OFFSET) & MUTUAL_FLAG) !== 0;
    if (!wantsProof) return this.#offerLayer();

    this.#phase = "acknowledgement";
    return { state: "more", reply: this.#prove(client.sessionKey, client.authenticator) };
  }

  /** Returns the token with an AP-REP, which proves that this server could read the ticket. */
  #prove(sessionKey: EncryptionKey, authenticator: Authenticator): Buffer {
    // The AP-REP also names this server's first sequence number: 30 random bits.
    this.#sequence = this.#cryptography.randomBytes(4).readUInt32BE() >>> 2;

    const key = new UsageKey(this.#cryptography, sessionKey, Usage.reply);
    const encrypted = key.encrypt(writeReplyPart(authenticator, this.#sequence));
    const reply = writeReply(sessionKey.type, encrypted);

    const type = Buffer.alloc(TOKEN_TYPE_BYTES);
    type.writeUInt16BE(TokenType.reply);
    return writeDer(FIRST_TOKEN, KERBEROS_OID, type, reply);
  }

  #offerLayer(): AuthStep {
    this.#phase = "layer";
    return { state: "more", reply: this.#wrap(Buffer.from([NO_SECURITY_LAYER, 0, 0, 0])) };
  }

  /**
   * Handles the client's choice of a layer. The token may also name an identity to act as. That is
   * ignored, as in Apache ZooKeeper: the client gets the identity of its ticket.
   */
  #acceptLayer(token: Buffer): AuthStep {
    const principal = this.#principal;
    const message = this.#unwrap(token);
    if (message === null) return refused(`${principal} could not prove its identity`);

    if (message.length < LAYER_MESSAGE_BYTES || message[0] !== NO_SECURITY_LAYER) {
      return refused(
        `${principal} wants to sign or encrypt its requests, which ZooKeeper does not support`,
      );
    }

    return { state: "done", reply: null, identities: this.#identitiesOf(principal) };
  }

  /** Signs a message without encrypting it (RFC 4121 section 4.2.4). */
  #wrap(message: Buffer): Buffer {
    const header = Buffer.alloc(WRAP_HEADER_BYTES);
    header.writeUInt16BE(TokenType.wrap);
    header[WrapOffset.flags] = SENT_BY_SERVER;
    header[WrapOffset.filler] = WRAP_FILLER;
    header.writeUInt32BE(this.#sequence, WrapOffset.sequenceLowHalf);

    // The checksum covers the header without the checksum's own length.
    const checksum = this.#keyFor(Usage.fromServer).checksum(Buffer.concat([message, header]));
    header.writeUInt16BE(checksum.length, WrapOffset.checksumLength);

    return Buffer.concat([header, message, checksum]);
  }

  /** Returns the message in a wrapped token; null if the client has not signed it. */
  #unwrap(token: Buffer): Buffer | null {
    // With a flag, the token would be the server's own, be encrypted, or use another key.
    if (
      token.length < WRAP_HEADER_BYTES ||
      token.readUInt16BE() !== TokenType.wrap ||
      token[WrapOffset.flags] !== 0
    ) {
      return null;
    }

    // The sender may have rotated the bytes after the header to the right (RFC 4121 section 4.2.5).
    const header = Buffer.from(token.subarray(0, WRAP_HEADER_BYTES));
    const rotated = token.subarray(WRAP_HEADER_BYTES);
    const shift =
      rotated.length === 0 ? 0 : header.readUInt16BE(WrapOffset.rotation) % rotated.length;
    const content = Buffer.concat([rotated.subarray(shift), rotated.subarray(0, shift)]);

    const checksumBytes = header.readUInt16BE(WrapOffset.checksumLength);
    if (checksumBytes > content.length) return null;
    const message = content.subarray(0, content.length - checksumBytes);
    const checksum = content.subarray(message.length);

    // The checksum was computed with zeros for its own length and for the rotation.
    header.fill(0, WrapOffset.checksumLength, WrapOffset.sequence);
    const key = this.#keyFor(Usage.fromClient);
    return key.isChecksumOf(checksum, Buffer.concat([message, header])) ? message : null;
  }

  #keyFor(usage: number): UsageKey {
    return new UsageKey(this.#cryptography, this.#key as EncryptionKey, usage);
  }
}

function refused(reason: string): AuthStep {
  return { state: "refused", reason };
}

/**
 * The name that a principal (`name/host@REALM`, where the host is optional) has in ACLs. It is the
 * short name that the `auth_to_local` rules give, with host and realm unless the settings remove
 * them (SaslServerCallbackHandler). If no rule applies, it is the whole principal.
 */
export function userName(principal: string, login: KerberosLogin): string {
  const [, name, host, realm] = /^([^/@]+)(?:\/([^/@]+))?@([^/@]+)$/.exec(principal) ?? [];
  if (name === undefined || realm === undefined) return principal;

  const parts = host === undefined ? [realm, name] : [realm, name, host];
  const short = shortName(parts, login.nameRules, login.defaultRealm);
  if (short === null) return principal;

  const withHost = host === undefined || login.removesHost ? short : `${short}/${host}`;
  return login.removesRealm ? withHost : `${withHost}@${realm}`;
}
