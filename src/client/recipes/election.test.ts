import { expect, test } from "vitest";
import { TestEnsemble } from "../../testing/index.ts";
import { BadArguments } from "../index.ts";
import { lead, runAsLeader } from "./index.ts";

test.for([
  ["kazoo", "5f3a__lock__"],
  ["LeaderSelector", "_c_5f3a-lock-"],
] as const)(
  "an election with a candidate of %s needs the option peers",
  async ([peers, name], t) => {
    const zk = (await TestEnsemble.for(t)).connect();
    const theirs = await zk.create(`/election/${name}`, "", {
      ephemeral: true,
      sequential: true,
      parents: true,
    });

    await expect(lead(zk, "/election", "ours")).rejects.toThrow(`peers: "${peers}"`);
    await expect(runAsLeader(zk, "/election", "ours", async () => {})).rejects.toThrow(
      BadArguments,
    );
    expect(await zk.getChildren("/election")).toHaveLength(1);

    const [leadership] = await Promise.all([
      lead(zk, "/election", "ours", { peers }),
      zk.delete(theirs),
    ]);
    expect(leadership.lost.aborted).toBe(false);
  },
);
