/**
 * A Kerberos client for tests of the server's GSSAPI logins. It needs no KDC: it knows the
 * service's key, and makes its own ticket. The ticket and the authenticator are trees of DER
 * values, so a test can change any part before it is encrypted. The numbers in brackets are the
 * tags of the fields in RFC 4120.
 */
import { DerTag, writeDer } from "../../src/server/auth/der.ts";
import { type EncryptionKey, UsageKey } from "../../src/server/auth/kerberos/encryption.ts";
import type { ServiceKey } from "../../src/server/config/security/keytab.ts";
import { simCryptography } from "../../src/testing/host/sim-cryptography.ts";

/** A DER value that is not encoded yet. */
export interface DerNode {
  tag: number;
  content: Buffer | DerNode[];
}

export interface KerberosClientOptions {
  /** The key of the service, as in the server's keytab. */
  readonly key: ServiceKey;
  /** Wall clock of the client, in ms. */
  readonly timeMs: number;
  /** Parts of its name: `["alice"]`. */
  readonly name?: readonly (string | Buffer)[];
  readonly realm?: string;
  /** The key version that its ticket names; null for none. */
  readonly version?: number | null;
  /** Flags of its ticket, 32 bits. */
  readonly flags?: number;
  /** Whether it wants a proof of the server's identity. */
  readonly isMutual?: boolean;
}

/** DER tags that the server's parser has no names for. */
const GENERAL_STRING = 0x1b;
const BIT_STRING = 0x03;
const APPLICATION_0 = 0x60;

const PROTOCOL_VERSION = 5;

/** The application tags of the messages (RFC 4120, section 5.10). */
const MessageTag = { ticket: 1, authenticator: 2, encTicketPart: 3, apRequest: 14 } as const;

/** Each purpose has a key of its own, derived with one of these numbers (RFC 4120 and 4121). */
const KeyUsage = { ticket: 2, authenticator: 11, initiatorSeal: 24 } as const;

/** The type of the checksum that carries GSSAPI's flags, and the flag for mutual authentication. */
const GSS_CHECKSUM_TYPE = 0x8003;
const GSS_MUTUAL_FLAG = 2;

const SEQUENCE_NUMBER = 77;
const HOUR_MS = 3_600_000;

/** The types are AES-256 and AES-128 with HMAC-SHA1. */
const SESSION_KEY: EncryptionKey = { type: 18, value: Buffer.alloc(32, 1) };
const SUBKEY: EncryptionKey = { type: 17, value: Buffer.alloc(16, 2) };

/** Makes the tokens of one login. */
export class KerberosClient {
  /** EncTicketPart and Authenticator (RFC 4120 sections 5.3 and 5.5.1). */
  readonly ticket: DerNode;
  readonly authenticator: DerNode;
  readonly #options: KerberosClientOptions;

  constructor(options: KerberosClientOptions) {
    const { timeMs, name = ["alice"], realm = "HOME.TEST", flags = 0, isMutual = false } = options;
    this.#options = options;

    // A bit string begins with the number of its unused bits.
    const flagBits = Buffer.alloc(5);
    flagBits.writeUInt32BE(flags, 1);
    this.ticket = application(MessageTag.encTicketPart, [
      [0, node(BIT_STRING, flagBits)],
      [1, keyOf(SESSION_KEY)],
      [2, text(realm)],
      [3, principalName(name)],
      [4, fields([0, integer(1)], [1, node(DerTag.octetString, Buffer.alloc(0))])], // transited
      [5, time(timeMs - HOUR_MS)], // authtime
      [7, time(timeMs + HOUR_MS)], // endtime
    ]);

    // RFC 4121, section 4.1.1: the length of the channel bindings, their 16 bytes, and the flags.
    const gssChecksum = Buffer.alloc(24);
    gssChecksum.writeUInt32LE(16);
    gssChecksum.writeUInt32LE(isMutual ? GSS_MUTUAL_FLAG : 0, 20);
    this.authenticator = application(MessageTag.authenticator, [
      [0, integer(PROTOCOL_VERSION)],
      [1, text(realm)],
      [2, principalName(name)],
      [3, fields([0, integer(GSS_CHECKSUM_TYPE)], [1, node(DerTag.octetString, gssChecksum)])],
      [4, integer(timeMs % 1000)], // cusec
      [5, time(timeMs)], // ctime
      [6, keyOf(SUBKEY)],
      [7, integer(SEQUENCE_NUMBER)],
    ]);
  }

