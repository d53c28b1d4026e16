/**
 * What the Helm chart makes of its values. files.test.ts installs the chart in Kubernetes, and
 * deployments.test.ts runs its pods.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { execa } from "execa";
import { describe, expect, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { inCheckout } from "../../harness/checkout.ts";
import { PRODUCT_VERSION } from "../../src/common/version.ts";
import { CHART, hasHelm, notes, render, upgradesOnPage } from "./helm.ts";

const objectsIn = (manifest: string) =>
  parseAllDocuments(manifest).map((document) => document.toJS());

test("the chart has the version of the package", () => {
  expect(parse(readFileSync(`${CHART}/Chart.yaml`, "utf8"))).toMatchObject({
    version: PRODUCT_VERSION,
    appVersion: PRODUCT_VERSION,
  });
});

describe.skipIf(!hasHelm)("the Helm chart (needs conda-forge)", () => {
  test("helm lint accepts it", async () => {
    await execa`helm lint --strict ${CHART}`;
  });

  test("it generates the plain manifest; UPDATE=1 writes that again", async () => {
    const file = inCheckout("deploy/kubernetes.yaml");
    const generated = await render({ sessions: { secret: "zoetrope" } });
    if (process.env["UPDATE"] === "1") {
      const [header] = readFileSync(file, "utf8").split(/^---$/m);
      writeFileSync(file, `${header}${generated.trim()}\n`);
    }

    expect(objectsIn(readFileSync(file, "utf8"))).toEqual(objectsIn(generated));
  });

  test("the values for pods and volumes reach the StatefulSet", async () => {
    const passedOn = {
      terminationGracePeriodSeconds: 45,
      priorityClassName: "high",
      topologySpreadConstraints: [{ maxSkew: 1, topologyKey: "topology.kubernetes.io/zone" }],
      nodeSelector: { disk: "fast" },
      tolerations: [{ key: "dedicated", operator: "Exists" }],
    };
    const manifest = await render({
      ...passedOn,
      servers: 5,
      image: { repository: "example.com/z", tag: "1", pullPolicy: "Always", pullSecrets: ["pull"] },
      storage: { size: "50Gi", className: "ssd" },
      resources: { limits: { memory: "4Gi" } },
      separateNodes: "preferred",
      podAnnotations: { team: "data" },
      podSecurityContext: { runAsUser: 2000 },
      settings: { snapCount: 10_000_000 },
    });

    const { spec } = objectsIn(manifest).find(({ kind }) => kind === "StatefulSet");
    expect(spec).toMatchObject({
      replicas: 5,
      template: { metadata: { annotations: { team: "data" } } },
      volumeClaimTemplates: [
        { spec: { storageClassName: "ssd", resources: { requests: { storage: "50Gi" } } } },
      ],
    });

    expect(spec.template.spec).toMatchObject({
      ...passedOn,
      imagePullSecrets: [{ name: "pull" }],
      securityContext: { runAsUser: 2000 },
      affinity: { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{}] } },
      containers: [
        {
          image: "example.com/z:1",
          imagePullPolicy: "Always",
          resources: { limits: { memory: "4Gi" } },
        },
      ],
    });

    expect(manifest).toContain("server.5=zoetrope-4.zoetrope-servers:2888:3888\n");
  });

  test("the notes tell how far the page's steps to TLS have come", async () => {
    // With --reuse-values, the values of all steps add up.
    const after = (steps: number) => notes(...upgradesOnPage("TLS").slice(0, steps));

    expect(await after(0)).toContain("TLS between the servers is off");
    expect(await after(1)).toContain("WARNING: TLS between the servers is OFF");
    expect(await after(2)).toContain("still accept a server WITHOUT it");
    expect(await after(3)).toMatch(/Clients without TLS.*require TLS of each other/s);
    expect(await after(4)).not.toContain("Clients without TLS");
  });

  test("the default values need no warning", async () => {
    expect(await notes()).not.toContain("WARNING");
  });

  test("the notes tell if a setting undoes another value", async () => {
    const logins = "--set=logins.secret=users";
    expect(await notes(logins)).toContain("Clients must authenticate");
    expect(await notes(logins, "--set=settings.enforce\\.auth\\.enabled=false")).toContain(
      "does not force them",
    );
  });

  test("the same values give the same manifest", async () => {
    expect(await render({})).toBe(await render({}));
  });

  test("large integers stay integers", async () => {
    const large = 20_000_000;
    const manifest = await render({
      terminationGracePeriodSeconds: large,
      image: { tag: large },
      settings: { snapCount: large },
      resources: { limits: { memory: large } },
      podSecurityContext: { runAsUser: large },
      tolerations: [{ tolerationSeconds: large }],
      extraVolumes: [{ name: "scratch", emptyDir: { sizeLimit: large } }],
    });
    expect(manifest.match(/20000000\b/g)).toHaveLength(7);
  });

  test("diagnostic mode leaves the StatefulSet alone, so that no healthy pod restarts", async () => {
    const statefulSetOf = async (values: object) =>
      objectsIn(await render(values)).find(({ kind }) => kind === "StatefulSet");

    expect(await statefulSetOf({ diagnosticMode: { pods: [1] } })).toEqual(await statefulSetOf({}));
  });

  test("values that are usual in other charts have their usual effect", async () => {
    const manifest = await render({
      fullnameOverride: "zk",
      global: { imageRegistry: "example.com" },
      image: { tag: 20_240_101 },
      storage: { className: "-" },
      podLabels: { team: "data" },
      serviceAnnotations: { owner: "data" },
      networkPolicy: true,
      settings: { "4lw.commands.whitelist": "srvr, stat" },
    });

    for (const text of [
      "serviceName: zk-servers",
      'image: "example.com/zoetrope:20240101"',
      'storageClassName: ""',
      "team: data",
      "owner: data",
      "kind: NetworkPolicy",
      "4lw.commands.whitelist=srvr,stat\n",
    ]) {
      expect(manifest).toContain(text);
    }
  });

  test("observers are further pods, and extra variables and volumes reach the container", async () => {
    const variable = { name: "NODE", valueFrom: { fieldRef: { fieldPath: "spec.nodeName" } } };
    const volume = { name: "audit", emptyDir: {} };
    const mount = { name: "audit", mountPath: "/database-audit" };
    const manifest = await render({
      observers: 2,
      extraEnv: [variable],
      extraVolumes: [volume],
      extraVolumeMounts: [mount],
    });

    const { spec } = objectsIn(manifest).find(({ kind }) => kind === "StatefulSet");
    const { containers, volumes } = spec.template.spec;
    expect(spec.replicas).toBe(5);
    expect(manifest.match(/server\.\d(?==.*:observer)/g)).toEqual(["server.4", "server.5"]);
    expect(containers[0].env).toContainEqual(variable);
    expect(containers[0].volumeMounts).toContainEqual(mount);
    expect(volumes).toContainEqual(volume);
  });

  test("the network policy opens only the ports for clients and metrics to other pods", async () => {
    const objects = objectsIn(await render({ networkPolicy: true }));

    expect(objects.find(({ kind }) => kind === "NetworkPolicy").spec.ingress).toEqual([
      { from: [{ podSelector: { matchLabels: { app: "zoetrope" } } }] },
      { ports: [{ port: "client" }, { port: "client-tls" }, { port: "metrics" }] },
    ]);
  });

  test("the ServiceMonitor selects one port, which is that of the metrics", async () => {
    const serviceMonitor = { enabled: true, interval: "5s", labels: { release: "prometheus" } };
    const objects = objectsIn(await render({ monitoring: { serviceMonitor } }));

    const { metadata, spec } = objects.find(({ kind }) => kind === "ServiceMonitor");
    expect(metadata.labels).toMatchObject({ release: "prometheus" });
    expect(spec.endpoints).toEqual([{ port: "metrics", interval: "5s" }]);

    const ports = objects
      .filter(({ kind }) => kind === "Service")
      .filter((service) => service.metadata.labels.app === spec.selector.matchLabels.app)
      .flatMap((service) => service.spec.ports);
    expect(ports.filter(({ name }) => name === "metrics")).toMatchObject([{ port: 7000 }]);
  });

  test("what is turned off is left out", async () => {
    const manifest = await render({
      disruptionBudget: false,
      monitoring: { metrics: false },
      tls: { secret: "certificate" },
      logins: { secret: "users", required: false },
    });
    expect(manifest).not.toMatch(/PodDisruptionBudget|metrics|2181|enforce\.auth/);
  });

  test.each([
    [{ servers: 2 }, "servers"],
    [{ replicaCount: 5 }, "replicaCount"],
    [{ terminationGracePeriodSeconds: 1 }, "terminationGracePeriodSeconds"],
    [{ settings: { snapCount: "1 dataDir=/tmp" } }, "snapCount"],
    [{ settings: { dataDir: "/tmp" } }, "Remove dataDir from settings"],
    [{ settings: { clientPortAddress: "127.0.0.1" } }, "Remove clientPortAddress"],
    [{ settings: { "metricsProvider.httpsPort": 7001 } }, "Remove metricsProvider.httpsPort"],
    [{ servers: 1, observers: 1 }, "cannot have observers"],
    [
      { superUser: { secret: "a" }, settings: { "DigestAuthenticationProvider.enabled": false } },
      "conflict with superUser.secret",
    ],
    [{ diagnosticMode: { pods: [3] } }, "the last pod is 2"],
    [{ extraEnv: [{ name: "ZOO_SERVERS", value: "" }] }, "Remove ZOO_SERVERS from extraEnv"],
    [{ extraVolumes: [{ name: "data", emptyDir: {} }] }, "another name"],
    [{ extraVolumeMounts: [{ name: "a", mountPath: "/data/version-2" }] }, "another path"],
    [{ podLabels: { app: "other" } }, "Remove app from podLabels"],
    [{ settings: { "server.4": "a:1:2" } }, "Remove server.4 from settings"],
    [{ monitoring: { metrics: false, serviceMonitor: { enabled: true } } }, "needs monitoring"],
  ])("%j is refused", async (values, message) => {
    await expect(render(values)).rejects.toThrow(message);
  });
});
