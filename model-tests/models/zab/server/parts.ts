/**
 * The parts of a Zab model: production's charts, roles and cores, and the model's disk and links. A mutant replaces one
 * of them.
 */

import { learnerHandlerMachine } from "../../../../spec/ensemble/learner-handler.machine.ts";
import { peerMachine } from "../../../../spec/peer/peer.machine.ts";
import { recoveryMachine } from "../../../../spec/storage/recovery.machine.ts";
import { CommittedLog } from "../../../../src/server/replication/committed-log.ts";
import { EnsembleMembership } from "../../../../src/server/replication/membership/ensemble-membership.ts";
import { DecidingLists } from "../../../../src/server/replication/membership/joint-configuration.ts";
import { LiveReconfiguration } from "../../../../src/server/replication/membership/live-reconfiguration.ts";
import { Peer, ROLE_PARTS } from "../../../../src/server/replication/peer.ts";
import { Member } from "./member.ts";
import { type Members, SameMembers } from "./members.ts";
import { ModelDisk } from "./model-disk.ts";
import { LeaderLink, LearnerLink } from "./model-links.ts";
import { ModelLog } from "./model-log.ts";
import { ModelState } from "./model-state.ts";

/** Constructor of what a member knows of its ensemble. */
type MembersOf = new (...given: ConstructorParameters<typeof SameMembers>) => Members;

export const PRODUCTION = {
  peer: peerMachine,
  handler: learnerHandlerMachine,
  recovery: recoveryMachine,
  ...ROLE_PARTS,
  CommittedLog,
  Peer,
  DecidingLists,
  EnsembleMembership,
  LiveReconfiguration,
  Members: SameMembers as MembersOf,
  Disk: ModelDisk,
  Log: ModelLog,
  State: ModelState,
  LeaderLink,
  LearnerLink,
  Member,
};

export type ZabParts = typeof PRODUCTION;
