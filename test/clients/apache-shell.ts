import { Conversation } from "../../linearizability/cluster/interactive-program.ts";

/** Apache ZooKeeper's own shell, unmodified. */
export function apacheShell(classPath: string, options: readonly string[]): Conversation {
  const java = ["-Xmx64m", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"];
  return new Conversation("java", [...java, "-cp", classPath, "org.apache.zookeeper.ZooKeeperMain", ...options]);
}
