/** What operators do with helm and kubectl. Each scenario has a release of its own. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Authority } from "../../harness/processes/certificates.ts";
import { sleep } from "../../harness/processes/until.ts";
import { type ClientOptions, connect, NoAuth } from "../../src/client/index.ts";
import { kubectl, read } from "./cluster.ts";
import { Load } from "./load.ts";
import type { Release } from "./release.ts";

const IS_HELD = "the quorum needs it";

/** Longer than a pod waits when it is left alone, and than the pause that `Load` allows. */
const HOLD_MS = 20_000;

type Scenario = (release: Release) => Promise<void>;

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  async "not-ready"(release) {
    await release.upgrade({});
    await release.untilSettled(3);

    const idOfLastPod = async () =>
      (await read(`api/v1/namespaces/default/pods/${release.name}-2`)).metadata?.uid;

    const updates = {
      "helm upgrade": () => release.upgrade({ settings: { maxClientCnxns: 100 } }),
      "helm rollback": () => release.rollBack(),
      "kubectl rollout restart": () => kubectl(`rollout restart statefulset/${release.name}`),
    };
    for (const [name, update] of Object.entries(updates)) {
      await underLoad(release, `${name} while a pod is not ready`, async () => {
        const repair = await release.break(0);
        const needed = await idOfLastPod();
        await update();
        await release.untilLogged([2], IS_HELD);
        await sleep(HOLD_MS);

        // A new pod starts so soon that clients cannot tell the lost quorum from an election.
        assert.equal(await idOfLastPod(), needed, "A pod that the quorum needs was replaced.");

        await repair();
        await release.untilSettled(3);
      });
    }
  },

  async scale(release) {
    await release.upgrade({});
    await release.untilSettled(3);

    await underLoad(release, "kubectl scale to 1 and back", async () => {
      await release.scale(1);
      await release.untilLogged([1, 2], IS_HELD);
      await sleep(HOLD_MS);

      await release.scale(3);
      await release.untilSettled(3);
    });

    await underLoad(release, "kubectl delete of two pods at once", async () => {
      await kubectl(`delete pod ${release.name}-0 ${release.name}-1`);
      await release.untilSettled(3);
    });

    await underLoad(release, "kubectl scale to 4 adds an observer", async () => {
      await release.scale(4);
      await release.untilSettled(3, 1);
    });

    await release.exec(0, "zoetrope cli create /kept");
    await release.scale(0);
    await release.untilPods(0);
    await release.scale(3);
    await release.untilSettled(3);
    await release.exec(1, "zoetrope cli get /kept");
  },

  async resize(release) {
    await release.upgrade({});
    await release.untilSettled(3);

    // The second growth finds the volumes of the first.
    for (const servers of [5, 3, 7, 3]) {
      await underLoad(release, `helm upgrade to ${servers} servers`, async () => {
        await release.upgrade({ servers });
        await release.untilSettled(servers);
      });
    }
  },

  async interrupted(release) {
    await release.upgrade({ servers: 5 });
    await release.untilSettled(5);

    await underLoad(release, "a rollback in the middle of shrinking", async () => {
      await release.upgrade({ servers: 3 });
      await release.untilPods(3);
      await release.rollBack();
      await release.untilSettled(5);
    });

    await underLoad(release, "shrinking while an added server is down", async () => {
      const repair = await release.break(4);
      await release.upgrade({ servers: 3 });
      await release.untilSettled(3);
      await repair();
    });

    await underLoad(release, "growing again, with the volume of that server", async () => {
      await release.upgrade({ servers: 5 });
      await release.untilSettled(5);
    });

    await underLoad(release, "shrinking while a founder is down", async () => {
      const repair = await release.break(0);
      await release.upgrade({ servers: 3 });
      await release.untilLogged([2, 3, 4], IS_HELD);
      await sleep(HOLD_MS);

      await repair();
      await release.untilSettled(3);
    });
  },

  async frozen(release) {
    await release.upgrade({ servers: 5 });
    await release.untilSettled(5);

    await underLoad(release, "shrinking while an added server ignores SIGTERM", async () => {
      await release.exec(4, "kill -STOP -1");
      await release.upgrade({ servers: 3 });
      await release.untilSettled(3);
    });
  },

  async volumes(release) {
    await release.upgrade({ servers: 5 });
    await release.untilSettled(5);
    await release.exec(0, "zoetrope cli create /kept");

    await underLoad(release, "two founders of five servers get new volumes", async () => {
      const names = [0, 1].map((number) => `${release.name}-${number}`);
      await kubectl(`delete pvc data-${names[0]} data-${names[1]} --wait=false`);
      await kubectl(`delete pod ${names.join(" ")}`);
      await release.untilSettled(5);
    });
    assert.equal(await release.exec(0, "cat /data/first-voters"), "1 2 3 4 5");

    console.log("  two founders with new volumes start before the other servers");
    await release.scale(0);
    await release.untilPods(0);
    await kubectl(`delete pvc data-${release.name}-0 data-${release.name}-1`);
    await release.scale(2);
    await release.untilLogged([0], "this server does not serve clients");
    await release.scale(5);
    await release.untilSettled(5);
    await release.exec(0, "zoetrope cli get /kept");

    await release.uninstall();
    await release.upgrade({ servers: 3 });
    await release.untilSettled(3);
    await release.exec(0, "zoetrope cli get /kept");
  },

  async "empty-majority"(release) {
    await release.upgrade({});
    await release.untilSettled(3);
    await release.exec(0, "zoetrope cli create /kept");

    // A founder and two further servers without data run, and the two servers with data do not.
    const repairs = [await release.break(1), await release.break(2)];
    await release.uninstall();
    await kubectl(`delete pvc data-${release.name}-0`);
    await release.upgrade({ servers: 5 });
    for (const number of [0, 3, 4]) await release.untilLogged([number], "does not serve clients");

    for (const repair of repairs) await repair();
    await release.untilSettled(5);
    for (const number of [0, 3]) await release.exec(number, "zoetrope cli get /kept");
  },

  async "read-only"(release) {
    const settings = { "readonlymode.enabled": true };
    await release.upgrade({ settings });
    await release.untilSettled(3);

    await underLoad(release, "an upgrade that leaves a pod in read-only mode", async () => {
      // This server cannot reach the others, because it alone expects TLS of them.
      const { values } = await createSecrets(release);
      await release.upgrade({ settings, tls: { ...values.tls, keepPlainPort: true } });
      await release.untilLogged([1], IS_HELD);
      await sleep(HOLD_MS);

      await release.rollBack();
      await kubectl(`delete pod ${release.name}-2`);
      await release.untilSettled(3);
    });
  },

  async standalone(release) {
    await release.upgrade({ servers: 1 });
    await release.untilSettled(1);

    await underLoad(release, "kubectl scale of a standalone server", async () => {
      await release.scale(2);
      await release.untilLogged([1], "would be a second server");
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
    await underLoad(release, "growing with TLS and logins", grow, client);

    const shrink = async () => {
      await release.upgrade({ ...values, observers: 1 });
      await release.untilSettled(3, 1);
    };
    await underLoad(release, "a voter becomes an observer", shrink, client);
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
  client: ClientOptions = {},
): Promise<void> {
  console.log(`  ${what}`);
  await using load = new Load(await release.address(client.tls ? 2281 : 2181), client);

  await load.start();
  await act();
  console.log(`    ${await load.verify()}`);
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
