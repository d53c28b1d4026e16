/**
 * The program of the check `zab` finds known bugs of Apache ZooKeeper. In `npm run check`, that
 * program tests our own server.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execaNode } from "execa";
import { afterAll, describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { fetchedClassPath, unless } from "../../harness/processes/installed.ts";

const out = mkdtempSync(join(tmpdir(), "zoetrope-zab-"));
afterAll(() => rmSync(out, { recursive: true, force: true }));

const zab = (...args: string[]) =>
  execaNode(inCheckout("model-tests/conformance/zab/main.ts"), [`--out=${out}`, ...args], {
    reject: false,
  });
const isInstalled = ["3.9.1", "3.9.3", "3.9.4"].every(
  (version) => fetchedClassPath(version) !== null,
);
const LEADS = "EPOCH_ANNOUNCED,SYNCHRONIZE,SERVING";
const JOINS = "FOLLOWERINFO,ACKEPOCH,HISTORY_SENT,ACK";

describe.skipIf(!isInstalled)(
  `Apache ZooKeeper${unless(isInstalled, "one of 3.9.1, 3.9.3 and 3.9.4")}`,
  () => {
    test("generated paths find the bugs of 3.9.1", async () => {
      const running = zab("--peer=3.9.1", "--seed=1", "--shrink-seconds=0");
      const wanted = new Set(["4394", "4643", "4646"]);
      for await (const line of running) {
        if (wanted.delete(/ZOOKEEPER-(\d+)/.exec(line)?.[1] ?? "") && wanted.size === 0) {
          running.kill();
        }
      }
      expect([...wanted]).toEqual([]);
    });

    test.each([
      [
        4394,
        "3.9.1",
        "3.9.3",
        `peer-leads,${LEADS},propose,FOLLOWERINFO,ACKEPOCH,HISTORY_SENT,commit`,
      ],
      [
        4925,
        "3.9.3",
        "3.9.4",
        `server-leads,${LEADS},${JOINS},propose,commit,peers-crash,` +
          `peer-leads,${LEADS},propose,commit,${JOINS},peers-crash,server-leads`,
      ],
      [
        5094,
        "3.9.4",
        "zoetrope",
        `peer-leads,${LEADS},${JOINS},propose,commit,propose,ACK,link-breaks,peers-crash,` +
          `peer-leads,${LEADS},FOLLOWERINFO,ACKEPOCH,propose,commit,link-breaks`,
      ],
    ])("ZOOKEEPER-%d is reported for %s, and not for %s", async (report, broken, fixed, path) => {
      const { stdout, stderr } = await zab(`--peer=${broken},${fixed}`, `--path=${path}`);
      const verdicts = stdout.split("\n").slice(-2);
      expect(verdicts, `${verdicts.join("; ")}\n${stderr}\n${stdout}`).toEqual([
        expect.stringContaining(`ZOOKEEPER-${report}`),
        expect.stringContaining("no violation"),
      ]);
    });
  },
);
