/** Key stores that keytool has made, with one certificate for each purpose. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execaSync } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { Authority, openssl } from "../../harness/processes/certificates.ts";
import { javaCompiler, unless } from "../../harness/processes/installed.ts";
import { readCertificates } from "../../src/host/tls/certificate-stores.ts";
import { parseCertificate, type TlsRole } from "../../src/host/tls/x509.ts";
import { DEFAULTS } from "../../src/server/config/keys/config-keys.ts";

const hasTools = openssl && javaCompiler;

test.skipIf(!hasTools).for(["JKS", "PKCS12"])(
  `each role takes its own valid key from a %s store${unless(hasTools, "openssl and a JDK")}`,
  (type) => {
    const cwd = mkdtempSync(join(tmpdir(), "zoetrope-key-stores-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));

    const authority = new Authority(cwd);
    authority.issue("expired", "/CN=expired", { purpose: "serverAuth", days: 0 });
    authority.issue("client", "/CN=client", { purpose: "clientAuth" });
    authority.issue("server", "/CN=server", { purpose: "serverAuth" });

    for (const name of ["expired", "client", "server"]) {
      const source = ["-srckeystore", authority.keyStore(name, "-name", name)];
      const target = ["-destkeystore", "all", "-deststoretype", type];
      const passwords = ["-srcstorepass", "secret", "-deststorepass", "secret"];
      execaSync("keytool", ["-importkeystore", ...source, ...target, ...passwords], { cwd });
    }

    const stores = { keyStoreLocation: join(cwd, "all"), keyStorePassword: "secret" };
    const subjectsFor = (role: TlsRole) => {
      const { cert } = readCertificates({ ...DEFAULTS.quorumTls, ...stores }, "ssl.", role).options;
      return String(cert)
        .split(/(?=-----BEGIN)/)
        .map((pem) => parseCertificate(pem).subject);
    };

    expect(subjectsFor("server")).toEqual(["CN=server", "CN=authority"]);
    expect(subjectsFor("client")).toEqual(["CN=client", "CN=authority"]);
  },
);
