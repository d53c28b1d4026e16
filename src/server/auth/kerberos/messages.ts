/**
 * Reads and writes the Kerberos messages that a service needs (RFC 4120): the client's request
 * (AP-REQ) with its ticket and its authenticator, and the reply (AP-REP). Nothing here decrypts or
 * judges them; `KerberosService` does that.
 *
 * A message is an ASN.1 SEQUENCE in DER, whose fields are identified by numbers. The tables below
 * give the numbers of the fields that are used, by their names in the RFC.
 */
import { DerError, DerTag, type DerValue, derChildren, readDer, writeDer } from "../der.ts";
import type { EncryptionKey } from "./encryption.ts";

/** An encrypted part of a message. */
export interface EncryptedData {
  /** The number of the encryption type. */
  readonly type: number;
  /** Version of the service's key; null if the sender does not name it. */
  readonly version: number | null;
  readonly bytes: Buffer;
}

/** AP-REQ, whose two parts are still encrypted. */
export interface ServiceRequest {
  /** The service for which the ticket was issued: `zookeeper/host@REALM`. */
  readonly service: string;
  readonly ticket: EncryptedData;
  readonly authenticator: EncryptedData;
}

/** The decrypted part of a ticket, which the key distribution center (KDC) has written. */
export interface Ticket {
  /** `alice@REALM`. */
  readonly client: string;
  readonly sessionKey: EncryptionKey;

  /** The period in which the ticket is valid, in ms since 1970. */
  readonly startMs: number;
  readonly endMs: number;

  /** Whether the ticket was postdated, and must be validated by the KDC before it is used. */
  readonly isInvalid: boolean;
}

/** A decrypted authenticator, which the client has written for this login. */
export interface Authenticator {
  readonly client: string;

  /** The client's clock: whole seconds in ms since 1970, and the fraction of the second. */
  readonly timeMs: number;
  readonly microseconds: number;

  /** GSSAPI puts the client's flags here instead of a checksum. */
  readonly checksum: { readonly type: number; readonly bytes: Buffer } | null;

  /** A key that the client wants to use for later messages, in place of the session key. */
  readonly subkey: EncryptionKey | null;

  /** The sequence number of the client's first later message. */
  readonly sequence: number;
}

/** The tags around whole messages: [APPLICATION n], constructed. */
const Application = {
  ticket: 0x61,
  authenticator: 0x62,
  encryptedTicket: 0x63,
  request: 0x6e,
  reply: 0x6f,
  encryptedReply: 0x7b,
} as const;

const ApReq = { ticket: 3, authenticator: 4 } as const;
const TicketField = { realm: 1, sname: 2, encPart: 3 } as const;
const EncTicketPart = {
  flags: 0,
  key: 1,
  crealm: 2,
  cname: 3,
  authtime: 5,
  starttime: 6,
  endtime: 7,
} as const;
const AuthenticatorField = {
  crealm: 1,
  cname: 2,
  cksum: 3,
  cusec: 4,
  ctime: 5,
  subkey: 6,
  seqNumber: 7,
} as const;
const ApRep = { pvno: 0, msgType: 1, encPart: 2 } as const;
const EncApRepPart = { ctime: 0, cusec: 1, seqNumber: 3 } as const;
const EncryptedDataField = { etype: 0, kvno: 1, cipher: 2 } as const;
const KeyField = { keytype: 0, keyvalue: 1 } as const;
const ChecksumField = { cksumtype: 0, checksum: 1 } as const;
const PrincipalName = { nameString: 1 } as const;

const PROTOCOL_VERSION = 5;

/** The message type of AP-REP. */
const REPLY_TYPE = 15;

/** Bit 7 of a ticket's flags. Bits are counted from the left, so it is the first byte's lowest. */
const INVALID_FLAG = 0x01;

/**
 * Maximum number of fields, and of parts of a name: anybody can send a request with many thousands.
 */
const MAX_VALUES = 16;

/** Maximum length of a realm, and of each part of a name. */
const MAX_NAME_BYTES = 255;

/** The longest integer that `Buffer` can read and write as a number. */
const MAX_INTEGER_BYTES = 6;

/**
 * Reads an AP-REQ.
 * @throws DerError if it is malformed
 */
