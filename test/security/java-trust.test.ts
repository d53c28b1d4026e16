/**
 * Asks both a JVM and our TLS transport about generated certificates, for incoming and for outgoing
 * connections. We may never trust what Java refuses. We may refuse what Java trusts only for a
 * reason in docs/differences/security.md, and the log must give that reason.
 *
 * To replay a failure: `TEST_SEED=… npx vitest run test/security/java-trust`.
 */
import type { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import {
  type AddressInfo,
  connect as connectPlain,
  createServer as createRelay,
  type Server,
  type Socket,
} from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { connect, createServer } from "node:tls";
import { execa } from "execa";
import * as fc from "fast-check";
import { afterAll, expect, test } from "vitest";
import { javaCompiler, unless } from "../../harness/processes/installed.ts";
import { LiveContext } from "../../src/host/tls/live-context.ts";
import { withoutCycles } from "../../src/host/tls/stand-ins.ts";
import { TlsTransport } from "../../src/host/tls/tls-transport.ts";
import type { TlsRole } from "../../src/host/tls/x509.ts";
import { DEFAULTS } from "../../src/server/config/keys/config-keys.ts";
import {
  buildChain,
  type Chain,
  type ChainCase,
  CORRECT,
  chainCases,
  forgeryUnderCrossSigning,
  type Oddity,
} from "./generated-chains.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const CASES = 400;
const HOST = "127.0.0.1";
const TRUSTED = "trusted";
const ignore = () => {};

/** Why we refuse some chains that Java trusts, and how the log says so. */
const DOCUMENTED: Partial<Record<Oddity, RegExp>> = {
  "is signed with SHA-1": /signature .* is too weak/,
  "has an RSA key of 1024 bits": /key has 1024 bits/,
  "has an RSA key of 512 bits": /key has 512 bits/,
  "has the name of its issuer": /issue certificates with key identifiers/,
  // Java applies the following only to some certificates of a chain, and we apply them to all.
  "has version 1": /may not sign certificates/,
  "has expired": /CERT_HAS_EXPIRED/,
  "is not valid yet": /CERT_NOT_YET_VALID/,
  "has a path length of 0": /PATH_LENGTH_EXCEEDED/,
  "is only for servers": /extended key usage lacks clientAuth/,
  "is only for clients": /extended key usage lacks serverAuth/,
  "has an unknown critical extension": /has the extension 1.2.3.4/,
  "has a critical CRL distribution point": /has the extension 2.5.29.31/,
  "permits only other names": /has name constraints/,
  "permits only other addresses": /has name constraints/,
  "excludes the peer's common name": /has name constraints/,
  "requires a policy and maps it to another": /requires a certificate policy/,
  "has a critical policy with a qualifier": /make certificatePolicies non-critical/,
  "has a wrong key id of its issuer": /key identifier/,
  "has malformed alternative names": /malformed|may not sign certificates/,
};

const directory = mkdtempSync(join(tmpdir(), "zoetrope-java-trust-"));
afterAll(() => rmSync(directory, { recursive: true }));

const keyOf = ({ key }: Chain) => key.export({ type: "pkcs8", format: "pem" }).toString();

const underIssuer = (ofIssuer: Oddity, ofPeer: Oddity): ChainCase => ({
  ...CORRECT,
  oddities: [
    [1, ofIssuer],
    [0, ofPeer],
  ],
});

/** Dangerous combinations that are rare among the generated cases. */
const ATTACKS: readonly ChainCase[] = [
  { ...CORRECT, oddities: [[1, "requires a policy and has one"]], hasDecoy: true },
  underIssuer("requires a policy and inhibits anyPolicy", "has anyPolicy"),
  underIssuer("requires a policy and maps it to another", "requires a policy and has one"),
  underIssuer("permits only other names", "has only a common name"),
  underIssuer("excludes the peer's common name", "has only a common name"),
  underIssuer("permits only other addresses", "has only an address as its common name"),
  {
    ...CORRECT,
    oddities: [
      [1, "has version 1"],
      [1, "has the key of its issuer"],
    ],
  },
];

const own = buildChain({ ...CORRECT, hasKeyIds: true });
const settings = {
  ...DEFAULTS.quorumTls,
  keyStoreLocation: join(directory, "own.pem"),
  trustStoreLocation: join(directory, "trusted.pem"),
  hostnameVerification: false,
};
writeFileSync(settings.keyStoreLocation, keyOf(own) + own.presented.join(""));

/** Java cannot even parse a certificate with one of these oddities. */
const UNREADABLE: readonly Oddity[] = [
  "has version 1 and extensions",
  "has version 4",
  "has an extension twice",
  "has an empty subject",
  "has a malformed extended key usage",
];

/** Java cannot load a trust store with an unreadable certificate, so it gives no verdict. */
function hasReadableAnchor({ oddities, trustedDepth }: ChainCase): boolean {
  const isTrusted = (depth: number) => trustedDepth !== null && depth >= trustedDepth;
  return !oddities.some(([depth, oddity]) => isTrusted(depth) && UNREADABLE.includes(oddity));
}

async function javaVerdicts(cases: readonly ChainCase[], chains: readonly Chain[]) {
  const list = (certificates: readonly X509Certificate[]) =>
    certificates.map(({ raw }) => raw.toString("base64")).join(",");
  const lines = chains.map(
    ({ presented, trusted }, at) => `${cases[at]!.peer} ${list(presented)} ${list(trusted)}\n`,
  );

  const program = join(import.meta.dirname, "JavaTrust.java");
  const { stdout } = await execa("java", [program], { input: lines.join("") });
  return stdout.split("\n");
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, HOST), "listening");
  return (server.address() as AddressInfo).port;
}

