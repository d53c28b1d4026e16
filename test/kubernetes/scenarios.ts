/** What operators do with helm and kubectl. Each scenario has a release of its own. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Authority } from "../../harness/processes/certificates.ts";
import { sleep } from "../../harness/processes/until.ts";
import { type ClientOptions, connect, NoAuth } from "../../src/client/index.ts";
import { upgradesOnPage } from "../deployments/helm.ts";
import { cacheNames, kubectl } from "./cluster.ts";
import { Load, SESSION_TIMEOUT_MS } from "./load.ts";
import type { Release } from "./release.ts";

/** Longer than an election and a reconnect on a busy machine. */
const ELECTION_MS = 10_000;

/** For a step in which the quorum needs a pod that is being replaced. */
const WITH_OUTAGE = { maxPauseMs: 100_000 };

/** Longer than a pod without a leader needs to become ready (deploy/image/pod.sh). */
const BEYOND_JOINING_MS = 45_000;

type Scenario = (release: Release) => Promise<void>;

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  async updates(release) {
    console.log("  an install with a mistyped image is corrected");
    await release.upgrade({ image: { tag: "mistyped" } });
    await release.untilPods(3);
    await release.upgrade({});
    await release.untilSettled(3);

    await underLoad(release, "kubectl rollout restart", async () => {
      await kubectl(`rollout restart statefulset/${release.name}`);
      await release.untilSettled(3);
    });

    await underLoad(release, "a wrong upgrade stops at one pod, and is rolled back", async () => {
      // The new server cannot reach the others, because it alone expects TLS of them.
      const { values } = await createSecrets(release);
      const next = await release.uidOf(1);
      await release.upgrade({ tls: { ...values.tls, keepPlainPort: true } });
      await release.untilLogged(2, "is not serving clients");
      await sleep(BEYOND_JOINING_MS);
      assert.equal(await release.uidOf(1), next, "The wrong upgrade has reached a second pod.");

      await release.rollBack();
      await release.untilSettled(3);
    });
  },

  async repair(release) {
    await release.upgrade({});
    await release.untilSettled(3);

    await underLoad(release, "the advice of a crash-looping pod is followed", async () => {
      const healthy = await release.uidOf(2);
      await release.break(0, ["version-2/acceptedEpoch", "version-2/acceptedEpoch.copy"]);
      const log = await release.untilLogged(0, "zoetrope rejoin");
      await release.untilLogged(0, "diagnosticMode.pods={0}");
      const [advice] = /zoetrope rejoin \S+\w/.exec(log) ?? assert.fail(log);

      await release.upgrade({ diagnosticMode: { pods: [0] } });
      await kubectl(`delete pod ${release.name}-0`);
      await release.untilLogged(0, "runs no server");
      console.log(`    ${advice}`);
      await release.exec(0, advice);

      await release.upgrade({});
      await kubectl(`delete pod ${release.name}-0`);
      await release.untilSettled(3);
      assert.equal(await release.uidOf(2), healthy, "A healthy pod was replaced.");
    });

    const upgrade = async () => {
      const broken = await release.uidOf(0);
      const repair = await release.break(0);
      await release.upgrade({ settings: { maxClientCnxns: 100 } });
      await release.untilReplaced(0, broken);

      await repair();
      await release.untilSettled(3);
    };
    await underLoad(release, "an upgrade while a pod is down", upgrade, WITH_OUTAGE);
  },

  async resize(release) {
    const resizeTo = (servers: number) => async () => {
      await release.upgrade({ servers });
      await release.untilSettled(servers);
    };
    await resizeTo(3)();

    await underLoad(release, "from 3 to 5 servers", resizeTo(5));
    await underLoad(release, "from 5 to 7 servers", resizeTo(7));
    await underLoad(release, "from 7 to 5 servers", resizeTo(5));
    await underLoad(release, "from 5 to 3 servers", resizeTo(3), WITH_OUTAGE);
    await underLoad(release, "from 3 to 5 servers with their old volumes", resizeTo(5));

    const changeOfMind = async () => {
      const last = await release.uidOf(1);
      await release.upgrade({ servers: 3 });
      await release.untilReplaced(1, last);
      await release.rollBack();
      await release.untilSettled(5);
    };
    await underLoad(release, "a rollback in the middle of shrinking", changeOfMind, WITH_OUTAGE);
  },

  async failures(release) {
    await release.upgrade({ servers: 5 });
    await release.untilSettled(5);

    const loseVolumes = async () => {
      await release.scale(0);
      await release.untilPods(0);
      await kubectl(`delete pvc data-${release.name}-0 data-${release.name}-1`);
      await release.scale(5);
      await release.untilSettled(5);
    };
    await underLoad(release, "all pods stop, and two lose their volumes", loseVolumes, WITH_OUTAGE);

    const failInTurn = async () => {
      await release.scale(4);
      await release.untilPods(4);
      const repairs = [await release.break(0), await release.break(1)];
      await release.scale(5);
      await release.untilWritable(4);

      for (const repair of repairs) await repair();
      await release.untilSettled(5);
    };
    await underLoad(release, "a pod returns after two others fail", failInTurn, WITH_OUTAGE);
  },

  async "dns-cache"(release) {
    await release.upgrade({});
    await release.untilSettled(3);
    using _ = cacheNames(30_000);

    await kubectl(`patch statefulset ${release.name} --patch={"spec":{"minReadySeconds":40}}`);
    await underLoad(release, "an upgrade that waits for the cache after each pod", async () => {
      await release.change("--set=settings.maxClientCnxns=200");
      await release.untilSettled(3);
    });
  },

  async "empty-voters"(release) {
    await release.upgrade({});
    await release.untilSettled(3);

    await underLoad(release, "growing from three to five", async () => {
      await release.change("--set=servers=5");
      await release.untilSettled(5);
    });

    const loseVolumes = async () => {
      using _ = cacheNames(30_000);

      // Pod 2 misses the last writes.
      const repair = await release.break(2);
      await release.untilWritable(4);
      await release.scale(0);
      await release.untilPods(0);
      await repair();
      await kubectl(`delete pvc data-${release.name}-0 data-${release.name}-1`);

      await release.scale(3);
      await sleep(BEYOND_JOINING_MS);
      await release.scale(5);
      await release.untilSettled(5);
    };
    await underLoad(release, "two empty pods and an outdated one start first", loseVolumes, {
      maxPauseMs: SESSION_TIMEOUT_MS,
    });
  },

  async "to-tls"(release) {
    await createSecrets(release);
    await release.upgrade({});
    await release.untilSettled(3);

    await underLoad(release, "the page's three steps to TLS", async () => {
      for (const step of upgradesOnPage("TLS").slice(0, 3)) {
        await release.change(step.replace("zoetrope", release.name));
        await release.untilSettled(3);
      }
    });

    const zooCfg = await release.exec(0, "cat /dev/shm/zoetrope/zoo.cfg");
    assert.match(zooCfg, /^sslQuorum=true$/m);
    assert.match(zooCfg, /^portUnification=false$/m);

    const removal = "--set=settings.portUnification=null";
    const notes = await release.change(removal, "--reset-then-reuse-values");
    assert.match(notes, /require TLS of each other.*maxSessionTimeout=\d+, sslQuorum=true\./s);
  },

  async standalone(release) {
    await release.upgrade({ servers: 1 });
    await release.untilSettled(1);

    await underLoad(release, "kubectl scale of a standalone server", async () => {
      await release.scale(2);
      await release.untilLogged(1, "not in the list of members");
      await release.scale(1);
      await release.untilSettled(1);
    });

    await assert.rejects(release.upgrade({ servers: 3 }), /Keep servers=1/);
  },

  async secured(release) {
    const { values, client } = await createSecrets(release);
    await release.upgrade(values);
    await release.untilSettled(3);

    const grow = async () => {
      await release.upgrade({ ...values, servers: 5, observers: 1 });
      await release.untilSettled(5, 1);
    };
    await underLoad(release, "growing with TLS and logins", grow, { client });

    const shrink = async () => {
      await release.upgrade({ ...values, observers: 1 });
      await release.untilSettled(3, 1);
    };
    await underLoad(release, "a voter becomes an observer", shrink, { ...WITH_OUTAGE, client });
    assert.match(await release.exec(3, "curl -s localhost:8080/commands/stats"), /"observer"/);

    await using zk = connect(await release.address(2281), client);
    await zk.create("/private", null, { acl: [{ scheme: "sasl", id: "bob", perms: 31 }] });
    await assert.rejects(zk.getData("/private"), NoAuth);
    await zk.addAuth("digest", "super:open-sesame");
    await zk.getData("/private");

    assert.equal(await release.exec(0, "echo $TEAM; touch /scratch/file"), "data");
  },
};

