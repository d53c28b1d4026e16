/** `zoetrope pod`: the steps in the life of a pod of the Helm chart (deploy/image/pod.sh). */
import { ZooKeeperError } from "../../client/index.ts";
import { startFailure } from "../../host/config/load-config.ts";
import { commandLine, runnable, UsageError } from "../command-line.ts";
import { printExports } from "../container/exports.ts";
import { join, tidy } from "./members.ts";
import { Pod } from "./pod.ts";
import { variablesFor } from "./prepare.ts";
import { stop } from "./stop.ts";

const command = commandLine(
  "zoetrope pod",
  `For the scripts of the image, in a pod of the Helm chart. "prepare" prints the variables for the
  server as commands of the shell. "join" makes the running server a member of the ensemble. "tidy"
  removes added members that are down. "stop" waits until the other servers have a quorum without
  this one, and then ends it.`,
)
  .argument("<step>", "prepare, join, tidy or stop")
  .argument("[pid]", "for stop: the process id of the server");

export const podCommand = runnable(command, async (step, pid) => {
  try {
    if (step === "prepare") {
      printExports(await variablesFor(new Pod()));
    } else if (step === "join") {
      await join(new Pod());
    } else if (step === "tidy") {
      await tidy(new Pod());
    } else if (step === "stop" && Number(pid) > 0) {
      await stop(new Pod(), Number(pid));
    } else {
      throw new UsageError("Expected prepare, join, tidy, or stop with a process id.");
    }
    return 0;
  } catch (error) {
    const sentence =
      error instanceof ZooKeeperError
        ? `The members could not be changed: ${error.message}`
        : startFailure(error);
    if (sentence === null) throw error;

    process.stderr.write(`${sentence}\n`);
    return 1;
  }
});
