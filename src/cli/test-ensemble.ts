/**
 * `zoetrope test`: offers the in-memory `TestEnsemble` to tests in any language. Ordinary ZooKeeper
 * clients connect to its ports. The test injects faults and lets time pass by sending POST requests
 * with JSON to a separate control port.
 */

import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { Option } from "@commander-js/extra-typings";
import type { SessionId } from "../../spec/vocabulary.ts";
import { foreignPageRefusal } from "../host/http/callers.ts";
import { type Duration, type EnsembleSnapshot, TestEnsemble, type Tree } from "../testing/index.ts";
import { commandLine, integer, type OptionsOf, runnable, UsageError } from "./command-line.ts";

const HOST = "127.0.0.1";

const RESET_HELP = '/reset {"snapshot": 1}; without a number: the state at the start';
const CONTROL_HELP = `
Commands, as POST requests with JSON to the control address:
  /advance   {"by": "30 s"}                 lets time pass
  /expire    {"session": "0x1…"}            expires a session immediately
  /drop      {"session": "0x1…"}            breaks a client's connection
  /isolate   {"session": "0x1…"}            disconnects a client until /heal
  /kill      {"server": 1, "power": false}  like kill -9; "power": true is a power failure
  /restart, /pause, /resume  {"server": 1}
  /partition {"groups": [[1], [2, 3]]}      until /heal
  /slowDisk  {"server": 1, "by": "200 ms"}
  /fill      {"tree": {"/a": "data"}}
  /tree      → {"/a": "data"}
  /snapshot  → {"snapshot": 1}              ${RESET_HELP}
  /ready     waits for a leader             /state → {"leader", "nowMs", "connectString"}`;

const declaration = commandLine(
  "zoetrope test",
  `Runs an in-memory ensemble for tests in any language, until it is stopped. Prints the address for
  clients and the address for commands.`,
)
  .option("--servers <n>", "number of servers", integer(1, 15), 1)
  .option(
    "--port <port>",
    "client port of the first server; the others use the next ports (default: free ports)",
    integer(1),
  )
  .addOption(
    new Option(
      "--clock <kind>",
      "running: time passes normally, and faster with /advance; manual: only with /advance",
    )
      .choices(["running", "manual"] as const)
      .default("running" as const),
  )
  .option("--json", 'print {"connectString", "control"} as one line of JSON')
  .option("--stdin", "exit when standard input is closed, so that it ends together with the test")
  .addHelpText("after", CONTROL_HELP);

/** The JSON body of a control request. Each command uses some of these; see CONTROL_HELP. */
interface Arguments {
  readonly by?: Duration;
  readonly session?: string;
  readonly server?: number;
  readonly power?: boolean;
  readonly groups?: readonly (readonly number[])[];
  readonly tree?: Tree;
  readonly snapshot?: number;
}

/** A control command. Its result is sent back as JSON. */
type Command = (body: Arguments) => unknown;

export const testCommand = runnable(declaration, serve);

async function serve({
  servers,
  port,
  clock,
  json,
  stdin,
}: OptionsOf<typeof declaration>): Promise<number> {
  const maxPort = 65_535 - servers;
  if (port !== undefined && port > maxPort) {
    throw new UsageError(`--port must be a port from 1 to ${maxPort}, not ${port}.`);
  }

  // `true` lets the ensemble choose free ports.
  const ports =
    port === undefined ? true : Array.from({ length: servers }, (_, index) => port + index);
  let ensemble: TestEnsemble;
  try {
    ensemble = await TestEnsemble.start({ servers, ports, clock });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall !== "listen") throw error;
    process.stderr.write(
      `Cannot listen: ${(error as Error).message}. Leave out --port to let the ` +
        "command choose free ports.\n",
    );
    return 1;
  }

  const commands = commandsOf(ensemble);
  const control = createServer((request, response) => {
    void answer(commands, request).then(({ status, body }) => {
      response
        .writeHead(status, { "content-type": "application/json" })
        .end(`${JSON.stringify(body)}\n`);
    });
  }).listen(0, HOST);
  await once(control, "listening");

  const address = `http://${HOST}:${(control.address() as AddressInfo).port}`;
  const { connectString } = ensemble;
  const announcement = json
    ? JSON.stringify({ connectString, control: address })
    : `Clients:  ${connectString}\nCommands: ${address}`;
  process.stdout.write(`${announcement}\n`);

  await untilStopped({ withStdin: stdin === true });
  control.closeAllConnections();
  control.close();
  await ensemble.stop();
  return 0;
}