/** A relay that lets TLS records arrive one at a time, as Java sends them and Node does not. */
function splitRecords(port: number): Server {
  const forward = async (from: Socket, to: Socket): Promise<void> => {
    let bytes = Buffer.alloc(0);
    for await (const chunk of from) {
      bytes = Buffer.concat([bytes, chunk]);

      // A record has a header of five bytes, which ends with the length of the rest.
      while (bytes.length >= 5 && bytes.length >= 5 + bytes.readUInt16BE(3)) {
        const length = 5 + bytes.readUInt16BE(3);
        to.write(bytes.subarray(0, length));
        bytes = bytes.subarray(length);
        await setTimeout(1);
      }
    }
  };

  return createRelay({ noDelay: true }, (near) => {
    const far = connectPlain({ host: HOST, port, noDelay: true });
    const close = () => void [near.destroy(), far.destroy()];
    Promise.race([forward(near, far), forward(far, near)]).then(close, close);
  });
}

/** A version 1 certificate has no key identifier, and OpenSSL picks the first CA of that name. */
function cannotNameItsIssuer({ hasKeyIds, namesake, oddities }: ChainCase): boolean {
  const hasVersion1 = oddities.some(([, oddity]) => oddity === "has version 1");
  return hasVersion1 && hasKeyIds && namesake === "first";
}

/** Makes a real handshake with a peer in this role. Returns "trusted", or our log's reason. */
async function ourVerdict(chain: Chain, peer: TlsRole): Promise<string> {
  writeFileSync(settings.trustStoreLocation, chain.trusted.join(""));
  const context = new LiveContext(settings, "ssl.quorum.", ignore);
  context.close();

  let decide: (verdict: string) => void = ignore;
  const verdict = new Promise<string>((resolve) => {
    decide = resolve;
  });
  const transport = new TlsTransport({
    context,
    settings,
    accepts: "tls",
    connects: context,
    acceptedHosts: null,
    logger: ({ message }) => decide(message),
    portName: "port",
  });

  // The peer's own OpenSSL must not object to its weak certificates.
  const other = { key: keyOf(chain), cert: chain.presented.join(""), ca: [] };
  const careless = { ...other, ciphers: "DEFAULT@SECLEVEL=0", rejectUnauthorized: false };
  const trust = () => decide(TRUSTED);

  const server = peer === "client" ? transport.server(trust, ignore) : createServer(careless);
  server.on("secureConnection", (socket) => socket.on("error", ignore));
  const relay = splitRecords(await listen(server));
  const port = await listen(relay);
  const socket =
    peer === "client"
      ? connect({ ...careless, host: HOST, port }).on("error", (error) => decide(error.message))
      : transport.connect(HOST, port, trust, ignore);

  return verdict.finally(() => {
    socket.destroy();
    server.close();
    relay.close();
  });
}

