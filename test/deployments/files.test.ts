/** The programs that our files are written for judge them. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa, execaSync } from "execa";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { inCheckout } from "../../harness/checkout.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { until } from "../../harness/processes/until.ts";
import { CHART, render } from "./helm.ts";

const installed = !execaSync("which", ["actionlint", "etcd", "helm", "kube-apiserver", "kubectl"], {
  reject: false,
}).failed;

describe.skipIf(!installed)("our files (needs conda-forge)", () => {
  test("actionlint accepts the workflows", async () => {
    const cwd = inCheckout(".github/workflows");
    await execa("actionlint", readdirSync(cwd), { cwd });
  });
});

describe.skipIf(!installed)("Kubernetes (needs conda-forge)", () => {
  let cwd: string;
  let stopServers = async (): Promise<unknown> => undefined;

  /** Runs kubectl or helm against the test's cluster. */
  function run(program: string, command: readonly string[], input = "") {
    const env = { KUBECONFIG: join(cwd, "config"), HOME: cwd };
    return execa(program, command, { cwd, env, input, reject: false, all: true });
  }
  const kubectl = (command: string, input = "") =>
    run("kubectl", ["--warnings-as-errors", ...command.split(" ")], input);
  const install = (release: string, values: object) =>
    run("helm", ["upgrade", "--install", release, CHART, "--values=-"], JSON.stringify(values));
  const tryToApply = (text: string) =>
    kubectl("apply --dry-run=server --validate=strict -f -", text);

  async function succeeds(command: ReturnType<typeof run>): Promise<string> {
    const { all, failed } = await command;
    expect(failed, all).toBe(false);
    return all;
  }

  beforeAll(async () => {
    cwd = mkdtempSync(join(tmpdir(), "zoetrope-kubernetes-"));
    const [etcd, peers, api] = await freePorts(3);
    const token = randomUUID();
    writeFileSync(join(cwd, "tokens"), `${token},test,1,system:masters`);
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(join(cwd, "key"), privateKey.export({ type: "pkcs1", format: "pem" }));

    const cluster = { server: `https://127.0.0.1:${api}`, "insecure-skip-tls-verify": true };
    const config = {
      clusters: [{ name: "test", cluster }],
      users: [{ name: "test", user: { token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      "current-context": "test",
    };
    writeFileSync(join(cwd, "config"), JSON.stringify(config), { mode: 0o600 });

    const start = execa({ cwd, reject: false, killSignal: "SIGKILL" });
    const servers = [
      start`etcd --listen-client-urls=http://127.0.0.1:${etcd!}
        --advertise-client-urls=http://127.0.0.1:${etcd!}
        --listen-peer-urls=http://127.0.0.1:${peers!}`,
      start`kube-apiserver --etcd-servers=http://127.0.0.1:${etcd!} --bind-address=127.0.0.1
        --secure-port=${api!} --advertise-address=192.0.2.1 --cert-dir=. --token-auth-file=tokens
        --service-cluster-ip-range=10.96.0.0/24 --service-account-issuer=test
        --service-account-key-file=key --service-account-signing-key-file=key`,
    ];
    stopServers = () => {
      for (const server of servers) server.kill();
      return Promise.all(servers);
    };

    // The label makes Kubernetes warn of pods that are below the security level restricted.
    const manifest = readFileSync(inCheckout("deploy/kubernetes.yaml"), "utf8");
    const isReady = async () => (await kubectl("get --raw /readyz")).all === "ok";
    const warns = async () => {
      const { all } = await tryToApply(manifest.replace("runAsNonRoot: true", ""));
      return all.includes("would violate PodSecurity");
    };
    await until("kube-apiserver", isReady, { timeoutMs: 120_000, everyMs: 1000 });
    await kubectl("label namespace default pod-security.kubernetes.io/warn=restricted");
    await until("a warning about a pod that may run as root", warns, { timeoutMs: 30_000 });
  });

  afterAll(async () => {
    await stopServers();
    rmSync(cwd, { recursive: true, force: true });
  });

  test("it accepts the manifest at the security level restricted", async () => {
    await succeeds(tryToApply(readFileSync(inCheckout("deploy/kubernetes.yaml"), "utf8")));
  });

  test("it accepts the chart with its optional parts at the same level", async () => {
    const manifest = await render({
      servers: 5,
      image: { pullSecrets: ["pull"] },
      storage: { className: "ssd" },
      tls: { secret: "certificate", keepPlainPort: true },
      logins: { secret: "users" },
      superUser: { secret: "super" },
      observers: 1,
      separateNodes: "preferred",
      nodeSelector: { disk: "fast" },
      tolerations: [{ key: "dedicated", operator: "Exists" }],
      podAnnotations: { team: "data" },
    });
    await succeeds(tryToApply(manifest));
  });

  test("the notes warn if new servers may not vote, but not after an upgrade", async () => {
    const settings = { "db.autocreate": false };

    expect(await succeeds(install("e", { settings }))).toContain("no server may vote");
    expect(await succeeds(install("e", { settings }))).not.toContain("WARNING");
  });

  test("an upgrade cannot go to one server", async () => {
    expect(await succeeds(install("a", {}))).toContain("a-zoetrope.default.svc:2181");
    await succeeds(install("a", { servers: 5 }));
    expect((await install("a", { servers: 1 })).all).toContain("Keep servers=3");

    // `helm template` cannot look into the cluster, so Kubernetes has to refuse.
    const single = await succeeds(run("helm", ["template", "a", CHART, "--set=servers=1"]));
    expect((await tryToApply(single)).all).toContain("updates to statefulset spec");
  });

  test("an upgrade goes between 3 and 7 servers only by way of 5", async () => {
    await succeeds(install("d", { servers: 3 }));
    expect((await install("d", { servers: 7 })).all).toContain("from 3 to 7 servers");

    await succeeds(install("d", { servers: 5 }));
    await succeeds(install("d", { servers: 7 }));
    expect((await install("d", { servers: 3 })).all).toContain("from 7 to 3 servers");
  });

  test("the second step waits until the first has reached all pods", async () => {
    await succeeds(install("f", { servers: 5 }));
    await succeeds(kubectl("create serviceaccount default"));
    await kubectl("run f-zoetrope-0 --image=zoetrope --annotations=zoetrope/voters=3");

    expect((await install("f", { servers: 7 })).all).toContain("from 3 to 7 servers");
  });

  /** No controller runs here, so this makes a claim from the StatefulSet's template. */
  async function leaveClaim(name: string): Promise<void> {
    const { metadata, spec } = parseAllDocuments(await render({}))
      .map((document) => document.toJS())
      .find(({ kind }) => kind === "StatefulSet").spec.volumeClaimTemplates[0];
    const claim = {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { ...metadata, name },
      spec: { ...spec, volumeName: name },
    };
    await succeeds(kubectl("create -f -", JSON.stringify(claim)));
  }

  test("the volumes of a removed ensemble are not used for a standalone server", async () => {
    await leaveClaim("data-b-zoetrope-0");
    expect((await install("b", { servers: 1 })).all).toContain("Keep servers=3");
  });

  test("servers with new volumes must not be a quorum beside the old volumes", async () => {
    for (const pod of [0, 1, 2]) await leaveClaim(`data-c-zoetrope-${pod}`);

    expect((await install("c", { servers: 7 })).all).toContain("4 of 7 servers would get new ones");
    await succeeds(install("c", { servers: 5 }));
  });
});
