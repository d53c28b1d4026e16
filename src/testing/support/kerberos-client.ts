/**
 * A Kerberos client that makes its own tickets, for tests: every part can be changed before it is
 * encrypted.
 */
import { DerTag, writeDer } from "../../server/auth/der.ts";
import { type EncryptionKey, UsageKey } from "../../server/auth/kerberos/encryption.ts";
import type { ServiceKey } from "../../server/config/security/keytab.ts";
import { simCryptography } from "../host/sim-cryptography.ts";

/** A DER value that is not encoded yet. */
export interface DerNode {
  tag: number;
  content: Buffer | DerNode[];
}

export interface KerberosClientOptions {
  readonly key: ServiceKey;
  /** Wall clock of the client, in ms. */
  readonly timeMs: number;
  /** Parts of its name: `["alice"]`. */
  readonly name?: readonly (string | Buffer)[];
  readonly realm?: string;
  /** Version that its ticket names; null: none. */
  readonly version?: number | null;
  /** Flags of its ticket, 32 bits. */
  readonly flags?: number;
  /** Whether it wants a proof of the server's identity. */
  readonly isMutual?: boolean;
}

const GENERAL_STRING = 0x1b;
const BIT_STRING = 0x03;
const HOUR_MS = 3_600_000;
const SESSION_KEY: EncryptionKey = { type: 18, value: Buffer.alloc(32, 1) };
const SUBKEY: EncryptionKey = { type: 17, value: Buffer.alloc(16, 2) };

export class KerberosClient {
  /** EncTicketPart and Authenticator (RFC 4120 sections 5.3 and 5.5.1). */
  readonly ticket: DerNode;
  readonly authenticator: DerNode;
  readonly #options: KerberosClientOptions;

  constructor(options: KerberosClientOptions) {
    const { timeMs, name = ["alice"], realm = "HOME.TEST", flags = 0, isMutual = false } = options;
    this.#options = options;
    const wishes = Buffer.alloc(24);
    wishes.writeUInt32LE(16);
    wishes.writeUInt32LE(isMutual ? 2 : 0, 20);
    const flagBits = Buffer.alloc(5);
    flagBits.writeUInt32BE(flags, 1);
    this.ticket = application(3, [
      [0, node(BIT_STRING, flagBits)],
      [1, keyOf(SESSION_KEY)],
      [2, text(realm)],
      [3, principalName(name)],
      [4, fields([0, integer(1)], [1, node(DerTag.octetString, Buffer.alloc(0))])],
      [5, time(timeMs - HOUR_MS)],
      [7, time(timeMs + HOUR_MS)],
    ]);
    this.authenticator = application(2, [
      [0, integer(5)],
      [1, text(realm)],
      [2, principalName(name)],
      [3, fields([0, integer(0x8003)], [1, node(DerTag.octetString, wishes)])],
      [4, integer(timeMs % 1000)],
      [5, time(timeMs)],
      [6, keyOf(SUBKEY)],
      [7, integer(77)],
    ]);
  }

  /** AP-REQ, with both parts encrypted as they are now. */
  request(): DerNode {
    const { key, version = key.version } = this.#options;
    const [service = "", realm = ""] = key.principal.split("@");
    const ticket = application(1, [
      [0, integer(5)],
      [1, text(realm)],
      [2, principalName(service.split("/"))],
      [3, encrypted(key, 2, version, this.ticket)],
    ]);
    return application(14, [
      [0, integer(5)],
      [1, integer(14)],
      [2, node(BIT_STRING, Buffer.alloc(5))],
      [3, ticket],
      [4, encrypted(SESSION_KEY, 11, null, this.authenticator)],
    ]);
  }

  /** The client's first GSSAPI token. */
  firstToken(request: DerNode = this.request()): Buffer {
    const mechanism = Buffer.from("06092a864886f712010202", "hex");
    return writeDer(0x60, mechanism, Buffer.from([1, 0]), encode(request));
  }

  /** Its last token, which chooses a security layer (1: none) and may ask for another identity. */
  lastToken(layer = 1, identity = ""): Buffer {
    const message = Buffer.from([layer, 0, 0, 0, ...Buffer.from(identity)]);
    const header = Buffer.from([5, 4, 0, 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 77]);
    const checksum = new UsageKey(simCryptography, SUBKEY, 24).checksum(
      Buffer.concat([message, header]),
    );
    header[5] = checksum.length;
    return Buffer.concat([header, message, checksum]);
  }
}

export function encode({ tag, content }: DerNode): Buffer {
  return writeDer(tag, ...(Buffer.isBuffer(content) ? [content] : content.map(encode)));
}

type Field = readonly [number: number, value: DerNode];

function node(tag: number, content: Buffer | DerNode[]): DerNode {
  return { tag, content };
}

function fields(...values: readonly Field[]): DerNode {
  return node(
    DerTag.sequence,
    values.map(([number, value]) => node(DerTag.context0 + number, [value])),
  );
}

function application(number: number, values: readonly Field[]): DerNode {
  return node(0x60 + number, [fields(...values)]);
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
