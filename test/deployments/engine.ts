/**
 * The container engine of the deployment tests: Podman, serving Docker's API. It runs in namespaces
 * of its own, so its network, mounts and processes all end with it.
 */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { HANG_MS, until } from "../../harness/processes/until.ts";

export class Engine implements AsyncDisposable {
  readonly directory: string;

  /** For buildah, podman and docker-compose. */
  readonly env: Readonly<Record<string, string>>;

  #stop = async (): Promise<unknown> => undefined;

  /** Writes Podman's configuration. All files of the engine are kept in `directory`. */
  constructor(directory: string) {
    this.directory = directory;
    const write = (name: string, text: string): string => {
      writeFileSync(join(directory, name), text);
      return join(directory, name);
    };

    this.env = {
      DOCKER_HOST: `unix://${directory}/socket`,
      CONTAINERS_STORAGE_CONF: write(
        "storage.conf",
        `[storage]\ndriver="overlay"\ngraphroot="${directory}/storage"\nrunroot="${directory}/run"`,
      ),
      CONTAINERS_CONF: write(
        "containers.conf",
        `containers = { cgroups = "disabled", default_ulimits = [], \
log_driver = "k8s-file", http_proxy = false }
        network = { network_backend = "netavark", network_config_dir = "${directory}/networks" }
        engine = { runtime = "crun", cgroup_manager = "cgroupfs", \
events_logger = "file", lock_type = "file" }`,
      ),
    };
  }

  /** Starts the service, and waits until its socket exists. */
  async start(): Promise<void> {
    // crun refuses a machine that has both versions of cgroups.
    const script = `ip link set lo up; mount -t tmpfs run /run; umount -q /sys/fs/cgroup/unified
      podman system service --time 0 "$DOCKER_HOST" & wait`;
    const namespaces = ["--mount-proc", "--net", "--pid", "--kill-child"];
    const service = execa("unshare", [...namespaces, "bash", "-c", script], {
      env: this.env,
      killSignal: "SIGKILL",
      reject: false,
    });
    this.#stop = async () => service.kill() && (await service);

    await until(
      "podman's socket",
      () =>
        service.nodeChildProcess.exitCode !== null || existsSync(join(this.directory, "socket")),
    );
    if (service.nodeChildProcess.exitCode !== null)
      throw new Error(`Podman has ended: ${(await service).stderr}`);
  }

  /** Runs a podman command. `output` has both stdout and stderr. */
  async podman(
    ...args: readonly string[]
  ): Promise<{ readonly ok: boolean; readonly output: string }> {
    const options = {
      env: this.env,
      all: true,
      reject: false,
      stdin: "ignore",
      timeout: HANG_MS,
    } as const;

    const { failed, all } = await execa(
      "podman",
      ["--url", this.env["DOCKER_HOST"]!, ...args],
      options,
    );
    return { ok: !failed, output: all };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop();
  }
}
