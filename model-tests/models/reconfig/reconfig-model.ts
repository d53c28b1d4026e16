/**
 * The model of reconfiguration: the configuration changes while leaders die and learners are
 * behind. It is the ensemble of models/zab with production's configurations
 * (src/server/replication/membership) and their changes
 * (src/server/replication/membership/live-reconfiguration.ts).
 */

import {
  MEMBERSHIP_GOALS,
  MEMBERSHIP_INVARIANTS,
  MEMBERSHIP_LIVENESS,
  MEMBERSHIP_STEP_INVARIANTS,
} from "../../../spec/invariants/membership.invariants.ts";
import {
  ZAB_GOALS,
  ZAB_INVARIANTS,
  ZAB_STEP_INVARIANTS,
} from "../../../spec/invariants/zab.invariants.ts";
import type { Model } from "../../model-checker/model.ts";
import type { ZabState } from "../zab/abstract.ts";
import type { MembershipBounds, ZabBounds } from "../zab/layout.ts";
import { boundsText, WHOLE_LOG, zabModel } from "../zab/zab-model.ts";

export interface ReconfigBounds
  extends Omit<ZabBounds, "txns" | "history" | "membership" | "wipes" | "committedLog"> {
  readonly membership: MembershipBounds;
  /** AllKnowTheConfiguration is only required from states in which this many epochs are left. */
  readonly spareEpochs: number;
}

export interface ReconfigModelOptions {
  readonly bounds: ReconfigBounds;
  /** Names of the goals. */
  readonly goals?: readonly string[];
  /** Whether to check AllKnowTheConfiguration, which needs memory for every step. Default true. */
  readonly liveness?: boolean;
}

export function reconfigModel(options: ReconfigModelOptions): Model<ZabState> {
  const { bounds, goals = [], liveness = true } = options;

  const model = zabModel({
    bounds: zabBoundsOf(bounds),
    properties: {
      always: [...ZAB_INVARIANTS, ...MEMBERSHIP_INVARIANTS],
      neverStep: [...ZAB_STEP_INVARIANTS, ...MEMBERSHIP_STEP_INVARIANTS],
      sometimes: [...ZAB_GOALS, ...MEMBERSHIP_GOALS].filter(({ name }) => goals.includes(name)),
      reachable: liveness ? MEMBERSHIP_LIVENESS : [],
    },
  });

  // The servers may need further elections to converge, so liveness is only required while the
  // bounds leave epochs for them.
  const latest = bounds.epochs - bounds.spareEpochs;
  const applies = ({ view }: ZabState): boolean =>
    view.servers.every(({ acceptedEpoch }) => acceptedEpoch <= latest);
  const reachable = model.properties.reachable.map((goal) => ({ ...goal, applies }));

  return { ...model, name: "reconfig", properties: { ...model.properties, reachable } };
}

function zabBoundsOf({ membership, spareEpochs: _, ...bounds }: ReconfigBounds): ZabBounds {
  return {
    ...bounds,
    membership,
    txns: membership.requests.length,
    history: 0,
    wipes: 0,
    committedLog: WHOLE_LOG,
  };
}

/**
 * For example "12 → 123 → write, 3 empty": servers 1 and 2 are joined by 3, then a client writes.
 */
export function reconfigBoundsText(bounds: ReconfigBounds): string {
  const { voters, fresh, ahead, requests } = bounds.membership;
  const names = (ids: readonly number[]): string => ids.join("");
  const steps = requests.map((request) => (request === "write" ? "write" : names(request)));
  const empty = fresh.length === 0 ? "" : `, ${names(fresh)} empty`;
  if (ahead !== undefined) steps.unshift(`${names(ahead.change)} (logged by ${ahead.server})`);
  return `${names(voters)} → ${steps.join(" → ")}${empty}, ${boundsText(zabBoundsOf(bounds))}`;
}
