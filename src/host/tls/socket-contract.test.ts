/** What a server assumes of its sockets (docs/host-contract.md) also holds with TLS. */
import { describe } from "vitest";
import { ADDRESS, RealHost } from "../../../harness/hosts/scripted-host.ts";
import { testSocketContract } from "../../../harness/hosts/socket-contract.ts";
import { Authority, openssl } from "../../../harness/processes/certificates.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";

function startWithTls(): Promise<RealHost> {
  const authority = new Authority(temporaryDirectory());
  const keyStore = authority.issue("server", "/CN=server", { hosts: `IP:${ADDRESS}` });

  return RealHost.start({
    secureClientPort: 2281,
    "ssl.keyStore.location": keyStore,
    "ssl.trustStore.location": authority.certificate,
    sslQuorum: true,
    "ssl.quorum.keyStore.location": keyStore,
    "ssl.quorum.trustStore.location": authority.certificate,
  });
}

describe.skipIf(!openssl).for(["quorum", "secureClient"] as const)("on the %s port", (port) => {
  testSocketContract(startWithTls, port);
});
