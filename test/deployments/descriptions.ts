/** Reads what a compose file or a StatefulSet says about its containers. */
import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { parse, parseAllDocuments } from "yaml";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import type { Target } from "./image.ts";

export interface Mount {
  readonly at: string;
  /** A file or directory of this machine, or the name of a volume. */
  readonly from: string;
  readonly isReadOnly: boolean;
  /** A volume of Kubernetes belongs to root and to this group; one of compose begins like the image's directory. */
  readonly group?: number;
}

export interface ContainerSpec {
  readonly target: Target;
  /** Its names in DNS; the first is its host name. */
  readonly names: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** uid:gid */
  readonly user: string | undefined;
  readonly entrypoint: readonly string[] | undefined;
  readonly command: readonly string[] | undefined;
  readonly mounts: readonly Mount[];
  readonly isReadOnly: boolean;
  /** Whether the volumes that the image declares outlive the container. */
  readonly keepsAnonymousVolumes: boolean;
  /** Commands in the container that succeed when it is ready. */
  readonly probes: readonly (readonly string[])[];
}

// biome-ignore lint/suspicious/noExplicitAny: YAML
type Yaml = any;

const targetOf = (image: string) => (image.split(":")[1] ?? "official") as Target;

export function composeFile(file: string): ContainerSpec[] {
  const { services } = parse(readFileSync(file, "utf8"), { merge: true });
  const words = (command: Yaml) => (typeof command === "string" ? command.split(" ") : command);
  return Object.entries<Yaml>(services).map(([name, { environment = {}, healthcheck, volumes = [], ...service }]) => ({
    target: targetOf(service.image),
    names: [name],
    env: Array.isArray(environment)
      ? Object.fromEntries(environment.map((line) => line.split(/=(.*)/s, 2)))
      : Object.fromEntries(Object.entries(environment).map(([key, value]) => [key, String(value)])),
    user: service.user,
    entrypoint: words(service.entrypoint),
    command: words(service.command),
    mounts: volumes.map((volume: string): Mount => {
      const [from = "", at = "", mode] = volume.split(":");
      return { at, from: from.startsWith(".") ? resolve(dirname(file), from) : from, isReadOnly: mode === "ro" };
    }),
    isReadOnly: service.read_only === true,
    keepsAnonymousVolumes: true,
    probes: healthcheck === undefined ? [] : [["sh", "-c", healthcheck.test]],
  }));
}

export function statefulSet(file: string): ContainerSpec[] {
  const documents: Yaml[] = parseAllDocuments(readFileSync(file, "utf8")).map((document) => document.toJS());
  const { metadata, spec } = documents.find(({ kind }) => kind === "StatefulSet");
  const {
    containers: [container],
    securityContext: ofPod,
    volumes = [],
  } = spec.template.spec;
  const { runAsUser, runAsGroup = 0, fsGroup, readOnlyRootFilesystem } = { ...ofPod, ...container.securityContext };
  const probeOf = ({ exec, httpGet }: Yaml): string[] => {
    const port = container.ports?.find(({ name }: Yaml) => name === httpGet?.port)?.containerPort;
    return exec?.command ?? ["curl", "--fail", `http://localhost:${port}${httpGet.path}`];
  };
  return Array.from({ length: spec.replicas }, (_, at) => {
    const pod = `${metadata.name}-${at}`;
    return {
      target: targetOf(container.image),
      names: [pod, `${pod}.${spec.serviceName}`],
      env: Object.fromEntries(container.env.map(({ name, value }: Yaml) => [name, value])),
      user: `${runAsUser}:${runAsGroup}`,
      entrypoint: container.command,
      command: container.args,
      mounts: container.volumeMounts.map(({ name, mountPath }: Yaml) => ({
        at: mountPath,
        from: volumes.some((it: Yaml) => it.name === name && it.secret)
          ? inCheckout("test/deployments/files/secret")
          : `${name}-${pod}`,
        isReadOnly: false,
        group: fsGroup,
      })),
      isReadOnly: readOnlyRootFilesystem === true,
      keepsAnonymousVolumes: false,
      probes: [container.readinessProbe, container.livenessProbe].filter(Boolean).map(probeOf),
    };
  });
}
