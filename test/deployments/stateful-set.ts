/**
 * Turns the pods of a Kubernetes StatefulSet into services of docker-compose, so that the tests can
 * run a manifest. This stands in for a kubelet, which would need cgroups.
 */
import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { inCheckout } from "../../harness/checkout.ts";
import type { Service } from "./deployment.ts";

// biome-ignore lint/suspicious/noExplicitAny: YAML
type Yaml = any;

const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

/**
 * Returns a service for each pod of the manifest in `file`. Creates the missing volumes in
 * `directory`; they belong to root and the pod's fsGroup. A Secret is the folder of its name in
 * `directory`; without such a folder, it is the session secret of the tests.
 */
export function statefulSet(file: string, directory: string): Service[] {
  const documents: Yaml[] = parseAllDocuments(readFileSync(file, "utf8")).map((document) =>
    document.toJS(),
  );
  const { metadata, spec } = documents.find(({ kind }) => kind === "StatefulSet");
  const {
    containers: [container],
    securityContext,
    volumes = [],
  } = spec.template.spec;
  const security = { ...securityContext, ...container.securityContext };

  // The probes become shell commands, which together are the service's health check.
  const probes = [container.readinessProbe, container.livenessProbe]
    .filter(Boolean)
    .map(({ exec, httpGet }) => {
      const port = container.ports?.find(({ name }: Yaml) => name === httpGet?.port)?.containerPort;
      return (
        exec?.command.map(quoted).join(" ") ?? `curl --fail http://localhost:${port}${httpGet.path}`
      );
    });

  const variable = ({ name, value, valueFrom }: Yaml) => {
    const source = valueFrom?.configMapKeyRef;
    if (source === undefined) return [name, value];

    const configMap = documents.find((document) => document.metadata.name === source.name);
    return [name, configMap.data[source.key]];
  };

  // The directory on the host that backs a volume of a pod.
  const sourceOf = (name: string, pod: string): string => {
    const secret = volumes.find((volume: Yaml) => volume.name === name)?.secret;
    if (secret !== undefined) {
      const folder = join(directory, secret.secretName);
      return existsSync(folder) ? folder : inCheckout("test/deployments/files/secret");
    }

    const source = join(directory, `${name}-${pod}`);
    if (existsSync(source)) return source;
    mkdirSync(source);
    chownSync(source, 0, security.fsGroup);
    chmodSync(source, 0o2775);
    return source;
  };

  return Array.from({ length: spec.replicas }, (_, at) => `${metadata.name}-${at}`).map((pod) => ({
    image: container.image,
    hostname: pod,
    networks: { default: { aliases: [`${pod}.${spec.serviceName}`] } },
    // The engine's DNS does not answer for a pod that is being replaced; a cluster's does at once.
    dns_opt: ["timeout:1", "attempts:1"],
    environment: Object.fromEntries(container.env.map(variable)),
    user: `${security.runAsUser}:${security.runAsGroup ?? 0}`,
    group_add: [String(security.fsGroup)],
    read_only: security.readOnlyRootFilesystem,
    cap_drop: security.capabilities?.drop,
    entrypoint: container.command,
    command: container.args,
    volumes: container.volumeMounts.map(
      ({ name, mountPath }: Yaml) => `${sourceOf(name, pod)}:${mountPath}`,
    ),
    healthcheck: probes.length === 0 ? undefined : { test: probes.join(" && ") },
  }));
}
