/**
 * Logs when memory gets scarce. The kernel ends a process at its limit without a word, so the
 * warning must come before that.
 */
import type { Logger } from "../../common/io/environment.ts";
import { isScarce, type MemoryUse } from "../../common/memory-use.ts";
import type { ServerView } from "../../server/admin/view.ts";
import { monitorEvery } from "./monitoring-failure.ts";

const CHECK_INTERVAL_MS = 5000;
const CHECKS_PER_WARNING = 12;

const MIB = 2 ** 20;

/**
 * Warns when the process or the tree has used most of its memory, and then once per minute.
 * @returns a function that ends the checks
 */
export function warnOfLowMemory(view: ServerView, logger: Logger): () => void {
  const watch = (message: string, measure: () => MemoryUse): (() => void) => {
    let scarceChecks = 0;

    return () => {
      const use = measure();
      scarceChecks = isScarce(use) ? scarceChecks + 1 : 0;
      if (scarceChecks % CHECKS_PER_WARNING !== 1) return;

      const data = {
        usedMiB: Math.round(use.usedBytes / MIB),
        limitMiB: Math.round(use.limitBytes / MIB),
        znodes: view.nodeCount(),
      };
      logger({ level: "warn", message, data });
    };
  };

  const checks = [
    watch(
      "this process is near its memory limit, at which the kernel would kill it. " +
        "Give it more memory, or lower zoetrope.treeMemory or zoetrope.clientMemory",
      () => view.host.memory(),
    ),
    watch(
      "the tree has used most of zoetrope.treeMemory. When usedMiB reaches limitMiB, writes that " +
        "make it larger are rejected. Delete znodes, or give all servers more memory. " +
        "The AdminServer's /commands/subtrees shows what fills the tree",
      () => view.treeMemory(),
    ),
  ];

  return monitorEvery(CHECK_INTERVAL_MS, logger, () => {
    for (const check of checks) check();
  });
}
