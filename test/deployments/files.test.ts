/** The programs that our files are written for judge them. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa, execaSync } from "execa";
import { describe, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../linearizability/cluster/ports.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";

const installed = !execaSync("which", ["actionlint", "etcd", "kube-apiserver", "kubectl"], {
  reject: false,
}).failed;

describe.skipIf(!installed)("our files (needs conda-forge)", () => {
  test("actionlint accepts the workflow", async () => {
    await execa("actionlint", [inCheckout(".github/workflows/ci.yml")]);
  });

  test("Kubernetes accepts the manifest at the security level restricted", {
    timeout: 180_000,
  }, async () => {
    const cwd = mkdtempSync(join(tmpdir(), "zoetrope-kubernetes-"));
    const [etcd, peers, api] = await freePorts(3);
    const token = randomUUID();
    writeFileSync(join(cwd, "tokens"), `${token},test,1,system:masters`);
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(join(cwd, "key"), privateKey.export({ type: "pkcs1", format: "pem" }));

    const run = execa({ cwd, reject: false, all: true, killSignal: "SIGKILL" });
    const servers = [
      run`etcd --listen-client-urls=http://127.0.0.1:${etcd!}
        --advertise-client-urls=http://127.0.0.1:${etcd!}
        --listen-peer-urls=http://127.0.0.1:${peers!}`,
      run`kube-apiserver --etcd-servers=http://127.0.0.1:${etcd!} --bind-address=127.0.0.1
        --secure-port=${api!} --advertise-address=192.0.2.1 --cert-dir=. --token-auth-file=tokens
        --service-cluster-ip-range=10.96.0.0/24 --service-account-issuer=test
        --service-account-key-file=key --service-account-signing-key-file=key`,
    ];
    onTestFinished(async () => {
      for (const server of servers) server.kill();
      await Promise.all(servers);
      rmSync(cwd, { recursive: true, force: true });
    });

    const kubectl = (command: string, input = "") =>
      run({
        input,
      })`kubectl --kubeconfig=/dev/null --cache-dir=cache
        --server=https://127.0.0.1:${api!} --token=${token}
        --insecure-skip-tls-verify --warnings-as-errors ${command.split(" ")}`;
    await expect
      .poll(async () => (await kubectl("get --raw /readyz")).all, {
        timeout: 120_000,
        interval: 1000,
      })
      .toBe("ok");

    await kubectl("label namespace default pod-security.kubernetes.io/warn=restricted");
    const manifest = readFileSync(inCheckout("deploy/kubernetes.yaml"), "utf8");
    const apply = (text: string) => kubectl("apply --dry-run=server --validate=strict -f -", text);
    await expect
      .poll(async () => (await apply(manifest.replace("runAsNonRoot: true,", ""))).all)
      .toContain("would violate PodSecurity");
    const { all, failed } = await apply(manifest);
    expect(failed, all).toBe(false);
  });
});
