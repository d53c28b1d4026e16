/**
 * A group of containers that a deployment test starts, replaces and inspects: one project of
 * docker-compose, on the test's own container engine (engine.ts).
 */
import { mkdtempSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { execa } from "execa";
import { until } from "../../harness/processes/until.ts";
import type { Engine } from "./engine.ts";

/** As in a compose file, but `$` stands for itself. */
export type Service = { readonly volumes?: readonly string[] } & Readonly<Record<string, unknown>>;

export class Deployment implements AsyncDisposable {
  /** In the order of their names. */
  containers: Container[] = [];

  /** For files and volumes of the test. */
  readonly directory: string;

  readonly #engine: Engine;

  /** The compose file that is running; empty before the first start. */
  #file = "";

  constructor(engine: Engine) {
    this.#engine = engine;
    this.directory = mkdtempSync(join(engine.directory, "deployment"));
  }

  /**
   * Stops all containers, and starts new ones from a compose file or from services. The latter lose
   * their anonymous volumes, as pods do.
   */
  async replace(source: string | readonly Service[]): Promise<void> {
    if (this.#file !== "") await this.#compose("stop");

    const isFile = typeof source === "string";
    this.#file = isFile ? source : this.#write(source);
    await this.#compose(
      "up",
      "--detach",
      "--force-recreate",
      ...(isFile ? [] : ["--renew-anon-volumes"]),
    );
    await this.#findContainers();
  }

  /**
   * Replaces the containers as Kubernetes updates a StatefulSet: the last one first, and the next
   * one when the new one is healthy. Calls `afterEach` with each new container.
   */
  async roll(
    services: readonly Service[],
    afterEach: (container: Container, at: number) => Promise<void>,
  ): Promise<void> {
    this.#file = this.#write(services);

    for (const at of [...services.keys()].reverse()) {
      const options = ["--detach", "--force-recreate", "--renew-anon-volumes"];
      await this.#compose("up", ...options, `server${at}`);
      await this.#findContainers();

      const container = this.containers[at]!;
      await container.healthy();
      await afterEach(container, at);
    }
  }

  /** Waits until every container serves. */
  async ready(): Promise<void> {
    for (const container of this.containers) await container.ready();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#file !== "") await this.#compose("down", "--volumes", "--timeout=1");
  }

  get #name(): string {
    return basename(this.directory).toLowerCase();
  }

  async #findContainers(): Promise<void> {
    const { output } = await this.#engine.podman(
      "ps",
      "--all",
      "--quiet",
      "--sort=names",
      `--filter=label=com.docker.compose.project=${this.#name}`,
    );
    this.containers = output.split("\n").map((id) => new Container(this.#engine, id));
  }

  #compose(...args: string[]) {
    return execa("docker-compose", ["-p", this.#name, "-f", this.#file, ...args], {
      env: this.#engine.env,
      stdin: "ignore",
    });
  }

  /** Writes a compose file with these services and their named volumes, and returns its path. */
  #write(services: readonly Service[]): string {
    const named = services.flatMap(({ volumes = [] }) =>
      volumes.flatMap((volume) => /^\w+/.exec(volume) ?? []),
    );
    const project = {
      services: Object.fromEntries(services.map((service, at) => [`server${at}`, service])),
      volumes: Object.fromEntries(named.map((name) => [name, {}])),
    };

    const file = join(this.directory, "compose.json");
    writeFileSync(file, JSON.stringify(project).replaceAll("$", "$$$$"));
    return file;
  }
}

/** One container of a deployment. */
export class Container {
  readonly #engine: Engine;
  readonly #id: string;

  constructor(engine: Engine, id: string) {
    this.#engine = engine;
    this.#id = id;
  }

  exec(...command: readonly string[]) {
    return this.#engine.podman("exec", this.#id, ...command);
  }

  async log(): Promise<string> {
    return (await this.#engine.podman("logs", this.#id)).output;
  }

  /** Waits until the container has ended, and returns its exit code. */
  async exitCode(): Promise<number> {
    return Number((await this.#engine.podman("wait", this.#id)).output);
  }

  /** Waits until the server serves, and its health check succeeds. */
  async ready(): Promise<void> {
    await this.#untilSucceeds("exec", this.#id, "zkServer.sh", "status");
    await this.healthy();
  }

  /** Waits until the health check succeeds, if there is one. */
  async healthy(): Promise<void> {
    await this.#untilSucceeds("healthcheck", "run", this.#id);
  }

  async #untilSucceeds(...probe: readonly string[]): Promise<void> {
    let last = "";
    const succeeds = async () => {
      const { ok, output } = await this.#engine.podman(...probe);
      last = output;
      return ok || output.includes("no defined healthcheck");
    };

    await until(probe.join(" "), succeeds, { timeoutMs: 60_000, everyMs: 300 }).catch(
      async (cause) => {
        throw new Error(`${last}\n${await this.log()}`, { cause });
      },
    );
  }
}
