/** `zoetrope server [-Dzookeeper.KEY=VALUE …] CONFIG`: runs one server in this process. */
import { startFailure } from "../host/config/load-config.ts";
import { processReportLog } from "../host/logging/report-log.ts";
import { startServer } from "../host/start-server.ts";
import { systemProperties } from "../server/config/properties.ts";

/**
 * Returns when the server has ended: 0 after SIGTERM, SIGINT or its own decision to leave, 1 if it could not start or
 * its disk failed, 2 for invalid arguments and violated assertions.
 */
export async function serverCommand(args: readonly string[]): Promise<number> {
  const isProperty = (arg: string): boolean => arg.startsWith("-D");
  const [file, ...more] = args.filter((arg) => !isProperty(arg));
  if (file === undefined || more.length > 0 || file.startsWith("-")) {
    const option = [file, ...more].find((arg) => arg?.startsWith("-"));
    const wrong = option === undefined ? "A server needs one configuration" : `There is no option ${option}`;
    process.stderr.write(`${wrong}: zoetrope server [-Dzookeeper.KEY=VALUE …] CONFIG\n`);
    return 2;
  }
  const report = processReportLog();
  try {
    const server = await startServer(file, report, systemProperties(args.filter(isProperty)));
    const stop = (reason: string): void => {
      report({ level: "info", message: "the server stops", data: { reason } });
      server.stop();
    };
    process.on("SIGTERM", stop).on("SIGINT", stop);
    // The parent process is `zoetrope start`. If it ends, even by kill -9, this server must end too.
    if (process.connected === true) process.once("disconnect", () => stop("zoetrope start has ended"));
    return await server.ended;
  } catch (error) {
    const sentence = startFailure(error);
    if (sentence === null) throw error;
    report({ level: "error", message: sentence });
    return 1;
  } finally {
    // An open IPC channel would keep the process alive.
    if (process.connected === true) process.removeAllListeners("disconnect").disconnect();
  }
}
