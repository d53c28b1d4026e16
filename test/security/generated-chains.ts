/**
 * Generates certificate chains and trust stores. A case begins as a correct chain, and then gets up
 * to two oddities. Most of them are mistakes that real authorities make, and some are attacks.
 */
import {
  createHash,
  generateKeyPairSync,
  type KeyObject,
  sign,
  X509Certificate,
} from "node:crypto";
import * as fc from "fast-check";
import { Extension, KeyUsage, type TlsRole } from "../../src/host/tls/x509.ts";
import { DerTag, writeDer } from "../../src/server/auth/der.ts";

/** What can be odd about one certificate. */
const ODDITIES = [
  "has expired",
  "is not valid yet",
  "is signed with SHA-1",
  "is signed by a stranger",
  "has an RSA key of 1024 bits",
  "has an RSA key of 512 bits",
  "has the name of its issuer",
  "has version 1",
  "has no basic constraints",
  "says the opposite about being a CA",
  "has a path length of 0",
  "is only for servers",
  "is only for clients",
  "is for any purpose",
  "may only encrypt",
  "may only agree on keys",
  "has the Netscape type of a server",
  "has an unknown critical extension",
  "permits only other names",
  "permits the peer's name",
  "requires a policy",
  "requires a policy and has one",
  "requires a policy and inhibits anyPolicy",
  "has anyPolicy",
  "requires a policy and maps it to another",
  "has a critical policy with a qualifier",
  "has a critical CRL distribution point",
  "has an extension twice",
  "has a malformed extended key usage",
  "has malformed alternative names",
  "has a wrong key id of its issuer",
  "has version 1 and extensions",
  "has version 4",
  "has an empty subject",
  "has the key of its issuer",
  "has only a common name",
  "has only an address as its common name",
  "has only a wildcard as its common name",
  "permits only other addresses",
  "excludes the peer's common name",
] as const;
export type Oddity = (typeof ODDITIES)[number];

export interface ChainCase {
  readonly peer: TlsRole;
  readonly keyType: "ec" | "rsa" | "ed25519";
  readonly intermediates: number;
  readonly hasKeyIds: boolean;
  /** Each oddity belongs to the certificate at a depth of the chain. The peer's own is at 0. */
  readonly oddities: readonly (readonly [depth: number, Oddity])[];
  /** The depth of the certificate in the trust store; null: none of the chain is there. */
  readonly trustedDepth: number | null;
  /** Where the trust store has another CA of the same name, as during a rotation. */
  readonly namesake: "none" | "first" | "last";
  /** How many certificates the peer presents. */
  readonly presented: number;
  /** Whether it also presents a forged and expired copy of its issuer, before the real one. */
  readonly hasDecoy: boolean;
}

export const CORRECT: ChainCase = {
  peer: "client",
  keyType: "ec",
  intermediates: 1,
  hasKeyIds: false,
  oddities: [],
  trustedDepth: 2,
  namesake: "none",
  presented: 2,
  hasDecoy: false,
};

export const chainCases: fc.Arbitrary<ChainCase> = fc.nat(2).chain((intermediates) => {
  const root = intermediates + 1;
  return fc.record({
    peer: fc.constantFrom("client", "server"),
    keyType: fc.constantFrom("ec", "rsa", "ed25519"),
    intermediates: fc.constant(intermediates),
    hasKeyIds: fc.boolean(),
    oddities: fc.array(fc.tuple(fc.nat(root), fc.constantFrom(...ODDITIES)), { maxLength: 2 }),
    trustedDepth: fc.constantFrom(root, root, root, root, root - 1, 1, 0, null),
    namesake: fc.constantFrom("none", "first", "first", "last"),
    presented: fc.constantFrom(root, root, root + 1, 1),
    hasDecoy: fc.nat(9).map((tenth) => tenth === 0),
  });
});

export interface Chain {
  /** The peer's private key. */
  readonly key: KeyObject;
  readonly presented: readonly X509Certificate[];
  readonly trusted: readonly X509Certificate[];
}

