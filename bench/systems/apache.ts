/**
 * Apache ZooKeeper as the bench runs it: as it comes, and tuned. docs/benchmarks.md lists the other
 * settings that were tried. None here gives up a guarantee or a checksum.
 */

import { execaSync } from "execa";
import { apacheLauncher } from "../../harness/processes/launch.ts";
import type { System } from "../../harness/processes/system.ts";
import { APACHE, APACHE_TUNED } from "../results.ts";
import type { MeasuredSystem } from "./system.ts";

/** The heap that zkServer.sh sets. */
const AS_IT_COMES = ["-Xmx1000m"];

const QUIET = "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn";

/** From "Performance Tuning Options" and "Advanced Configuration" in Apache's admin guide. */
const TUNED_SETTINGS = [
  // With few cores, handing a request to a pool of threads costs more than serving it.
  "nio.numWorkerThreads=0",
  "commitProcessor.numWorkerThreads=0",

  // The loads have up to 3,000 requests in progress, and read 1,000 znodes.
  "globalOutstandingLimit=20000",
  "commitProcessor.maxCommitBatchSize=1000",
  "commitProcessor.maxReadBatchSize=1000",
  "maxBatchSize=5000",
  "maxResponseCacheSize=2000",

  // A follower then sends many packets with one system call.
  "learner.asyncSending=true",
].map((setting) => `-Dzookeeper.${setting}`);

/** The collector for throughput, with a heap that never has to grow. */
const FAST_HEAP = ["-Xms2g", "-Xmx2g", "-XX:+UseParallelGC", "-XX:+UseTransparentHugePages"];

/** A znode with 100 bytes of data takes about 430 bytes of Apache's heap. */
const HEAP_BYTES_PER_NODE = 500;
const MIN_HEAP_MIB = 32;

/** The collector with the least overhead, with a heap that just fits this many small znodes. */
function smallHeap(nodes: number): string[] {
  const mib = MIN_HEAP_MIB + Math.floor((nodes * HEAP_BYTES_PER_NODE) / 2 ** 20);
  return [`-Xmx${mib}m`, "-Xmn12m", "-XX:+UseSerialGC"];
}

/** The two ways in which the bench runs this release. */
export function apacheSystems({ name, classPath }: System): MeasuredSystem[] {
  const java = /version "(.+?)"/.exec(execaSync("java", ["-version"]).stderr)?.[1];
  const title = `${name}, Java ${java ?? "of unknown version"}`;

  const withFlags = (flags: readonly string[]) => apacheLauncher([...flags, QUIET], classPath);

  const tuned = (heap: readonly string[]): MeasuredSystem => ({
    name: APACHE_TUNED,
    title: `${title} with ${[...heap, ...TUNED_SETTINGS].join(" ")}`,
    launcher: withFlags([...heap, ...TUNED_SETTINGS]),
    shell: ["java", QUIET, "-cp", classPath!, "org.apache.zookeeper.ZooKeeperMain"],
  });

  return [
    { name: APACHE, title, launcher: withFlags(AS_IT_COMES) },
    { ...tuned(FAST_HEAP), withHeapFor: (nodes) => tuned(smallHeap(nodes)) },
  ];
}
