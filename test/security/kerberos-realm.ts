/**
 * A Kerberos realm for a test: MIT's KDC on a port of 127.0.0.1, with keytabs for its principals.
 */

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { execa, execaSync } from "execa";
import { freePorts } from "../../harness/processes/ports.ts";
import { until } from "../../harness/processes/until.ts";

// MIT's programs, which are not in the PATH of a normal user.
const KDC = "/usr/sbin/krb5kdc";
const ADMIN = "/usr/sbin/kadmin.local";
const DATABASE = "/usr/sbin/kdb5_util";

/** Whether a realm can be started. */
export const kerberos: boolean = [KDC, ADMIN, DATABASE].every((file) => existsSync(file));

export class KerberosRealm implements AsyncDisposable {
  readonly name: string;
  /** krb5.conf for clients and services. */
  readonly config: string;
  readonly #directory: string;
  readonly #environment: Readonly<Record<string, string>>;
  #process: ReturnType<typeof startKdc> | null = null;

  private constructor(directory: string, name: string) {
    this.#directory = directory;
    this.name = name;
    this.config = join(directory, "krb5.conf");
    this.#environment = { KRB5_CONFIG: this.config, KRB5_KDC_PROFILE: join(directory, "kdc.conf") };
  }

  /**
   * Creates a realm in `directory` and starts its KDC. `encryption` lists the types of keys and
   * tickets, as in krb5.conf.
   */
  static async start(directory: string, name: string, encryption: string): Promise<KerberosRealm> {
    mkdirSync(directory, { recursive: true });
    const realm = new KerberosRealm(directory, name);
    const [port] = (await freePorts(1)) as [number];

    writeFileSync(
      realm.config,
      `[libdefaults]
  default_realm = ${name}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  rdns = false
  dns_canonicalize_hostname = false
  udp_preference_limit = 1
  default_tkt_enctypes = ${encryption}
  default_tgs_enctypes = ${encryption}
  permitted_enctypes = ${encryption}
[realms]
  ${name} = {
    kdc = 127.0.0.1:${port}
  }
`,
    );

    writeFileSync(
      join(directory, "kdc.conf"),
      `[kdcdefaults]
  kdc_listen = ""
  kdc_tcp_listen = 127.0.0.1:${port}
[realms]
  ${name} = {
    database_name = ${join(directory, "principal")}
    key_stash_file = ${join(directory, "stash")}
    supported_enctypes = ${encryption}:normal
  }
`,
    );

    realm.#run(DATABASE, "create", "-s", "-r", name, "-P", "a password of the database");
    realm.#process = startKdc(name, realm.#environment);
    await until("the KDC to listen", () => accepts(port));
    return realm;
  }

  /** For programs that log in as this principal, with MIT's library. */
  environmentOf(principal: string): Readonly<Record<string, string>> {
    const keytab = this.keytab(principal);
    return {
      KRB5_CONFIG: this.config,
      KRB5_CLIENT_KTNAME: keytab,
      KRB5CCNAME: `FILE:${keytab}.tickets`,
    };
  }

  /** Creates a principal, or gives it a new key, and returns a keytab with all its keys. */
  keytab(principal: string): string {
    const file = join(this.#directory, `${principal.replace("/", "-")}.keytab`);
    if (!existsSync(file)) {
      this.#run(ADMIN, "-r", this.name, "-q", `addprinc -randkey ${principal}`);
    }
    this.#run(ADMIN, "-r", this.name, "-q", `ktadd -k ${file} ${principal}`);
    return file;
  }

  /** Gives a principal another name. Its keys stay, so its old keytab still opens its tickets. */
  rename(principal: string, name: string): void {
    this.#run(ADMIN, "-r", this.name, "-q", `renprinc -force ${principal} ${name}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process?.kill();
    await this.#process;
  }

  #run(command: string, ...args: readonly string[]): void {
    const { stdout, stderr } = execaSync(command, args, { env: this.#environment });
    // kadmin.local exits with 0 if a query fails.
    if (/while/.test(stderr)) throw new Error(`${command} ${args.join(" ")}: ${stdout}${stderr}`);
  }
}

function startKdc(realm: string, env: Readonly<Record<string, string>>) {
  return execa(KDC, ["-n", "-r", realm], { env, reject: false, cleanup: true });
}

function accepts(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port }, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });
}