test.skipIf(!javaCompiler)(
  `generated chains are judged as by Java (TEST_SEED=${SEED})${unless(javaCompiler, "a JDK")}`,
  async () => {
    // TLS 1.3 cannot sign with a key of 512 bits, so such a peer completes no handshake.
    const canSign = ({ oddities }: ChainCase) =>
      !oddities.some(([depth, oddity]) => depth === 0 && oddity === "has an RSA key of 512 bits");
    const cases = await fc.sample(fc.noBias(chainCases.filter(canSign).filter(hasReadableAnchor)), {
      seed: SEED,
      numRuns: CASES,
    });
    cases.push(...ATTACKS);

    const chains = cases.map(buildChain);
    const byJava = await javaVerdicts(cases, chains);

    const differences: string[] = [];
    for (const [at, chosen] of cases.entries()) {
      const ours = await ourVerdict(chains[at]!, chosen.peer);
      const agrees = (ours === TRUSTED) === (byJava[at] === TRUSTED);

      // Java sorts out certificates that do not belong to the chain, and we may refuse them.
      const isDocumented =
        chosen.oddities.some(([, oddity]) => DOCUMENTED[oddity]?.test(ours)) ||
        (chosen.hasDecoy && ours.includes("was rejected")) ||
        (cannotNameItsIssuer(chosen) && ours.includes("issue certificates with key identifiers"));

      // Only our own validator can accept these chains, and it does not check name constraints.
      const needsOwnValidator =
        (!chosen.hasKeyIds && chosen.namesake !== "none") ||
        chosen.oddities.some(([, oddity]) => oddity === "is for any purpose");
      const isBeyondIt = needsOwnValidator && ours.includes("has name constraints");

      if (!agrees && !isDocumented && !isBeyondIt) {
        differences.push(`${JSON.stringify(chosen)}\n  Java: ${byJava[at]}\n  we: ${ours}`);
      }
    }

    expect(differences.join("\n")).toBe("");

    // Both verdicts must be common, or the comparison shows little.
    const share = byJava.filter((verdict) => verdict === TRUSTED).length / CASES;
    expect(share).toBeGreaterThan(0.3);
    expect(share).toBeLessThan(0.8);
  },
  180_000,
);

test.for([
  ["first", "permits the peer's name"],
  ["last", "permits the peer's name"],
  ["first", "has the name of its issuer"],
  ["last", "has the name of its issuer"],
] as const)("a new root (%s) locks out no chain whose CA %s", async ([namesake, oddity]) => {
  const chain = buildChain({ ...CORRECT, hasKeyIds: true, namesake, oddities: [[1, oddity]] });
  expect(await ourVerdict(chain, "client")).toBe(TRUSTED);
});

test.for([
  ["last", TRUSTED],
  ["first", "issue certificates with key identifiers"],
] as const)(
  "a version 1 certificate, with a new root as the %s: %s",
  async ([namesake, verdict]) => {
    const oddities = [[0, "has version 1"]] as const;
    const chain = buildChain({
      ...CORRECT,
      intermediates: 0,
      trustedDepth: 1,
      hasKeyIds: true,
      namesake,
      oddities,
    });
    expect(await ourVerdict(chain, "client")).toContain(verdict);
  },
);

test.for([
  ["has an unknown critical extension", 4, "has the extension 1.2.3.4"],
  ["is signed with SHA-1", 4, "is too weak"],
  ["has an RSA key of 1024 bits", 4, "key has 1024 bits"],
  ["has expired", 4, "CERT_HAS_EXPIRED"],
  ["has an unknown critical extension", 2, TRUSTED],
] as const)(
  "above a trusted CA with a namesake, a CA %s, and %i certificates are presented: %s",
  async ([oddity, presented, verdict]) => {
    const chain = buildChain({
      ...CORRECT,
      intermediates: 2,
      trustedDepth: 1,
      hasKeyIds: false,
      namesake: "first",
      presented,
      oddities: [[2, oddity]],
    });
    expect(await ourVerdict(chain, "client")).toContain(verdict);
  },
);

test("a CA cannot evade its name constraints with a wildcard, although Java lets it", async () => {
  const chosen = underIssuer("permits only other names", "has only a wildcard as its common name");
  expect(await ourVerdict(buildChain(chosen), "client")).toContain("has name constraints");
});

test("the search for an issuer ends if two authorities have signed each other", async () => {
  for (const peer of ["client", "server"] as const) {
    expect(await ourVerdict(forgeryUnderCrossSigning(), peer)).toContain("was rejected");
  }
});

test("the shell is not given such authorities, on which Node would loop", () => {
  const crossSigned = forgeryUnderCrossSigning().trusted.map(String);
  const ordinary = own.trusted.map(String);
  expect(withoutCycles([...crossSigned, ...ordinary])).toEqual(ordinary);
});
