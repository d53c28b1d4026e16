/**
 * Changes of the configuration (reconfigs) as txns of the Zab model. A txn there is a pair `[zxid,
 * value]` with a value of one byte, so a change encodes the new voters in that byte. The model has
 * no observers.
 */

import type { History, Txn } from "../../../../spec/invariants/zab-view.ts";
import type { QuorumConfig } from "../../../../spec/quorum.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import {
  type Membership,
  membershipText,
} from "../../../../src/server/config/ensemble/membership.ts";

/** Values from here on are changes; the rest of the value has a bit for each server. */
const CHANGE = 128;

/** The value of a txn that makes these servers, with ids from 1 to 7, the voters. */
export const changeTo = (voters: readonly number[]): number =>
  voters.reduce((mask, id) => mask | (1 << (id - 1)), CHANGE);

export const isChange = ([, value]: Txn): boolean => value >= CHANGE;

export const votersOfChange = ([, value]: Txn): readonly ServerId[] =>
  [1, 2, 3, 4, 5, 6, 7].filter((id) => (value & (1 << (id - 1))) !== 0) as ServerId[];

/** The configuration with the addresses that production's code expects. */
export function configurationOf(voters: readonly ServerId[], version: number): Membership {
  const servers = voters.map((id) => {
    return {
      id,
      host: `s${id}`,
      quorumPort: 1,
      electionPort: 2,
      kind: "participant",
      client: null,
    } as const;
  });
  return { version, servers, groups: new Map(), weights: new Map() };
}

/** Text of the configuration in /zookeeper/config after this change. */
export const textOfChange = (txn: Txn): string =>
  membershipText(configurationOf(votersOfChange(txn), txn[0]));

export const lastChange = (history: History): Txn | undefined => history.findLast(isChange);

/** The configurations that a history contains, oldest first. */
export const quorumsIn = (
  history: History,
): { readonly txn: Txn; readonly quorum: QuorumConfig }[] =>
  history.filter(isChange).map((txn) => ({ txn, quorum: { voters: votersOfChange(txn) } }));
