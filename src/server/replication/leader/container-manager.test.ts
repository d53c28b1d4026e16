import { expect, test } from "vitest";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { createBody, Txns } from "../../../testing/support/tree-txns.ts";
import { Database } from "../../tree/database.ts";
import { removable } from "./container-manager.ts";

test.each([
  { nodes: 5, length: 1, allowed: 10_000, now: 5, left: 0 },
  { nodes: 5, length: 1, allowed: 3, now: 3, left: 0 },
  { nodes: 1500, length: 1, allowed: 10_000, now: 1000, left: 9000 },
  { nodes: 4, length: 600_000, allowed: 10_000, now: 2, left: 9998 },
])(
  "a tick removes $now of $nodes expired nodes with names of length $length",
  ({ nodes, length, allowed, now, left }) => {
    const database = new Database({ extendedTypes: true });
    const txns = new Txns();
    for (let i = 0; i < nodes; i++) {
      const { ephemeral: _, ...fields } = createBody(`/${String(i).padEnd(length, "x")}`);
      database.apply(txns.of({ ...fields, type: OpCode.createTTL, ttl: 1 }));
    }
    const found = removable(database, Number.MAX_SAFE_INTEGER, allowed);
    expect([found.paths.length, found.left]).toEqual([now, left]);
  },
);
