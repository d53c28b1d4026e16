/** Gives the servers of a case ports for TLS, and its load a certificate. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority } from "../../harness/processes/certificates.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import type { Target } from "./case.ts";

export class SecurePorts implements Disposable {
  readonly certificates: NonNullable<Target["certificates"]>;

  readonly #directory = mkdtempSync(join(tmpdir(), "zoetrope-crowd-"));
  readonly #ports: readonly number[];
  readonly #keyStore: string;

  /** For the servers with the ids 1 to `servers`. */
  static async reserve(servers: number): Promise<SecurePorts> {
    return new SecurePorts(await freePorts(servers));
  }

  private constructor(ports: readonly number[]) {
    const authority = new Authority(this.#directory);
    const hosts = "IP:127.0.0.1";

    this.#ports = ports;
    this.#keyStore = authority.issue("server", "/CN=server", { hosts });
    this.certificates = {
      authority: authority.certificate,
      client: authority.issue("client", "/CN=client", { hosts }),
    };
  }

  portOf(serverId: number): number {
    return this.#ports[serverId - 1]!;
  }

  /** The lines of zoo.cfg for one server. */
  settingsOf(serverId: number): string[] {
    return [
      `secureClientPort=${this.portOf(serverId)}`,
      "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
      `ssl.keyStore.location=${this.#keyStore}`,
      `ssl.trustStore.location=${this.certificates.authority}`,
    ];
  }

  [Symbol.dispose](): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
