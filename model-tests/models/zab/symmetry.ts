/**
 * Symmetry reduction for the Zab model: states that differ only in the servers' ids count as one.
 *
 * While an oracle elects, all servers are alike, so renaming them changes nothing. (This is not
 * true for fast leader election, where server ids decide ties.) If the configuration changes, only
 * servers that are in the same configurations are alike.
 */

import type { PeerContext } from "../../../spec/peer/setup.ts";
import type { ServerId } from "../../../spec/vocabulary.ts";
import { hashText } from "../../model-checker/fingerprint.ts";
import type { Symmetry, Words } from "../../model-checker/model.ts";
import type { MembershipBounds, ZabLayout } from "./layout.ts";
import type { ZabMachines } from "./machines.ts";
import type { ServerState } from "./server/server-state.ts";

type Rename = (id: ServerId) => ServerId;

export function zabSymmetry(
  machines: ZabMachines,
  at: ZabLayout,
  membership?: MembershipBounds,
): Symmetry {
  const kinds = Array.from({ length: at.servers }, (_, i) => kindOf(i + 1, membership));
  const permutations = permutationsOf(at.servers).filter((to) =>
    to.every((place, i) => kinds[place] === kinds[i]),
  );
  const renames = permutations.map(
    (to): Rename =>
      (id) =>
        ((to[id - 1] as number) + 1) as ServerId,
  );

  // Caches, by permutation and by the id of a state.
  const servers = permutations.map((): number[] => []);
  const abstractStates = permutations.map((): number[] => []);
  const signatures: number[] = [];
  const serverPool = machines.servers.machine.snapshots;

  const renamedServer = (permutation: number, id: number): number => {
    const known = servers[permutation] as number[];
    let renamed = known[id];
    if (renamed === undefined) {
      renamed = serverPool.intern(renameServer(serverPool.get(id), renames[permutation] as Rename));
      known[id] = renamed;
    }
    return renamed;
  };

  const signature = (id: number): number => {
    signatures[id] ??= hashText(signatureText(serverPool.get(id)))[0];
    return signatures[id];
  };

  /** Renamings by ties between neighbours in the order of signatures; mostly there is only one. */
  const byTies = new Map<number, readonly number[]>();
  const order = new Int32Array(at.servers);

  return {
    size: permutations.length,
    permute: (words, permutation, into) => {
      const to = permutations[permutation] as readonly number[];

      for (let i = 0; i < at.servers; i++) {
        into[to[i] as number] = renamedServer(permutation, words[i] as number);
      }

      // The links and the ghost contain no ids of servers, so they only change their places.
      for (let learner = 0; learner < at.servers; learner++) {
        for (let leader = 0; leader < at.servers; leader++) {
          if (learner !== leader) {
            into[at.pair(to[learner] as number, to[leader] as number)] = words[
              at.pair(learner, leader)
            ] as number;
          }
        }
      }
      into[at.ghost] = words[at.ghost] as number;
      into[at.budget] = words[at.budget] as number;

      if (machines.abstract === null) return;
      const known = abstractStates[permutation]!;
      const id = words[at.width]!;
      known[id] ??= machines.abstract.renamed(id, renames[permutation]!);
      into[at.width] = known[id];
    },

    // Only renamings that sort the servers by their signatures need to be tried.
    candidates: (words: Words) => {
      let key = 0;
      for (let i = 0; i < at.servers; i++) order[i] = signature(words[i] as number);

      // The result of all pairwise comparisons determines the renamings.
      for (let i = 0; i < at.servers; i++) {
        for (let j = i + 1; j < at.servers; j++) {
          key = key * 3 + Math.sign((order[i] as number) - (order[j] as number)) + 1;
        }
      }

      const known = byTies.get(key);
      if (known !== undefined) return known;
      const found = permutations.flatMap((to, permutation) =>
        isSorted(to, order, kinds) ? [permutation] : [],
      );
      byTies.set(key, found);
      return found;
    },
  };
}

