/**
 * Generated key stores with several entries, written by a JVM. Whenever Java's key manager finds a
 * key that a peer would accept, we must find one too.
 *
 * To replay a failure: `TEST_SEED=… npx vitest run test/security/key-stores`.
 */
import { createPrivateKey } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { javaCompiler, unless } from "../../harness/processes/installed.ts";
import { readCertificates } from "../../src/host/tls/certificate-stores.ts";
import { parseCertificate, type TlsRole } from "../../src/host/tls/x509.ts";
import { DEFAULTS } from "../../src/server/config/keys/config-keys.ts";
import { buildChain, CORRECT, type Oddity } from "./generated-chains.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const CASES = 80;

/** What can be odd about an entry, and the roles in which a peer would then reject it. */
const REJECTED_AS = {
  "has expired": ["server", "client"],
  "is not valid yet": ["server", "client"],
  "may only agree on keys": ["server", "client"],
  "is only for servers": ["client"],
  "is only for clients": ["server"],
} satisfies Partial<Record<Oddity, TlsRole[]>>;

const oddity = fc.constantFrom(...(Object.keys(REJECTED_AS) as (keyof typeof REJECTED_AS)[]));
const entry = fc.record({
  keyType: fc.constantFrom("ec", "rsa"),
  oddity: fc.option(oddity, { freq: 6 }),
  hasKey: fc.constantFrom(true, true, true, false),
});
const layouts = fc.record({
  type: fc.constantFrom("JKS", "PKCS12"),
  entries: fc.array(entry, { minLength: 1, maxLength: 4 }),
});

test.skipIf(!javaCompiler)(
  `each role finds its key, as in Java (TEST_SEED=${SEED})${unless(javaCompiler, "a JDK")}`,
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "zoetrope-key-stores-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));

    const rejections = new Map<string, readonly TlsRole[]>([["none", ["server", "client"]]]);
    const cases = await fc.sample(fc.noBias(layouts), {
      seed: SEED,
      numRuns: CASES,
    });
    const lines = cases.map(({ type, entries }, at) => {
      const encoded = entries.map(({ keyType, oddity, hasKey }) => {
        const oddities = oddity === null ? [] : [[0, oddity] as const];
        const { key, presented } = buildChain({ ...CORRECT, keyType, oddities });
        const certificate = presented[0]!.raw.toString("base64");
        rejections.set(certificate, oddity === null ? [] : REJECTED_AS[oddity]);

        const privateKey = key.export({ type: "pkcs8", format: "der" }).toString("base64");
        return hasKey ? `${certificate},${privateKey}` : certificate;
      });
      return [join(directory, String(at)), type, ...encoded].join(" ");
    });

    const program = join(import.meta.dirname, "JavaKeyStores.java");
    const { stdout } = await execa("java", [program], { input: lines.join("\n"), lines: true });

    let comparisons = 0;
    for (const [at, layout] of cases.entries()) {
      const stores = { keyStoreLocation: join(directory, String(at)), keyStorePassword: "secret" };

      for (const [column, role] of (["server", "client"] as const).entries()) {
        const byJava = stdout[at]!.split(" ")[column]!;
        if (rejections.get(byJava)!.includes(role)) continue;

        const { options } = readCertificates({ ...DEFAULTS.quorumTls, ...stores }, "ssl.", role);
        const ours = parseCertificate(String(options.cert));
        const description = `a ${role} with ${JSON.stringify(layout)}`;
        expect(rejections.get(ours.raw.toString("base64")), description).not.toContain(role);
        expect(ours.checkPrivateKey(createPrivateKey(String(options.key))), description).toBe(true);
        comparisons++;
      }
    }
    expect(comparisons).toBeGreaterThan(CASES / 3);
  },
);