export function readServiceRequest(bytes: Buffer): ServiceRequest {
  const request = fieldsOf(readDer(bytes), Application.request);
  const ticket = fieldsOf(field(request, ApReq.ticket), Application.ticket);

  return {
    service: principal(field(ticket, TicketField.sname), field(ticket, TicketField.realm)),
    ticket: encryptedData(field(ticket, TicketField.encPart)),
    authenticator: encryptedData(field(request, ApReq.authenticator)),
  };
}

/**
 * Reads the decrypted part of a ticket.
 * @throws DerError if it is malformed
 */
export function readTicket(bytes: Buffer): Ticket {
  const ticket = fieldsOf(readDer(bytes), Application.encryptedTicket);

  return {
    client: principal(field(ticket, EncTicketPart.cname), field(ticket, EncTicketPart.crealm)),
    sessionKey: encryptionKey(field(ticket, EncTicketPart.key)),
    startMs: time(ticket.get(EncTicketPart.starttime) ?? field(ticket, EncTicketPart.authtime)),
    endMs: time(field(ticket, EncTicketPart.endtime)),
    // The first byte of a BIT STRING is the number of unused bits.
    isInvalid: ((field(ticket, EncTicketPart.flags).content[1] ?? 0) & INVALID_FLAG) !== 0,
  };
}

/**
 * Reads a decrypted authenticator.
 * @throws DerError if it is malformed
 */
export function readAuthenticator(bytes: Buffer): Authenticator {
  const fields = fieldsOf(readDer(bytes), Application.authenticator);
  const checksum = fields.get(AuthenticatorField.cksum);
  const checksumFields = checksum === undefined ? null : fieldsOf(checksum);
  const subkey = fields.get(AuthenticatorField.subkey);
  const sequence = fields.get(AuthenticatorField.seqNumber);

  return {
    client: principal(
      field(fields, AuthenticatorField.cname),
      field(fields, AuthenticatorField.crealm),
    ),
    timeMs: time(field(fields, AuthenticatorField.ctime)),
    microseconds: integer(field(fields, AuthenticatorField.cusec)),
    checksum: checksumFields === null ? null : readChecksum(checksumFields),
    subkey: subkey === undefined ? null : encryptionKey(subkey),
    // Some clients send it as a signed number.
    sequence: sequence === undefined ? 0 : integer(sequence) >>> 0,
  };
}

/**
 * Writes the part of AP-REP that is to be encrypted. It repeats the authenticator's time, which
 * proves that the service could read it. `sequence`: the number of the service's first later
 * message.
 */
export function writeReplyPart({ timeMs, microseconds }: Authenticator, sequence: number): Buffer {
  // 2026-12-24T20:30:00.000Z becomes 20261224203000Z.
  const timeText = new Date(timeMs).toISOString().replace(/[-:T]|\.\d+/g, "");

  const fields = [
    tagged(EncApRepPart.ctime, writeDer(DerTag.generalizedTime, Buffer.from(timeText))),
    tagged(EncApRepPart.cusec, writeInteger(microseconds)),
    tagged(EncApRepPart.seqNumber, writeInteger(sequence)),
  ];
  return writeDer(Application.encryptedReply, writeDer(DerTag.sequence, ...fields));
}

/** Writes an AP-REP around the encrypted result of `writeReplyPart`. */
export function writeReply(encryptionType: number, encrypted: Buffer): Buffer {
  const data = writeDer(
    DerTag.sequence,
    tagged(EncryptedDataField.etype, writeInteger(encryptionType)),
    tagged(EncryptedDataField.cipher, writeDer(DerTag.octetString, encrypted)),
  );

  const fields = [
    tagged(ApRep.pvno, writeInteger(PROTOCOL_VERSION)),
    tagged(ApRep.msgType, writeInteger(REPLY_TYPE)),
    tagged(ApRep.encPart, data),
  ];
  return writeDer(Application.reply, writeDer(DerTag.sequence, ...fields));
}

type Fields = ReadonlyMap<number, DerValue>;

/**
 * The fields of a SEQUENCE by their numbers, which are their context tags. `outer`: the tag around
 * the sequence, if it is a whole message.
 */
function fieldsOf(value: DerValue, outer?: number): Fields {
  if (outer !== undefined && value.tag !== outer) {
    throw new DerError(
      `A part of the Kerberos message has the tag ${value.tag}, but ${outer} was expected.`,
    );
  }

  const sequence = outer === undefined ? value : readDer(value.content);
  if (sequence.tag !== DerTag.sequence)
    throw new DerError("A part of the Kerberos message should be a sequence, but is not.");

  return new Map(
    derChildren(sequence, MAX_VALUES).map((child) => [
      child.tag - DerTag.context0,
      readDer(child.content),
    ]),
  );
}