/** The configurations that contain the server; servers with the same ones may be renamed. */
function kindOf(id: number, membership?: MembershipBounds): string {
  if (membership === undefined) return "";
  const { voters, fresh, ahead, requests } = membership;
  const configurations = [
    voters,
    fresh,
    ahead === undefined ? [] : [ahead.server],
    ahead?.change ?? [],
    ...requests,
  ];
  return configurations
    .map((configuration) => (configuration !== "write" && configuration.includes(id) ? "1" : "0"))
    .join("");
}

/** Whether the renaming sorts the servers of each kind by their signatures. */
function isSorted(
  to: readonly number[],
  signatures: Int32Array,
  kinds: readonly string[],
): boolean {
  return to.every((place, i) =>
    to.every(
      (other, j) =>
        kinds[i] !== kinds[j] ||
        place <= other ||
        (signatures[i] as number) >= (signatures[j] as number),
    ),
  );
}

/** The properties of a server that no renaming changes. */
function signatureText({ peer, disk, tree, window, learner, leader }: ServerState): string {
  const { acceptedEpoch, currentEpoch, lastZxid, newEpoch } = peer.context as PeerContext;
  const links = leader?.learners
    .map(({ chart, highestAck }) => JSON.stringify([chart.value, highestAck]))
    .sort();
  const cores = [
    learner?.history,
    learner?.broadcast,
    leader?.broadcast?.outstanding,
    leader?.broadcast?.lastCommitted,
  ];

  return JSON.stringify([
    peer.value,
    acceptedEpoch,
    currentEpoch,
    lastZxid,
    newEpoch,
    disk,
    tree,
    window,
    links,
    cores,
  ]);
}

/** Replaces every id in a server's state, and sorts the lists that are ordered by id again. */
function renameServer(state: ServerState, to: Rename): ServerState {
  const { peer, leader, learner, members } = state;
  const context = peer.context as PeerContext;
  const all = (ids: readonly ServerId[]): readonly ServerId[] => ids.map(to).sort((a, b) => a - b);

  return {
    ...state,
    self: to(state.self),
    members: members && {
      ...members,
      chart: {
        ...members.chart,
        context: { ...(members.chart.context as object), self: to(state.self) },
      },
    },
    peer: {
      ...peer,
      context: {
        ...context,
        self: to(context.self),
        leader: context.leader === null ? null : to(context.leader),
        standings: Object.fromEntries(
          Object.entries(context.standings).map(([id, it]) => [to(Number(id) as ServerId), it]),
        ),
        joined: all(context.joined),
        epochAcked: all(context.epochAcked),
        synced: all(context.synced),
      },
    },
    leader:
      leader === null
        ? null
        : {
            ...leader,
            learners: leader.learners
              .map((learner) => ({
                ...learner,
                from: to(learner.from),
                chart: renameHandler(learner.chart, to),
              }))
              .sort((a, b) => a.from - b.from || a.slot - b.slot),
            broadcast:
              leader.broadcast === null
                ? null
                : {
                    ...leader.broadcast,
                    ackedUpTo: leader.broadcast.ackedUpTo
                      .map(([id, zxid]) => [to(id), zxid] as const)
                      .sort(([a], [b]) => a - b),
                  },
          },
    learner: learner === null ? null : { ...learner, leader: to(learner.leader) },
  };
}

function renameHandler<T extends { readonly context: unknown }>(chart: T, to: Rename): T {
  const context = chart.context as { readonly sid: ServerId | null };
  return { ...chart, context: { ...context, sid: context.sid === null ? null : to(context.sid) } };
}

/** Starts with the identity. `permutation[i]` is the new position of i. */
function permutationsOf(size: number): readonly (readonly number[])[] {
  if (size === 0) return [[]];
  return permutationsOf(size - 1).flatMap((rest) =>
    Array.from({ length: size }, (_, at) => [
      ...rest.slice(0, size - 1 - at),
      size - 1,
      ...rest.slice(size - 1 - at),
    ]),
  );
}
