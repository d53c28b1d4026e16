/**
 * The messages of RFC 4120 that a service receives and sends: AP-REQ with its ticket and
 * authenticator, AP-REP.
 */
import { DerError, DerTag, type DerValue, derChildren, readDer, writeDer } from "../der.ts";
import type { EncryptionKey } from "./encryption.ts";

export interface EncryptedData {
  readonly type: number;
  /** Version of the service's key; null if the sender does not name it. */
  readonly version: number | null;
  readonly bytes: Buffer;
}

/** AP-REQ, whose two parts are still encrypted. */
export interface ServiceRequest {
  /** `zookeeper/host@REALM`. */
  readonly service: string;
  readonly ticket: EncryptedData;
  readonly authenticator: EncryptedData;
}

export interface Ticket {
  readonly client: string;
  readonly sessionKey: EncryptionKey;
  /** ms since 1970. */
  readonly startMs: number;
  readonly endMs: number;
  readonly isInvalid: boolean;
}

export interface Authenticator {
  readonly client: string;
  readonly timeMs: number;
  readonly microseconds: number;
  readonly checksum: { readonly type: number; readonly bytes: Buffer } | null;
  readonly subkey: EncryptionKey | null;
  readonly sequence: number;
}

/** [APPLICATION n], constructed. */
const Application = {
  ticket: 0x61,
  authenticator: 0x62,
  encryptedTicket: 0x63,
  request: 0x6e,
  reply: 0x6f,
  encryptedReply: 0x7b,
} as const;

const PROTOCOL_VERSION = 5;
const REPLY_TYPE = 15;
/** Bit 7 of a ticket's flags. */
const INVALID_FLAG = 0x01;
/**
 * Maximum number of fields, and of parts of a name: anybody can send a request with many thousands.
 */
const MAX_VALUES = 16;
/** Maximum length of a realm, and of each part of a name. */
const MAX_NAME_BYTES = 255;

/** @throws DerError */
export function readServiceRequest(bytes: Buffer): ServiceRequest {
  const request = fieldsOf(readDer(bytes), Application.request);
  const ticket = fieldsOf(field(request, 3), Application.ticket);
  return {
    service: principal(field(ticket, 2), field(ticket, 1)),
    ticket: encryptedData(field(ticket, 3)),
    authenticator: encryptedData(field(request, 4)),
  };
}

/** @throws DerError */
export function readTicket(bytes: Buffer): Ticket {
  const ticket = fieldsOf(readDer(bytes), Application.encryptedTicket);
  return {
    client: principal(field(ticket, 3), field(ticket, 2)),
    sessionKey: encryptionKey(field(ticket, 1)),
    startMs: time(ticket.get(6) ?? field(ticket, 5)),
    endMs: time(field(ticket, 7)),
    // The first byte of a BIT STRING is the number of unused bits.
    isInvalid: ((field(ticket, 0).content[1] ?? 0) & INVALID_FLAG) !== 0,
  };
}

/** @throws DerError */
export function readAuthenticator(bytes: Buffer): Authenticator {
  const authenticator = fieldsOf(readDer(bytes), Application.authenticator);
  const checksum = authenticator.get(3);
  const parts = checksum === undefined ? null : fieldsOf(checksum);
  const subkey = authenticator.get(6);
  const sequence = authenticator.get(7);
  return {
    client: principal(field(authenticator, 2), field(authenticator, 1)),
    timeMs: time(field(authenticator, 5)),
    microseconds: integer(field(authenticator, 4)),
    checksum:
      parts === null ? null : { type: integer(field(parts, 0)), bytes: field(parts, 1).content },
    subkey: subkey === undefined ? null : encryptionKey(subkey),
    // Some clients send it as a signed number.
    sequence: sequence === undefined ? 0 : integer(sequence) >>> 0,
  };
}

/**
 * The part of AP-REP that is to be encrypted: the authenticator's time, which proves that the
 * service could read it.
 */
export function writeReplyPart({ timeMs, microseconds }: Authenticator, sequence: number): Buffer {
  const text = new Date(timeMs).toISOString().replace(/[-:T]|\.\d+/g, "");
  const parts = [
    tagged(0, writeDer(DerTag.generalizedTime, Buffer.from(text))),
    tagged(1, writeInteger(microseconds)),
    tagged(3, writeInteger(sequence)),
  ];
  return writeDer(Application.encryptedReply, writeDer(DerTag.sequence, ...parts));
}

