import { once } from "node:events";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../../harness/checkout.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import { lockDirectories } from "./directory-lock.ts";

const warnings: string[] = [];
const options = {
  purpose: "/etc/zoo.cfg",
  timeoutMs: 0,
  warn: (sentence: string) => void warnings.push(sentence),
};

test("a locked directory is refused with the name of its holder until it is released", async () => {
  const data = temporaryDirectory();
  const log = temporaryDirectory();
  const release = await lockDirectories([data, log], options);
  await expect(lockDirectories([temporaryDirectory(), log], options)).rejects.toThrow(
    new RegExp(
      `^${log} is in use by process ${process.pid} on .* \\(/etc/zoo.cfg, since .*Z\\)\\. ` +
        "Stop that process first",
    ),
  );
  release();
  (await lockDirectories([data], options))();
});

test("a directory that is given twice under two names is locked once", async () => {
  const data = temporaryDirectory();
  const other = join(temporaryDirectory(), "link");
  symlinkSync(data, other);
  (await lockDirectories([data, other, data], options))();
});

test("the lock waits for a server that is stopping", async () => {
  const data = temporaryDirectory();
  const release = await lockDirectories([data], options);
  setTimeout(release, 150);
  (await lockDirectories([data], { ...options, timeoutMs: 5000 }))();
});

test.skipIf(process.platform !== "linux")(
  "without flock, a living holder still counts and a dead one does not",
  async () => {
    const data = temporaryDirectory();
    const { PATH } = process.env;
    // With this PATH, flock cannot be found.
    process.env["PATH"] = join(data, "nothing");
    onTestFinished(() => void Object.assign(process.env, { PATH }));

    const release = await lockDirectories([data], options);
    await expect(lockDirectories([data], options)).rejects.toThrow(`process ${process.pid} on`);

    const file = join(data, "zoetrope.lock");
    const record = JSON.parse(readFileSync(file, "utf8"));
    release();

    // An earlier process with the same process id.
    writeFileSync(file, JSON.stringify({ ...record, life: record.life.replace(/\d+$/, "1") }));
    warnings.length = 0;
    (await lockDirectories([data], options))();
    expect(warnings).toEqual([
      `${data} cannot be locked here (flock is missing): ` +
        "do not start two servers on it at the same time.",
    ]);
  },
);

test("unreadable content of the lock file does not prevent a start", async () => {
  const data = temporaryDirectory();
  writeFileSync(join(data, "zoetrope.lock"), "{");
  const release = await lockDirectories([data], options);
  expect(JSON.parse(readFileSync(join(data, "zoetrope.lock"), "utf8"))).toMatchObject({
    pid: process.pid,
  });
  release();
});

test("a directory that cannot be written to is named", async () => {
  const data = temporaryDirectory();
  mkdirSync(join(data, "zoetrope.lock"));
  await expect(lockDirectories([data], options)).rejects.toThrow(`Cannot lock ${data}: EISDIR`);
});

test("another process keeps its lock while it is frozen, and loses it when it is killed", async () => {
  const data = temporaryDirectory();
  const program = `
    const { lockDirectories } = await import(process.argv[1]);
    await lockDirectories([process.argv[2]], { purpose: "the holder" });
    console.log("locked");
    process.stdin.resume();`;
  const module = inCheckout("src/host/disk/directory-lock.ts");
  const holder = execa(process.execPath, ["--input-type=module", "-e", program, module, data], {
    reject: false,
  });
  onTestFinished(() => void holder.kill("SIGKILL"));
  await once(holder.stdout, "data");

  holder.kill("SIGSTOP");
  await expect(lockDirectories([data], options)).rejects.toThrow(`process ${holder.pid} on`);

  // The kernel must keep others out. The text says nothing to a process in another container.
  writeFileSync(join(data, "zoetrope.lock"), "");
  await expect(lockDirectories([data], options)).rejects.toThrow("in use by another process");

  holder.kill("SIGKILL");
  await holder;
  (await lockDirectories([data], options))();
});

test("if one directory is refused, the others do not stay locked", async () => {
  const free = temporaryDirectory();
  const busy = temporaryDirectory();
  onTestFinished(await lockDirectories([busy], options));

  await expect(lockDirectories([free, busy], options)).rejects.toThrow(`${busy} is in use`);
  (await lockDirectories([free], options))();
});
