/** Settings for servers whose client port accepts both TLS and plain connections. */
import { Authority } from "../../linearizability/cluster/certificates.ts";

/** @param directory for the certificate */
export function tlsSettings(directory: string): readonly string[] {
  return [
    "client.portUnification=true",
    `ssl.keyStore.location=${new Authority(directory).issue("server", "/CN=localhost")}`,
    "ssl.clientAuth=none",
    // The only connection factory of Apache ZooKeeper that supports TLS.
    "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
  ];
}