async function underLoad(
  release: Release,
  what: string,
  act: () => Promise<void>,
  { client = {}, maxPauseMs = ELECTION_MS }: { client?: ClientOptions; maxPauseMs?: number } = {},
): Promise<void> {
  console.log(`  ${what}`);
  await using load = new Load(await release.address(client.tls ? 2281 : 2181), client);

  await load.start();
  await act();
  console.log(`    ${await load.verify(maxPauseMs)}`);
}

/** Returns values that use TLS, logins and the other extras, and the options for a client. */
async function createSecrets({ name }: Release) {
  const folder = mkdtempSync("certificates-");
  const authority = new Authority(folder);
  const hosts = [0, 1, 2, 3, 4, 5].map((number) => `DNS:${name}-${number}.${name}-servers`);
  hosts.push(`DNS:*.${name}-servers.default.svc.cluster.local`);
  authority.issue("tls-combined", "/CN=zk", { hosts: hosts.join() });
  const pemFile = join(folder, "tls-combined.pem");

  const create = `create secret generic ${name}`;
  await kubectl(`${create}-tls --from-file=${pemFile} --from-file=ca.crt=${authority.certificate}`);
  await kubectl(`${create}-users --from-literal=users=ann=secret`);
  await kubectl(`${create}-super --from-literal=password=open-sesame`);

  const pem = readFileSync(pemFile);
  return {
    values: {
      tls: { secret: `${name}-tls` },
      logins: { secret: `${name}-users` },
      superUser: { secret: `${name}-super` },
      extraEnv: [{ name: "TEAM", value: "data" }],
      extraVolumes: [{ name: "scratch", emptyDir: {} }],
      extraVolumeMounts: [{ name: "scratch", mountPath: "/scratch" }],
    },
    client: {
      tls: { cert: pem, key: pem, rejectUnauthorized: false },
      sasl: { username: "ann", password: "secret" },
    },
  };
}
