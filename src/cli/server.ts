/** `zoetrope server [-Dzookeeper.KEY=VALUE …] CONFIG`: runs one server in this process. */
import { setFlagsFromString } from "node:v8";
import { jvmFlagsFor } from "../host/config/jvm-flags.ts";
import { loadConfig, startFailure } from "../host/config/load-config.ts";
import { createProcessLogger, formatLogMessage, processLogFormat } from "../host/logging/logger.ts";
import { type HostedServer, runServer } from "../host/server-host.ts";
import { commandLine, runnable } from "./command-line.ts";
import { handleSignals } from "./signals.ts";

const IGNORED =
  "is ignored. Changed certificates are read without a signal; other settings need a restart.";

/** How long the process of a server that has ended waits until its log is read. */
const LAST_LINES_LIMIT_MS = 500;

const command = commandLine(
  "zoetrope server",
  `Runs one server in the foreground. Like Apache's scripts, it also takes -D flags from JVMFLAGS
  and SERVER_JVMFLAGS, which zookeeper-env.sh and java.env beside the configuration may set.`,
)
  .argument("<config>", "its zoo.cfg")
  .option(
    "-D <key=value>",
    "set a system property as in Java, such as -Dzookeeper.snapCount=10000",
    (property, earlier: string[] | undefined) => [...(earlier ?? []), `-D${property}`],
  );

export const serverCommand = runnable(command, (file, { D = [] }) => serve(file, D));

/**
 * Runs the server with this zoo.cfg and these `-DKEY=VALUE` flags until it has ended.
 * @returns the exit code: 0 after SIGTERM, SIGINT or the server's own decision to leave, 1 if it
 * could not start or its disk failed, 2 for a violated assertion
 */
async function serve(file: string, flags: readonly string[]): Promise<number> {
  // After a minute without writes, V8 would discard their code and its type feedback. The flag is
  // set here because on the command line, a V8 that does not know it would refuse to start.
  setFlagsFromString("--no-flush-bytecode");

  const logger = createProcessLogger();

  // A signal may arrive during the start, which can wait for the lock of a directory.
  let announce: (server: HostedServer) => void = () => {};
  const started = new Promise<HostedServer>((resolve) => {
    announce = resolve;
  });

  const stop = (reason: string): void => {
    logger({ level: "info", message: "the server stops", data: { reason } });
    void started.then((server) => server.stop());
  };
  handleSignals({
    stop,
    // The operator has asked for this line, so it is written whatever the level of the log.
    showState: () =>
      started.then((server) =>
        process.stdout.write(formatLogMessage(server.state(), Date.now(), processLogFormat())),
      ),
    ignored: (signal) => logger({ level: "info", message: `${signal} ${IGNORED}` }),
  });

  try {
    const { properties, warnings } = jvmFlagsFor(file, flags);
    for (const message of warnings) logger({ level: "warn", message });

    const loaded = loadConfig(file, properties);
    const demands = process.env["ZOETROPE_DEMANDS"];
    if (demands) {
      const { meetDemands } = await import("./container/demands.ts");
      meetDemands(JSON.parse(demands), file, loaded.config);
    }

    const server = await runServer(loaded, logger);
    announce(server);

    // With an IPC channel, the parent process is `zoetrope start`. If the parent ends, even by kill
    // -9, this server must end too.
    if (process.connected === true) {
      process.once("disconnect", () =>
        stop("the command zoetrope start, which started this server, has ended"),
      );
    }

    return await server.ended;
  } catch (error) {
    // An expected failure, such as a wrong setting, is logged without a stack trace.
    const sentence = startFailure(error);
    if (sentence === null) throw error;

    logger({ level: "error", message: sentence });
    return 1;
  } finally {
    // An open IPC channel would keep the process alive.
    if (process.connected === true) process.removeAllListeners("disconnect").disconnect!();

    // So would lines of the log that wait for a reader that has stalled.
    setTimeout(() => process.exit(), LAST_LINES_LIMIT_MS).unref();
  }
}
