/** Runs containers of an image, each in namespaces of its own, on a bridge that nothing else can reach. */
import type { ChildProcess } from "node:child_process";
import { createHash } from "node:crypto";
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, isAbsolute, join } from "node:path";
import { execa, execaSync } from "execa";
import { until } from "../../linearizability/cluster/until.ts";
import type { ContainerSpec, Mount } from "./descriptions.ts";
import type { Image, Images } from "./image.ts";

const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;
const addressOf = (at: number): string => `10.0.0.${at + 1}`;

export class Deployment implements AsyncDisposable {
  containers: Container[] = [];
  readonly #images: Images;
  readonly #directory: string;
  readonly #namespaces: string[] = [];

  constructor(images: Images, parent: string) {
    this.#images = images;
    this.#directory = mkdtempSync(join(parent, "deployment-"));
  }

  /** Removes all containers, and starts these with the volumes that are left. */
  async replace(specs: readonly ContainerSpec[]): Promise<void> {
    await Promise.all(this.containers.map((container) => container.stop()));
    while (this.#namespaces.length <= specs.length) await this.#addHost();
    const hosts = ["127.0.0.1 localhost", ...specs.map(({ names }, at) => `${addressOf(at)} ${names.join(" ")}`)].join(
      "\n",
    );
    this.containers = specs.map((spec, at) => {
      const home = mkdtempSync(join(this.#directory, "container-"));
      const image = this.#images[spec.target];
      const anonymous = Object.keys(image.Volumes)
        .filter((path) => !spec.mounts.some((mount) => mount.at === path))
        .map((path) => {
          const from = createHash("sha256")
            .update(`${spec.keepsAnonymousVolumes ? spec.names[0] : home} ${path}`)
            .digest("hex");
          return { at: path, from, isReadOnly: false };
        });
      const mounts = [...spec.mounts, ...anonymous].map((mount) => ({ ...mount, from: this.#sourceOf(mount, image) }));
      return new Container(image, { ...spec, mounts }, home, this.#namespaces[at + 1]!, hosts);
    });
  }

  /** The directory of a volume on this machine. */
  volume(name: string): string {
    return join(this.#directory, name);
  }

  async ready(): Promise<void> {
    for (const container of this.containers) await container.ready();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.containers.map((container) => container.stop()));
    for (const name of this.#namespaces) await execa("ip", ["netns", "delete", name]);
  }

  #sourceOf({ from, at, group }: Mount, image: Image): string {
    const source = isAbsolute(from) ? from : this.volume(from);
    if (existsSync(source)) return source;
    mkdirSync(source);
    if (group !== undefined) {
      chownSync(source, 0, group);
      chmodSync(source, 0o2775);
    } else if (existsSync(join(image.root, at))) execaSync("cp", ["-aT", join(image.root, at), source]);
    return source;
  }

  /** The first namespace has the bridge. */
  async #addHost(): Promise<void> {
    const at = this.#namespaces.length;
    const name = `zoetrope-${basename(this.#directory)}-${at}`;
    const ip = (namespace: string, ...commands: string[]) =>
      execa("ip", ["-n", namespace, "-batch", "-"], { input: `${commands.join("\n")}\n` });
    await execa("ip", ["netns", "add", name]);
    this.#namespaces.push(name);
    if (at === 0) return void (await ip(name, "link add hub up type bridge"));
    await ip(this.#namespaces[0]!, `link add port${at} up master hub type veth peer name eth0 netns ${name}`);
    await ip(name, "link set lo up", "link set eth0 up", `address add ${addressOf(at - 1)}/24 dev eth0`);
  }
}

export class Container {
  log = "";
  /** The exit code. */
  readonly ended: Promise<number | undefined>;
  readonly #spec: ContainerSpec;
  readonly #process: Pick<ChildProcess, "pid" | "exitCode" | "kill">;
  /** The beginning of a command in the container. */
  readonly #asUser: readonly string[];

  constructor(image: Image, spec: ContainerSpec, home: string, namespace: string, hosts: string) {
    this.#spec = spec;
    const [uid, gid = "0"] = (spec.user ?? image.User ?? "0").split(":");
    const env = [...image.Env, `HOSTNAME=${spec.names[0]}`, ...Object.entries(spec.env).map((pair) => pair.join("="))];
    this.#asUser = [
      "/usr/bin/setpriv",
      `--reuid=${uid}`,
      `--regid=${gid}`,
      `--groups=${[gid, ...spec.mounts.flatMap(({ group }) => group ?? [])]}`,
      "/usr/bin/env",
      "-i",
      "-C",
      image.WorkingDir,
      ...env,
    ];
    for (const folder of ["upper/etc", "work", "root"]) mkdirSync(join(home, folder), { recursive: true });
    writeFileSync(join(home, "upper/etc/hosts"), `${hosts}\n`);
    const mounts = spec.mounts
      .toSorted((a, b) => a.at.length - b.at.length)
      .flatMap(({ from, at, isReadOnly }) => [
        statSync(from).isDirectory() ? `mkdir -p root${at}` : `install -D /dev/null root${at}`,
        `mount --bind ${isReadOnly ? "-o ro" : ""} ${quoted(from)} root${at}`,
      ]);
    const command = [...(spec.entrypoint ?? image.Entrypoint), ...(spec.command ?? (spec.entrypoint ? [] : image.Cmd))];
    const script = [
      `hostname ${spec.names[0]}`,
      `mount -t overlay overlay -o lowerdir=${image.root},upperdir=upper,workdir=work root`,
      "mkdir -p root/proc root/dev && mount -t proc proc root/proc && mount --rbind /dev root/dev && mount -t tmpfs shm root/dev/shm",
      ...mounts,
      spec.isReadOnly ? "mount -o remount,bind,ro root" : "",
      `exec chroot root ${[...this.#asUser, ...command].map(quoted).join(" ")}`,
    ];
    const isolated = ["unshare", "--mount", "--uts", "--pid", "--kill-child", "bash", "-ec", script.join("\n")];
    const running = execa("ip", ["netns", "exec", namespace, ...isolated], {
      cwd: home,
      all: true,
      reject: false,
      stdin: "ignore",
    });
    running.all.on("data", (chunk: Buffer) => {
      this.log += chunk.toString();
    });
    this.#process = running;
    this.ended = running.then(({ exitCode }) => exitCode);
  }

  /** Like `docker exec`. */
  async exec(...command: readonly string[]): Promise<{ readonly ok: boolean; readonly output: string }> {
    const enter = ["--target", String(this.#pid), "--mount", "--uts", "--pid", "--net", "--root"];
    const options = { all: true, reject: false, stdin: "ignore", timeout: 30_000 } as const;
    const { failed, all } = await execa("nsenter", [...enter, ...this.#asUser, ...command], options);
    return { ok: !failed, output: all };
  }

  /** Waits until the server serves, and its probes succeed. */
  async ready(): Promise<void> {
    let last = "";
    for (const probe of [["zkServer.sh", "status"], ...this.#spec.probes]) {
      const succeeds = async () => {
        const { ok, output } = await this.exec(...probe);
        last = output;
        return ok || this.#process.exitCode !== null;
      };
      const isLate = await until(probe.join(" "), succeeds, { timeoutMs: 60_000, everyMs: 300 }).then(
        () => false,
        () => true,
      );
      if (isLate || this.#process.exitCode !== null)
        throw new Error(`${this.#spec.names[0]} fails ${probe.join(" ")}: ${last}\n${this.log}`);
    }
  }

  /** Like `docker stop`. */
  async stop(): Promise<void> {
    const pid = this.#pid;
    if (pid > 0) process.kill(pid, "SIGTERM");
    const impatience = setTimeout(() => this.#process.kill("SIGKILL"), 10_000);
    await this.ended;
    clearTimeout(impatience);
  }

  /** Of the container's first process; 0 if there is none. */
  get #pid(): number {
    const file = `/proc/${this.#process.pid}/task/${this.#process.pid}/children`;
    return existsSync(file) ? Number(readFileSync(file, "utf8")) : 0;
  }
}
