/**
 * The properties of changes of the configuration, in addition to those of Zab (zab.invariants.ts),
 * which must hold during the changes as well.
 */

import { epochOf } from "../vocabulary.ts";
import { ZAB_LIVENESS, type ZabInvariant, type ZabStepInvariant } from "./zab.invariants.ts";
import { holds, type ServerView } from "./zab-view.ts";

const serves = ({ phase }: ServerView): boolean => phase === "broadcast";

export const MEMBERSHIP_INVARIANTS: readonly ZabInvariant[] = [
  {
    id: "R1",
    name: "JointQuorum",
    sentence:
      "A committed reconfig is durable on a quorum of the old configuration and on one of the new.",
    holds: ({ configurations }) =>
      configurations.every(({ txn, isQuorum }, i) => {
        const before = configurations[i - 1];
        const has = ({ durable }: ServerView): boolean =>
          durable !== null && txn !== null && holds(durable, txn);
        return before === undefined || (before.isQuorum(has) && isQuorum(has));
      }),
  },
  {
    id: "R2",
    name: "ServesWithCommittedConfiguration",
    sentence:
      "A server that serves uses a committed configuration, " +
      "and no older one than its tree contains.",
    holds: ({ servers, configurations }) =>
      servers.filter(serves).every(({ configurationVersion, tree }) => {
        const applied = configurations.findLast(
          ({ txn }) => txn !== null && tree !== null && holds(tree, txn),
        );
        return (
          configurations.some(({ txn }) => (txn?.[0] ?? 0) === configurationVersion) &&
          configurationVersion >= (applied?.txn?.[0] ?? 0)
        );
      }),
  },
];

export const MEMBERSHIP_STEP_INVARIANTS: readonly ZabStepInvariant[] = [
  {
    id: "R3",
    name: "ConfigurationGoesBack",
    sentence: "A server that serves returns to an older configuration.",
    happens: (before, after) =>
      serves(before) &&
      serves(after) &&
      before.epoch === after.epoch &&
      after.configurationVersion < before.configurationVersion,
  },
];

export const MEMBERSHIP_LIVENESS: readonly ZabInvariant[] = [
  {
    id: "L2",
    name: "AllKnowTheConfiguration",
    sentence:
      "All servers are caught up (L1), also removed ones, " +
      "and use the configuration that was committed last, which contains their leader.",
    holds: (view) =>
      ZAB_LIVENESS.every((goal) => goal.holds(view)) &&
      view.servers.every(
        ({ role, self }) => role !== "leading" || view.configurations.at(-1)?.has(self) === true,
      ) &&
      view.servers.every(
        ({ configurationVersion }) =>
          configurationVersion === (view.configurations.at(-1)?.txn?.[0] ?? 0),
      ),
  },
];

/** States that a search must reach; otherwise its bounds are too small to prove anything. */
export const MEMBERSHIP_GOALS: readonly ZabInvariant[] = [
  {
    id: "G11",
    name: "the configuration changes",
    sentence: "A change is committed.",
    holds: ({ configurations }) => configurations.length > 1,
  },
  {
    id: "G12",
    name: "the configuration changes twice",
    sentence: "Two changes are committed.",
    holds: ({ configurations }) => configurations.length > 2,
  },
  {
    id: "G13",
    name: "the new configuration elects",
    sentence: "After a change was committed, a leader is established in a later epoch.",
    holds: ({ configurations, ghost }) => {
      const change = configurations.length > 1 ? configurations.at(-1)?.txn : null;
      return change != null && Math.max(...ghost.established) > epochOf(change[0]);
    },
  },
  {
    id: "G14",
    name: "an uncommitted configuration decides",
    sentence: "A server leads, not established yet, with a configuration that is not committed.",
    holds: ({ servers, configurations }) =>
      servers.some(
        ({ role, phase, configurationVersion }) =>
          role === "leading" &&
          phase !== "broadcast" &&
          configurations.every(({ txn }) => (txn?.[0] ?? 0) !== configurationVersion),
      ),
  },
  {
    id: "G15",
    name: "the leader is removed",
    sentence: "A server leads although the committed configuration does not contain it.",
    holds: ({ servers, configurations }) =>
      servers.some(
        (server) =>
          server.role === "leading" &&
          serves(server) &&
          configurations.at(-1)?.has(server.self) === false,
      ),
  },
];
