/** Sequences that have failed once, and a case that the generator does not reach. */
import { expect, test } from "vitest";
import { Installation } from "./installation.ts";
import { runSequence, settingsOf } from "./sequence.ts";
import { simulatedSite } from "./simulated-site.ts";

const SEEDS_BY_SUBJECT = {
  "a salvaged server keeps its tree among foreign ones": [813044, 822035, 41000130],
  "a copy of a salvaged server knows its origin without the epoch files": [766],
  "a leader has just lost its followers to another ensemble": [808],
  "a damaged copy is chosen if all are damaged": [64000350],
  "salvage names the history that it drops": [41000101, 41000769, 41000915],
  "a refusal after several mistakes has advice that works": [812015, 821056, 270102126],
  "a server that was down is no copy of the last write": [811000],
  "a member without a leader may follow an ensemble of one": [653070023, 596021983],
  "a leader is found at the last moment": [41000232],
  "a server that has run alone has used the lost zxids again": [41000405],
  "a server whose tree was replaced has no old logs": [41001446],
  "a server that has run standalone still knows where its epochs have ended": [955963506],
  "a snapshot that was copied after the logs has a removal that they lack": [222047783],
  "a restore remembers a delete beside an ephemeral node that it removes": [320000588],
  "a leader that lacks committed txns has used the zxid of a removal again": [330000847],
  "a copy of a running server may end with any of its last changes": [340001238],
  "the snapshots of a former member have lost the id of its ensemble": [340001364],
  "an ensemble of one has used an epoch again, whose logs the leader lacks": [350001337],
  "the winner of every election waits for the voter of a test host": [350001943],
  "a leader's old logs have changes that it has lost unnoticed": [370001767],
  "an intact server cannot show its last removal to a leader that has run alone": [380000380],
  "all epoch files are removed under a running server": [392400221],
  "servers that are emptied after a salvage wait": [252110834],
};

const CASES = Object.entries(SEEDS_BY_SUBJECT).flatMap(([subject, seeds]) =>
  seeds.map((seed) => ({ subject, seed })),
);

test.for(CASES)("$subject (seed $seed)", async ({ seed }) => {
  await using site = simulatedSite(seed, settingsOf(seed));
  const { failure } = await runSequence(site, { seed, episodes: 5, isForgetful: false });
  expect(failure).toBeNull();
});

test("a restored server that starts late joins, although its nodes have changed since", async () => {
  await using site = simulatedSite(1, settingsOf(1));
  const installation = new Installation(site, 1);
  const hosts = site.hosts.slice(0, 3);
  const write = (data: string) => installation.withClient(hosts[0]!, (zk) => zk.setData("/", data));

  installation.configure(hosts);
  await installation.bringUp();
  await write("in the backup");
  await site.sleep(1000);
  const backup = await installation.commands.backup(hosts[0]!);

  await installation.stop(hosts);
  for (const host of hosts) {
    installation.wipe(host);
    await installation.commands.restore(host, backup);
  }

  for (const host of hosts.slice(0, 2)) host.start(installation.config);
  await installation.untilSettled(hosts);
  await write("after the restore");

  const late = hosts[2]!;
  late.start(installation.config);
  await installation.untilSettled(hosts);
  expect(await late.serves(), late.output).toBe(true);
});

test("a server does not keep its own txns of an epoch that its leader has used too", async () => {
  await using site = simulatedSite(1, settingsOf(1));
  const installation = new Installation(site, 1);
  const hosts = site.hosts.slice(0, 3);
  const others = hosts.slice(0, 2);
  const apart = hosts[2]!;

  installation.configure(hosts);
  await installation.bringUp();
  await installation.withClient(apart, (zk) => zk.create("/common", null));
  await installation.stop(hosts);

  for (const host of others) host.start(installation.config);
  await installation.untilSettled(others);
  await installation.withClient(others[0]!, (zk) => zk.create("/later", null));

  // Its sessions take more zxids than the others have used, so the leader sends a TRUNC.
  const alone = { voters: [apart.id], observers: [] };
  await installation.forceNewEnsemble(apart, alone);
  apart.start(alone);
  await installation.untilSettled([apart]);
  for (let count = 0; count < 6; count++) await installation.historyAt(apart);
  await installation.stop([apart]);

  // After this, the files do not say any more that the server has run alone.
  await installation.forceNewEnsemble(apart, installation.config);
  apart.start(installation.config);
  await installation.untilSettled(hosts);

  const later = await installation.withClient(apart, (zk) => zk.exists("/later"));
  expect(later, apart.output).not.toBeNull();
});
