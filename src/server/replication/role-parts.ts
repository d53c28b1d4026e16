/** The classes that roles create. The model checker's mutants replace one of them. */
import { HistorySender } from "./leader/history-sender.ts";
import { LeaderBroadcast } from "./leader/leader-broadcast.ts";
import { LeaderRole } from "./leader/leader-role.ts";
import { LearnerHandler } from "./leader/learner-handler.ts";
import { LearnerBroadcast } from "./learner/learner-broadcast.ts";
import { LearnerHistory } from "./learner/learner-history.ts";
import { LearnerRole } from "./learner/learner-role.ts";

export const ROLE_PARTS = {
  HistorySender,
  LeaderBroadcast,
  LeaderRole,
  LearnerBroadcast,
  LearnerHandler,
  LearnerHistory,
  LearnerRole,
};

export type RoleParts = typeof ROLE_PARTS;
