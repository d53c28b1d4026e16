/** The default limits act before watches fill the heap. */
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { zoetropeLauncher } from "../../harness/processes/launch.ts";
import { request } from "../../harness/wire/raw-client.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { AddWatchMode } from "../../src/common/protocol/opcodes.ts";

const WATCHES = {
  "short paths": (n: number) => op.exists(`/${n.toString(36)}`, true),
  "long paths": (n: number) => op.exists(`/${n}`.padEnd(1000, "€"), true),
  "recursive watches": (n: number) =>
    op.addWatch(`/${n.toString(2).padStart(24, "0")}`, AddWatchMode.persistentRecursive),
};

/** The second option gives every version of Node the large young generation of Node 24. */
const HEAP = ["--max-old-space-size=64", "--max-semi-space-size=64"];

test.for(Object.entries(WATCHES))(
  "a server with a heap of 64 MB survives four clients with %s",
  async ([, watch]) => {
    const launcher = zoetropeLauncher({ nodeArgs: HEAP });
    await using ensemble = await startEnsemble({ servers: 1, launcher });
    const port = ensemble.server(1).clientPort;

    let watches = 0;
    const untilDisconnected = async (): Promise<void> => {
      const client = await TcpClient.open({ port });
      let unanswered = 0;

      const send = (): void => {
        unanswered = 500;
        client.send(
          Buffer.concat(Array.from({ length: unanswered }, () => request(0, ...watch(watches++)))),
        );
      };
      client.onReply = () => void (--unanswered === 0 && send());

      send();
      await new Promise<void>((resolve) => {
        client.onLost = resolve;
      });
    };

    await Promise.all(Array.from({ length: 4 }, untilDisconnected));

    await (await TcpClient.open({ port })).close();
    expect(ensemble.server(1).log).toContain("CLIENT_MEMORY_LOW");
  },
);