/** Creates the certificates of a case. */
export function buildChain(chosen: ChainCase): Chain {
  const { intermediates, keyType, trustedDepth, hasKeyIds } = chosen;

  // From the root downwards, because each certificate needs its issuer.
  const subjects: Subject[] = [];
  const certificates: X509Certificate[] = [];
  for (let depth = intermediates + 1; depth >= 0; depth--) {
    const oddities = chosen.oddities.filter(([at]) => at === depth).map(([, oddity]) => oddity);
    const issuer = subjects[0];
    const ownName = depth === 0 ? "peer" : `authority ${depth}`;
    const keyOwner = oddities.includes("has the key of its issuer") ? issuer : undefined;
    const { publicKey, privateKey } = keyOwner ?? keysOf(weakKeyType(oddities) ?? keyType, ownName);
    const subject = { publicKey, privateKey, ...namesFor(ownName, issuer, oddities) };

    subjects.unshift(subject);
    certificates.unshift(issue(subject, issuer ?? subject, depth > 0, hasKeyIds, oddities));
  }

  const selfSigned = (name: Subject["name"]): X509Certificate => {
    const subject = { name, ...keysOf(keyType, "other") };
    return issue(subject, subject, true, hasKeyIds, []);
  };
  const trusted = [trustedDepth === null ? selfSigned("other") : certificates[trustedDepth]!];
  const namesake = selfSigned(subjects[trustedDepth ?? intermediates + 1]!.name);
  if (chosen.namesake === "first") trusted.unshift(namesake);
  if (chosen.namesake === "last") trusted.push(namesake);

  const presented = certificates.slice(0, chosen.presented);
  if (chosen.hasDecoy) {
    const forged = ["has expired", "is signed by a stranger"] as const;
    presented.splice(
      1,
      0,
      issue(subjects[1]!, subjects[2] ?? subjects[1]!, true, hasKeyIds, forged),
    );
  }
  return { key: subjects[0]!.privateKey, presented, trusted };
}

function namesFor(
  name: string,
  issuer: Subject | undefined,
  oddities: readonly Oddity[],
): Pick<Subject, "name" | "alternatives"> {
  const is = (oddity: Oddity) => oddities.includes(oddity);

  if (is("has the name of its issuer")) return { name: issuer?.name ?? name };
  if (is("has an empty subject") && name === "peer") return { name: null };
  if (is("has only a common name")) return { name, alternatives: [] };
  if (is("has only an address as its common name") && name === "peer") {
    return { name: "127.0.0.1", alternatives: [] };
  }
  if (is("has only a wildcard as its common name") && name === "peer") {
    return { name: "*.peer.test", alternatives: [] };
  }
  return { name };
}

/** Two trusted authorities that have signed each other, and a peer that only names one of them. */
export function forgeryUnderCrossSigning(): Chain {
  const named = (name: string): Subject => ({ name, ...keysOf("ec", name) });
  const first = named("first");
  const second = named("second");
  const peer = named("peer");

  return {
    key: peer.privateKey,
    presented: [issue(peer, first, false, false, ["is signed by a stranger"])],
    trusted: [issue(first, second, true, false, []), issue(second, first, true, false, [])],
  };
}

/**
 * The names in a certificate. An alternative name is `DNS:…`, `URI:…`, `IP:` and hex digits, or
 * `NULL:`, which is malformed.
 */
export interface Names {
  readonly commonNames: readonly string[];
  readonly alternatives: readonly string[];
}

/** A certificate with these names. */
export function certificateFor({ commonNames, alternatives }: Names): X509Certificate {
  const encode = (name: string): Buffer => {
    const value = name.slice(name.indexOf(":") + 1);
    if (name.startsWith("NULL:")) return NULL;
    if (name.startsWith("IP:")) return writeDer(0x87, Buffer.from(value, "hex"));
    return writeDer(name.startsWith("DNS:") ? 0x82 : 0x86, Buffer.from(value));
  };

  const subject = {
    ...keysOf("ec", "peer"),
    name: commonNames,
    alternatives: alternatives.map(encode),
  };
  return issue(subject, { name: "authority", ...keysOf("ec", "authority") }, false, false, []);
}