/** A field that must be present. */
function field(fields: Fields, number: number): DerValue {
  const value = fields.get(number);
  if (value === undefined)
    throw new DerError(`The Kerberos message lacks the required field number ${number}.`);
  return value;
}

function integer({ content }: DerValue): number {
  if (content.length < 1 || content.length > MAX_INTEGER_BYTES) {
    throw new DerError(
      `A number in the Kerberos message has ${content.length} bytes, but must have ` +
        `1 to ${MAX_INTEGER_BYTES}.`,
    );
  }

  return content.readIntBE(0, content.length);
}

/** Returns ms since 1970. Tickets and authenticators have whole seconds: `20261224203000Z`. */
function time({ content }: DerValue): number {
  const text = content.toString("latin1");
  const [, year, month, day, hour, minute, second] =
    /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/.exec(text) ?? [];
  if (year === undefined)
    throw new DerError("A time in the Kerberos message does not have the form YYYYMMDDhhmmssZ.");

  return Date.UTC(
    Number(year),
    Number(month) - 1,
    Number(day),
    Number(hour),
    Number(minute),
    Number(second),
  );
}

function readChecksum(fields: Fields): Authenticator["checksum"] {
  return {
    type: integer(field(fields, ChecksumField.cksumtype)),
    bytes: field(fields, ChecksumField.checksum).content,
  };
}

function encryptionKey(value: DerValue): EncryptionKey {
  const fields = fieldsOf(value);

  return {
    type: integer(field(fields, KeyField.keytype)),
    // The key is copied, because a connection keeps it longer than the message, which may be large.
    value: Buffer.from(field(fields, KeyField.keyvalue).content),
  };
}

function encryptedData(value: DerValue): EncryptedData {
  const fields = fieldsOf(value);
  const version = fields.get(EncryptedDataField.kvno);

  return {
    type: integer(field(fields, EncryptedDataField.etype)),
    version: version === undefined ? null : integer(version),
    bytes: field(fields, EncryptedDataField.cipher).content,
  };
}

/** Joins the parts of a name and its realm: `name/host@REALM`. */
function principal(name: DerValue, realm: DerValue): string {
  const nameString = field(fieldsOf(name), PrincipalName.nameString);
  const parts = derChildren(nameString, MAX_VALUES).map(nameText);
  if (parts.length === 0) throw new DerError("A principal in the Kerberos message has no name.");

  return `${parts.join("/")}@${nameText(realm)}`;
}

/**
 * Refuses separators, control characters, and bytes that are not UTF-8 (they become U+FFFD),
 * because otherwise two principals could have the same text: the one-part name "a/b" and the name
 * with the parts "a" and "b".
 */
function nameText({ content }: DerValue): string {
  if (content.length > MAX_NAME_BYTES)
    throw new DerError(
      `A name in the Kerberos message has ${content.length} bytes, but at most ` +
        `${MAX_NAME_BYTES} are allowed.`,
    );

  const text = content.toString("utf8");
  if (!/^[^/@\\\p{Cc}\uFFFD]+$/u.test(text)) {
    throw new DerError(
      `The Kerberos name ${JSON.stringify(text)} is not supported: it is empty, is not ` +
        "UTF-8, or contains a slash, a backslash, an @ or a control character.",
    );
  }

  return text;
}

/** Encodes the field of a SEQUENCE with this number. */
function tagged(number: number, value: Buffer): Buffer {
  return writeDer(DerTag.context0 + number, value);
}

/** Encodes an integer that is not negative. */
function writeInteger(value: number): Buffer {
  const bytes = Buffer.alloc(MAX_INTEGER_BYTES);
  bytes.writeIntBE(value, 0, MAX_INTEGER_BYTES);

  // DER requires the shortest form in which the first bit is still the sign.
  let start = 0;
  while (
    start < MAX_INTEGER_BYTES - 1 &&
    bytes[start] === 0 &&
    (bytes[start + 1] as number) < 0x80
  ) {
    start++;
  }

  return writeDer(DerTag.integer, bytes.subarray(start));
}
