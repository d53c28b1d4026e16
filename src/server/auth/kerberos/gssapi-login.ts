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
const TokenType = { request: 0x0100, reply: 0x0200, wrap: 0x0504 } as const;
/**
 * Type of the authenticator's checksum that contains the client's flags (RFC 4121 section 4.1.1).
 */
const GSS_CHECKSUM = 0x8003;
const MUTUAL_FLAG = 0x02;
/** Key usages: AP-REP, and wrapped messages of each side (RFC 4121 section 2). */
const Usage = { reply: 12, fromServer: 22, fromClient: 24 } as const;

const WRAP_HEADER_BYTES = 16;
/** Flag of wrapped messages. */
const SENT_BY_SERVER = 0x01;
/**
 * The only layer that is offered: messages after the login are neither signed nor encrypted (RFC
 * 4752).
 */
const NO_SECURITY_LAYER = 0x01;

type Phase = "ticket" | "acknowledgement" | "layer" | "over";

/**
 * The server's side of one GSSAPI login with Kerberos (RFC 4752, GssKrb5Server): ticket, then
 * agreement on the security layer.
 */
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
  /** Number of this server's next message. */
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
  static isMeant(token: Buffer): boolean {
    return token[0] === FIRST_TOKEN;
  }

  step(token: Buffer): AuthStep {
    const phase = this.#phase;
    this.#phase = "over";
    try {
      switch (phase) {
        case "ticket":
          return this.#accept(token);
        case "acknowledgement":
          return token.length === 0
            ? this.#offer()
            : refused("a GSSAPI token where none is expected");
        case "layer":
          return this.#agree(token);
        case "over":
          return refused("a SASL token after the login");
      }
    } catch (error) {
      if (!(error instanceof DerError)) throw error;
      return refused(`an invalid GSSAPI token: ${error.message}`);
    }
  }

  #accept(token: Buffer): AuthStep {
    const first = readDer(token);
    const mechanism = readDer(first.content);
    const message = first.content.subarray(mechanism.encoded.length);
    const isRequest = message.length > 2 && message.readUInt16BE() === TokenType.request;
    if (first.tag !== FIRST_TOKEN || !mechanism.encoded.equals(KERBEROS_OID) || !isRequest) {
      return refused("a GSSAPI token that does not begin a Kerberos login");
    }
    const client = this.#service.accept(message.subarray(2), this.#clock.wallMs());
    if (typeof client === "string") return refused(client);
    const { subkey, checksum, sequence } = client.authenticator;
    const key = subkey ?? client.sessionKey;
    if (!isSupported(key)) return refused(`${client.principal} uses a key that is not supported`);
    this.#principal = client.principal;
    this.#key = key;
    this.#sequence = sequence;
    if (checksum?.type !== GSS_CHECKSUM || checksum.bytes.length < 24) {
      return refused(`the authenticator of ${client.principal} is not meant for GSSAPI`);
    }
    if ((checksum.bytes.readUInt32LE(20) & MUTUAL_FLAG) === 0) return this.#offer();
    this.#phase = "acknowledgement";
    return { state: "more", reply: this.#prove(client.sessionKey, client.authenticator) };
  }

  /** Proves to the client that this server could read its ticket. */
  #prove(sessionKey: EncryptionKey, authenticator: Authenticator): Buffer {
    this.#sequence = this.#cryptography.randomBytes(4).readUInt32BE() >>> 2;
    const key = new UsageKey(this.#cryptography, sessionKey, Usage.reply);
    const reply = writeReply(
      sessionKey.type,
      key.encrypt(writeReplyPart(authenticator, this.#sequence)),
    );
    const type = Buffer.alloc(2);
    type.writeUInt16BE(TokenType.reply);
    return writeDer(FIRST_TOKEN, KERBEROS_OID, type, reply);
  }

  #offer(): AuthStep {
    this.#phase = "layer";
    return { state: "more", reply: this.#wrap(Buffer.from([NO_SECURITY_LAYER, 0, 0, 0])) };
  }

  /**
   * The client's choice of a layer. The identity that it asks for is ignored, as in Apache: it gets
   * its own.
   */
  #agree(token: Buffer): AuthStep {
    const principal = this.#principal;
    const message = this.#unwrap(token);
    if (message === null) return refused(`${principal} could not prove its identity`);
    if (message.length < 4 || message[0] !== NO_SECURITY_LAYER) {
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
    header[2] = SENT_BY_SERVER;
    header[3] = 0xff;
    header.writeUInt32BE(this.#sequence, 12);
    const checksum = this.#keyFor(Usage.fromServer).checksum(Buffer.concat([message, header]));
    header.writeUInt16BE(checksum.length, 4);
    return Buffer.concat([header, message, checksum]);
  }

  /** Returns null if the message is not the client's. */
  #unwrap(token: Buffer): Buffer | null {
    if (
      token.length < WRAP_HEADER_BYTES ||
      token.readUInt16BE() !== TokenType.wrap ||
      token[2] !== 0
    ) {
      return null;
    }
    const header = Buffer.from(token.subarray(0, WRAP_HEADER_BYTES));
    const checksumBytes = header.readUInt16BE(4);
    const rotated = token.subarray(WRAP_HEADER_BYTES);
    const by = rotated.length === 0 ? 0 : header.readUInt16BE(6) % rotated.length;
    const content = Buffer.concat([rotated.subarray(by), rotated.subarray(0, by)]);
    if (checksumBytes > content.length) return null;
    const message = content.subarray(0, content.length - checksumBytes);
    // Lengths of checksum and rotation are not covered.
    header.fill(0, 4, 8);
    const key = this.#keyFor(Usage.fromClient);
    const isOwn = key.isChecksumOf(
      content.subarray(message.length),
      Buffer.concat([message, header]),
    );
    return isOwn ? message : null;
  }

  #keyFor(usage: number): UsageKey {
    return new UsageKey(this.#cryptography, this.#key as EncryptionKey, usage);
  }
}

function refused(reason: string): AuthStep {
  return { state: "refused", reason };
}

/**
 * The name of a principal in ACLs: its short name by the rules, with host and realm unless they are
 * to be removed (SaslServerCallbackHandler). If no rule applies, the whole principal.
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