/** AP-REP. */
export function writeReply(encryptionType: number, encrypted: Buffer): Buffer {
  const data = writeDer(
    DerTag.sequence,
    tagged(0, writeInteger(encryptionType)),
    tagged(2, writeDer(DerTag.octetString, encrypted)),
  );
  const parts = [
    tagged(0, writeInteger(PROTOCOL_VERSION)),
    tagged(1, writeInteger(REPLY_TYPE)),
    tagged(2, data),
  ];
  return writeDer(Application.reply, writeDer(DerTag.sequence, ...parts));
}

type Fields = ReadonlyMap<number, DerValue>;

/** The values of a SEQUENCE by their context tags. `outer`: the tag around the sequence. */
function fieldsOf(value: DerValue, outer?: number): Fields {
  if (outer !== undefined && value.tag !== outer) {
    throw new DerError(`A value with tag ${value.tag}, not ${outer}.`);
  }
  const sequence = outer === undefined ? value : readDer(value.content);
  if (sequence.tag !== DerTag.sequence) throw new DerError("A value that is not a sequence.");
  return new Map(
    derChildren(sequence, MAX_VALUES).map((child) => [
      child.tag - DerTag.context0,
      readDer(child.content),
    ]),
  );
}

function field(fields: Fields, number: number): DerValue {
  const value = fields.get(number);
  if (value === undefined) throw new DerError(`The field ${number} is missing.`);
  return value;
}

function integer({ content }: DerValue): number {
  if (content.length < 1 || content.length > 6) {
    throw new DerError("A number of impossible length.");
  }
  return content.readIntBE(0, content.length);
}

/** Tickets and authenticators have whole seconds: `20261224203000Z`. */
function time({ content }: DerValue): number {
  const text = content.toString("latin1");
  const [, year, month, day, hour, minute, second] =
    /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/.exec(text) ?? [];
  if (year === undefined) throw new DerError("A time in another form.");
  return Date.UTC(
    Number(year),
    Number(month) - 1,
    Number(day),
    Number(hour),
    Number(minute),
    Number(second),
  );
}

function encryptionKey(value: DerValue): EncryptionKey {
  const fields = fieldsOf(value);
  // Copied, because connections keep it longer than the message around it, which may be large.
  return { type: integer(field(fields, 0)), value: Buffer.from(field(fields, 1).content) };
}

function encryptedData(value: DerValue): EncryptedData {
  const fields = fieldsOf(value);
  const version = fields.get(1);
  return {
    type: integer(field(fields, 0)),
    version: version === undefined ? null : integer(version),
    bytes: field(fields, 2).content,
  };
}

/** `name/host@REALM`. */
function principal(name: DerValue, realm: DerValue): string {
  const parts = derChildren(field(fieldsOf(name), 1), MAX_VALUES).map(nameText);
  if (parts.length === 0) throw new DerError("A principal without a name.");
  return `${parts.join("/")}@${nameText(realm)}`;
}

/**
 * Refuses separators, control characters, and bytes that are not UTF-8 (they become U+FFFD),
 * because otherwise two principals could have the same text: the one-part name "a/b" and the name
 * with the parts "a" and "b".
 */
function nameText({ content }: DerValue): string {
  if (content.length > MAX_NAME_BYTES) throw new DerError(`A name of ${content.length} bytes.`);
  const text = content.toString("utf8");
  if (!/^[^/@\\\p{Cc}\uFFFD]+$/u.test(text)) {
    throw new DerError(`The name ${JSON.stringify(text)} is not supported.`);
  }
  return text;
}

function tagged(number: number, value: Buffer): Buffer {
  return writeDer(DerTag.context0 + number, value);
}

function writeInteger(value: number): Buffer {
  const bytes = Buffer.alloc(6);
  bytes.writeIntBE(value, 0, 6);
  let start = 0;
  // The shortest form, in which the first bit is still the sign.
  while (start < 5 && bytes[start] === 0 && (bytes[start + 1] as number) < 0x80) start++;
  return writeDer(DerTag.integer, bytes.subarray(start));
}
