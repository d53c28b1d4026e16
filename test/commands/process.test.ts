/** A server as a process, at the points where Node's defaults differ from those of Java. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { modeOf } from "../../src/cli/four-letter-query.ts";
import { connect } from "../../src/client/index.ts";

/** Runs a server until it serves. `launch` is a line of bash, in which `$SERVER` is its command. */
async function startServer(launch: string, ...settings: readonly string[]) {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-process-"));
  const [port] = await freePorts(1);
  const file = join(directory, "zoo.cfg");
  const lines = [`dataDir=${directory}`, `clientPort=${port}`, "admin.enableServer=false"];
  writeFileSync(file, [...lines, ...settings].join("\n"));

  const child = execa("bash", ["-c", launch], {
    env: { SERVER: `${process.execPath} ${inCheckout("bin/zoetrope")} server ${file}` },
    cwd: directory,
    all: true,
    reject: false,
  });
  let output = "";
  child.all.on("data", (chunk) => {
    output += chunk;
  });
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await child;
    rmSync(directory, { recursive: true, force: true });
  });

  await expect.poll(() => modeOf("127.0.0.1", port!)).toBe("standalone");
  return { child, directory, port: port!, output: () => output };
}

test("only SIGTERM ends a server without a terminal, and SIGQUIT logs its state", async () => {
  const { child, output } = await startServer("exec nohup $SERVER");

  for (const signal of ["SIGHUP", "SIGUSR1", "SIGUSR2"] as const) {
    process.kill(child.pid!, signal);
    await expect.poll(output).toContain(`${signal} is ignored`);
  }
  for (const signal of ["SIGPIPE", "SIGXFSZ", "SIGWINCH", "SIGQUIT"]) {
    process.kill(child.pid!, signal);
  }
  await expect.poll(output).toMatch(/the state of this server mode=standalone .* charts=\[".+"\]/);

  process.kill(child.pid!, "SIGTERM");
  expect((await child).exitCode).toBe(0);
  expect(output()).not.toContain("Debugger");
});

test("a server in the foreground of a terminal ends cleanly with it", async () => {
  // Like a login shell, this one passes the signal on. It also records the exit code.
  const shell = 'trap "kill -HUP \\$!" HUP; $SERVER & wait; wait $!; echo $? >code';
  const { child, directory } = await startServer(
    `SHELL=$BASH exec script -qc '${shell}' /dev/null`,
  );

  child.kill("SIGKILL");
  await expect.poll(() => readFileSync(join(directory, "code"), "utf8")).toBe("0\n");
});

test.each([">/dev/full 2>&1", ">&- 2>&-"])("a server runs with the output %s", async (output) => {
  const { child } = await startServer(`exec $SERVER ${output}`);

  process.kill(child.pid!, "SIGTERM");
  expect((await child).exitCode).toBe(0);
});

test("a purge once a month sets no timer that overflows, and the limit of open files is raised", async () => {
  const { child, output } = await startServer(
    "ulimit -Sn 100; exec $SERVER",
    "autopurge.purgeInterval=720",
  );
  expect(readFileSync(`/proc/${child.pid}/limits`, "utf8")).toMatch(/open files +(\d+) +\1 /);

  process.kill(child.pid!, "SIGTERM");
  await child;
  expect(output()).not.toContain("TimeoutOverflowWarning");
});

test.each(["--import", "--require"])(
  "a server writes while a module of %s blocks Node's 4 default threads",
  async (flag) => {
    // Opening a FIFO that has no writer keeps a thread, like a call on a volume that hangs.
    const hang = 'for (let i = 0; i < 4; i++) require("fs").open("fifo", () => {});';
    const module =
      'require("fs").stat(".", () => {});' +
      `process.on("SIGWINCH", () => { ${hang} console.log("hanging"); });`;
    const { child, port, output } = await startServer(
      `mkfifo fifo; echo '${module}' >first.cjs; NODE_OPTIONS="${flag} ./first.cjs" exec $SERVER`,
    );
    process.kill(child.pid!, "SIGWINCH");
    await expect.poll(output).toContain("hanging");

    const zk = connect(`127.0.0.1:${port}`);
    onTestFinished(() => zk.close());
    await zk.create("/written", "");
    expect(await zk.exists("/written")).toBeTruthy();
  },
);

test("a server ends although nobody reads its log", async () => {
  const { child } = await startServer(
    "mkfifo log; exec 3<>log; timeout 1 cat /dev/zero >log; exec $SERVER >log 2>&1",
  );

  process.kill(child.pid!, "SIGTERM");
  expect((await child).exitCode).toBe(0);
});

test("clients cannot take the file descriptors that the server needs for its files", async () => {
  const { port, output } = await startServer(
    "ulimit -n 400; exec $SERVER",
    "maxClientCnxns=0",
    "snapCount=10",
  );
  await using zk = connect(`127.0.0.1:${port}`);
  await zk.connected();

  const idle = Array.from({ length: 420 }, () => createConnection(port).on("error", () => {}));
  onTestFinished(() => {
    for (const socket of idle) socket.destroy();
  });
  await expect.poll(output).toContain("may open only 400 files");
  for (let written = 0; written < 30; written++) await zk.setData("/", "x");
});
