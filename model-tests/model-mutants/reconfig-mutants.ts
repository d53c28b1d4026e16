/**
 * Mutants of reconfiguration: mistakes that protocols for changing the members of an ensemble have
 * had. They are planted in production's classes (src/server/replication/membership) and in the
 * reconfig chart, each of whose rules is deleted once. `killer` is the property that must detect a
 * mutant, and `depth` the length of the shortest counterexample.
 */

import type { StateOf } from "../../spec/chart-states.ts";
import { reconfigMachine } from "../../spec/ensemble/reconfig.machine.ts";
import { peerMachine } from "../../spec/peer/peer.machine.ts";
import type { QuorumConfig } from "../../spec/quorum.ts";
import type { ServerId } from "../../spec/vocabulary.ts";
import { parseMembership } from "../../src/server/config/ensemble/membership.ts";
import { Primary } from "../../src/server/replication/leader/primary.ts";
import { EnsembleMembership } from "../../src/server/replication/membership/ensemble-membership.ts";
import { JointConfiguration } from "../../src/server/replication/membership/joint-configuration.ts";
import {
  LiveReconfiguration,
  type LiveReconfigurationOptions,
} from "../../src/server/replication/membership/live-reconfiguration.ts";
import type { Mutant } from "../checker/search.ts";
import {
  type ReconfigBounds,
  reconfigBoundsText,
  reconfigModel,
} from "../models/reconfig/reconfig-model.ts";
import {
  ALL_REPLACED,
  MOVED,
  ONE_TO_TWO,
  REPLACED,
  THERE_AND_BACK,
  TWO_CHANGES,
  TWO_TO_THREE,
} from "../models/reconfig/reconfig-searches.ts";
import type { ZabParts } from "../models/zab/server/member.ts";
import { ModelDisk } from "../models/zab/server/model-disk.ts";
import { type ChartNode, changed, withGuards } from "./chart-variants.ts";

/** The new configuration alone decides from the proposal on. */
class NewConfigurationOnly extends LiveReconfiguration {
  readonly #membership: EnsembleMembership;

  constructor(options: LiveReconfigurationOptions) {
    super(options);
    this.#membership = options.membership;
  }

  override proposed(configuration: string): void {
    this.#membership.activate(configuration, { isCommitted: true });
  }
}

/** The primary proposes a reconfig like any other txn. */
class UnannouncedReconfig extends Primary {
  constructor(...[options, ...rest]: ConstructorParameters<typeof Primary>) {
    super(
      {
        ...options,
        reconfig: { admitsWrite: () => options.reconfig.admitsWrite(), proposed: () => {} },
      },
      ...rest,
    );
  }
}

/** Nobody remembers which configuration decided the current epoch. */
class ForgottenConfiguration extends JointConfiguration {
  override otherThan(): readonly QuorumConfig[] {
    return [];
  }
}

/**
 * The tree was loaded again, after a truncation: the configuration that it contained before stays
 * in force.
 */
class NeverUndone extends EnsembleMembership {
  override reloaded(text: string | null): void {
    const found = text === null ? null : parseMembership(text);
    if (found === null || found.version >= this.current.version) super.reloaded(text);
  }
}

/** A server does not apply the change that removes it. */
class StaysMember extends LiveReconfiguration {
  readonly #self: ServerId;

  constructor(options: LiveReconfigurationOptions) {
    super(options);
    this.#self = options.config.serverId;
  }

