/**
 * Requests wait in the socket of a frozen process, while their client goes on at another server.
 */
import { writeFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import { ConnectionLoss, SessionExpired } from "../../src/client/index.ts";
import { sessionPassword } from "../../src/common/protocol/session-password.ts";
import { connect } from "./one-session.ts";

test.for(["the same leader", "a new leader"])(
  "an old write does not return under %s",
  async (under) => {
    await using ensemble = await startEnsemble({
      servers: 3,
      ownSettings: ({ home }) => {
        writeFileSync(`${home}.secret`, "the same on all servers\n");
        return [`zoetrope.sessionSecretFile=${home}.secret`];
      },
    });

    const leader = await ensemble.leader();
    const [frozen, other] = await ensemble.followers();
    const zk = connect(`${frozen!.address},${other!.address}`, {
      sessionTimeoutMs: 6000,
      shuffle: false,
    });
    onTestFinished(() => zk.close());
    await zk.create("/node", "");

    frozen!.pause();
    await expect(Promise.all([zk.sync("/"), zk.setData("/node", "old")])).rejects.toThrow(
      ConnectionLoss,
    );

    await zk.setData("/node", "new");
    if (under === "a new leader") await leader.kill();
    frozen!.resume();

    // A write through the frozen server comes after whatever has waited there.
    const reader = connect(frozen!.address);
    onTestFinished(() => reader.close());
    await reader.with({ retry: true }).setData("/", "");
    expect(String((await reader.getData("/node")).data)).toBe("new");

    const id = zk.sessionId as SessionId;
    const thief = connect(other!.address, { session: { id, password: sessionPassword(id) } });
    await expect(thief.connected()).rejects.toThrow(SessionExpired);
    await Promise.all([zk.close(), reader.close()]);
  },
);
