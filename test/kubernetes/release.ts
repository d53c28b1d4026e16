/** A release of the chart on the test's node, and what an operator does with it. */
import { readFileSync, writeFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { execa } from "execa";
import { until } from "../../harness/processes/until.ts";
import { CHART } from "../deployments/helm.ts";
import { kubectl, pods, type Resource, read } from "./cluster.ts";
import { SESSION_TIMEOUT_MS } from "./load.ts";

const PATIENCE = { timeoutMs: 300_000, everyMs: 1000 };

const COMMON_VALUES = [
  `settings.maxSessionTimeout=${SESSION_TIMEOUT_MS}`,
  "sessions.secret=sessions",

  // Seven servers run on one small node without a registry.
  "separateNodes=preferred",
  "image.pullPolicy=Never",
  "resources.requests.cpu=10m",
  "resources.requests.memory=64Mi",
].join();

const isReady = ({ metadata, status }: Resource): boolean =>
  metadata.deletionTimestamp === undefined && status.containerStatuses?.[0].ready === true;

export class Release {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }

  /** Installs or upgrades, and returns without waiting for the pods. */
  async upgrade(values: object): Promise<void> {
    const input = JSON.stringify({ ...values, fullnameOverride: this.name });
    await execa({ input })`helm upgrade --install ${this.name} ${CHART} --values=-
      --set=${COMMON_VALUES} --force-conflicts`;
  }

  /** Upgrades with `--reuse-values`, as the chart's page does. Returns what Helm prints. */
  async change(option: string, reuse = "--reuse-values"): Promise<string> {
    return (await execa`helm upgrade ${this.name} ${CHART} ${reuse} ${option}`).stdout;
  }

  async rollBack(): Promise<void> {
    await execa`helm rollback ${this.name} --force-conflicts`;
  }

  /** Resolves when all pods are gone. The volumes stay. */
  async uninstall(): Promise<void> {
    await execa`helm uninstall ${this.name} --ignore-not-found`;
    await this.untilPods(0);
  }

  async scale(replicas: number): Promise<void> {
    await kubectl(`scale statefulset/${this.name} --replicas=${replicas}`);
  }

  async address(port = 2181): Promise<string> {
    const { spec } = await read(`api/v1/namespaces/default/services/${this.name}`);
    return `${spec.clusterIP}:${port}`;
  }

  async pods(): Promise<Resource[]> {
    return (await pods()).filter(({ metadata }) => metadata.labels.app === this.name);
  }

  /** Changes when the pod is replaced. */
  async uidOf(number: number): Promise<string | undefined> {
    return (await read(`api/v1/namespaces/default/pods/${this.name}-${number}`)).metadata?.uid;
  }

  async untilReplaced(number: number, uid: string | undefined): Promise<void> {
    await until(`a new pod ${number}`, async () => (await this.uidOf(number)) !== uid, PATIENCE);
  }

  async untilWritable(number: number): Promise<void> {
    const write = () => this.exec(number, "zoetrope cli create -s /written && echo done");
    await until(`a write at pod ${number}`, () => write().catch(() => null), PATIENCE);
  }

  async untilPods(count: number): Promise<void> {
    await until(`${count} pods`, async () => (await this.pods()).length === count, PATIENCE);
  }

  /** Waits until all pods are ready and up to date, and every server has exactly these voters. */
  async untilSettled(voters: number, observers = 0): Promise<void> {
    const expected = Array.from({ length: voters }, (_, at) => String(at + 1));

    const isSettled = async () => {
      const set = await read(`apis/apps/v1/namespaces/default/statefulsets/${this.name}`);
      if (set.status.observedGeneration !== set.metadata.generation) return false;

      const all = await this.pods();
      const isCurrent = ({ metadata }: Resource) =>
        metadata.labels["controller-revision-hash"] === set.status.updateRevision;
      if (all.length !== voters + observers) return false;
      if (!all.every(isReady) || !all.every(isCurrent)) return false;

      const views = await Promise.all(all.map(votersAt));
      return voters === 1 || views.every((view) => isDeepStrictEqual(view, expected));
    };
    await until(`${voters} voters and ${observers} observers`, isSettled, PATIENCE);
  }

  /** Waits until the pod has logged the text, and returns its log. */
  untilLogged(number: number, text: string): Promise<string> {
    const logWithText = async () => {
      const log = await kubectl(`logs ${this.name}-${number}`).catch(() => "");
      return log.includes(text) ? log : null;
    };
    return until(`"${text}" in a log`, logWithText, PATIENCE);
  }

  exec(number: number, script: string): Promise<string> {
    const pod = `${this.name}-${number}`;
    return execa`kubectl exec ${pod} -- bash -c ${script}`.then(({ stdout }) => stdout);
  }

  /**
   * Kills the server of a pod, and makes its starts fail, by overwriting files of its volume.
   * @returns a function that restores the files, and replaces the pod if it still exists
   */
  async break(number: number, names = ["myid"]): Promise<() => Promise<void>> {
    const pod = `${this.name}-${number}`;
    const claim = await read(`api/v1/namespaces/default/persistentvolumeclaims/data-${pod}`);
    const volume = await read(`api/v1/persistentvolumes/${claim.spec.volumeName}`);
    const files = names.map((name) => `${volume.spec.local.path}/${name}`);
    const contents = new Map(files.map((file) => [file, readFileSync(file)]));

    for (const file of files) writeFileSync(file, "broken");
    await this.exec(number, "kill -KILL -1").catch(() => "The container ends with its server.");

    const isDown = async () => !isReady(await read(`api/v1/namespaces/default/pods/${pod}`));
    await until(`${pod} is not ready`, isDown, PATIENCE);

    return async () => {
      for (const [file, content] of contents) writeFileSync(file, content);
      await kubectl(`delete pod ${pod} --ignore-not-found --wait=false`);
    };
  }
}

async function votersAt({ status }: Resource): Promise<string[] | null> {
  try {
    const response = await fetch(`http://${status.podIP}:8080/commands/voting_view`);
    return Object.keys(((await response.json()) as Resource).current_config);
  } catch {
    return null;
  }
}