  override applied(configuration: string): void {
    const isListed = parseMembership(configuration)?.servers.some(({ id }) => id === this.#self);
    if (isListed) super.applied(configuration);
  }
}

/**
 * What a leader sends to synchronize a server counts as committed, although its epoch may never be
 * established.
 */
class ActivatedAsCommitted extends EnsembleMembership {
  override activate(text: string): string | null {
    return super.activate(text, { isCommitted: true });
  }
}

/** A txn can be durable before the epoch metadata that was written earlier. */
class TxnOvertakesMetadata extends ModelDisk {
  protected override get writesEpochMetadata(): boolean {
    return false;
  }
}

/** The version of the configuration is lost when it changes. */
class Unversioned extends EnsembleMembership {
  override activate(text: string, options: { readonly isCommitted: boolean }): string | null {
    return super.activate(text.replace(/version=.*/, "version=0"), options);
  }
}

/** The reconfig chart without an event of a state, or without its `entry` or `after`. */
function without(path: StateOf<typeof reconfigMachine> | "", key: string): Partial<ZabParts> {
  const remove = (node: ChartNode): void => {
    const owner = key in node ? node : node.on!;
    delete owner[key];
  };
  return { reconfig: changed(reconfigMachine, { [path]: remove }) };
}

/** The reconfig chart with a guard that is never true. */
const withFalseGuard = (guard: string): Partial<ZabParts> => ({
  reconfig: withGuards(reconfigMachine, { [guard]: () => false }),
});

/**
 * The leader serves, and changes the configuration, before a quorum has the initial history of its
 * epoch.
 */
const servesBeforeQuorumSynced = peerMachine.provide({
  guards: { quorumStoredHistory: ({ context }) => context.currentEpoch === context.newEpoch },
});

interface ReconfigMutant {
  readonly story: string;
  readonly parts: Partial<ZabParts>;
  readonly bounds: ReconfigBounds;
  readonly killer: string;
  readonly depth: number;
  /** Whether to check only the assigned invariant, because another one fails first. */
  readonly checksKillerOnly?: boolean;
}

function mutant(
  name: string,
  { parts, bounds, checksKillerOnly = false, ...known }: ReconfigMutant,
): Mutant {
  // The ids of liveness properties begin with L.
  const liveness = known.killer.startsWith("L");
  const load = async () =>
    reconfigModel({
      bounds,
      parts,
      goals: [known.killer],
      liveness,
      only: checksKillerOnly ? known.killer : undefined,
    });
  return { name, bounds: reconfigBoundsText(bounds), load, ...known };
}

export const RECONFIG_MUTANTS: readonly Mutant[] = [
  mutant("reconfig: a change needs only the new configuration", {
    story:
      "The servers of the old configuration that have not heard of the change " +
      "elect a leader without it.",
    parts: { LiveReconfiguration: NewConfigurationOnly },
    bounds: TWO_TO_THREE,
    killer: "R1 JointQuorum",
    depth: 6,
    checksKillerOnly: true,
  }),
  mutant("reconfig: a change needs only the old configuration", {
    story: "The new configuration decides from then on, and a quorum of it may lack the change.",
    parts: without("joint", "entry"),
    bounds: ONE_TO_TWO,
    killer: "R1 JointQuorum",
    depth: 3,
  }),
  mutant("reconfig: an uncommitted configuration decides alone", {
    story:
      "A server that has logged a change is elected by the new configuration, " +
      "while the old one elects another leader.",
    parts: { JointConfiguration: ForgottenConfiguration },
    bounds: THERE_AND_BACK,
    killer: "R1 JointQuorum",
    depth: 7,
  }),
  mutant("reconfig: a truncated change stays in force", {
    story:
      "The change was in the log of its proposer only. " +
      "A later leader removes it there, but the configuration is still used.",
    parts: { EnsembleMembership: NeverUndone },
    bounds: REPLACED,
    killer: "R2 ServesWithCommittedConfiguration",
    depth: 14,
  }),
  mutant("reconfig: a removed server still votes", {
    story: "It keeps its old configuration, and goes on leading with a quorum of it.",
    parts: { LiveReconfiguration: StaysMember },
    bounds: THERE_AND_BACK,
    killer: "R2 ServesWithCommittedConfiguration",
    depth: 6,
  }),
  mutant("reconfig: a synchronized server relies on the change at once", {
    story:
      "A bug in production until this model found it: " +
      "the leader dies before its epoch is established. The server then leads " +
      "by the new configuration alone, " +
      "and a quorum of the old configuration elects another leader.",
    parts: { EnsembleMembership: ActivatedAsCommitted },
    bounds: ALL_REPLACED,
    killer: "R1 JointQuorum",
    depth: 17,
  }),
  mutant("reconfig: the next change overtakes the epoch metadata about this one", {
    story:
      "A bug in production until this model found it: " +
      "after a crash, the log contains two changes, and currentEpoch the configuration " +
      "before them. The configuration in between is not asked.",
    parts: { Disk: TxnOvertakesMetadata },
    bounds: ONE_TO_TWO,
    killer: "R1 JointQuorum",
    depth: 12,
  }),
  mutant("reconfig: a change has no version", {
    story: "A server with an older configuration does not adopt the new one from its leader.",
    parts: { EnsembleMembership: Unversioned },
    bounds: ONE_TO_TWO,
    killer: "R3 ConfigurationGoesBack",
    depth: 6,
    checksKillerOnly: true,
  }),
  mutant("reconfig: only the old configuration elects", {
    story:
      "A bug in production until this model found it: " +
      "a single server is replaced by another, and leaves before that one hears of " +
      "the commit. Each of them then waits for the other.",
    parts: withFalseGuard("reconfigLogged"),
    bounds: MOVED,
    killer: "L2 AllKnowTheConfiguration",
    depth: 8,
  }),
  mutant("reconfig: a removed leader goes on proposing", {
    story:
      "A bug in production: the only server of the new configuration crashes before it has " +
      "logged the next txn. It cannot lead, because " +
      "the removed server has a longer history, and that one has no vote.",
    parts: without("joint.removing", "WRITE"),
    bounds: THERE_AND_BACK,
    killer: "L2 AllKnowTheConfiguration",
    depth: 9,
  }),
  mutant("reconfig: a new leader changes the configuration at once", {
    story:
      "Raft's bug of 2015: it has committed nothing in its epoch yet, " +
      "so a leader with another uncommitted configuration can still be " +
      "elected without any of its voters.",
    parts: { peer: servesBeforeQuorumSynced },
    bounds: TWO_CHANGES,
    killer: "R1 JointQuorum",
    depth: 8,
  }),
  mutant("reconfig: the primary hides a reconfig from the chart", {
    story: "So the old configuration alone commits it.",
    parts: { Primary: UnannouncedReconfig },
    bounds: ONE_TO_TWO,
    killer: "R1 JointQuorum",
    depth: 3,
  }),
  mutant("reconfig: a second reconfig is not refused", {
    story:
      "It is committed by the quorums of the first one, without a quorum of its own configuration.",
    parts: without("joint", "RECONFIG"),
    bounds: REPLACED,
    killer: "R1 JointQuorum",
    depth: 37,
    checksKillerOnly: true,
  }),
  mutant("reconfig: the joint quorum outlasts the commit", {
    story: "The leader refuses every later reconfig.",
    parts: {
      reconfig: changed(reconfigMachine, {
        "joint.proposed": (node) => Object.assign(node, { on: { APPLIED: {} } }),
      }),
    },
    bounds: { ...ONE_TO_TWO, crashes: 0 },
    killer: "the configuration changes twice",
    depth: 15,
  }),
  mutant("reconfig: a leader does not notice its removal", {
    story: "It proposes more txns, and leads on without a vote.",
    parts: withFalseGuard("removesSelf"),
    bounds: MOVED,
    killer: "L2 AllKnowTheConfiguration",
    depth: 3,
  }),
  mutant("reconfig: a removed leader proposes after the commit", {
    story: "Before it steps down, it logs a txn that the new configuration lacks.",
    parts: without("removed", "WRITE"),
    bounds: { ...MOVED, membership: { ...MOVED.membership, requests: [[2], "write"] } },
    killer: "L2 AllKnowTheConfiguration",
    depth: 9,
  }),
  mutant("reconfig: a removed leader never steps down", {
    story: "It keeps its followers, and proposes nothing.",
    parts: without("removed", "after"),
    bounds: MOVED,
    killer: "L2 AllKnowTheConfiguration",
    depth: 3,
  }),
  mutant("reconfig: a leader without a vote stays", {
    story: "It was elected to complete the reconfig that removes it, and leads on.",
    parts: withFalseGuard("leadsWithoutVote"),
    bounds: MOVED,
    killer: "L2 AllKnowTheConfiguration",
    depth: 4,
  }),
];
