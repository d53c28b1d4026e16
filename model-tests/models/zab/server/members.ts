/** What a server knows of the members of its ensemble. */

import type { Txn } from "../../../../spec/invariants/zab-view.ts";
import { isVoter, type QuorumConfig } from "../../../../spec/quorum.ts";
import type { LearnerKind, ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../../src/common/assert.ts";
import { membershipText } from "../../../../src/server/config/ensemble/membership.ts";
import type {
  EnsembleMembership,
  MembershipState,
} from "../../../../src/server/replication/membership/ensemble-membership.ts";
import type { JointConfiguration } from "../../../../src/server/replication/membership/joint-configuration.ts";
import type {
  LiveReconfiguration,
  LiveReconfigurationOptions,
} from "../../../../src/server/replication/membership/live-reconfiguration.ts";
import type { Peer } from "../../../../src/server/replication/peer.ts";
import { FIXED_MEMBERSHIP, type RoleMembership } from "../../../../src/server/replication/role-world.ts";
import { configurationOf, isChange, lastChange, textOfChange, votersOfChange } from "./configurations.ts";
import type { ModelLog } from "./model-log.ts";
import type { ModelState } from "./model-state.ts";
import { txnsOf } from "./values.ts";

const nothing = (): void => {};

/** What the membership needs of its server. */
interface MemberView {
  readonly self: ServerId;
  readonly log: ModelLog;
  readonly tree: ModelState;
  readonly peer: Peer;
}

interface MembersSetting {
  readonly quorum: QuorumConfig;
  readonly parts: {
    readonly JointConfiguration: typeof JointConfiguration;
    readonly EnsembleMembership: typeof EnsembleMembership;
    readonly LiveReconfiguration: typeof LiveReconfiguration;
  };
}

export interface Members {
  /** To be stored between two steps; null if the members never change. */
  readonly state: MembershipState | null;
  readonly kind: LearnerKind;
  readonly quorum: QuorumConfig;
  /** Text of the configuration for NEWLEADER. */
  readonly text: string;
  readonly forRoles: RoleMembership;
  /** Whether this server leads although its configuration lacks it. */
  readonly leadsOthers: boolean;
  treeReplaced(): void;
  /** A change was applied to the tree. */
  changed(txn: Txn): void;
  /** A client wants this txn, which would be the next one. @returns whether it may be proposed */
  mayPropose(txn: Txn): boolean;
  tick(): void;
  /** The end of a turn: timers without a delay. */
  turnEnded(): void;
}

/** An ensemble whose configuration is the same on all servers and never changes. */
export class SameMembers implements Members {
  readonly state = null;
  readonly kind = "participant";
  readonly quorum: QuorumConfig;
  readonly text = "";
  readonly forRoles = FIXED_MEMBERSHIP;
  readonly leadsOthers = false;
  readonly treeReplaced = nothing;
  readonly changed = nothing;
  readonly tick = nothing;
  readonly turnEnded = nothing;

  constructor(_member: MemberView, { quorum }: MembersSetting, _state: MembershipState | null) {
    this.quorum = quorum;
  }

  mayPropose(): boolean {
    return true;
  }
}

/** Production's configurations and their changes. Every server's zoo.cfg names all servers of the model. */
export class ChangingMembers implements Members {
  readonly #member: MemberView;
  readonly #configurations: EnsembleMembership;
  readonly #live: LiveReconfiguration;
  readonly #replica: LiveReconfigurationOptions["replica"];
  #isDue = false;

  constructor(member: MemberView, { quorum, parts }: MembersSetting, state: MembershipState | null) {
    this.#member = member;
    this.#configurations = new parts.EnsembleMembership(
      configurationOf(quorum.voters, 0),
      (decides) => this.#live.decidedBy(decides),
      new parts.JointConfiguration(),
    );
    if (state !== null) this.#configurations.resume(state);
    const database = {
      get configText() {
        const change = lastChange(member.tree.tree);
        return change === undefined ? null : textOfChange(change);
      },
      // Every configuration that serves comes from a txn, so there is nothing to add to the tree.
      setConfigText: nothing,
    };
    this.#replica = { database, reconfigured: nothing };
    this.#live = new parts.LiveReconfiguration({
      config: {
        serverId: member.self,
        peerType: "participant",
        standalone: false,
        standaloneEnabled: false,
        reconfigEnabled: true,
        multiAddressEnabled: false,
        extendedTypesEnabled: false,
        dataDir: "",
      },
      storage: { writeNote: (epoch, note) => member.log.writeNote(epoch, note) },
      replica: this.#replica,
      environment: { wallMs: () => 0 },
      report: nothing,
      membership: this.#configurations,
      membershipChanged: nothing,
      member: {
        get peer() {
          return member.peer.chart;
        },
        get roles() {
          return member.peer.roles;
        },
        get appliesUncommitted() {
          return member.peer.uncommitted.length > 0;
        },
        get uncommittedConfiguration() {
          const change = lastChange(txnsOf(member.peer.uncommitted));
          return change === undefined ? null : textOfChange(change);
        },
        election: null,
        ports: { update: nothing },
      },
      timer: () => {
        this.#isDue = true;
      },
    });
  }

  get state(): MembershipState {
    return this.#configurations.state;
  }

  get kind(): LearnerKind {
    return this.#live.kind;
  }

  get quorum(): QuorumConfig {
    return this.#configurations.quorum;
  }

  get text(): string {
    return this.#configurations.newLeaderText;
  }

  get forRoles(): RoleMembership {
    return this.#live.forRoles;
  }

  get leadsOthers(): boolean {
    const { self, peer } = this.#member;
    return peer.roles.leader?.primary != null && !isVoter(this.quorum, self);
  }

  treeReplaced(): void {
    this.#live.treeReplaced();
  }

  changed(txn: Txn): void {
    this.#replica.reconfigured(textOfChange(txn));
  }

  mayPropose(txn: Txn): boolean {
    if (this.#live.isRemoved) return false;
    if (!isChange(txn)) return true;
    const { reconfigure, reconfigProposed } = this.#live.forPrimary;
    const newMembers = membershipText(configurationOf(votersOfChange(txn), 0));
    const ask = { joiningServers: null, leavingServers: null, newMembers, curConfigId: -1 };
    const configuration = reconfigure(ask, txn[0] as Zxid, true);
    if (typeof configuration !== "string") return false;
    assert(configuration === textOfChange(txn), "The txn contains the configuration that production proposes.");
    reconfigProposed(configuration);
    return true;
  }

  tick(): void {
    this.#live.tick();
  }

  turnEnded(): void {
    if (this.#isDue) this.#live.changeRole();
    this.#isDue = false;
  }
}
