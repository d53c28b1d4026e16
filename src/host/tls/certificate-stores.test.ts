import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSecureContext, getCiphers } from "node:tls";
import { execaSync } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { Authority, openssl } from "../../../harness/processes/certificates.ts";
import { javaCompiler } from "../../../harness/processes/installed.ts";
import { DEFAULTS } from "../../server/config/keys/config-keys.ts";
import { readCertificates } from "./certificate-stores.ts";
import { opensslCipher } from "./live-context.ts";

test("Java's names of cipher suites are converted to OpenSSL's", () => {
  const names = [
    ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"],
    ["TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA384", "ECDHE-ECDSA-AES256-SHA384"],
    ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305"],
    ["TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"],
    ["TLS_AES_128_GCM_SHA256", "TLS_AES_128_GCM_SHA256"],
  ] as const;
  for (const [java, ours] of names) {
    expect(opensslCipher(java)).toBe(ours);
    expect(getCiphers()).toContain(ours.toLowerCase());
  }
});

test.skipIf(!openssl)(
  "PKCS#12 stores can be read, with or without a key; errors say what is wrong",
  () => {
    const directory = mkdtempSync(join(tmpdir(), "zoetrope-stores-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const file = (name: string) => join(directory, name);
    const authority = new Authority(directory);
    const pem = authority.issue("server", "/CN=server");

    const store = (name: string, ...args: readonly string[]) =>
      execaSync("openssl", [
        "pkcs12",
        "-export",
        "-out",
        file(name),
        "-passout",
        "pass:secret",
        ...args,
      ]);

    store("key.p12", "-in", pem);
    store("trust.p12", "-nokeys", "-in", authority.certificate);
    writeFileSync(file("old.jks"), Buffer.from("feedfeed00000002", "hex"));

    const settings = {
      ...DEFAULTS.clientTls,
      keyStoreLocation: file("key.p12"),
      keyStorePassword: "secret",
      trustStoreLocation: file("trust.p12"),
      trustStorePassword: "secret",
    };

    const { options } = readCertificates(settings, "ssl.");
    createSecureContext(options);

    const base64 = (text: string) => text.replace(/-----[^-]+-----|\s/g, "");
    expect((options.ca as string[]).map(base64)).toEqual([
      base64(readFileSync(authority.certificate, "utf8")),
    ]);

    expect(() => readCertificates({ ...settings, trustStorePassword: "guess" }, "ssl.")).toThrow(
      "the password is wrong",
    );
    expect(() =>
      readCertificates({ ...settings, keyStoreLocation: file("old.jks") }, "ssl."),
    ).toThrow("or the store is corrupt");

    const key =
      /-----BEGIN [A-Z ]*PRIVATE KEY.+PRIVATE KEY-----/s.exec(readFileSync(pem, "utf8"))?.[0] ?? "";
    writeFileSync(file("key.pem"), key);
    writeFileSync(file("text"), "dataDir=/data");

    for (const [keyStoreLocation, why] of [
      [authority.certificate, "it has no private key"],
      [file("trust.p12"), "it has no private key"],
      [file("key.pem"), "it has no certificate, only a private key"],
      [file("text"), "it is neither PEM, PKCS#12 nor JKS"],
    ] as const) {
      expect(() => readCertificates({ ...settings, keyStoreLocation }, "ssl.")).toThrow(
        `Cannot use ${keyStoreLocation} (ssl.keyStore.location): ${why}`,
      );
    }
  },
);

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-stores-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

test.skipIf(!openssl).each(["AES-256-CBC", "PBE-SHA1-3DES", "DES-EDE3-CBC", "NONE"])(
  "a key store with the encryption %s gives its key and chain, and no trust",
  (cipher) => {
    const authority = new Authority(temporaryDirectory());
    const pem = authority.issue("server", "/CN=server");
    const keyStoreLocation = authority.keyStore("server", "-keypbe", cipher, "-certpbe", cipher);

    const read = (keyStorePassword: string) =>
      readCertificates({ ...DEFAULTS.clientTls, keyStoreLocation, keyStorePassword }, "ssl.")
        .options;

    const { key, cert, ca } = read("secret");
    expect(`${key}${cert}`).toBe(
      readFileSync(pem, "utf8") + readFileSync(authority.certificate, "utf8"),
    );
    expect(ca).toEqual([]);

    expect(() => read("guess")).toThrow("the password is wrong");
  },
);

test.skipIf(!openssl || !javaCompiler)(
  "in keytool's file for both stores, the chain of the key is not trusted",
  () => {
    const directory = temporaryDirectory();
    const own = new Authority(directory, "own");
    const trusted = new Authority(directory, "trusted");
    own.issue("server", "/CN=server");
    const store = own.keyStore("server");
    execaSync("keytool", [
      "-importcert",
      "-noprompt",
      "-file",
      trusted.certificate,
      "-keystore",
      store,
      "-storepass",
      "secret",
    ]);

    const stores = {
      keyStoreLocation: store,
      keyStorePassword: "secret",
      trustStoreLocation: store,
      trustStorePassword: "secret",
    };
    const { options } = readCertificates({ ...DEFAULTS.clientTls, ...stores }, "ssl.");
    createSecureContext(options);
    expect(options.ca).toEqual([readFileSync(trusted.certificate, "utf8")]);
  },
);

test.skipIf(!openssl)(
  "a file for revocation lists must hold one, even if the trust store has others",
  () => {
    const authority = new Authority(temporaryDirectory());
    const trustStoreLocation = authority.revoke();
    writeFileSync(trustStoreLocation, readFileSync(authority.certificate), { flag: "a" });
    const settings = {
      ...DEFAULTS.clientTls,
      trustStoreLocation,
      crl: true,
      crlLocation: authority.certificate,
    };

    expect(() => readCertificates(settings, "ssl.")).toThrow(
      "(zoetrope.ssl.crl.location): it holds no revocation list",
    );
  },
);
