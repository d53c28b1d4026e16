/**
 * Apache ZooKeeper, from Debian's package or a release in ZOOKEEPER_HOME, with the heap size of its own start script.
 */
import { apacheClassPath, apacheTlsClassPath, apacheVersion } from "../../linearizability/cluster/installed.ts";
import type { System } from "./system.ts";

/** The default of ZK_SERVER_HEAP in zkServer.sh. */
const HEAP = "-Xmx1000m";

/** Returns null if it is not installed, or if the libraries for `tls` are missing. */
export function zookeeper(tls = false): System | null {
  const classPath = tls ? apacheTlsClassPath : apacheClassPath;
  if (classPath === null) return null;
  return {
    name: "zookeeper",
    title: `Apache ZooKeeper ${apacheVersion ?? "of unknown version"}`,
    probed: false,
    command: (zooCfg) => ({
      file: "java",
      args: [
        HEAP,
        "-Dzookeeper.jmx.log4j.disable=true",
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
        "-cp",
        classPath,
        "org.apache.zookeeper.server.quorum.QuorumPeerMain",
        zooCfg,
      ],
    }),
  };
}
