/**
 * What a server of the Zab model knows of the members of its ensemble. Most searches use
 * `SameMembers`, a fixed configuration. The searches of reconfiguration use `ChangingMembers`,
 * which runs production's code for it.
 */

import type { Txn } from "../../../../spec/invariants/zab-view.ts";
import type { QuorumConfig } from "../../../../spec/quorum.ts";
import type { LearnerKind, ServerId } from "../../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../../src/common/protocol/error-codes.ts";
import type { PrimaryOptions } from "../../../../src/server/replication/leader/primary.ts";
import {
  EnsembleMembership,
  type MembershipState,
} from "../../../../src/server/replication/membership/ensemble-membership.ts";
import { LiveReconfiguration } from "../../../../src/server/replication/membership/live-reconfiguration.ts";
import type { Peer } from "../../../../src/server/replication/peer.ts";
import {
  FIXED_MEMBERSHIP,
  type RoleMembership,
} from "../../../../src/server/replication/services/role-services.ts";
import type { Reconfigure } from "../../../../src/server/requests/write/prepare.ts";
import type { ChartState } from "../../../model-checker/chart-machine.ts";
import type { StoredCharts } from "./chart-slot.ts";
import { configurationOf, lastChange, textOfChange } from "./configurations.ts";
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
  readonly charts: StoredCharts;
}

export interface MembersState extends MembershipState {
  /** The reconfig chart. */
  readonly chart: ChartState;
}

/** A server's configuration, as its roles use it. */
export interface Members {
  /** To be stored between two steps; null if the members never change. */
  readonly state: MembersState | null;
  readonly kind: LearnerKind;
  readonly quorum: QuorumConfig;

  /** Text of the configuration for NEWLEADER. */
  readonly text: string;
  readonly forRoles: RoleMembership;
  readonly reconfig: PrimaryOptions["reconfig"] & { readonly reconfigure: Reconfigure };

  start(): void;
  treeReplaced(): void;
  /** A change was applied to the tree. */
  changed(txn: Txn): void;
}

/** An ensemble whose configuration is the same on all servers and never changes. */
export class SameMembers implements Members {
  readonly state = null;
  readonly kind = "participant";
  readonly quorum: QuorumConfig;
  readonly text = "";
  readonly forRoles = FIXED_MEMBERSHIP;
  readonly reconfig = {
    admitsWrite: () => true,
    proposed: nothing,
    reconfigure: () => ErrorCode.RECONFIGDISABLED,
  };
  readonly start = nothing;
  readonly treeReplaced = nothing;
  readonly changed = nothing;

  constructor(quorum: QuorumConfig) {
    this.quorum = quorum;
  }
}

/**
 * Production's configurations and their changes. Every server's zoo.cfg names all servers of the
 * model.
 */
export class ChangingMembers implements Members {
  readonly #member: MemberView;
  readonly #configurations: EnsembleMembership;
  readonly #live: LiveReconfiguration;

  constructor(member: MemberView, quorum: QuorumConfig, state: MembersState | null) {
    this.#member = member;
    this.#configurations = new EnsembleMembership(
      configurationOf(quorum.voters, 0),
      (decides) => this.#live.changeQuorum(decides),
      () => this.#live.next,
    );
    if (state !== null) this.#configurations.resume(state);

    // Production reads the configuration from /zookeeper/config. Here it is the last change in the
    // tree.
    const database = {
      get configText() {
        const change = lastChange(member.tree.tree);
        return change === undefined ? null : textOfChange(change);
      },
      // Every configuration that serves comes from a txn, so there is nothing to add to the tree.
      setConfigText: nothing,
    };

    this.#live = new LiveReconfiguration({
      config: {
        serverId: member.self,
        peerType: "participant",
        standalone: false,
        standaloneEnabled: false,
        reconfigEnabled: true,
        multiAddressEnabled: false,
        extendedTypesEnabled: false,
        file: null,
        dataDir: "",
        dataLogDir: "",
      },
      storage: {
        writeEpochMetadata: (epoch, epochMetadata) =>
          member.log.writeEpochMetadata(epoch, epochMetadata),
      },
      database,
      environment: { wallMs: () => 0 },
      logger: nothing,
      membership: this.#configurations,
      membershipChanged: nothing,
      ports: { update: nothing },
      peer: () => member.peer,
      uncommittedConfiguration: () => {
        const change = lastChange(txnsOf(member.peer.uncommitted));
        return change === undefined ? null : textOfChange(change);
      },
      quorumChanged: nothing,
      charts: member.charts,
    });
  }

  get state(): MembersState {
    return { ...this.#configurations.state, chart: this.#member.charts.slot("reconfig").stored };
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

  get reconfig(): LiveReconfiguration {
    return this.#live;
  }

  start(): void {
    this.#live.start();
  }

  treeReplaced(): void {
    this.#live.treeReplaced();
  }

  changed(txn: Txn): void {
    this.#live.applied(textOfChange(txn));
  }
}
