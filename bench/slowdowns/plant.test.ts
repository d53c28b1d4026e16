/** The slowdowns wrap methods of the server, so a change of the server can break them. */
import { expect, test } from "vitest";
import { casesInTurn } from "../../harness/shard.ts";
import type { JobContext } from "../load/jobs/job.ts";
import { load, prepare } from "../load/jobs/steady.ts";
import { CHECKOUT } from "../paths.ts";
import { startSystem, zoetrope } from "../systems/system.ts";
import { SLOWDOWN_NAMES } from "./catalogue.ts";

const context: JobContext = {
  moment: async () => {},
  fail: (error) => {
    throw error;
  },
};

test.for(casesInTurn(SLOWDOWN_NAMES))(
  "a server with the slowdown %s answers correctly",
  async (slowdown) => {
    const system = zoetrope(CHECKOUT, { probe: false, slowdown });
    await using ensemble = await startSystem(system, { servers: 1 });
    const { ports, pids } = ensemble;

    const work = { kind: "mix", readPercent: 90, valueBytes: 1024, nodes: 100 } as const;
    await prepare({ kind: "prepare", ports, work }, context);

    const shape = { sessions: 4, outstanding: 50, ratePerSecond: null, warmUpMs: 0, windowMs: 100 };
    const { errors } = await load({ kind: "load", ports, pids, work, ...shape }, context);
    expect(errors).toBe(0);
  },
);
