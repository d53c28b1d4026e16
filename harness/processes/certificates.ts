/**
 * Creates certificate authorities, certificates, key stores and revocation lists for the tests of
 * TLS. It runs the `openssl` command in a directory of the test.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execaSync } from "execa";

/** Whether openssl is installed. */
export const openssl: boolean = !execaSync("openssl", ["version"], { reject: false }).failed;

export interface IssueOptions {
  /** The subject alternative names, as `DNS:…,IP:…`. Default: none. */
  readonly hosts?: string;

  /** The extended key usage. Default: none, which allows both. */
  readonly purpose?: "serverAuth" | "clientAuth";

  /** How long the certificate is valid; with 0 it has already expired. Default 30. */
  readonly days?: number;

  /** Leaves out the key identifiers. Otherwise the version of OpenSSL decides which it adds. */
  readonly withoutKeyIds?: boolean;
}

/** A certificate authority. */
export class Authority {
  readonly name: string;
  readonly #directory: string;

  /** With a `parent`, which must use the same directory, this is an intermediate authority. */
  constructor(directory: string, name = "authority", parent?: Authority) {
    this.#directory = directory;
    this.name = name;

    const subject = ["-subj", `/CN=${name}`, "-addext", "keyUsage=critical,keyCertSign,cRLSign"];
    if (parent !== undefined) {
      subject.push("-CA", `${parent.name}.pem`, "-CAkey", `${parent.name}.key`);
    }

    this.#run(
      "req",
      "-x509",
      ...NEW_KEY,
      "-keyout",
      `${name}.key`,
      "-out",
      `${name}.pem`,
      "-days",
      "30",
      ...subject,
    );
  }

  /** Path of the CA certificate, for trust stores. */
  get certificate(): string {
    return this.#file(`${this.name}.pem`);
  }

  /** Creates NAME.crt, NAME.key and NAME.pem (both together); returns the path of the last. */
  issue(name: string, subject: string, given: IssueOptions = {}): string {
    const { hosts, purpose, days = 30, withoutKeyIds = false } = given;
    this.#run("req", ...NEW_KEY, "-keyout", `${name}.key`, "-out", `${name}.csr`, "-subj", subject);
    const names = hosts === undefined ? "" : `subjectAltName=${hosts}\n`;
    const usage = purpose === undefined ? "" : `extendedKeyUsage=${purpose}\n`;
    const keyIds = withoutKeyIds ? "subjectKeyIdentifier=none\nauthorityKeyIdentifier=none\n" : "";
    writeFileSync(this.#file(`${name}.ext`), names + usage + keyIds);

    const signer = ["-CA", `${this.name}.pem`, "-CAkey", `${this.name}.key`, "-CAcreateserial"];
    const options = [
      "-in",
      `${name}.csr`,
      "-out",
      `${name}.crt`,
      "-days",
      String(days),
      "-extfile",
      `${name}.ext`,
    ];
    this.#run("x509", "-req", ...signer, ...options);

    const both =
      readFileSync(this.#file(`${name}.key`), "utf8") +
      readFileSync(this.#file(`${name}.crt`), "utf8");
    writeFileSync(this.#file(`${name}.pem`), both);
    return this.#file(`${name}.pem`);
  }

  /**
   * Creates NAME.p12 from NAME.pem and this authority's certificate, with the password "secret";
   * returns its path.
   */
  keyStore(name: string, ...options: readonly string[]): string {
    const files = ["-in", `${name}.pem`, "-certfile", this.certificate, "-out", `${name}.p12`];
    this.#run("pkcs12", "-export", ...files, "-passout", "pass:secret", ...options);
    return this.#file(`${name}.p12`);
  }

  /** Creates a revocation list with these certificates; returns its path. */
  revoke(...names: readonly string[]): string {
    const settings = [
      "[ca]\ndefault_ca=ca\n[ca]\ndatabase=index.txt\ndefault_md=sha256\ndefault_crl_days=30",
      `certificate=${this.name}.pem\nprivate_key=${this.name}.key\n`,
    ];
    writeFileSync(this.#file("ca.cnf"), settings.join("\n"));
    writeFileSync(this.#file("index.txt"), "");

    for (const name of names) this.#run("ca", "-config", "ca.cnf", "-revoke", `${name}.crt`);
    this.#run("ca", "-config", "ca.cnf", "-gencrl", "-out", "revoked.crl");
    return this.#file("revoked.crl");
  }

  #file(name: string): string {
    return join(this.#directory, name);
  }

  #run(...args: readonly string[]): void {
    execaSync("openssl", args, { cwd: this.#directory });
  }
}

/** The options of openssl for a new P-256 key without a passphrase. */
const NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
