/**
 * The properties of dynamic reconfiguration, which the model checker evaluates while servers are
 * added and removed. The properties of Zab (zab.invariants.ts) must hold during these changes too.
 *
 * A configuration is the list of an ensemble's members. It is changed by a reconfig txn, whose zxid
 * is the version of the new configuration. The first configuration comes from a file, and has the
 * version 0.
 */

import { epochOf } from "../vocabulary.ts";
import { ZAB_LIVENESS, type ZabInvariant, type ZabStepInvariant } from "./zab.invariants.ts";
import { type ConfigurationView, contains, type ServerView, zxidOf } from "./zab-view.ts";

/** Whether the server serves clients. */
const serves = ({ phase }: ServerView): boolean => phase === "broadcast";

/** The zxid of the txn that made the configuration; 0 if no txn did. */
function versionOf(configuration: ConfigurationView | undefined): number {
  return configuration?.txn ? zxidOf(configuration.txn) : 0;
}

/** These must hold in every state. */
export const MEMBERSHIP_INVARIANTS: readonly ZabInvariant[] = [
  {
    id: "R1",
    name: "JointQuorum",
    sentence:
      "A committed reconfig is durable on a quorum of the old configuration and on one of the new.",
    holds: ({ configurations }) =>
      configurations.every(({ txn, isQuorum }, i) => {
        const previous = configurations[i - 1];
        if (previous === undefined) return true;

        const hasTxn = ({ durable }: ServerView): boolean =>
          durable !== null && txn !== null && contains(durable, txn);
        return previous.isQuorum(hasTxn) && isQuorum(hasTxn);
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
        const isCommitted = configurations.some(
          (configuration) => versionOf(configuration) === configurationVersion,
        );
        const lastApplied = configurations.findLast(
          ({ txn }) => txn !== null && tree !== null && contains(tree, txn),
        );
        return isCommitted && configurationVersion >= versionOf(lastApplied);
      }),
  },
];

/** Changes that no step may cause. Here the `sentence` describes the violation. */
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

/** States that must be reachable from every state without further faults. */
export const MEMBERSHIP_LIVENESS: readonly ZabInvariant[] = [
  {
    id: "L2",
    name: "AllKnowTheConfiguration",
    sentence:
      "All servers are caught up (L1), also removed ones, " +
      "and use the configuration that was committed last, which contains their leader.",
    holds: (view) => {
      if (!ZAB_LIVENESS.every((goal) => goal.holds(view))) return false;

      const latest = view.configurations.at(-1);
      return view.servers.every(({ role, self, configurationVersion }) => {
        const leadsWithoutVote = role === "leading" && latest?.has(self) !== true;
        return !leadsWithoutVote && configurationVersion === versionOf(latest);
      });
    },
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
      const reconfig = configurations.length > 1 ? configurations.at(-1)?.txn : null;
      return reconfig != null && Math.max(...ghost.established) > epochOf(zxidOf(reconfig));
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
          configurations.every((committed) => versionOf(committed) !== configurationVersion),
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
