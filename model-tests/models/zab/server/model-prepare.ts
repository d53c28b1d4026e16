/**
 * The options of production's `Primary`, which turns requests into proposals, in the Zab model. The
 * model has no sessions and no clock, and a request is a number, which becomes the value of its
 * txn.
 */

import type { Txn as ModelTxn } from "../../../../spec/invariants/zab-view.ts";
import type { Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../../src/common/assert.ts";
import type { Txn } from "../../../../src/common/protocol/txn.ts";
import type { ServerCounters } from "../../../../src/common/telemetry/counters.ts";
import { membershipText } from "../../../../src/server/config/ensemble/membership.ts";
import type { PrimaryOptions } from "../../../../src/server/replication/leader/primary.ts";
import type { Prepare, Prepared } from "../../../../src/server/requests/write/prepare.ts";
import type { WriteRequest } from "../../../../src/server/sessions/upstream.ts";
import { configurationOf, isChange, textOfChange, votersOfChange } from "./configurations.ts";
import type { Members } from "./members.ts";
import type { ModelState } from "./model-state.ts";
import type { ServerOutput } from "./outputs.ts";
import { proposalOf } from "./values.ts";

interface MemberView extends Pick<PrimaryOptions, "self"> {
  readonly tree: ModelState;
  readonly members: Members;
  out(output: ServerOutput): void;
  committed(): void;
}

const nothing = (): void => {};

/**
 * Thrown for a reconfig that the leader refuses. Production proposes an error txn for it. The model
 * proposes nothing, which saves states, and may repeat the request later.
 */
export class Refused extends Error {}

export function primaryOptions(member: MemberView, counters: ServerCounters): PrimaryOptions {
  const replica = {
    database: { sessions: new Map(), ephemeralOwners: () => [] },
    deliverTxn: ({ zxid }: Txn, entry: Buffer) => {
      member.tree.deliver(zxid, entry);
      member.committed();
    },
  };

  const prepare = {
    prepare: ({ cxid }: WriteRequest, zxid: Zxid) => prepared(member, [zxid, cxid]),
    records: { applied: nothing },
  };

  return {
    self: member.self,
    tickTimeMs: 1,
    containers: { containerCheckIntervalMs: 1, containersPerMinute: 0, unusedContainerMs: 0 },
    replica: replica as unknown as PrimaryOptions["replica"],
    service: { sessions: { hasLocalSessions: false } } as PrimaryOptions["service"],
    environment: { wallMs: () => 0, monotonicMs: () => 0 } as PrimaryOptions["environment"],
    slice: { isOver: () => false },
    writeBudgetBytes: Number.POSITIVE_INFINITY,
    counters,
    logger: nothing,
    floorMs: () => 0,
    unexpected: nothing,
    prepare: () => prepare as unknown as Prepare,
    reconfig: member.members.reconfig,
  };
}

/** Prepares a txn. A change of the configuration must first pass production's checks. */
function prepared(member: MemberView, txn: ModelTxn): Prepared {
  if (isChange(txn)) {
    const newMembers = membershipText(configurationOf(votersOfChange(txn), 0));
    const ask = { joiningServers: null, leavingServers: null, newMembers, curConfigId: -1 };
    const configuration = member.members.reconfig.reconfigure(ask, txn[0], true);
    if (typeof configuration !== "string") throw new Refused();
    assert(
      configuration === textOfChange(txn),
      "The txn contains the configuration that production proposes.",
    );
  }

  member.out({ type: "broadcast", txn });
  return { ...proposalOf(txn), exceededLimit: null };
}