  /** AP-REQ, with both parts encrypted as they are now. */
  request(): DerNode {
    const { key, version = key.version } = this.#options;
    const [service = "", realm = ""] = key.principal.split("@");

    const ticket = application(MessageTag.ticket, [
      [0, integer(PROTOCOL_VERSION)],
      [1, text(realm)],
      [2, principalName(service.split("/"))],
      [3, encrypted(key, KeyUsage.ticket, version, this.ticket)],
    ]);

    return application(MessageTag.apRequest, [
      [0, integer(PROTOCOL_VERSION)],
      [1, integer(MessageTag.apRequest)],
      [2, node(BIT_STRING, Buffer.alloc(5))], // ap-options
      [3, ticket],
      [4, encrypted(SESSION_KEY, KeyUsage.authenticator, null, this.authenticator)],
    ]);
  }

  /** The client's first GSSAPI token. */
  firstToken(request: DerNode = this.request()): Buffer {
    const kerberosOid = Buffer.from("06092a864886f712010202", "hex");
    const tokenId = Buffer.from([1, 0]);
    return writeDer(APPLICATION_0, kerberosOid, tokenId, encode(request));
  }

  /** Its last token, which chooses a security layer (1: none) and may ask for another identity. */
  lastToken(layer = 1, identity = ""): Buffer {
    const message = Buffer.from([layer, 0, 0, 0, ...Buffer.from(identity)]);

    // A Wrap token without encryption (RFC 4121, section 4.2.6.2). Its checksum is computed before
    // the header tells the checksum's length.
    const header = Buffer.from([5, 4, 0, 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, SEQUENCE_NUMBER]);
    const checksum = new UsageKey(simCryptography, SUBKEY, KeyUsage.initiatorSeal).checksum(
      Buffer.concat([message, header]),
    );
    header[5] = checksum.length;
    return Buffer.concat([header, message, checksum]);
  }
}

/** The bytes of a DER value. */
export function encode({ tag, content }: DerNode): Buffer {
  return writeDer(tag, ...(Buffer.isBuffer(content) ? [content] : content.map(encode)));
}

type Field = readonly [number: number, value: DerNode];

function node(tag: number, content: Buffer | DerNode[]): DerNode {
  return { tag, content };
}

/** A sequence whose fields have numbered tags. */
function fields(...values: readonly Field[]): DerNode {
  return node(
    DerTag.sequence,
    values.map(([number, value]) => node(DerTag.context0 + number, [value])),
  );
}

function application(number: number, values: readonly Field[]): DerNode {
  return node(APPLICATION_0 + number, [fields(...values)]);
}

function integer(value: number): DerNode {
  const bytes = Buffer.alloc(5);
  bytes.writeIntBE(value, 0, 5);
  return node(DerTag.integer, bytes);
}

function text(value: string | Buffer): DerNode {
  return node(GENERAL_STRING, Buffer.from(value as string));
}

function time(ms: number): DerNode {
  return node(
    DerTag.generalizedTime,
    Buffer.from(new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, "")),
  );
}

function principalName(parts: readonly (string | Buffer)[]): DerNode {
  return fields([0, integer(1)], [1, node(DerTag.sequence, parts.map(text))]);
}

function keyOf({ type, value }: EncryptionKey): DerNode {
  return fields([0, integer(type)], [1, node(DerTag.octetString, value)]);
}

/** EncryptedData: the key's type, optionally its version, and the cipher text. */
function encrypted(
  key: EncryptionKey,
  usage: number,
  version: number | null,
  content: DerNode,
): DerNode {
  const cipher = node(
    DerTag.octetString,
    new UsageKey(simCryptography, key, usage).encrypt(encode(content)),
  );
  const versions: Field[] = version === null ? [] : [[1, integer(version)]];
  return fields([0, integer(key.type)], ...versions, [2, cipher]);
}