interface Keys {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

interface Subject extends Keys {
  /** One common name, or any number of them. Null is an empty subject. */
  readonly name: string | readonly string[] | null;
  /** Encoded alternative names. Default: `peer.test`. */
  readonly alternatives?: readonly Buffer[];
}

/** An RSA key is named by its size in bits, if that is not 2048. */
type KeyType = ChainCase["keyType"] | 512 | 1024;

function weakKeyType(oddities: readonly Oddity[]): KeyType | undefined {
  if (oddities.includes("has an RSA key of 512 bits")) return 512;
  return oddities.includes("has an RSA key of 1024 bits") ? 1024 : undefined;
}

/** RSA keys take long to generate, so all cases share them. */
const keysByOwner = new Map<string, Keys>();

function keysOf(type: KeyType, owner: string): Keys {
  const id = `${type} of ${owner}`;
  if (!keysByOwner.has(id)) keysByOwner.set(id, generateKeys(type));
  return keysByOwner.get(id)!;
}

function generateKeys(type: KeyType): Keys {
  if (type === "ec") return generateKeyPairSync("ec", { namedCurve: "P-256" });
  if (type === "ed25519") return generateKeyPairSync("ed25519");
  return generateKeyPairSync("rsa", { modulusLength: type === "rsa" ? 2048 : type });
}

const sequence = (...parts: Buffer[]) => writeDer(DerTag.sequence, ...parts);
const integer = (value: number) => writeDer(DerTag.integer, Buffer.from([value]));
const bitString = (bytes: Buffer) => writeDer(0x03, Buffer.from([0]), bytes);
const flags = (bits: number) => bitString(Buffer.from([bits]));
const TRUE = writeDer(0x01, Buffer.from([0xff]));
const NULL = writeDer(0x05);
const CRL_DISTRIBUTION_POINTS = "2.5.29.31";

function oid(text: string): Buffer {
  const [first, second, ...rest] = text.split(".").map(Number);
  const bytes = [first! * 40 + second!, ...rest].flatMap((part) => {
    // Seven bits in each byte. The highest bit says that another byte follows.
    const digits = [part & 0x7f];
    for (let high = part >> 7; high > 0; high >>= 7) digits.unshift(0x80 | (high & 0x7f));
    return digits;
  });
  return writeDer(DerTag.oid, Buffer.from(bytes));
}

function distinguishedName(commonNames: Subject["name"]): Buffer {
  if (commonNames === null) return sequence();

  // "a+b" is one part with two values.
  const attribute = (type: string, value: string) =>
    sequence(oid(type), writeDer(DerTag.utf8String, Buffer.from(value)));
  const part = (type: string, values: string) =>
    writeDer(DerTag.set, ...values.split("+").map((value) => attribute(type, value)));
  const organization = part("2.5.4.10", "test");
  return sequence(organization, ...[commonNames].flat().map((name) => part("2.5.4.3", name)));
}

/** A UTCTime. */
function inDays(days: number): Buffer {
  const digits = new Date(Date.now() + days * 86_400_000).toISOString().replace(/\D/g, "");
  return writeDer(0x17, Buffer.from(`${digits.slice(2, 14)}Z`));
}

function algorithmOf(key: KeyObject, hash: "sha1" | "sha256"): Buffer {
  if (key.asymmetricKeyType === "ed25519") return sequence(oid("1.3.101.112"));
  if (key.asymmetricKeyType === "ec") {
    return sequence(oid(hash === "sha1" ? "1.2.840.10045.4.1" : "1.2.840.10045.4.3.2"));
  }
  return sequence(oid(hash === "sha1" ? "1.2.840.113549.1.1.5" : "1.2.840.113549.1.1.11"), NULL);
}

const encoded = (key: KeyObject) => key.export({ type: "spki", format: "der" });
const keyIdOf = ({ publicKey }: Keys) => createHash("sha1").update(encoded(publicKey)).digest();

/** Writes and signs a certificate (RFC 5280, 4.1). */
function issue(
  subject: Subject,
  issuer: Subject,
  isAuthority: boolean,
  hasKeyIds: boolean,
  oddities: readonly Oddity[],
): X509Certificate {
  const is = (oddity: Oddity) => oddities.includes(oddity);
  const signer = is("is signed by a stranger") ? keysOf("ec", "stranger") : issuer;
  const hash = is("is signed with SHA-1") ? "sha1" : "sha256";
  const algorithm = algorithmOf(signer.privateKey, hash);

  const extensions = extensionsFor(subject, isAuthority, oddities);
  if (hasKeyIds) {
    const named = is("has a wrong key id of its issuer") ? keysOf("ec", "stranger") : issuer;
    extensions.push(
      extension("2.5.29.14", writeDer(DerTag.octetString, keyIdOf(subject))),
      extension("2.5.29.35", sequence(writeDer(0x80, keyIdOf(named)))),
    );
  }

  const fields = [
    integer(1 + (keyIdOf(subject)[0]! % 127)),
    algorithm,
    distinguishedName(issuer.name),
    sequence(inDays(is("is not valid yet") ? 1 : -2), inDays(is("has expired") ? -1 : 90)),
    distinguishedName(subject.name),
    encoded(subject.publicKey),
  ];

  // Version 1 is the default, and the others are counted from 0.
  const versionNumber = writeDer(DerTag.context0, integer(is("has version 4") ? 3 : 2));
  const version = is("has version 1 and extensions") ? [] : [versionNumber];
  const body = is("has version 1")
    ? sequence(...fields)
    : sequence(...version, ...fields, writeDer(0xa3, sequence(...extensions)));

  const isEdwards = signer.privateKey.asymmetricKeyType === "ed25519";
  const signature = sign(isEdwards ? null : hash, body, signer.privateKey);
  return new X509Certificate(sequence(body, algorithm, bitString(signature)));
}

function extension(id: string, value: Buffer, isCritical = false): Buffer {
  return sequence(oid(id), ...(isCritical ? [TRUE] : []), writeDer(DerTag.octetString, value));
}

function extensionsFor(
  subject: Subject,
  isAuthority: boolean,
  oddities: readonly Oddity[],
): Buffer[] {
  const is = (oddity: Oddity) => oddities.includes(oddity);
  const dnsName = (name: string) => writeDer(0x82, Buffer.from(name));
  const permits = (name: Buffer) => sequence(writeDer(DerTag.context0, sequence(name)));
  const otherNetwork = writeDer(0x87, Buffer.from([10, 0, 0, 0, 255, 0, 0, 0]));
  const url = Buffer.from("http://a.test/");
  const qualifier = sequence(oid("1.3.6.1.5.5.7.2.1"), writeDer(0x16, url));

  // A later entry replaces an earlier one of the same extension.
  const values = new Map<string, Buffer>();
  const { alternatives = [dnsName("peer.test")] } = subject;
  if (alternatives.length > 0) values.set(Extension.alternativeNames, sequence(...alternatives));
  if (!is("has no basic constraints")) {
    const saysAuthority = isAuthority !== is("says the opposite about being a CA");
    const limit = is("has a path length of 0") ? [integer(0)] : [];
    values.set(Extension.basicConstraints, saysAuthority ? sequence(TRUE, ...limit) : sequence());
  }
  if (isAuthority) values.set(Extension.keyUsage, flags(KeyUsage.keyCertSign));

  const byOddity: Partial<Record<Oddity, readonly [string, Buffer]>> = {
    "is only for servers": [Extension.extendedKeyUsage, sequence(oid("1.3.6.1.5.5.7.3.1"))],
    "is only for clients": [Extension.extendedKeyUsage, sequence(oid("1.3.6.1.5.5.7.3.2"))],
    "is for any purpose": [Extension.extendedKeyUsage, sequence(oid("2.5.29.37.0"))],
    "may only encrypt": [Extension.keyUsage, flags(KeyUsage.keyEncipherment)],
    "may only agree on keys": [Extension.keyUsage, flags(0x08)],
    "has the Netscape type of a server": [Extension.netscapeType, flags(0x40)],
    "permits only other names": [Extension.nameConstraints, permits(dnsName("other.test"))],
    "permits the peer's name": [Extension.nameConstraints, permits(dnsName("peer.test"))],
    "permits only other addresses": [Extension.nameConstraints, permits(otherNetwork)],
    "excludes the peer's common name": [
      Extension.nameConstraints,
      sequence(writeDer(0xa1, sequence(dnsName("peer")))),
    ],
    "has a malformed extended key usage": [Extension.extendedKeyUsage, NULL],
    "has malformed alternative names": [Extension.alternativeNames, sequence(NULL)],
    "has a critical policy with a qualifier": [
      Extension.policies,
      sequence(sequence(oid("1.2.3.5"), sequence(qualifier))),
    ],
    "has a critical CRL distribution point": [
      CRL_DISTRIBUTION_POINTS,
      sequence(sequence(writeDer(0xa0, writeDer(0xa0, writeDer(0x86, url))))),
    ],
    "has anyPolicy": [Extension.policies, sequence(sequence(oid("2.5.29.32.0")))],
    "requires a policy": [Extension.policyConstraints, sequence(writeDer(0x80, Buffer.from([0])))],
  };
  const inhibitsAny = is("requires a policy and inhibits anyPolicy");
  if (inhibitsAny) values.set(Extension.inhibitAnyPolicy, integer(0));
  const maps = is("requires a policy and maps it to another");
  if (maps)
    values.set(Extension.policyMappings, sequence(sequence(oid("1.2.3.5"), oid("1.2.3.6"))));
  if (inhibitsAny || maps || is("requires a policy and has one")) {
    values.set(...byOddity["requires a policy"]!);
    values.set(Extension.policies, sequence(sequence(oid("1.2.3.5"))));
  }
  for (const oddity of oddities) {
    const entry = byOddity[oddity];
    if (entry !== undefined) values.set(...entry);
  }

  // Java ignores inhibitAnyPolicy and malformed extensions unless they are critical.
  const critical: string[] = [Extension.inhibitAnyPolicy, CRL_DISTRIBUTION_POINTS];
  if (is("has a critical policy with a qualifier")) critical.push(Extension.policies);
  if (is("has a malformed extended key usage")) critical.push(Extension.extendedKeyUsage);

  const extensions = [...values].map(([id, value]) => extension(id, value, critical.includes(id)));
  if (is("has an extension twice")) extensions.push(...extensions.slice(-1));
  if (is("has an unknown critical extension")) extensions.push(extension("1.2.3.4", NULL, true));
  return extensions;
}
