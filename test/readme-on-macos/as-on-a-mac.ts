/**
 * Makes a Node process on Linux see what it would see on macOS. main.ts loads this into every
 * process with NODE_OPTIONS. It is an emulation of the differences that we know, and no proof for a
 * real Mac.
 */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { Server, Socket } from "node:net";
import { fileURLToPath } from "node:url";

/** On macOS, Node's syncs use F_FULLFSYNC, which takes about this long. */
const SYNC_MS = 20;

/** An address for documentation (RFC 5737), to which no machine can bind. */
const FOREIGN_ADDRESS = "203.0.113.254";

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Tests replace the global timers. */
const { setTimeout } = globalThis;

function wrap(owner: object, name: string, wrapper: (original: Method) => Method): void {
  const methods = owner as Record<string, Method>;
  methods[name] = wrapper(methods[name]!);
}

function changeArguments(owner: object, name: string, change: (value: unknown) => unknown): void {
  wrap(
    owner,
    name,
    (original) =>
      function (...args) {
        return original.apply(this, args.map(change));
      },
  );
}

// Node itself and the packages with native code must still find their files for Linux.
Object.defineProperty(process, "platform", {
  get() {
    const caller = new Error().stack?.split("\n")[2] ?? "node:";
    return /node_modules|node:/.test(caller) ? "linux" : "darwin";
  },
});

// There is no /proc, /sys or /dev/shm.
const hide = (path: unknown) =>
  typeof path === "string" && /^\/(proc|sys|dev\/shm)\b/.test(path) ? `/missing${path}` : path;

for (const name of ["access", "mkdtemp", "open", "readdir", "readFile", "readlink", "stat"]) {
  changeArguments(fs, `${name}Sync`, hide);
  changeArguments(fs.promises, name, hide);
}
changeArguments(fs, "existsSync", hide);

// A file can be locked while it is opened.
const O_EXLOCK = 0x20;
wrap(fs, "openSync", (original) => (path, flags, mode) => {
  const fd = original(path, flags, mode) as number;
  if (typeof flags !== "number" || (flags & O_EXLOCK) === 0) return fd;
  if (spawnSync("/usr/bin/flock", ["-n", "0"], { stdio: [fd] }).status === 0) return fd;

  fs.closeSync(fd);
  throw Object.assign(new Error("EAGAIN: resource temporarily unavailable"), { code: "EAGAIN" });
});

// 127.0.0.1 is the only loopback address of IPv4.
function withoutOtherLoopbacks(value: unknown, field: "host" | "localAddress"): unknown {
  const isOther = (text: unknown) => /^127\./.test(`${text}`) && text !== "127.0.0.1";
  if (typeof value === "string")
    return field === "host" && isOther(value) ? FOREIGN_ADDRESS : value;

  // `net.connect` passes its options in a list.
  const options = (Array.isArray(value) ? value[0] : value) as Record<string, unknown> | undefined;
  if (isOther(options?.[field])) options![field] = FOREIGN_ADDRESS;
  return value;
}
changeArguments(Server.prototype, "listen", (value) => withoutOtherLoopbacks(value, "host"));
changeArguments(Socket.prototype, "connect", (value) =>
  withoutOtherLoopbacks(value, "localAddress"),
);

// A sync is slow.
const handle = await fs.promises.open(fileURLToPath(import.meta.url));
for (const name of ["sync", "datasync"]) {
  wrap(
    Object.getPrototypeOf(handle),
    name,
    (original) =>
      async function () {
        await original.call(this);
        await new Promise((resolve) => setTimeout(resolve, SYNC_MS));
      },
  );
  wrap(
    fs,
    `f${name}`,
    (original) => (fd, done) =>
      original(fd, (error: unknown) => setTimeout(done as Method, SYNC_MS, error)),
  );
}
await handle.close();

syncBuiltinESMExports();