/** The control commands, by the path of their requests. */
function commandsOf(ensemble: TestEnsemble): Readonly<Record<string, Command>> {
  const snapshots: EnsembleSnapshot[] = [];
  return {
    advance: ({ by }) => ensemble.advance(needed("by", by)),
    expire: ({ session }) => ensemble.expire(sessionId(session)),
    drop: ({ session }) => ensemble.drop(sessionId(session)),
    isolate: ({ session }) => ensemble.isolate(sessionId(session)),
    heal: () => ensemble.heal(),
    kill: ({ server, power = false }) => ensemble.kill(needed("server", server), { power }),
    restart: ({ server }) => ensemble.restart(needed("server", server)),
    pause: ({ server }) => ensemble.pause(needed("server", server)),
    resume: ({ server }) => ensemble.resume(needed("server", server)),
    partition: ({ groups }) => ensemble.partition(...needed("groups", groups)),
    slowDisk: ({ server, by }) => ensemble.slowDisk(needed("server", server), needed("by", by)),
    fill: ({ tree }) => ensemble.fill(needed("tree", tree)),
    tree: () => ensemble.tree(),
    snapshot: () => {
      // Snapshots are numbered from 1.
      snapshots.push(ensemble.snapshot());
      return { snapshot: snapshots.length };
    },
    reset: ({ snapshot }) => {
      if (snapshot === undefined) return ensemble.reset();

      const taken = snapshots[snapshot - 1];
      if (taken === undefined)
        throw new RangeError(
          `There is no snapshot ${snapshot}. Use a number that /snapshot has returned.`,
        );
      return ensemble.reset(taken);
    },
    ready: () => ensemble.ready(),
    state: () => ({
      leader: ensemble.leader,
      nowMs: ensemble.nowMs,
      connectString: ensemble.connectString,
    }),
  };
}

/** Returns the argument with this name, or throws if the request lacks it. */
function needed<T>(name: string, value: T | undefined): T {
  if (value === undefined)
    throw new RangeError(`The JSON body of this command needs the field "${name}".`);
  return value;
}

/** Parses a session id, in hexadecimal or decimal, as a signed 64-bit number. */
function sessionId(text: string | undefined): SessionId {
  const given = needed("session", text);
  if (!/^(0x[0-9a-f]+|-?\d+)$/i.test(given)) {
    throw new RangeError(
      `"${given}" is not a session id. A session id looks like "0x10000f2a3b50000".`,
    );
  }
  return BigInt.asIntN(64, BigInt(given)) as SessionId;
}

/** Runs the command of a control request, and returns the status and body of the response. */
async function answer(commands: Readonly<Record<string, Command>>, request: IncomingMessage) {
  // A web page in the user's browser can send requests to localhost too.
  const allowedCallers = { names: ["localhost"], origins: [], allowsOtherNames: false };
  if (foreignPageRefusal(request.headers, allowedCallers) !== null) {
    return {
      status: 403,
      body: {
        error: `Commands are accepted only at ${HOST} or localhost, and not from web pages.`,
      },
    };
  }
  if (request.method !== "POST") {
    return { status: 405, body: { error: "Send commands as POST requests." } };
  }

  const name = (request.url ?? "").slice(1);
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (command === undefined) {
    const names = Object.keys(commands).join(", ");
    return {
      status: 404,
      body: { error: `There is no command "${name}". The commands are: ${names}.` },
    };
  }

  try {
    let text = "";
    for await (const chunk of request.setEncoding("utf8")) text += chunk;

    // Session ids exceed the precision of JSON numbers, so they are read as strings.
    const json = text.replace(/("session"\s*:\s*)(-?\d+)/, '$1"$2"');
    const result = await command(json.trim() === "" ? {} : JSON.parse(json));
    return { status: 200, body: result ?? {} };
  } catch (error) {
    return { status: 400, body: { error: (error as Error).message } };
  }
}

/** Resolves at a signal to stop, and with `withStdin` also when standard input is closed. */
function untilStopped({ withStdin }: { readonly withStdin: boolean }): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
      process.once(signal, () => resolve());
    }
    if (withStdin) process.stdin.once("end", resolve).once("close", resolve).resume();
  });
}
