/**
 * Asks both Apache's host name verifier and ours about generated names. They must always agree.
 *
 * To replay a failure: `TEST_SEED=… npx vitest run test/security/host-names`.
 */
import { join } from "node:path";
import { execa } from "execa";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { apacheClassPath, javaCompiler, unless } from "../../harness/processes/installed.ts";
import { hostMismatch } from "../../src/host/tls/host-names.ts";
import { certificateFor, type Names } from "./generated-chains.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const CASES = 3000;

const HOSTS = ["zk1", "ZK1.a.test", "zk1.a.test.", "zk1.b.a.test", "a.test", "10.0.0.1", "fd00::1"];
const PATTERNS = ["*", "*.test", "*.a.test", "zk*.a.test", "zk1.*.test", "*.*.test"];
const ADDRESSES = ["0a000001", "0a000002", "fd000000000000000000000000000001"];
/** A name that tries to look like two entries of Node's list. */
const INJECTION = "x, DNS:zk1";

/** Its two halves overlap in a host. Apache then crashes before it reads further alternatives. */
const OVERLAPPING = "zk1*1.a.test";

const name = fc.constantFrom(...HOSTS, ...PATTERNS, "zk1.a.test", INJECTION);
const alternative = fc.oneof(
  name.map((value) => `DNS:${value}`),
  fc.constantFrom(...ADDRESSES).map((value) => `IP:${value}`),
  fc.constant("URI:spiffe://zk1.a.test/zk1"),
);
const nameCases = fc.record({
  host: fc.constantFrom(...HOSTS),
  commonNames: fc.array(fc.oneof(name, name, name, fc.constant(OVERLAPPING)), { maxLength: 2 }),
  alternatives: fc.array(alternative, { maxLength: 2 }),
});

test.for<[string, Names]>([
  ["alternative names that cannot be parsed", { commonNames: ["zk1"], alternatives: ["NULL:"] }],
  ["a URI without a scheme", { commonNames: [], alternatives: ["DNS:zk1", "URI:no scheme"] }],
  ["two common names in one part of the subject", { commonNames: ["aaa+zk1"], alternatives: [] }],
])("a certificate with %s matches no host", ([, names]) => {
  expect(hostMismatch(certificateFor(names).toLegacyObject(), ["zk1"])).toBeInstanceOf(Error);
});

const isPossible = javaCompiler && apacheClassPath !== null;
const missing = unless(isPossible, "a JDK and Apache ZooKeeper");

test.skipIf(!isPossible)(`names match as in Apache (TEST_SEED=${SEED})${missing}`, async () => {
  const cases = await fc.sample(fc.noBias(nameCases), {
    seed: SEED,
    numRuns: CASES,
  });
  const certificates = cases.map(certificateFor);

  const lines = cases.map(({ host }, at) => `${host} ${certificates[at]!.raw.toString("base64")}`);
  const program = ["-cp", apacheClassPath!, join(import.meta.dirname, "JavaNames.java")];
  const { stdout } = await execa("java", program, { input: lines.join("\n"), lines: true });
  const byApache = stdout.map((line) => line === "true");

  const differences = cases.filter(({ host }, at) => {
    const matches = hostMismatch(certificates[at]!.toLegacyObject(), [host]) === undefined;
    return matches !== byApache[at];
  });
  expect(differences.slice(0, 10)).toEqual([]);

  // Matches must be common, or the comparison shows little.
  expect(byApache.filter(Boolean).length).toBeGreaterThan(CASES / 20);
});

test("a mismatch names each host once", () => {
  const certificate = certificateFor({ commonNames: ["zk2"], alternatives: [] }).toLegacyObject();
  const { message } = hostMismatch(certificate, ["127.0.0.1", "::ffff:127.0.0.1"])!;
  expect(message).toMatch(/not for 127\.0\.0\.1$/);
});
